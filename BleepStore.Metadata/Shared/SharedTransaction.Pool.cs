using System.Globalization;
using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Row operations for the disk pool. The pool's epoch counts the changes that can require blobs to move. Every write of a pool blob reads
/// the epoch, so an optimistic lock on that read would serialize all writers. The epoch is therefore treated like the settings of a bucket:
/// it is cached and read without a lock. A reserved bucket ID represents the pool. To change the epoch, a process first closes that bucket
/// ID to other writers (see <see cref="BucketCloser"/>).
/// </summary>
internal sealed partial class SharedTransaction
{
    // Real bucket IDs are positive.
    private const long PoolBucketId = -1;

    /// <inheritdoc/>
    public long GetPoolEpoch()
    {
        scope.UseBucket(PoolBucketId);
        return PoolRows.DecodeEpoch(rows.TryFind(RowKeys.PoolEpoch, out var value) ? Encoding.UTF8.GetString(value.Value.Span) : null);
    }

    /// <inheritdoc/>
    public void SetPoolEpoch(long epoch)
    {
        scope.UseBucketExclusively(PoolBucketId);
        rows.Put(RowKeys.PoolEpoch, Encoding.UTF8.GetBytes(epoch.ToString(CultureInfo.InvariantCulture)));
    }

    /// <inheritdoc/>
    public void DiscardProperty(string name) => rows.Delete(RowKeys.Property(name));
}
