using System.Buffers;
using System.Security.Cryptography;
using BleepStore.Storage;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Reads a blob from packs, the backup's data files. Each piece of the blob is verified before it is returned. If a piece is corrupt,
/// another copy of it is tried.
/// </summary>
/// <param name="loaded">A pack that is already in memory, if any.</param>
internal sealed class BackupBlobStream(
    PackCatalog catalog,
    BackupBlob blob,
    (CatalogPack? Pack, ReadOnlyMemory<byte> Data) loaded = default
) : ReadOnlyStream
{
    private readonly IncrementalHash? _md5 =
        blob.Md5.Length == 0 ? null : IncrementalHash.CreateHash(HashAlgorithmName.MD5);
    private IMemoryOwner<byte>? _buffer;
    private ReadOnlyMemory<byte> _unread;
    private long _offset;

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">The backup has no intact copy of the next piece.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread.IsEmpty && _offset < blob.Length)
        {
            _unread = await ReadPieceAsync(
                (int)Math.Min(BackupPack.DataSize, blob.Length - _offset),
                cancellationToken
            );
            _offset += _unread.Length;
        }

        var count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _md5?.Dispose();
            _buffer?.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<ReadOnlyMemory<byte>> ReadPieceAsync(int length, CancellationToken cancellationToken)
    {
        foreach (var (pack, entry) in catalog.Find(blob.Key, (_offset, length)))
        {
            ReadOnlyMemory<byte> piece;
            if (pack == loaded.Pack)
            {
                piece = loaded.Data.Slice(entry.Position, length);
            }
            else
            {
                _buffer ??= MemoryPool<byte>.Shared.Rent(length);
                await catalog.Repository.Packs.ReadAsync(
                    pack.File.Name,
                    entry.Position,
                    _buffer.Memory[..length],
                    cancellationToken
                );
                piece = _buffer.Memory[..length];
            }

            if (!entry.Matches(piece.Span))
            {
                pack.IsIntact = false;
            }
            else if (TryAppendToDigest(piece.Span))
            {
                return piece;
            }
        }

        throw new InvalidDataException($"the data at offset {_offset} is missing or corrupt in the backup");
    }

    private bool TryAppendToDigest(ReadOnlySpan<byte> piece)
    {
        if (_md5 is null || _offset + piece.Length < blob.Length)
        {
            _md5?.AppendData(piece);
            return true;
        }

        using var final = _md5.Clone();
        final.AppendData(piece);
        return Convert.ToHexString(final.GetCurrentHash()).Equals(blob.Md5, StringComparison.OrdinalIgnoreCase);
    }
}
