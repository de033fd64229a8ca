using System.Collections.Immutable;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Operations.Uploads;
using BleepStore.Storage;
using BleepStore.Storage.Memory;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>
/// Concurrent changes and garbage collection between any two steps of a check must not produce a finding. Every step is tested.
/// </summary>
[Part(Parts.Slow)]
public sealed class InterruptedCheckTests : IAsyncDisposable
{
    private const string Bucket = "bucket";

    private static readonly AccessControlList Acl = new("owner", []);

    private readonly MemoryMetadataStore _metadata = new();
    private readonly MemoryObjectStorage _storage = new();
    private readonly ReaderRegistry _readers = new();
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;
    private ulong _blobs;
    private long _bucketId;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _metadata.DisposeAsync();
        await _storage.DisposeAsync();
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("overwrite")]
    [InlineData("delete multipart")]
    [InlineData("abort")]
    [InlineData("complete")]
    [InlineData("put part again")]
    [InlineData("delete bucket")]
    [InlineData("all")]
    public async Task Concurrent_changes_at_any_step_produce_no_findings(string action)
    {
        var calls = int.MaxValue;
        for (var before = 1; before <= calls; before++)
        {
            await using var test = new InterruptedCheckTests();
            await test.FillAsync();
            calls = Math.Max(
                await test.CheckAsync(before, () => test.ActAsync(action), scrub: false),
                await test.CheckAsync(0, () => Task.CompletedTask, scrub: false)
            );
        }

        calls = int.MaxValue;
        for (var before = 1; before <= calls; before++)
        {
            await using var test = new InterruptedCheckTests();
            await test.FillAsync();
            calls = await test.CheckAsync(before, () => test.ActAsync(action), scrub: true);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task The_counters_are_verified_although_every_scan_is_disturbed(int error)
    {
        await FillAsync();
        var adjust = new AdjustCounters
        {
            Time = Now(),
            BucketId = _bucketId,
            Objects = error,
            Bytes = 0,
        };
        await _metadata.ExecuteAsync(adjust, Token);
        var metadata = InterruptedStore.Around<IMetadataStore>(
            _metadata,
            new Interruption(call => call < 200, () => PutAsync($"0-{_blobs}"))
        );
        var run = new CheckRun("check", TimeProvider.System.GetUtcNow());
        var reader = new ObjectReader(metadata, _storage);

        await new Fsck(metadata, _storage, reader, _readers, TimeProvider.System).RunAsync(
            new FsckSettings(new NodeBoot(Node: 0, Boot: 1)),
            run,
            Token
        );

        run.GetTotals().Skipped.ShouldBe(0);
        run.Findings().Select(finding => finding.Kind).ShouldBe(Enumerable.Repeat(FindingKind.CountersWrong, error));
    }

    /// <summary>Runs a check that is interrupted before one of its calls. Returns the number of calls that it made.</summary>
    private async Task<int> CheckAsync(int before, Func<Task> action, bool scrub)
    {
        var interruption = new Interruption(before, action);
        var metadata = InterruptedStore.Around<IMetadataStore>(_metadata, interruption);
        var storage = InterruptedStore.Around<IObjectStorage>(_storage, interruption);
        var reader = new ObjectReader(metadata, storage);
        var run = new CheckRun("check", TimeProvider.System.GetUtcNow());
        if (scrub)
        {
            await new Scrubber(metadata, reader, _readers, TimeProvider.System).RunAsync(
                new ScrubSettings(WithChecksums: true),
                run,
                _ => { },
                Token
            );
        }
        else
        {
            // All blobs belong to a finished boot, so none can be skipped as in flight.
            var settings = new FsckSettings(new NodeBoot(Node: 0, Boot: 2));
            await new Fsck(metadata, storage, reader, _readers, TimeProvider.System).RunAsync(settings, run, Token);
        }

        run.Findings().Select(finding => finding.ToString()).ShouldBeEmpty($"interrupted before call {before}");
        return interruption.Calls;
    }

    private async Task FillAsync()
    {
        var bucket = new BucketRecord
        {
            Name = Bucket,
            Region = "us-east-1",
            OwnerId = "owner",
            Acl = Acl,
        };
        await _metadata.ExecuteAsync(new CreateBucket { Time = Now(), Bucket = bucket }, Token);
        _bucketId = (await _metadata.FindBucketAsync(Bucket, Token))!.BucketId;
        await PutAsync("a");
        await PutAsync("b");
        await PutPartsAsync("multi", "u1", 3);
        await CompleteAsync("multi", "u1", 1, 3);
        await PutPartsAsync("open", "u2", 2);
        await CollectAsync();
    }

    private async Task ActAsync(string action)
    {
        if (action is "delete" or "delete bucket" or "all")
        {
            await DeleteAsync("a", "b");
        }

        if (action is "overwrite" or "all")
        {
            await PutAsync("a");
            await PutAsync("multi");
        }

        if (action is "delete multipart" or "delete bucket" or "all")
        {
            await DeleteAsync("multi");
        }

        if (action is "put part again" or "all")
        {
            await PutPartsAsync("open", "u2", 2, initiate: false);
        }

        if (action is "complete" or "all")
        {
            await CompleteAsync("open", "u2", 2);
        }

        if (action is "abort")
        {
            await _metadata.ExecuteAsync(
                new AbortUpload
                {
                    Time = Now(),
                    Bucket = Bucket,
                    BucketId = _bucketId,
                    Key = "open",
                    UploadId = "u2",
                },
                Token
            );
        }

        if (action is "all")
        {
            await CollectAsync();
            await DeleteAsync("a", "open");
        }

        if (action is "delete bucket" or "all")
        {
            (
                await _metadata.ExecuteAsync(
                    new DeleteBucket
                    {
                        Time = Now(),
                        Bucket = Bucket,
                        BucketId = _bucketId,
                    },
                    Token
                )
            ).IsDone.ShouldBeTrue();
        }

        await CollectAsync();
    }

    private async Task PutAsync(string key)
    {
        var (segment, eTag) = await WriteAsync();
        var record = new ObjectRecord
        {
            Key = key,
            Size = segment.Length,
            ETag = eTag,
            Acl = Acl,
            Segments = [segment],
        };
        var put = new PutObject
        {
            Time = Now(),
            Bucket = Bucket,
            BucketId = _bucketId,
            Object = record,
        };
        (await _metadata.ExecuteAsync(put, Token)).IsDone.ShouldBeTrue();
    }

    private async Task DeleteAsync(params string[] keys) =>
        await _metadata.ExecuteAsync(
            new DeleteObjects
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = _bucketId,
                Keys = [.. keys.Select(key => new ObjectToDelete(key))],
            },
            Token
        );

    private async Task PutPartsAsync(string key, string uploadId, int count, bool initiate = true)
    {
        if (initiate)
        {
            var upload = new UploadRecord
            {
                UploadId = uploadId,
                BucketId = _bucketId,
                Key = key,
                InitiatorId = "owner",
                Acl = Acl,
            };
            await _metadata.ExecuteAsync(
                new CreateUpload
                {
                    Time = Now(),
                    Bucket = Bucket,
                    Upload = upload,
                },
                Token
            );
        }

        for (var number = 1; number <= count; number++)
        {
            var (segment, eTag) = await WriteAsync();
            var part = new PartRecord
            {
                UploadId = uploadId,
                PartNumber = number,
                Size = segment.Length,
                ETag = eTag,
                Segments = [segment],
            };
            await _metadata.ExecuteAsync(
                new PutPart
                {
                    Time = Now(),
                    Bucket = Bucket,
                    BucketId = _bucketId,
                    Key = key,
                    Part = part,
                },
                Token
            );
        }
    }

    private async Task CompleteAsync(string key, string uploadId, params int[] numbers)
    {
        var parts = (await _metadata.ListPartsAsync(uploadId, after: 0, limit: 100, Token))
            .Where(part => numbers.Contains(part.PartNumber))
            .ToImmutableArray();
        var complete = new CompleteUpload
        {
            Time = Now(),
            Bucket = Bucket,
            BucketId = _bucketId,
            UploadId = uploadId,
            Object = new ObjectRecord
            {
                Key = key,
                Size = parts.Sum(part => part.Size),
                ETag = PartList.ComputeETag(parts),
                Acl = Acl,
            },
            Parts = [.. parts.Select(part => new ManifestPart(part.PartNumber, part.Size))],
            PartsDigest = CompleteUpload.DigestParts(parts),
            PartListDigest = new byte[32],
        };
        (await _metadata.ExecuteAsync(complete, Token)).IsDone.ShouldBeTrue();
    }

    private async Task<(Segment Segment, string ETag)> WriteAsync()
    {
        var bytes = TestBucket.Bytes(100, (int)++_blobs);
        using var content = new MemoryStream(bytes);
        var blob = await _storage.WriteAsync(
            new BlobAddress(Bucket, "key", new BlobId(0, 1, _blobs)),
            content,
            bytes.Length,
            Token
        );
        return (
            new Segment(SegmentKind.Blob, blob.Id.Value, blob.Backend, blob.Locator, blob.Length, blob.StoredLength),
            TestBucket.Md5(bytes)
        );
    }

    private async Task CollectAsync()
    {
        var collector = new GarbageCollector(
            _metadata,
            _storage,
            StorageOwnership.Untracked(_metadata),
            DeletionSettings.Default,
            _readers,
            NoCrashPoints.Instance,
            TimeProvider.System,
            NullLogger<GarbageCollector>.Instance
        );
        for (var empty = 0; empty < 2; )
        {
            empty = await collector.CollectBatchAsync(Token) ? 0 : empty + 1;
        }
    }

    private DateTimeOffset Now() => _now += TimeSpan.FromSeconds(1);
}
