using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Collects the rows that a command will read, so that a metadata engine with a remote database can fetch the rows for a whole batch of
/// commands at once. Reading a row that was not declared here costs an extra round trip.
/// </summary>
internal interface IPrefetchHints
{
    void Bucket(string name);

    /// <summary>The current object of a key, and the counters of its bucket.</summary>
    void Object(long bucketId, string key);

    void Version(long bucketId, string key, string versionId);

    /// <summary>An open upload, and the counters of its bucket.</summary>
    void Upload(long bucketId, string key, string uploadId);

    void Part(string uploadId, int number);

    void Operation(ReadOnlyMemory<byte> id);

    void BlobOwner(UInt128 blobId);

    void BlobOwners(ImmutableArray<Segment> segments)
    {
        foreach (var segment in segments.Where(segment => segment.Kind != SegmentKind.Inline))
        {
            BlobOwner(segment.BlobId);
            if (segment.Backend != PoolRows.Backend)
            {
                continue;
            }

            PoolEpoch();
            IndexMark(segment.BlobId);
            if (PoolRows.EpochOf(segment.Locator) == 0)
            {
                Property(PoolRows.RepairName(segment.BlobId));
            }
        }
    }

    void Property(string name);

    /// <summary>The disk pool's epoch and its open disks.</summary>
    void PoolEpoch();

    /// <summary>The shard index's mark for a blob.</summary>
    void IndexMark(UInt128 blobId);

    /// <summary>The record of a running server, which the command is about to replace.</summary>
    void Server(uint boot);

    void Event(long sequence, int ordinal);
}
