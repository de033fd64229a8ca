using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Snapshots;

/// <summary>The type of a snapshot row. The numeric values are persisted in backups.</summary>
internal enum SnapshotRowKind
{
    Account = 1,
    Credential = 2,
    Identity = 3,
    StoreKey = 4,
    Bucket = 5,

    /// <summary>The current object of a key.</summary>
    CurrentObject = 6,

    /// <summary>A noncurrent version or a delete marker.</summary>
    Version = 7,

    Upload = 8,
    Part = 9,
    ManifestChunk = 10,
    CompletedUpload = 11,

    /// <summary>The final row of a snapshot. Its record is a <see cref="SnapshotNumbers"/>.</summary>
    Numbers = 12,
}

/// <summary>An engine-independent record for backup and restore. See <see cref="SnapshotRows"/>.</summary>
/// <param name="Record">The record. Its type depends on the kind.</param>
internal sealed record SnapshotRow(SnapshotRowKind Kind, object Record)
{
    /// <summary>The bucket of an object, a version, or a part; 0 for all others.</summary>
    public long BucketId { get; init; }

    /// <summary>For a part, the key of its object or upload; otherwise empty.</summary>
    public string Key { get; init; } = "";

    /// <summary>The data of the object or part if it is stored in the metadata; otherwise empty.</summary>
    public ReadOnlyMemory<byte> InlineBody { get; init; }

    /// <summary>The store properties that a backup carries. They are a field of its last row, because earlier releases skip an unknown field.</summary>
    internal ImmutableSortedDictionary<string, string> Properties { get; init; } = NoProperties;

    internal static ImmutableSortedDictionary<string, string> NoProperties { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>The data segments that the record references.</summary>
    public ImmutableArray<Segment> Segments =>
        Record switch
        {
            ObjectRecord version => version.Segments,
            PartRecord part => part.Segments,
            _ => [],
        };
}

/// <summary>
/// The highest version order and the highest bucket ID in a snapshot. A version's order is the unique write timestamp that sorts versions.
/// A restored store assigns only higher values, so that it never reuses one.
/// </summary>
/// <param name="LastOrder">The highest <see cref="ObjectRecord.Order"/> of any version.</param>
/// <param name="LastBucketId">Largest bucket id.</param>
internal sealed record SnapshotNumbers(long LastOrder, long LastBucketId);
