using BleepStore.Storage.Pool.Coding;

namespace BleepStore.Storage.Pool;

/// <summary>
/// One shard on one disk. A disk stores a shard as an ordinary local blob. The checksums cover <paramref name="Id"/>, which contains the
/// shard's index, so one shard of a blob cannot be mistaken for another.
/// </summary>
/// <param name="Id">The result of <see cref="IdOf"/>.</param>
/// <param name="Locator">
/// The shard's position in a pack (a file that holds many small blobs), or empty if the shard has its own file.
/// </param>
/// <param name="Length">The length of the shard's data in bytes.</param>
internal readonly record struct Shard(BlobId Id, string Locator, long Length)
{
    /// <summary>The length of a shard that was listed by its name alone.</summary>
    public const long UnknownLength = -1;

    private const int DataShift = 120;
    private const int IndexShift = 112;

    /// <summary>The blob that the shard belongs to.</summary>
    public BlobId Blob => new(Id.Value & ((UInt128.One << IndexShift) - 1));

    /// <summary>The number of data shards in the blob's erasure code, such as 4 for 4+2.</summary>
    public int DataShards => Math.Max(1, (int)(Id.Value >> DataShift));

    /// <summary>
    /// The shard's position among the blob's shards, such as 0 to 5 for 4+2. Always 0 for a replica, because replicas are interchangeable.
    /// </summary>
    public int Index => (int)((Id.Value >> IndexShift) & byte.MaxValue);

    /// <summary>
    /// Returns the ID under which a shard is stored. A replica keeps the blob's ID. For an erasure-coded shard, the ID's first byte is set
    /// to the number of data shards, and its second byte to the shard's index. Both bytes are zero in every blob ID that the server
    /// generates.
    /// </summary>
    public static BlobId IdOf(BlobId blob, ErasureCode code, int index) =>
        code.Data == 1
            ? blob
            : new BlobId(blob.Value | ((UInt128)(uint)code.Data << DataShift) | ((UInt128)(uint)index << IndexShift));
}
