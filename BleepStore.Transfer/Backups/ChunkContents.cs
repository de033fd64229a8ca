using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups;

/// <summary>Describes the rows of a chunk, so that a restore can name what is missing without them.</summary>
/// <param name="Kinds">The kinds of its rows.</param>
/// <param name="Buckets">The buckets whose own record is in the chunk.</param>
internal sealed record ChunkContents(RowPosition First, RowPosition Last, SnapshotRowKind[] Kinds, string[] Buckets);

/// <summary>The position of a row in a snapshot.</summary>
/// <param name="Bucket">Null for a row outside all buckets.</param>
/// <param name="Key">Null unless the row belongs to an object or upload.</param>
internal sealed record RowPosition(SnapshotRowKind Kind, string? Bucket = null, string? Key = null);
