using System.Collections.Concurrent;
using System.IO.Compression;
using System.Security.Cryptography;
using BleepStore.Tests.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Imports from a server that decompresses and compresses objects, as R2 and Google Cloud Storage document.</summary>
public sealed class TranscodingSourceTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static readonly byte[] Plain = TestBytes.Make(20_000);
    private static readonly byte[] Zipped = Compress(Plain);

    private readonly ConcurrentQueue<string> _accepting = [];
    private bool _hasBroken;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("google")]
    [InlineData("cloudflare")]
    [InlineData("chunked")]
    [InlineData("broken")]
    public async Task The_stored_bytes_are_copied_once_and_verified(string bucket)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var server = builder.Build();
        server.Run(context => RespondAsync(context, bucket));
        await server.StartAsync(Token);

        await RunAsync();

        foreach (var (key, bytes, encoding) in new[] { ("plain", Plain, null), ("zipped", Zipped, "gzip") })
        {
            var copy = await fixture.Target.Client.GetObjectMetadataAsync(bucket, key, Token);
            (copy.ETag, copy.Headers.ContentEncoding).ShouldBe((ETagOf(bytes), encoding));
        }

        (await RunAsync()).ShouldContain("0 versions copied (0 B), 2 already present");
        (await RunAsync("--verify")).ShouldContain("2 versions compared");
        _accepting.Contains("plain").ShouldBe(bucket == "chunked");

        Task<string> RunAsync(params string[] options) =>
            ImportFixture.RunAsync(
                0,
                ImportFixture.CreateEnvironment("any", "any", fixture.Target),
                new Uri(server.Urls.First()),
                fixture.Target.Endpoint,
                ["s3://" + bucket, .. options]
            );
    }

    private static byte[] Compress(byte[] bytes)
    {
        using var result = new MemoryStream();
        using (var gzip = new GZipStream(result, CompressionLevel.Fastest))
            gzip.Write(bytes);
        return result.ToArray();
    }

    private static string ETagOf(byte[] bytes) => $"\"{Convert.ToHexStringLower(MD5.HashData(bytes))}\"";

    private static string Entry(string key, byte[] bytes) =>
        $"<Contents><Key>{key}</Key><LastModified>2024-05-06T07:08:09Z</LastModified><ETag>{ETagOf(bytes)}</ETag><Size>{bytes.Length}</Size></Contents>";

    private async Task RespondAsync(HttpContext context, string kind)
    {
        var (request, response) = (context.Request, context.Response);
        if (request.Headers.Authorization.ToString().Contains("accept-encoding", StringComparison.Ordinal))
            response.StatusCode = 403;
        else if (request.Query.ContainsKey("list-type"))
            await response.WriteAsync(
                $"<ListBucketResult>{Entry("plain", Plain)}{Entry("zipped", Zipped)}</ListBucketResult>",
                Token
            );
        else if (request.Query.Keys.Any(name => name != "x-id"))
            response.StatusCode = 501;
        else
            await SendObjectAsync(request, response, kind);
    }

    private async Task SendObjectAsync(HttpRequest request, HttpResponse response, string kind)
    {
        var key = Path.GetFileName(request.Path.Value!);
        var accepts = request.Headers.AcceptEncoding == "gzip";
        var stored = key == "zipped" ? Zipped : Plain;
        var sent = accepts ? Zipped : Plain;
        if (accepts)
        {
            _accepting.Enqueue(key);
            response.Headers.ContentEncoding = "gzip";
        }

        response.Headers.ETag = sent == stored || kind == "google" ? ETagOf(stored) : "W/" + ETagOf(stored);
        if (kind == "google" && key == "zipped")
            response.Headers["x-goog-stored-content-encoding"] = "gzip";
        if (sent == stored && kind != "chunked")
            response.ContentLength = stored.Length;

        var breaks = kind == "broken" && accepts && !Interlocked.Exchange(ref _hasBroken, true);
        await response.Body.WriteAsync(sent.AsMemory(0, breaks ? sent.Length / 2 : sent.Length), Token);
    }
}
