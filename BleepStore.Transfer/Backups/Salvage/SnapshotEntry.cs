using System.Runtime.CompilerServices;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>A row of a snapshot, with the rows that are useless without it.</summary>
/// <param name="Gap">The damage between the previous entry and this one, if any.</param>
internal sealed record SnapshotEntry(SnapshotRow Row, SnapshotGap? Gap)
{
    /// <summary>The manifest, parts and result of a multipart upload.</summary>
    public List<SnapshotRow> Details { get; } = [];

    /// <summary>True if a gap has taken parts of this version.</summary>
    public bool LacksParts { get; private set; }

    /// <summary>Null for a row outside all buckets.</summary>
    public long? BucketId => BucketOf(Row);

    public static long? BucketOf(SnapshotRow? row) =>
        row?.Record switch
        {
            BucketRecord bucket => bucket.BucketId,
            UploadRecord upload => upload.BucketId,
            ObjectRecord => row.BucketId,
            _ => null,
        };

    /// <summary>Reads the entries of the intact chunks. The last is always the <see cref="SnapshotNumbers"/>, which are recomputed if lost.</summary>
    /// <param name="read">Returns a chunk's rows, or null if it is damaged.</param>
    public static async IAsyncEnumerable<SnapshotEntry> ReadAsync(
        IEnumerable<MetadataChunk> chunks,
        Func<MetadataChunk, CancellationToken, ValueTask<List<SnapshotRow>?>> read,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var missing = new List<MetadataChunk>();
        var lastOrder = 0L;
        var lastBucketId = 0L;
        SnapshotEntry? current = null;
        foreach (var chunk in chunks)
        {
            if (await read(chunk, cancellationToken) is not { } rows)
            {
                missing.Add(chunk);
                current?.CheckParts();
                continue;
            }

            foreach (var row in rows)
            {
                if (row.Record is ManifestChunk or PartRecord or CompletedUploadRecord)
                {
                    if (missing.Count == 0)
                    {
                        current?.Details.Add(row);
                    }

                    continue;
                }

                if (current is not null)
                {
                    yield return current;
                }

                var gap = missing.Count == 0 ? null : new SnapshotGap([.. missing], current?.Row, row);
                current = new SnapshotEntry(row, gap);
                lastOrder = Math.Max(lastOrder, (row.Record as ObjectRecord)?.Order ?? 0);
                lastBucketId = Math.Max(lastBucketId, current.BucketId ?? 0);
                missing.Clear();
            }
        }

        if (current is not null)
        {
            yield return current;
        }

        if (missing.Count > 0)
        {
            var end = new SnapshotRow(SnapshotRowKind.Numbers, new SnapshotNumbers(lastOrder, lastBucketId));
            yield return new SnapshotEntry(end, new SnapshotGap([.. missing], current?.Row, end));
        }
    }

    private void CheckParts() =>
        LacksParts =
            Row.Record is ObjectRecord version && Details.Count(row => row.Record is PartRecord) < version.PartCount;
}
