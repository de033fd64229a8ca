using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Compares and swaps the map of the disk pool. Returns false, and changes nothing, if the stored map is not the expected one.</summary>
internal sealed record UpdatePoolMap : MetadataCommand<bool>
{
    public required string? Expected { get; init; }

    public required string Value { get; init; }

    /// <summary>The map's epoch, which increases with every change that can require blobs to move. It is stored only if it exceeds the stored epoch.</summary>
    public required long Epoch { get; init; }

    public override bool FreesSpace => true;

    public override int SizeBytes => 512 + Value.Length;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Property(PoolRows.Map);
        rows.PoolEpoch();
    }

    public override bool Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindProperty(PoolRows.Map) != Expected)
        {
            return false;
        }

        transaction.PutProperty(PoolRows.Map, Value);
        if (Epoch > transaction.GetPoolEpoch())
        {
            transaction.SetPoolEpoch(Epoch);
        }

        return true;
    }
}

/// <summary>
/// Compares and swaps a blob's location, and queues the deletion of the shards that the blob no longer needs. Returns false, and changes
/// nothing, if no version or part uses the blob at the expected location.
/// </summary>
internal sealed record RelocateBlob : MetadataCommand<bool>
{
    public required UInt128 BlobId { get; init; }

    public required string ExpectedBackend { get; init; }

    public required string ExpectedLocator { get; init; }

    /// <summary>The blob's new locator (its address in the disk pool).</summary>
    public required string Locator { get; init; }

    public ImmutableArray<PoolRelease> Releases { get; init; } = [];

    /// <summary>Always true, because repairs and drains must continue while the metadata disk is full.</summary>
    public override bool FreesSpace => true;

    public override int SizeBytes => 1024 + (128 * Releases.Length);

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.BlobOwner(BlobId);
        rows.PoolEpoch();
    }

    public override bool Apply(IMetadataTransaction transaction)
    {
        if (BlobHolder.Find(transaction, BlobId) is not { Segment: { } segment } holder || segment.Backend != ExpectedBackend || segment.Locator != ExpectedLocator)
        {
            return false;
        }

        holder.Move(transaction, new BlobPlace(BlobId, PoolRows.Backend, Locator, segment.StoredLength));
        transaction.QueueReleases(Releases);
        return true;
    }
}

/// <summary>
/// Returns the segment through which a version or part references a blob, or null if there is none. This lookup changes nothing. It is a
/// command so that it is isolated from concurrent commands.
/// </summary>
internal sealed record FindBlobSegment : MetadataCommand<Segment?>
{
    public required BlobOwner Owner { get; init; }

    public override bool FreesSpace => true;

    public override Segment? Apply(IMetadataTransaction transaction) => BlobHolder.Find(transaction, Owner)?.Segment;
}

/// <summary>
/// Removes a blob from the repair queue unless a version or part uses it. Returns true if the blob is no longer queued, whether this
/// command or a concurrent garbage collection removed the entry.
/// </summary>
internal sealed record ForgetRepair : MetadataCommand<bool>
{
    public required UInt128 BlobId { get; init; }

    public override bool FreesSpace => true;

    public override bool Apply(IMetadataTransaction transaction)
    {
        var name = PoolRows.RepairName(BlobId);
        if (transaction.FindProperty(name) is null)
        {
            return true;
        }

        if (BlobHolder.Find(transaction, BlobId)?.Segment is not null)
        {
            return false;
        }

        transaction.PutProperty(name, value: null);
        return true;
    }
}

/// <summary>Queues shard deletions, replacing entries with the same names.</summary>
internal sealed record AddPoolReleases : MetadataCommand<bool>
{
    public required ImmutableArray<PoolRelease> Releases { get; init; }

    public override bool FreesSpace => true;

    public override int SizeBytes => 128 * Releases.Length;

    public override bool IsLarge => Releases.Length >= ManyRows;

    internal override CommandParts<bool>? Split(int rows) => CommandParts.Of<PoolRelease, bool>(Releases, rows / 2, part => this with { Releases = part }, _ => true);

    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.QueueReleases(Releases);
        return true;
    }
}

/// <summary>Removes queued shard deletions. A deletion is kept if it has since been queued again with a different timestamp.</summary>
internal sealed record RemovePoolReleases : MetadataCommand<bool>
{
    public required ImmutableArray<PoolRelease> Releases { get; init; }

    public override bool FreesSpace => true;

    public override int SizeBytes => 128 * Releases.Length;

    public override bool IsLarge => Releases.Length >= ManyRows;

    internal override CommandParts<bool>? Split(int rows) => CommandParts.Of<PoolRelease, bool>(Releases, rows / 2, part => this with { Releases = part }, _ => true);

    public override bool Apply(IMetadataTransaction transaction)
    {
        foreach (var release in Releases)
        {
            var name = PoolRows.ReleasePrefix + release.Name;
            if (transaction.FindProperty(name) is { } value && PoolRows.DecodeRelease(release.Name, value).Time == release.Time)
            {
                transaction.PutProperty(name, value: null);
            }
        }

        return true;
    }
}
