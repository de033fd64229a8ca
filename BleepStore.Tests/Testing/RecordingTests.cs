using Amazon.S3;
using BleepStore.Testing;
using static BleepStore.Tests.Testing.ServerShortcuts;

namespace BleepStore.Tests.Testing;

public sealed class RecordingTests
{
    [Fact]
    public async Task Each_kind_of_403_is_recorded_with_its_own_cause()
    {
        await using var s3 = await StartAsync();
        using var http = s3.CreateHttpClient();
        using var wrongSecret = s3.CreateClient(s3.AccessKey, "another-secret");
        using var unknownKey = s3.CreateClient("stranger", "another-secret");

        await http.GetAsync("photos/a", Token);
        s3.Inject(S3Fault.AccessDenied);
        foreach (var client in new[] { wrongSecret, unknownKey, s3.Client })
            await Should.ThrowAsync<AmazonS3Exception>(() => client.GetObjectAsync("photos", "a", Token));

        s3.Requests.ShouldAllBe(request =>
            request.Status == 403 && request.Operation == "GetObject" && request.Key == "a"
        );
        s3.Requests.Select(request => request.Cause.ShouldNotBeNull()).Distinct().Count().ShouldBe(4);
        s3.Requests.Select(request => request.AccessKey).ShouldBe([null, null, null, s3.AccessKey]);
    }

    [Fact]
    public async Task A_download_is_recorded_before_its_body_is_read()
    {
        await using var s3 = await StartAsync();
        await s3.PutAsync("a", new string('x', 10_000_000));

        using var response = await s3.Client.GetObjectAsync("photos", "a", Token);

        s3.Requests[^1].RequestId.ShouldBe(response.ResponseMetadata.RequestId);
        s3.Requests[^1].Status.ShouldBe(200);
    }

    [Fact]
    public async Task Only_the_latest_requests_and_events_are_kept()
    {
        await using var s3 = await BleepStoreServer.StartAsync(new() { Buckets = ["photos"], HistoryLimit = 2 }, Token);
        var first = WaitAsync(s3, e => e.Key == "a");

        foreach (var key in "a b c".Split(' '))
            await s3.PutAsync(key);
        await WaitAsync(s3, e => e.Key == "c");

        s3.Requests.Select(request => request.Key).ShouldBe(["b", "c"]);
        (await first).Size.ShouldBe(5);
        (await WaitAsync(s3, _ => true)).Key.ShouldBe("b");
        var timeout = await Assert.ThrowsAsync<TimeoutException>(() =>
            s3.WaitForEventAsync(e => e.Key == "a", TimeSpan.Zero, Token)
        );
        timeout.Message.ShouldContain("Key = c");
    }

    [Fact]
    public async Task Events_have_S3_names_and_cover_each_key_of_a_batch()
    {
        await using var s3 = await StartAsync();
        await s3.Client.InitiateMultipartUploadAsync("photos", "a b", Token);
        await s3.PutAsync("a b");
        await s3.PutAsync("c");
        await s3.Client.DeleteObjectsAsync(
            new() { BucketName = "photos", Objects = [new() { Key = "a b" }, new() { Key = "c" }] },
            Token
        );

        (await WaitAsync(s3, e => e.Key == "a b")).Name.ShouldBe("s3:ObjectCreated:Put");
        (await WaitAsync(s3, e => e is { Key: "c", Name: "s3:ObjectRemoved:Delete" })).VersionId.ShouldBeNull();
    }

    [Fact]
    public async Task A_failing_predicate_ends_its_own_wait_and_disposal_ends_the_others()
    {
        await using var s3 = await StartAsync();
        var failing = WaitAsync(s3, _ => throw new FormatException());
        var endless = WaitAsync(s3, _ => false);

        await s3.PutAsync("a");
        await Should.ThrowAsync<FormatException>(() => failing);
        await s3.DisposeAsync();

        await Should.ThrowAsync<OperationCanceledException>(() => endless);
    }

    private static Task<RecordedEvent> WaitAsync(BleepStoreServer s3, Func<RecordedEvent, bool> predicate) =>
        s3.WaitForEventAsync(predicate, cancellationToken: Token);
}
