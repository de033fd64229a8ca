using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Maintenance.Lifecycle;

namespace BleepStore.Tests.Maintenance.Background;

/// <summary>An upload is aborted only if it receives no part for the duration of its lease.</summary>
public sealed class UploadReaperTests : IAsyncDisposable
{
    private static readonly TimeSpan s_lease = TimeSpan.FromDays(7);
    private static readonly AccessControlList s_acl = new("owner", []);
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly MemoryMetadataStore _metadata = new();
    private long _bucketId;

    public ValueTask DisposeAsync() => _metadata.DisposeAsync();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_upload_lives_for_its_lease_after_the_start_or_the_last_part()
    {
        await CreateBucketAsync();
        await OpenAsync("idle");
        await OpenAsync("busy");
        _time.Advance(TimeSpan.FromDays(6));
        await PutPartAsync("busy");
        await ReapAsync();
        (await OpenUploadsAsync()).ShouldBe(["busy", "idle"]);

        _time.Advance(TimeSpan.FromDays(1.5));
        await ReapAsync();
        (await OpenUploadsAsync()).ShouldBe(["busy"]);
        _time.Advance(TimeSpan.FromDays(6));
        await ReapAsync();
        (await OpenUploadsAsync()).ShouldBeEmpty();
        (await _metadata.ReadGarbageAsync(after: null, long.MaxValue, 10, Token))
            .Select(entry => entry.UploadId)
            .ShouldBe(["idle", "busy"]);
    }

    [Fact]
    public async Task An_upload_that_gets_a_part_after_it_was_listed_as_idle_is_kept()
    {
        await CreateBucketAsync();
        await OpenAsync("idle");
        await OpenAsync("resumed");
        _time.Advance(TimeSpan.FromDays(8));

        // The first two calls read the time and list the idle uploads.
        var interruption = new Interruption(before: 3, () => PutPartAsync("resumed"));
        var metadata = InterruptedStore.Around<IMetadataStore>(_metadata, interruption);

        await new UploadReaper(metadata, s_lease, _time).ReapBatchAsync(Token);

        (await OpenUploadsAsync()).ShouldBe(["resumed"]);
    }

    [Fact]
    public async Task A_lease_of_zero_never_ends()
    {
        await CreateBucketAsync();
        await OpenAsync("idle");
        _time.Advance(TimeSpan.FromDays(10_000));
        (await new UploadReaper(_metadata, TimeSpan.Zero, _time).ReapBatchAsync(Token)).ShouldBeFalse();
        (await OpenUploadsAsync()).ShouldBe(["idle"]);
    }

    [Fact]
    public async Task More_uploads_than_a_batch_are_all_reaped()
    {
        await CreateBucketAsync();
        for (var i = 0; i < 250; i++)
        {
            await OpenAsync($"upload{i}");
        }

        _time.Advance(TimeSpan.FromDays(8));
        await ReapAsync();
        (await OpenUploadsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_upload_that_cannot_be_aborted_is_reported_and_holds_up_no_other()
    {
        await CreateBucketAsync();
        await OpenAsync("bad");
        _time.Advance(TimeSpan.FromDays(1));
        await OpenAsync("good");
        _time.Advance(TimeSpan.FromDays(8));
        var reaper = new UploadReaper(
            FailingMetadataStore.When(_metadata, command => command is AbortUpload { Key: "bad" }),
            s_lease,
            _time
        );

        await Should.ThrowAsync<IOException>(async () => await reaper.ReapBatchAsync(Token));

        (await OpenUploadsAsync()).ShouldBe(["bad"]);
    }

    [Fact]
    public async Task Uploads_that_a_rule_covers_are_left_to_it_and_hold_up_no_other()
    {
        await CreateBucketAsync();
        var rule = new SetBucketConfiguration
        {
            Time = _time.GetUtcNow(),
            Bucket = "bucket",
            BucketId = _bucketId,
            Name = "lifecycle",
            Document =
                "<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><Filter><Prefix>video</Prefix></Filter>"
                + "<AbortIncompleteMultipartUpload><DaysAfterInitiation>30</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
                + "</Rule></LifecycleConfiguration>",
        };
        await _metadata.ExecuteAsync(rule, Token);
        string[] covered = [.. Enumerable.Range(100, 150).Select(number => $"video{number}")];
        foreach (var key in covered.Append("other"))
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await OpenAsync(key);
        }

        _time.Advance(TimeSpan.FromDays(8));
        await ReapAsync();

        (await OpenUploadsAsync()).ShouldBe(covered);
    }

    private async Task ReapAsync()
    {
        var reaper = new UploadReaper(_metadata, s_lease, _time);
        while (await reaper.ReapBatchAsync(Token)) { }
    }

    private async Task CreateBucketAsync()
    {
        await _metadata.ExecuteAsync(
            new CreateBucket
            {
                Time = _time.GetUtcNow(),
                Bucket = new BucketRecord
                {
                    Name = "bucket",
                    Region = "us-east-1",
                    OwnerId = "owner",
                    Acl = s_acl,
                },
            },
            Token
        );
        _bucketId = (await _metadata.FindBucketAsync("bucket", Token))!.BucketId;
    }

    private async Task OpenAsync(string id) =>
        (
            await _metadata.ExecuteAsync(
                new CreateUpload
                {
                    Time = _time.GetUtcNow(),
                    Bucket = "bucket",
                    Upload = new UploadRecord
                    {
                        UploadId = id,
                        BucketId = _bucketId,
                        Key = id,
                        InitiatorId = "owner",
                        Acl = s_acl,
                    },
                },
                Token
            )
        ).IsDone.ShouldBeTrue();

    private async Task PutPartAsync(string id) =>
        (
            await _metadata.ExecuteAsync(
                new PutPart
                {
                    Time = _time.GetUtcNow(),
                    Bucket = "bucket",
                    BucketId = _bucketId,
                    Key = id,
                    Part = new PartRecord
                    {
                        UploadId = id,
                        PartNumber = 1,
                        ETag = "x",
                    },
                },
                Token
            )
        ).IsDone.ShouldBeTrue();

    private async Task<IEnumerable<string>> OpenUploadsAsync() =>
        (
            await _metadata.ListUploadsAsync(
                _bucketId,
                new(Prefix: "", Delimiter: "", KeyMarker: null, UploadIdMarker: null, Limit: 1000),
                Token
            )
        ).Uploads.Select(upload => upload.UploadId);
}
