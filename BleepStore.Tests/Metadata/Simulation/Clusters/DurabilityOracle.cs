using System.Buffers;
using BleepStore.Maintenance.Pool;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;
using BleepStore.Storage.Pool.Streaming;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>
/// Checks the cluster from outside. It takes a view of the drives without those that a status says can be lost, reads the objects from that
/// view, and compares them with what the clients sent. It uses no count, queue or disk state of the pool. No time passes during a check.
/// </summary>
/// <param name="metadata">A read-only store over <paramref name="rows"/>.</param>
internal sealed class DurabilityOracle(
    ClusterSimulation run,
    InstantRows rows,
    IMetadataStore metadata,
    TimeProvider time
)
{
    /// <summary>The time that a node needs to notice that a peer or one of its disks is gone.</summary>
    public static readonly TimeSpan DetectionTime = TimeSpan.FromSeconds(3);

    private readonly MetadataPoolCatalog _catalog = new(metadata, time);

    // The combinations of stored shards that have already been decoded and compared.
    private readonly HashSet<string> _verified = new(StringComparer.Ordinal);

    public static async Task<bool> MatchesAsync(Stream content, ReadOnlyMemory<byte> expected)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(expected.Length);
        await content.ReadExactlyAsync(buffer.AsMemory(0, expected.Length), CancellationToken.None);
        var matches = expected.Span.SequenceEqual(buffer.AsSpan(0, expected.Length));
        ArrayPool<byte>.Shared.Return(buffer);
        return matches;
    }

    public async Task<bool> IsRunningAsync(uint boot) =>
        (await metadata.ListServersAsync(CancellationToken.None)).Servers.Any(server => server.Boot == boot);

    /// <summary>Checks that a blob that was just acknowledged survives the loss of any node. A drive that failed during the write counts as intact.</summary>
    public async Task CheckNewBlobAsync(BlobId id)
    {
        run.History.Acknowledged.Add(id);
        if (
            (await _catalog.FindAsync(id, CancellationToken.None)).Blob is { } blob
            && !await SurvivesAsync(blob, drive => !drive.IsRemovable, nodes: 1)
        )
        {
            Report(
                Guarantee.Durability,
                "A new blob does not survive the loss of one node and the removable disks",
                blob
            );
        }

        await CheckIndexAsync(await _catalog.FindBlobsAsync([id], CancellationToken.None));
    }

    /// <summary>Asks a node for its status, as <c>disk list</c> does, and checks what it claims. Returns null if the status is not confirmed.</summary>
    public async Task<PoolStatus?> AuditAsync(SimulatedNode node)
    {
        var (started, before) = (run.Dice.Now, await ReadMapAsync());
        var (wasChecking, older) = (
            node.Pool.Status.IsChecking,
            (await ListBlobsAsync()).Select(blob => blob.Id).ToHashSet()
        );
        var status = await node.Pool.RefreshStatusAsync(CancellationToken.None);
        foreach (
            var drive in run.Drives.Where(drive =>
                drive is { IsRemovable: false, IsDestroyed: false, IsKept: false }
                && status.Disks.Any(disk => disk.Id == drive.Id && disk.State == DiskState.Drained)
            )
        )
        {
            drive.IsRemovable = true;
            run.Note($"Node {node.Host.Id} calls disk {drive} removable");
            run.Count("Removable");
        }

        // A claim is about the time of the request, so it covers no later blob, change of the code or failure.
        var isConfirmed =
            !wasChecking
            && !status.IsChecking
            && before.IsSurveyed
            && before.Epoch == (await ReadMapAsync()).Epoch
            && node.Clock.PausedUntil + DetectionTime < started
            && run.LastLoss < started;
        var (claim, noticed) = (status.CurrentTolerance, started - DetectionTime);
        foreach (var blob in await ListBlobsAsync())
        {
            if (!await SurvivesAsync(blob, drive => !drive.IsRemovable))
            {
                Report(Guarantee.Durability, "An object cannot be read without the removable disks", blob);
            }
            else if (
                isConfirmed
                && claim.Disks > 0
                && older.Contains(blob.Id)
                && !(
                    await SurvivesAsync(blob, IsPresent, disks: claim.Disks)
                    && await SurvivesAsync(blob, IsPresent, nodes: claim.Nodes)
                )
            )
            {
                Report(
                    Guarantee.TrueStatus,
                    $"Node {node.Host.Id} claims {claim}, which an object does not survive",
                    blob
                );
            }
        }

        await CheckIndexAsync(await ListBlobsAsync());
        run.Count(isConfirmed && claim.Disks > 0 ? "Claim" : "NoClaim");
        return isConfirmed ? status : null;

        bool IsPresent(Drive drive) =>
            !drive.IsRemovable && !(drive.OfflineSince < noticed) && !(drive.Host.DownSince < noticed);
    }

    /// <summary>Returns true if every blob, including the parts of unfinished uploads, survives the permanent loss of any one more node.</summary>
    public async Task<bool> CanLoseNodeAsync()
    {
        foreach (var blob in (await _catalog.ListBlobsAsync(after: null, limit: 10_000, CancellationToken.None)).Blobs)
        {
            if (!await SurvivesAsync(blob, drive => drive is { IsDestroyed: false, IsRemovable: false }, nodes: 1))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Lists the shards that no object uses.</summary>
    public async Task<List<(Drive Drive, Shard Shard)>> ListLeaksAsync()
    {
        var used = (await ListBlobsAsync())
            .SelectMany(blob => Placement.Parse(blob.Id, blob.Locator).ListShards(blob.Id, blob.Length))
            .ToHashSet();
        return
        [
            .. run
                .Drives.Where(drive => !drive.IsDestroyed)
                .SelectMany(drive =>
                    drive.Shards.Where(shard => !used.Contains((drive.Id, shard))).Select(shard => (drive, shard))
                ),
        ];
    }

    /// <summary>
    /// Returns true for a leak that the manual leaves to <c>orphans purge</c>: a surplus shard, which no locator ever listed, whose
    /// blob was deleted before a scan found it. A shard that arrived after its boot had ended is treated alike, and so is one on a
    /// drained disk, because no scan waits for a disk that may have been removed.
    /// </summary>
    public async Task<bool> IsLeftToOperatorAsync(Drive drive, Shard shard)
    {
        var (stored, history) = (drive.PositionOf(shard.Id), run.Database.History);
        var (wasCommitted, wasListed) = (false, false);
        for (var position = 0; position < history.Count; position++)
        {
            rows.Past = history[position];
            if ((await _catalog.FindAsync(shard.Blob, CancellationToken.None)).Blob is { } blob)
            {
                wasCommitted = true;
                wasListed |= position >= stored && Placement.Parse(blob.Id, blob.Locator).IndexOf(drive.Id, shard) >= 0;
            }
        }

        rows.Past = null;
        var arrivedLate = history[stored].Find(RowKeys.Server(shard.Blob.Boot)) is null;
        return !wasListed && (wasCommitted || arrivedLate || drive.IsRemovable);
    }

    /// <summary>Checks that a rebuild of each disk would find the blobs that have a shard on it.</summary>
    private async Task CheckIndexAsync(IEnumerable<StoredBlob> blobs)
    {
        var coverage = await _catalog.Index.ReadCoverageAsync(CancellationToken.None);
        foreach (var blob in blobs.Where(blob => coverage.Contains(blob.Id)))
        {
            run.Count("Indexed");
            foreach (var (disk, shard) in Placement.Parse(blob.Id, blob.Locator).ListShards(blob.Id, blob.Length))
            {
                if (
                    !(
                        await _catalog.Index.ReadPageAsync(disk, IndexPage.NumberOf(blob.Id), CancellationToken.None)
                    ).Contains(shard) && await _catalog.IsUnindexedAsync(blob, disk, shard, CancellationToken.None)
                )
                {
                    Report(Guarantee.TrueStatus, $"The index of disk {disk} lacks a shard", blob);
                }
            }
        }
    }

    private async Task<PoolMap> ReadMapAsync() => PoolMap.Parse((await _catalog.ReadMapAsync(CancellationToken.None))!);

    /// <summary>Lists the blobs of all objects, and checks that each key has a version that the clients may expect.</summary>
    private async Task<List<StoredBlob>> ListBlobsAsync()
    {
        var blobs = new List<StoredBlob>();
        foreach (var key in ObjectHistory.Keys)
        {
            var record = await metadata.FindObjectAsync(run.History.BucketId, key, CancellationToken.None);
            List<Segment> segments = record?.UploadId is { } upload
                ?
                [
                    .. (await metadata.ListPartsAsync(upload, after: 0, limit: 10, CancellationToken.None)).SelectMany(
                        part => part.Segments
                    ),
                ]
                : [.. record?.Segments ?? []];
            var contents = segments.Select(segment => run.History.Blobs[new BlobId(segment.BlobId)]);
            if (
                !run.History.Allows(key, record?.ETag, run.Dice.Now)
                || (record is not null && !contents.SequenceEqual(run.History.Find(record.ETag).Parts))
            )
            {
                run.Dice.Report(
                    Guarantee.Durability,
                    $"Version '{record?.ETag}' of {key} is outdated, rejected or incomplete."
                );
            }

            blobs.AddRange(segments.Select(ContentWriter.ToBlob));
        }

        return blobs;
    }

    /// <summary>Reads a blob from the present drives, without the disks or nodes whose loss hurts it most.</summary>
    private async Task<bool> SurvivesAsync(StoredBlob blob, Func<Drive, bool> isPresent, int disks = 0, int nodes = 0)
    {
        var placement = Placement.Parse(blob.Id, blob.Locator);
        var holders = placement
            .ListShards(blob.Id, blob.Length)
            .Select(place => (Drive: run.Drives.Find(drive => drive.Id == place.Disk)!, place.Shard))
            .Where(place => isPresent(place.Drive) && place.Drive.StampOf(place.Shard.Id) != 0)
            .GroupBy(place => place.Drive)
            .OrderByDescending(disk => disk.Count())
            .Skip(disks)
            .SelectMany(disk => disk)
            .GroupBy(place => place.Drive.Host)
            .OrderByDescending(node => node.Count())
            .Skip(nodes)
            .SelectMany(node => node)
            .ToList();
        var view = string.Join(
            ' ',
            holders
                .Select(place => (place.Drive.Id, place.Drive.StampOf(place.Shard.Id)))
                .Prepend((default, placement.DataShards))
        );
        if (holders.Count > 0 && _verified.Contains(view))
        {
            return true;
        }

        try
        {
            await using var content = await ShardReader.OpenAsync(
                blob.Id,
                blob.Length,
                placement,
                FindDisk,
                0,
                blob.Length,
                static _ => { },
                time,
                CancellationToken.None
            );
            return content is not null
                && await MatchesAsync(content, run.History.Blobs[blob.Id])
                && _verified.Add(view);
        }
        catch (IOException)
        {
            return false;
        }

        IDisk? FindDisk(DiskId id) =>
            holders.Select(place => place.Drive.Contents).FirstOrDefault(disk => disk.Id == id);
    }

    private void Report(Guarantee guarantee, string problem, StoredBlob blob)
    {
        var drives = Placement
            .Parse(blob.Id, blob.Locator)
            .ListShards(blob.Id, blob.Length)
            .Select(place => Describe(run.Drives.Find(drive => drive.Id == place.Disk)!, place.Shard));
        run.Dice.Report(guarantee, $"{problem}: blob {blob.Id} at {blob.Locator}; {string.Join(", ", drives)}.");

        static string Describe(Drive drive, Shard shard) =>
            $"{drive}{(drive.IsRemovable ? " is removable" : drive.Status.IsOnline ? "" : " is offline")}{(drive.StampOf(shard.Id) == 0 ? " lacks its shard" : "")}";
    }
}
