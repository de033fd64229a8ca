namespace BleepStore.Storage.Pool;

/// <summary>
/// One shard on one disk. A disk stores a shard as an ordinary local blob, whose checksums cover <paramref name="Id"/>. The ID contains the shard's position in
/// the code, so the checksums cover that position too.
/// </summary>
/// <param name="Id">The result of <see cref="IdOf"/>.</param>
/// <param name="Locator">The position in a pack, or empty for a separate file.</param>
/// <param name="Length">The length of the shard's data in bytes.</param>
internal readonly record struct Shard(BlobId Id, string Locator, long Length)
{
    private const int DataShift = 120;
    private const int IndexShift = 112;

    /// <summary>The blob that the shard belongs to.</summary>
    public BlobId Blob => new(Id.Value & ((UInt128.One << IndexShift) - 1));

    /// <summary>The number of data shards in the shard's code.</summary>
    public int DataShards => Math.Max(1, (int)(Id.Value >> DataShift));

    /// <summary>The shard's position in its code. Always 0 for a replica, because replicas are interchangeable.</summary>
    public int Index => (int)((Id.Value >> IndexShift) & byte.MaxValue);

    /// <summary>
    /// Returns the ID under which a shard is stored. A replica keeps the blob's ID. Other shards carry the number of data shards and their index
    /// in the ID's first two bytes, which are zero in every blob ID that the server generates.
    /// </summary>
    public static BlobId IdOf(BlobId blob, ErasureCode code, int index)
        => code.Data == 1 ? blob : new BlobId(blob.Value | ((UInt128)(uint)code.Data << DataShift) | ((UInt128)(uint)index << IndexShift));
}
