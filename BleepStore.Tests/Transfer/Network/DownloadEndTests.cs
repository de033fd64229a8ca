using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Headers;
using Amazon.Runtime;
using BleepStore.Transfer.Remote;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>A response without a length whose connection breaks after its last byte.</summary>
public sealed class DownloadEndTests
{
    private readonly List<string> _ranges = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_unsatisfiable_range_ends_the_download()
    {
        var count = await ReadAfterResetAsync("\"v1\"");

        count.ShouldBe(0);
        _ranges.ShouldHaveSingleItem().ShouldBe("bytes=4-");
    }

    [Fact]
    public async Task A_download_of_an_unknown_version_is_requested_again_without_a_range()
    {
        var count = await ReadAfterResetAsync(eTag: null);

        count.ShouldBe(0);
        _ranges.ShouldBeEmpty();
    }

    private async Task<int> ReadAfterResetAsync(string? eTag)
    {
        using var handler = new RangeRejector(_ranges);
        using var endpoint = new S3Endpoint(
            "The source",
            _ => new Uri("http://127.0.0.1"),
            "us-east-1",
            new BasicAWSCredentials("key", "secret"),
            handler,
            new FastForwardTimeProvider()
        );
        var pipe = new Pipe();
        using var response = new HttpResponseMessage(HttpStatusCode.OK);
        response.Content = new StreamContent(pipe.Reader.AsStream());
        response.Headers.ETag = eTag is null ? null : new EntityTagHeaderValue(eTag);
        var call = new S3Call(HttpMethod.Get, "files", "k");
        await using var download = await ResumableDownload.OpenAsync(endpoint, call, response, Token);
        var buffer = new byte[4];
        await pipe.Writer.WriteAsync(buffer, Token);
        await download.ReadExactlyAsync(buffer, Token);
        await pipe.Writer.CompleteAsync(new IOException("Connection reset."));
        return await download.ReadAsync(buffer, Token);
    }

    private sealed class RangeRejector(List<string> ranges) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (!request.Headers.TryGetValues("Range", out var values))
                return Task.FromResult(new HttpResponseMessage { Content = new ByteArrayContent(new byte[4]) });
            ranges.AddRange(values);
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.RequestedRangeNotSatisfiable));
        }
    }
}
