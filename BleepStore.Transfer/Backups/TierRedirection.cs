using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Rewrites the rows of a snapshot so that the data of tiers that a restore cannot use belongs to primary storage, in the class STANDARD.
/// Even a blob that the backup lacks is reassigned, because a server does not start while a row names a tier that it does not have.
/// </summary>
/// <param name="isKept">Returns true for a tier that receives its data.</param>
/// <param name="primary">The <see cref="Segment.Backend"/> that the data gets until it has been written.</param>
internal sealed class TierRedirection(Func<string, bool> isKept, string primary)
{
    private const string Standard = "STANDARD";

    // A multipart version or an upload precedes its parts, so it waits here until a part shows where its data is.
    private readonly List<SnapshotRow> _held = [];

    /// <summary>Takes the next row, and returns those that are ready, in their original order. A snapshot's last row releases all.</summary>
    public List<SnapshotRow> Add(SnapshotRow row)
    {
        var isMoved = row.Segments.Any(IsRedirected);
        if (_held.Count > 0 && row.Record is ManifestChunk or PartRecord && row.Segments.All(segment => segment.Kind == SegmentKind.Inline))
        {
            _held.Add(row);
            return [];
        }

        if (_held.Count > 0 && isMoved && row.Record is PartRecord)
        {
            _held[0] = AsStandard(_held[0]);
        }

        List<SnapshotRow> ready = [.. _held];
        _held.Clear();
        var isMultipart = row.Record is ObjectRecord { UploadId: not null, StorageClass: not Standard } or UploadRecord { StorageClass: not Standard };
        (isMultipart ? _held : ready).Add(isMoved ? AsStandard(row) : row);
        return ready;
    }

    private bool IsRedirected(Segment segment) => segment.Tier is { } tier && !isKept(tier);

    private SnapshotRow AsStandard(SnapshotRow row) => row with
    {
        Record = row.Record switch
        {
            ObjectRecord version => version with { StorageClass = Standard, RestoreExpiry = null, Segments = Redirect(version.Segments) },
            UploadRecord upload => upload with { StorageClass = Standard },
            PartRecord part => part with { Segments = Redirect(part.Segments) },
            var other => other,
        },
    };

    private ImmutableArray<Segment> Redirect(ImmutableArray<Segment> segments)
        => [.. segments.Select(segment => IsRedirected(segment) ? segment with { Backend = primary, Locator = "" } : segment)];
}
