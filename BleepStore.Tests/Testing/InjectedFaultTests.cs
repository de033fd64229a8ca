using System.Net;
using Amazon.S3;
using BleepStore.Testing;
using static BleepStore.Tests.Testing.ServerShortcuts;

namespace BleepStore.Tests.Testing;

public sealed class InjectedFaultTests
{
    [Theory]
    [InlineData("aws")]
    [InlineData("minio")]
    public async Task Errors_hit_only_matching_requests_in_order_and_as_often_as_asked(string compatibility)
    {
        await using var s3 = await StartAsync(("server.compatibility", compatibility));
        s3.Inject(S3Fault.InternalError, bucket: "films");
        s3.Inject(S3Fault.InternalError, "GetObject");
        s3.Inject(S3Fault.SlowDown, "PutObject", "a", times: 2);
        s3.Inject(S3Fault.Error(HttpStatusCode.Conflict, "OperationAborted"), key: "a");

        foreach (var key in "ab a a a".Split(' '))
            await UploadAsync(s3, key, Token);

        s3.Requests.Select(request => request.ErrorCode).ShouldBe([null, "SlowDown", "SlowDown", "OperationAborted"]);
        (await s3.ListAsync()).ShouldBe(["ab"]);
        (await UploadAsync(s3, "a", Token)).ShouldBe(HttpStatusCode.OK);
    }

    [Fact]
    public async Task Concurrent_requests_share_the_count()
    {
        await using var s3 = await StartAsync();
        s3.Inject(S3Fault.SlowDown, times: 5);

        var statuses = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => UploadAsync(s3, "a", Token)));

        statuses.Count(status => status == HttpStatusCode.ServiceUnavailable).ShouldBe(5);
    }

    [Fact]
    public async Task A_large_upload_gets_the_error_until_the_faults_are_cleared()
    {
        await using var s3 = await StartAsync();
        s3.Inject(S3Fault.AccessDenied, times: int.MaxValue);

        var error = await Should.ThrowAsync<AmazonS3Exception>(() => s3.PutAsync("a", new string('x', 5_000_000)));
        s3.ClearFaults();

        error.ErrorCode.ShouldBe("AccessDenied");
        (await s3.ListAsync()).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1000, true)]
    [InlineData(1_000_000, false)]
    public async Task A_truncated_body_ends_after_exactly_half(int size, bool isHttps)
    {
        await using var s3 = await BleepStoreServer.StartAsync(new() { Buckets = ["photos"], Https = isHttps }, Token);
        await s3.PutAsync("a", new string('x', size));
        s3.Inject(S3Fault.TruncatedBody, "GetObject");

        using var response = await s3.Client.GetObjectAsync("photos", "a", Token);
        using var received = new MemoryStream();
        await Should.ThrowAsync<IOException>(() => response.ResponseStream.CopyToAsync(received, Token));

        response.ContentLength.ShouldBe(size);
        received.Length.ShouldBe(size / 2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_is_committed_although_its_response_is_lost_or_truncated(bool isLost)
    {
        await using var s3 = await StartAsync();
        using var client = s3.CreateClient(s3.AccessKey, s3.SecretKey, config =>
        {
            config.MaxErrorRetry = 0;
            config.MaxStaleConnectionRetries = 0;
        });
        s3.Inject(isLost ? S3Fault.LostResponse : S3Fault.TruncatedBody, times: 2);

        await Should.ThrowAsync<HttpRequestException>(() => UploadAsync(s3, "a", Token));
        await Should.ThrowAsync<Exception>(() => client.CopyObjectAsync("photos", "a", "photos", "b", Token));

        s3.Requests.Select(request => request.Status).ShouldBe([200, 200]);
        (await s3.ListAsync()).ShouldBe(["a", "b"]);
    }

    [Fact]
    public async Task A_delayed_request_runs_afterwards_unless_its_client_gives_up()
    {
        await using var s3 = await StartAsync();
        using var patience = new CancellationTokenSource();
        s3.Inject(S3Fault.Delay(Timeout.InfiniteTimeSpan), key: "a");
        s3.Inject(S3Fault.Delay(TimeSpan.FromMilliseconds(10)), key: "b");

        var stuck = UploadAsync(s3, "a", patience.Token);
        await TestTimeout.UntilAsync(() => s3.Requests.Count == 1);
        await s3.PutAsync("b");
        await patience.CancelAsync();

        await Should.ThrowAsync<OperationCanceledException>(() => stuck);
        s3.Requests.Select(request => request.Status).ShouldBe([0, 200]);
        (await s3.ListAsync()).ShouldBe(["b"]);
    }

    [Fact]
    public async Task A_fault_that_could_never_apply_is_rejected()
    {
        await using var s3 = await StartAsync();

        Should.Throw<ArgumentException>(() => s3.Inject(S3Fault.SlowDown, "GetObjectMetadata"));
        Should.Throw<ArgumentException>(() => s3.Inject(S3Fault.SlowDown, times: 0));
        Should.Throw<ArgumentException>(() => S3Fault.Error(HttpStatusCode.OK, "Fine"));
        Should.Throw<ArgumentException>(() => S3Fault.Delay(TimeSpan.FromSeconds(-1)));
    }

    // Unlike the SDK, a plain HTTP client does not retry.
    private static async Task<HttpStatusCode> UploadAsync(BleepStoreServer s3, string key, CancellationToken token)
    {
        using var http = s3.CreateHttpClient();
        var url = await s3.Client.GetPreSignedURLAsync(Presign(key, HttpVerb.PUT));
        using var response = await http.PutAsync(url, new ByteArrayContent([1, 2, 3]), token);
        return response.StatusCode;
    }
}
