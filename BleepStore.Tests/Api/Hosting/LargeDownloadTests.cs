using System.Net;
using System.Security.Cryptography.X509Certificates;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>A large download with a client that stalls or leaves, on each protocol.</summary>
public sealed class LargeDownloadTests
{
    // More than the buffers of the sockets and of an HTTP/2 stream hold.
    private static readonly byte[] Data = TestBytes.Make((24 << 20) + 77);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(false, 1)]
    [InlineData(true, 1)]
    [InlineData(true, 2)]
    public async Task A_stalled_client_delays_no_one_and_can_resume_or_disconnect(bool hasTls, int httpVersion)
    {
        using var directory = new TemporaryDirectory();
        var (certificate, key) = SelfSignedCertificate.Create(directory.Path, TimeProvider.System);
        await using var server = await TestServer.StartAsync(options =>
        {
            options.IsDurable = true;
            if (hasTls)
            {
                options.Set("server.tls.cert", certificate).Set("server.tls.key", key);
            }
        });
        var budget = server.Services.GetRequiredService<MemoryBudget>();
        using var trusted = X509CertificateLoader.LoadCertificateFromFile(certificate);
        using var handler = new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, offered, _, _) => trusted.Equals(offered);
        using var client = new HttpClient(handler, disposeHandler: false);
        (await SendAsync(HttpVerb.PUT, "", [])).Dispose();
        (await SendAsync(HttpVerb.PUT, "large", Data)).Dispose();

        using var slow = await SendAsync(HttpVerb.GET, "large");
        using var abandoned = await SendAsync(HttpVerb.GET, "large");
        using var fast = await SendAsync(HttpVerb.GET, "large");

        await ShouldBeIntactAsync(fast);
        abandoned.Dispose();
        await ShouldBeIntactAsync(slow);
        await TestTimeout.UntilAsync(() => budget.ReservedBytes == 0);
        server.Log.Lines.ShouldNotContain(line => line.StartsWith("Error", StringComparison.Ordinal));

        async Task<HttpResponseMessage> SendAsync(HttpVerb verb, string name, byte[]? body = null)
        {
            var url = await server.Client.GetPreSignedURLAsync(
                new GetPreSignedUrlRequest
                {
                    BucketName = "bucket",
                    Key = name.Length > 0 ? name : null,
                    Verb = verb,
                    Protocol = hasTls ? Protocol.HTTPS : Protocol.HTTP,
                    Expires = TimeProvider.System.GetUtcNow().UtcDateTime.AddHours(1),
                }
            );
            using var request = new HttpRequestMessage(HttpMethod.Parse(verb.ToString()), url)
            {
                Content = body is null ? null : new ByteArrayContent(body),
                Version = httpVersion == 2 ? HttpVersion.Version20 : HttpVersion.Version11,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            return (
                await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token)
            ).EnsureSuccessStatusCode();
        }
    }

    [Theory]
    [InlineData(64 << 10, 256 << 10)]
    [InlineData(BufferSizes.MaxReadAheadBytes, 640 << 10)]
    public void A_download_reserves_what_it_sends_at_a_time(int readAheadBytes, long reserved) =>
        (BufferSizes.Local with { ReadAheadBytes = readAheadBytes }).ForDownload(Data.Length).Bytes.ShouldBe(reserved);

    private static async Task ShouldBeIntactAsync(HttpResponseMessage response) =>
        (await response.Content.ReadAsByteArrayAsync(Token)).AsSpan().SequenceEqual(Data).ShouldBeTrue();
}
