using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>
/// Reads a range of a blob from its shards, stripe by stripe. A stripe consists of one block, called a frame, from each shard. Only the
/// data frames in the range are read, unless a frame must be reconstructed from the other shards.
/// </summary>
internal sealed class ShardReader : ReadOnlyStream
{
    private readonly ErasureCode _code;
    private readonly long _blobLength;
    private readonly long _end;
    private readonly StripeFetcher _fetcher;
    private readonly StripeDecoder _decoder;
    private long _position;
    private long _loadedStripe = -1;

    // For a replicated blob, the copy that supplied the loaded stripe. Null for an erasure-coded blob.
    private ShardCursor? _replica;
    private bool _isDisposed;

    private ShardReader(
        BlobId blob,
        long blobLength,
        Placement placement,
        Func<DiskId, IDisk?> findDisk,
        long offset,
        long length,
        Action<int> onDamage,
        TimeProvider time,
        bool isRepair
    )
    {
        _code = placement.Code;
        _blobLength = blobLength;

        // Even an empty range fetches one frame, to find out whether the blob exists.
        _position = length == 0 ? 0 : offset;
        _end = _position + length;
        _fetcher = new StripeFetcher(
            blob,
            blobLength,
            placement,
            findDisk,
            RangeOf(Math.Max(0, _end - 1) / StripeSize),
            onDamage,
            time,
            isRepair
        );
        _decoder = new StripeDecoder(_fetcher, _code.Data);
    }

    public override bool CanRead => !_isDisposed;

    private int StripeSize => _code.Data * Frames.Size;

    /// <summary>
    /// Opens a range and loads its first stripe. Returns null if every disk in the placement confirms that it lacks its shard. If a later
    /// stripe cannot be loaded, the stream throws the same exceptions as this method.
    /// </summary>
    /// <param name="placement">The locations of the shards. A replicated blob may list any number of replicas.</param>
    /// <param name="findDisk">Returns a disk, or null if it is unknown.</param>
    /// <param name="onDamage">
    /// Called once with the index of each shard that is found to be corrupt or absent. It is not called for shards that the placement
    /// already marks as suspect.
    /// </param>
    /// <param name="isRepair">True to open remote shards with <see cref="IRemoteDisk.OpenForRepairAsync"/>.</param>
    /// <exception cref="StorageUnavailableException">Too few shards are readable, and a disk is offline or unknown.</exception>
    /// <exception cref="BlobCorruptException">Too few shards are intact, although all disks responded.</exception>
    public static async ValueTask<Stream?> OpenAsync(
        BlobId blob,
        long blobLength,
        Placement placement,
        Func<DiskId, IDisk?> findDisk,
        long offset,
        long length,
        Action<int> onDamage,
        TimeProvider time,
        CancellationToken cancellationToken,
        bool isRepair = false
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, blobLength - offset);
#pragma warning disable CA2000 // The caller disposes the stream, or this method does if it cannot be opened.
        var reader = new ShardReader(blob, blobLength, placement, findDisk, offset, length, onDamage, time, isRepair);
#pragma warning restore CA2000
        var isLoaded = false;
        try
        {
            var stripe = reader._position / reader.StripeSize;
            isLoaded = await reader.TryLoadAsync(stripe, cancellationToken);
            return isLoaded ? reader
                : reader._fetcher.IsAbsent ? null
                : throw reader._fetcher.ToException(stripe);
        }
        finally
        {
            if (!isLoaded)
            {
                await reader.DisposeAsync();
            }
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        cancellationToken.ThrowIfCancellationRequested();
        buffer = buffer[..(int)Math.Min(buffer.Length, _end - _position)];
        var total = 0;
        while (total < buffer.Length)
        {
            var stripe = _position / StripeSize;
            var rest = buffer[total..];
            int count;
            if (stripe == _loadedStripe)
            {
                count = CopyFrame(rest.Span);
            }
            else if (total > 0 && rest.Length < Frames.Size)
            {
                // Stop at the stripe boundary, so that the next call can take whole frames.
                break;
            }
            else if (
                DirectLength(stripe, rest.Length) is > 0 and var direct
                && await _replica!.TryReadDirectlyAsync(rest[..direct], StripeFetcher.HedgeDelay, cancellationToken)
            )
            {
                count = direct;
            }
            else if (await TryLoadAsync(stripe, cancellationToken))
            {
                continue;
            }
            else
            {
                // The data before an unreadable stripe is returned first. The next call throws.
                return total > 0 ? total : throw _fetcher.ToException(stripe);
            }

            total += count;
            _position += count;
        }

        return total;
    }

    public override async ValueTask DisposeAsync()
    {
        await ReleaseAsync();
        await base.DisposeAsync();
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && !_isDisposed)
        {
            _ = ReleaseAsync();
        }

        base.Dispose(disposing);
    }

    private async Task ReleaseAsync()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            _decoder.Dispose();
            await _fetcher.DisposeAsync();
        }
    }

    private int FrameLengthOf(long stripe) => Frames.LengthFor(_blobLength - (stripe * StripeSize), _code);

    private StripeRange RangeOf(long stripe)
    {
        var start = stripe * StripeSize;
        var frameLength = Math.Max(1, FrameLengthOf(stripe));
        return new StripeRange(stripe, ShardAt(_position), ShardAt(_end - 1));

        int ShardAt(long position) => (int)Math.Clamp(position - start, 0, StripeSize - 1) / frameLength;
    }

    /// <summary>Returns how many bytes can be read from a local replica straight into the caller's buffer.</summary>
    private int DirectLength(long stripe, int space) =>
        _replica is not { IsLocal: true, IsAvoided: false } || !_replica.IsAt(stripe) ? 0
        : _position + space == _blobLength ? space
        : space - (space % Frames.Size);

    private async ValueTask<bool> TryLoadAsync(long stripe, CancellationToken cancellationToken)
    {
        _loadedStripe = -1;
        _replica = null;
        var needed = RangeOf(stripe);
        if (!await _fetcher.FetchAsync(needed, cancellationToken))
        {
            return false;
        }

        if (_code.Data > 1)
        {
            _decoder.Decode(needed, FrameLengthOf(stripe));
        }
        else
        {
            for (var shard = 0; _replica is null; shard++)
            {
                _replica = _fetcher.FindIntact(shard);
            }
        }

        _loadedStripe = stripe;
        return true;
    }

    private int CopyFrame(Span<byte> destination)
    {
        var frameLength = FrameLengthOf(_loadedStripe);
        var (shard, within) = Math.DivRem((int)(_position % StripeSize), frameLength);
        var count = Math.Min(destination.Length, frameLength - within);
        (_replica?.Frame ?? _decoder.FrameOf(shard)).AsSpan(within, count).CopyTo(destination);
        return count;
    }
}
