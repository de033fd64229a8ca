using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>Runs one request on a node, with the same calls to the pool and the metadata as its S3 handler.</summary>
internal sealed class SimulatedClient(ClusterSimulation run, SimulatedNode node)
{
    public static readonly AccessControlList Acl = new("owner", []);

    private const string Bucket = ObjectHistory.Bucket;

    // Every body is a different slice of this array.
    private static readonly byte[] Noise = CreateNoise();

    private readonly Scheduler _dice = run.Dice;
    private readonly ObjectHistory _history = run.History;
    private readonly string _key = run.Dice.Pick(ObjectHistory.Keys);
    private readonly string _id = run.NextNumber().ToString(CultureInfo.InvariantCulture);
    private readonly bool _isSlow = run.Dice.Chance(run.Scenario.SlowRate);

    private DateTimeOffset Now => node.Clock.GetUtcNow();

    public Task RunAsync() =>
        run.Scenario.CopyRate > 0 && _dice.Chance(run.Scenario.CopyRate)
            ? CopyAsync()
            : _dice.Random.Next(10) switch
            {
                < 4 => PutAsync(),
                < 6 => UploadPartsAsync(),
                < 7 => DeleteAsync(),
                _ => GetAsync(),
            };

    private static byte[] CreateNoise()
    {
        var bytes = new byte[1 << 20];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    private Task DawdleAsync(int seconds) =>
        _isSlow ? node.Clock.SleepAsync(_dice.UpTo(TimeSpan.FromSeconds(seconds))) : Task.CompletedTask;

    private async Task PutAsync()
    {
        var change = _history.Begin(_key, _id, _dice.Now);
        var content = await WriteAsync(change, isPart: false);
        var record = new ObjectRecord
        {
            Key = _key,
            Size = change.Parts[0].Length,
            ETag = _id,
            Acl = Acl,
            Segments = content.Segments,
        };
        var command = new PutObject
        {
            Time = Now,
            Bucket = Bucket,
            BucketId = _history.BucketId,
            Object = record,
        };
        await SettleAsync(change, () => CommitAsync(command, content));
    }

    // A copy that cannot be linked ends here, because the handler would continue as in PutAsync.
    private async Task CopyAsync()
    {
        using var pin = node.Readers.Enter(node.Metadata.PublishedSequence);
        if (
            await node.Metadata.FindObjectAsync(
                _history.BucketId,
                _dice.Pick(ObjectHistory.Keys),
                CancellationToken.None
            )
            is not { } source
        )
        {
            return;
        }

        pin.KeepOnly(HeldContent.Of(source));
        List<SegmentSlice> slices = source.UploadId is { } upload
            ?
            [
                .. (await node.Metadata.ListPartsAsync(upload, after: 0, limit: 10, CancellationToken.None))
                    .SelectMany(part => part.Segments)
                    .Select(SegmentSlice.Whole),
            ]
            : [.. source.Segments.Select(SegmentSlice.Whole)];

        // The source can be moved, repaired or deleted before it is linked, and its disks can be drained before the commit.
        await DawdleAsync(seconds: 12);
        var (linker, parts) = (
            new ContentLinker(node.Metadata, new ObjectReader(node.Metadata, node.Pool), node.Writer),
            _history.Find(source.ETag).Parts
        );
        if (
            slices.Count != parts.Count
            || !linker.CanLink(slices, "STANDARD")
            || await linker.TryLinkAsync(Bucket, _key, slices, CancellationToken.None) is not { } content
        )
        {
            return;
        }

        // The source has at most two parts, and one was linked, so the copy has a segment for each.
        foreach (var (segment, bytes) in content.Segments.Zip(parts))
        {
            _history.Blobs[new BlobId(segment.BlobId)] = bytes;
        }

        run.Count("Link");
        await DawdleAsync(seconds: 6);
        var change = _history.Begin(_key, _id, _dice.Now);
        change.Parts.AddRange(parts);
        var record = new ObjectRecord
        {
            Key = _key,
            Size = source.Size,
            ETag = _id,
            Acl = Acl,
            Segments = content.Segments,
        };
        await SettleAsync(change, () => CommitAsync(
                new PutObject
                {
                    Time = Now,
                    Bucket = Bucket,
                    BucketId = _history.BucketId,
                    Object = record,
                },
                content
            ));
    }

    private async Task UploadPartsAsync()
    {
        var (change, bucketId, parts) = (
            _history.Begin(_key, _id, _dice.Now),
            _history.BucketId,
            new List<PartRecord>()
        );
        _history.Uploads.Add((_key, _id));
        await ExecuteAsync(
            new CreateUpload
            {
                Time = Now,
                Bucket = Bucket,
                Upload = new UploadRecord
                {
                    UploadId = _id,
                    BucketId = bucketId,
                    Key = _key,
                    InitiatorId = "owner",
                    Acl = Acl,
                },
            }
        );
        for (var number = 1; number <= 2; number++)
        {
            var content = await WriteAsync(change, isPart: true);
            parts.Add(
                new PartRecord
                {
                    UploadId = _id,
                    PartNumber = number,
                    Size = change.Parts[^1].Length,
                    ETag = _id,
                    Segments = content.Segments,
                }
            );
            await CommitAsync(
                new PutPart
                {
                    Time = Now,
                    Bucket = Bucket,
                    BucketId = bucketId,
                    Key = _key,
                    Part = parts[^1],
                },
                content
            );
        }

        if (_dice.Chance(0.1))
        {
            await ExecuteAsync(
                new AbortUpload
                {
                    Time = Now,
                    Bucket = Bucket,
                    BucketId = bucketId,
                    Key = _key,
                    UploadId = _id,
                }
            );
            return;
        }

        var stored = await node.Metadata.ListPartsAsync(_id, after: 0, limit: 10, CancellationToken.None);
        await SettleAsync(change, () => ExecuteAsync(
                new CompleteUpload
                {
                    Time = Now,
                    Bucket = Bucket,
                    BucketId = bucketId,
                    UploadId = _id,
                    Object = new ObjectRecord
                    {
                        Key = _key,
                        Size = parts.Sum(part => part.Size),
                        ETag = _id,
                        Acl = Acl,
                    },
                    Parts = [.. parts.Select(part => new ManifestPart(part.PartNumber, part.Size))],
                    PartsDigest = CompleteUpload.DigestParts(stored),
                    PartListDigest = new[] { (byte)parts.Count },
                }
            ));
    }

    private Task DeleteAsync()
    {
        var command = new DeleteObjects
        {
            Time = Now,
            Bucket = Bucket,
            BucketId = _history.BucketId,
            Keys = [new ObjectToDelete(_key)],
        };
        return SettleAsync(_history.Begin(_key, etag: null, _dice.Now), async () => (await ExecuteAsync(command))[0]);
    }

    private async Task GetAsync()
    {
        var (started, boot) = (_dice.Now, node.Heartbeat.Boot);
        using var pin =
            run.Scenario.Removed == PoolRule.ReaderPins ? null : node.Readers.Enter(node.Metadata.PublishedSequence);
        var record = await node.Metadata.FindObjectAsync(_history.BucketId, _key, CancellationToken.None);
        if (!_history.Allows(_key, record?.ETag, started))
        {
            _dice.Report(
                Guarantee.Serializable,
                $"Node {node.Host.Id} read the outdated or rejected version '{record?.ETag}' of {_key}."
            );
        }

        if (record is null)
        {
            return;
        }

        pin?.KeepOnly(HeldContent.Of(record));
        foreach (var (index, expected) in _history.Find(record.ETag).Parts.Index())
        {
            var segments = record.UploadId is { } upload
                ? (
                    await node.Metadata.ListPartsAsync(upload, after: index, limit: 1, CancellationToken.None)
                ).SelectMany(part => part.Segments)
                : record.Segments.Skip(index);

            // An eviction ends a server's pins, and nothing repairs a deleted object after the loss of a disk.
            if (
                !await TryReadAsync(segments.FirstOrDefault(), expected)
                && run.LastLoss < started
                && await run.Oracle.IsRunningAsync(boot)
            )
            {
                _dice.Report(
                    Guarantee.StableReads,
                    $"Version {record.ETag} of {_key} vanished while node {node.Host.Id} was reading it."
                );
            }

            await DawdleAsync(seconds: 15);
        }

        run.Count("Get");
    }

    private async Task<bool> TryReadAsync(Segment? segment, ReadOnlyMemory<byte> expected)
    {
        try
        {
            await using var content = segment is null
                ? null
                : await node.Pool.OpenAsync(ContentWriter.ToBlob(segment), 0, expected.Length, CancellationToken.None);
            if (content is not null && !await DurabilityOracle.MatchesAsync(content, expected))
            {
                _dice.Report(Guarantee.Durability, $"Node {node.Host.Id} returned the wrong content for {_key}.");
            }

            return content is not null;
        }
        catch (BlobCorruptException)
        {
            return false;
        }
    }

    private async Task<WrittenContent> WriteAsync(KeyChange change, bool isPart)
    {
        var length = _dice.Random.Next(1, 2000) + (_dice.Chance(0.4) ? ErasureCode.ReplicationThreshold : 0);
        var bytes = Noise.AsMemory(_dice.Random.Next(Noise.Length - length), length);
        change.Parts.Add(bytes);
        await using var body = new SlowBody(bytes, () => DawdleAsync(seconds: 12));
        var content = await node.Writer.WriteAsync(
            Bucket,
            _key,
            body,
            _dice.Chance(0.1) ? null : length,
            isPart,
            dataKey: null,
            CancellationToken.None
        );
        var segment = content.Segments.Single();
        _history.Blobs[new BlobId(segment.BlobId)] = bytes;

        // A handler can wait between the two steps, for example to check the client's permissions again.
        await DawdleAsync(seconds: 2);
        if (run.Scenario.Removed == PoolRule.QueueingOfIncompleteWrites)
        {
            var placement = Placement.Parse(new BlobId(segment.BlobId), segment.Locator) with
            {
                Epoch = node.Pool.Context.Layout.Map.Epoch,
            };
            return content with { Segments = ImmutableArray.Create(segment with { Locator = placement.ToString() }) };
        }

        return content;
    }

    private async Task<WriteOutcome> CommitAsync(MetadataCommand<WriteOutcome> command, WrittenContent content)
    {
        var outcome = await node.Writer.CommitAsync(node.Metadata, command, content, CancellationToken.None);
        foreach (var segment in outcome.IsDone ? content.Segments : [])
        {
            await run.Oracle.CheckNewBlobAsync(new BlobId(segment.BlobId));
        }

        return outcome;
    }

    private Task<TResult> ExecuteAsync<TResult>(MetadataCommand<TResult> command) =>
        node.Metadata.ExecuteAsync(command, CancellationToken.None).AsTask();

    private async Task SettleAsync(KeyChange change, Func<Task<WriteOutcome>> commit)
    {
        try
        {
            var outcome = await commit();
            change.AcknowledgedAt = outcome.IsDone ? _dice.Now : null;
            change.IsRejected = !outcome.IsDone;
        }
        catch (IOException e)
        {
            change.IsRejected = ContentWriter.IsDefiniteFailure(e);
        }

        var result =
            change.IsRejected ? "Rejected"
            : change.AcknowledgedAt is null ? "Unknown"
            : "Acknowledged";
        run.Note($"Node {node.Host.Id}: version '{change.ETag}' of {_key}: {result}");
        run.Count(result);
    }

    /// <summary>A request body that can stall before its last byte.</summary>
    private sealed class SlowBody(ReadOnlyMemory<byte> bytes, Func<Task> stall) : ReadOnlyStream
    {
        private ReadOnlyMemory<byte> _rest = bytes;

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            if (_rest.Length == 1)
            {
                await stall();
            }

            var count = Math.Min(buffer.Length, _rest.Length > 1 ? _rest.Length - 1 : _rest.Length);
            _rest[..count].CopyTo(buffer);
            _rest = _rest[count..];
            return count;
        }
    }
}
