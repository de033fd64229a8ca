namespace BleepStore.Storage.Local.Packs;

/// <summary>The in-memory record of a pack entry. Offsets are stored in sectors to keep it at 32 bytes, since a pack has thousands.</summary>
internal readonly record struct PackEntry(BlobId Id, uint OriginalSector, uint Sector, uint Length, bool IsDead)
{
    public PackEntry(BlobId id, long originalOffset, long offset, long length, bool isDead)
        : this(id, (uint)(originalOffset / PackLayout.Sector), (uint)(offset / PackLayout.Sector), (uint)length, isDead)
    {
    }

    public long OriginalOffset => (long)OriginalSector * PackLayout.Sector;

    public long Offset => (long)Sector * PackLayout.Sector;

    /// <summary>The entry size in bytes, including padding.</summary>
    public long Size => PackLayout.EntryLength(Length);

    public long End => Offset + Size;

    public StoredBlob ToBlob(ulong pack) =>
        new(Id, LocalObjectStorage.BackendName, new PackLocator(pack, OriginalOffset).ToString(), Length, Size);
}
