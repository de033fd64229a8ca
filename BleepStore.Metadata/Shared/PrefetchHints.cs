using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Shared;

/// <summary>Collects the row keys to prefetch for a batch of commands.</summary>
internal sealed class PrefetchHints : IPrefetchHints
{
    private readonly HashSet<RowKey> _keys = [];

    public IReadOnlyCollection<RowKey> Keys => _keys;

    public void Clear() => _keys.Clear();

    /// <inheritdoc/>
    public void Bucket(string name) => _keys.Add(RowKeys.Bucket(name));

    /// <inheritdoc/>
    public void Object(long bucketId, string key)
    {
        _keys.Add(RowKeys.Object(bucketId, key));
        _keys.Add(RowKeys.Counters(bucketId));
    }

    /// <inheritdoc/>
    public void Version(long bucketId, string key, string versionId)
        => _keys.Add(VersionIds.FindOrder(versionId) is { } order ? RowKeys.Version(bucketId, key, order) : RowKeys.VersionOrder(bucketId, key, versionId));

    /// <inheritdoc/>
    public void Upload(long bucketId, string key, string uploadId) => _keys.Add(RowKeys.Upload(bucketId, key, uploadId));

    /// <inheritdoc/>
    public void Part(string uploadId, int number) => _keys.Add(RowKeys.Part(uploadId, number));

    /// <inheritdoc/>
    public void Operation(ReadOnlyMemory<byte> id) => _keys.Add(RowKeys.Operation(id.Span));

    /// <inheritdoc/>
    public void BlobOwner(UInt128 blobId) => _keys.Add(RowKeys.BlobOwner(blobId));

    /// <inheritdoc/>
    public void Event(long sequence, int ordinal) => _keys.Add(RowKeys.Sequenced(RowKind.Event, sequence, ordinal));
}
