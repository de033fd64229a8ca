using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A disk in memory that can be corrupted, filled, taken offline and made to hang. Its free space is fixed unless it has a <see cref="Capacity"/>.</summary>
internal sealed class MemoryDisk(DiskId id, DiskStatus status) : ILocalDisk
{
    private readonly ConcurrentDictionary<BlobId, StoredShard> _shards = new();
    private readonly ConcurrentDictionary<BlobId, SemaphoreSlim> _locks = new();
    private volatile Hold? _hold;
    private long _bytesRead;
    private int _opens;
    private int _active;
    private int _hung;
    private int _wakingChecks;
    private volatile bool _isWaking;

    public DiskId Id => id;

    /// <summary>While the status is offline, every operation throws, including those in progress.</summary>
    public DiskStatus Status
    {
        get =>
            Capacity is { } total
                ? field with
                {
                    TotalBytes = total,
                    AvailableBytes = Math.Max(0, total - UsedBytes),
                }
                : field;
        set;
    } = status;

    /// <summary>The size of a disk whose free space depends on its shards, or null.</summary>
    public long? Capacity { get; set; }

    public long UsedBytes => _shards.Sum(shard => (long)shard.Value.Bytes.Length);

    public bool IsChecked { get; set; }

    public bool IsIdle { get; set; }

    public bool IsWaking
    {
        get
        {
            Interlocked.Increment(ref _wakingChecks);
            return _isWaking;
        }
        set => _isWaking = value;
    }

    /// <summary>The number of times that <see cref="IsWaking"/> was read.</summary>
    public int WakingChecks => Volatile.Read(ref _wakingChecks);

    /// <summary>True if <see cref="ListNamesAsync"/> returns no lengths, as for the files of a real disk.</summary>
    public bool OmitsLengths { get; set; }

    /// <summary>The position in a shard from which reads and writes fail, or null.</summary>
    public long? FailAt { get; set; }

    /// <summary>The IDs of the stored shards.</summary>
    public IReadOnlyCollection<BlobId> Shards => [.. _shards.Keys];

    public long BytesRead => Interlocked.Read(ref _bytesRead);

    /// <summary>The number of calls to <see cref="OpenAsync"/>.</summary>
    public int Opens => Volatile.Read(ref _opens);

    /// <summary>The number of open streams and unfinished writes.</summary>
    public int Active => Volatile.Read(ref _active);

    /// <summary>The number of operations that are hanging.</summary>
    public int Hung => Volatile.Read(ref _hung);

    /// <summary>Makes operations hang from a position in a shard until they are canceled or resumed. A shard's length stands for its final sync.</summary>
    public void Hang(long position = 0) => Interlocked.Exchange(ref _hold, new Hold(position))?.Released.TrySetResult();

    public void MarkChecked(long generation, long recorded) =>
        (IsChecked, Status) = (true, Status with { Generation = Math.Max(generation, recorded) + 1 });

    public void Resume() => Interlocked.Exchange(ref _hold, null)?.Released.TrySetResult();

    /// <summary>Corrupts the frame that contains an offset, until the shard is rewritten.</summary>
    public void Corrupt(BlobId shard, long offset) => _shards[shard].CorruptFrames[offset / Frames.Size] = true;

    public void Remove(BlobId shard) => _shards.TryRemove(shard, out _);

    public void Store(BlobId shard, byte[] bytes) => _shards[shard] = new StoredShard(bytes);

    public byte[] BytesOf(BlobId shard) => _shards[shard].Bytes;

    public async ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    )
    {
        Interlocked.Increment(ref _active);
        try
        {
            using var held = isRepair ? await LockAsync(shard, cancellationToken) : null;
            using var bytes = new MemoryStream();
            var buffer = new byte[Frames.Size];
            int read;
            do
            {
                await PassAsync(bytes.Length, cancellationToken);
                if ((length ?? bytes.Length) > Status.AvailableBytes)
                {
                    throw new StorageFullException($"Disk {id} is full.");
                }

                read = await content.ReadAsync(buffer, cancellationToken);
                await bytes.WriteAsync(buffer.AsMemory(0, read), cancellationToken);
            } while (read > 0);

            if (length is not null && bytes.Length != length)
            {
                throw new EndOfStreamException($"Shard {shard} has {bytes.Length} bytes; expected {length}.");
            }

            if (!isRepair && _shards.ContainsKey(shard))
            {
                throw new IOException($"Shard {shard} already exists.");
            }

            _shards[shard] = new StoredShard(bytes.ToArray());
            return "";
        }
        finally
        {
            Interlocked.Decrement(ref _active);
        }
    }

    public async ValueTask<Stream?> OpenAsync(
        Shard shard,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, shard.Length - offset);
        Interlocked.Increment(ref _opens);
        await PassAsync(offset, cancellationToken);
        if (!_shards.TryGetValue(shard.Id, out var stored))
        {
            return null;
        }

        if (stored.Bytes.Length != shard.Length)
        {
            throw new BlobCorruptException(shard.Id, "the length differs");
        }

        Interlocked.Increment(ref _active);
        return new ShardStream(this, shard.Id, stored, offset, offset + length);
    }

    public async ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken)
    {
        using var held = await LockAsync(shard.Id, cancellationToken);
        await PassAsync(0, cancellationToken);
        return !_shards.TryGetValue(shard.Id, out var stored) ? ShardState.Missing
            : stored.CorruptFrames.IsEmpty && stored.Bytes.Length == shard.Length ? ShardState.Intact
            : ShardState.Corrupt;
    }

    public async ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken)
    {
        await PassAsync(0, cancellationToken);
        Remove(shard.Id);
    }

    public async IAsyncEnumerable<Shard> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await PassAsync(0, cancellationToken);
        foreach (var (shard, stored) in _shards)
        {
            yield return new Shard(shard, "", stored.Bytes.Length);
        }
    }

    public IAsyncEnumerable<Shard> ListNamesAsync(CancellationToken cancellationToken) =>
        ListAsync(cancellationToken)
            .Select(shard => OmitsLengths ? shard with { Length = Shard.UnknownLength } : shard);

    public async ValueTask<IDisposable> LockAsync(BlobId shard, CancellationToken cancellationToken)
    {
        var semaphore = _locks.GetOrAdd(shard, _ => new SemaphoreSlim(1));
        await semaphore.WaitAsync(cancellationToken);
        return new HeldLock(semaphore);
    }

    private async ValueTask PassAsync(long position, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        while (_hold is { } hold && position >= hold.Position)
        {
            Interlocked.Increment(ref _hung);
            try
            {
                await hold.Released.Task.WaitAsync(cancellationToken);
            }
            finally
            {
                Interlocked.Decrement(ref _hung);
            }
        }

        if (!Status.IsOnline || position >= FailAt)
        {
            throw new StorageUnavailableException($"Disk {id} is unavailable: {Status.Problem ?? "I/O error"}");
        }
    }

    private sealed record StoredShard(byte[] Bytes)
    {
        public ConcurrentDictionary<long, bool> CorruptFrames { get; } = new(concurrencyLevel: 1, capacity: 1);
    }

    private sealed record Hold(long Position)
    {
        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class HeldLock(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }

    private sealed class ShardStream(MemoryDisk disk, BlobId shard, StoredShard stored, long start, long end)
        : ReadOnlyStream
    {
        private long _position = start;
        private bool _isDisposed;

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var count = (int)
                Math.Min(Math.Min(buffer.Length, end - _position), Frames.Size - (_position % Frames.Size));
            if (count == 0)
            {
                return 0;
            }

            await disk.PassAsync(_position, cancellationToken);
            if (stored.CorruptFrames.ContainsKey(_position / Frames.Size))
            {
                // A real disk also leaves unverified bytes in the buffer.
                buffer.Span[..count].Fill(0xEE);
                throw new BlobCorruptException(shard, $"checksum mismatch at offset {_position}");
            }

            stored.Bytes.AsMemory((int)_position, count).CopyTo(buffer);
            _position += count;
            Interlocked.Add(ref disk._bytesRead, count);
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            if (!_isDisposed)
            {
                _isDisposed = true;
                Interlocked.Decrement(ref disk._active);
            }

            base.Dispose(disposing);
        }
    }
}
