using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>Exposes one blob in a pack (a file that holds many small blobs) as if it were a separate read-only file.</summary>
internal sealed class PackedBlobFile : IStorageFile
{
    private readonly PackFile _pack;
    private readonly long _start;
    private bool _disposed;

    /// <summary>Wraps the entry at offset <paramref name="entry"/>.</summary>
    /// <param name="pack">A pack file leased by the caller. This instance takes an additional lease.</param>
    public PackedBlobFile(PackFile pack, long entry, long blobLength)
    {
        _pack = pack;
        _start = entry + PackLayout.HeaderSize;
        Length = BlobLayout.StoredLength(blobLength);
        pack.TryLease();
    }

    public long Length { get; }

    public int Read(Span<byte> buffer, long offset) =>
        _pack.File.Read(buffer[..(int)Math.Clamp(Length - offset, 0, buffer.Length)], _start + offset);

    public void Write(ReadOnlySpan<byte> bytes, long offset) => throw new NotSupportedException();

    public void SetLength(long length) => throw new NotSupportedException();

    public void StartWriteback(long offset, long length) => throw new NotSupportedException();

    public bool PunchHole(long offset, long length) => throw new NotSupportedException();

    public void Sync() => throw new NotSupportedException();

    public void Dispose()
    {
        if (!_disposed)
        {
            _disposed = true;
            _pack.Dispose();
        }
    }
}
