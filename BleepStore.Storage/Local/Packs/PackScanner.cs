using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// Rebuilds the index of a pack (a file that holds many small blobs) by walking its entries. After a corrupt header or unreadable sector,
/// it scans sector by sector to find the remaining entries.
/// </summary>
internal sealed class PackScanner(IStorageFile file, PackHeader header)
{
    private const int ProbeSize = 64 * 1024;

    private readonly List<PackEntry> _entries = [];
    private readonly byte[] _headerBytes = new byte[PackLayout.HeaderSize];
    private byte[]? _probe;
    private bool _isCorrupt;
    private Exception? _lastError;
    private Exception? _readError;

    public PackTable Scan()
    {
        long length = file.Length;
        _isCorrupt = length < header.Length;
        for (long at = PackLayout.FirstEntry; at < length; )
        {
            TryRead(_headerBytes, at, out int read);
            at = TryAdd(_headerBytes.AsSpan(0, read), at) ? _entries[^1].End : Probe(at, length);
        }

        var table = new PackTable(_isCorrupt) { ReadError = _readError };
        _entries.ForEach(table.Add);
        return table;
    }

    private bool TryAdd(ReadOnlySpan<byte> bytes, long offset)
    {
        if (!PackEntryHeader.TryParse(bytes, header.Id, offset, out var found))
        {
            return false;
        }

        _isCorrupt |= found.State == PackEntryState.Corrupt;
        _entries.Add(
            new PackEntry(found.Id, found.OriginalOffset, offset, found.Length, found.State == PackEntryState.Dead)
        );
        return true;
    }

    /// <summary>Finds and adds the next valid entry. Returns its end offset, or the pack length if none is found.</summary>
    private long Probe(long from, long length)
    {
        _probe ??= new byte[ProbeSize];
        for (long at = from; at < length; at += ProbeSize)
        {
            bool isRead = TryRead(_probe, at, out int read);
            int end = isRead ? read : ProbeSize;
            for (int within = 0; within < end; within += PackLayout.Sector)
            {
                var sector = _probe.AsSpan(within, Math.Min(PackLayout.Sector, end - within));
                if (!isRead)
                {
                    sector = ReadSector(sector, at + within);
                }

                if (TryAdd(sector, at + within))
                {
                    return _entries[^1].End;
                }

                // A sector that contains only zeros is not corruption. A power failure leaves such sectors where a write had not been
                // synced yet.
                _isCorrupt |= sector.ContainsAnyExcept((byte)0);
            }
        }

        return length;
    }

    /// <summary>Retries one sector after a larger read failed. On another failure, records corruption and returns an empty span.</summary>
    private Span<byte> ReadSector(Span<byte> sector, long offset)
    {
        bool isRead = TryRead(sector, offset, out int read);
        _isCorrupt |= !isRead;
        _readError ??= isRead ? null : _lastError;
        return sector[..read];
    }

    private bool TryRead(Span<byte> buffer, long offset, out int read)
    {
        try
        {
            read = file.Read(buffer, offset);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            _lastError = exception;
            read = 0;
            return false;
        }
    }
}
