namespace BleepStore.Metadata.Commands;

/// <summary>
/// Collects the rows that a command will read, so that a remote engine can prefetch them for a whole batch. Omitting a row affects only performance.
/// </summary>
internal interface IPrefetchHints
{
    void Bucket(string name);

    /// <summary>The current object of a key, and the counters of its bucket.</summary>
    void Object(long bucketId, string key);

    void Version(long bucketId, string key, string versionId);

    void Upload(long bucketId, string key, string uploadId);

    void Part(string uploadId, int number);

    void Operation(ReadOnlyMemory<byte> id);

    void BlobOwner(UInt128 blobId);

    void Event(long sequence, int ordinal);
}
