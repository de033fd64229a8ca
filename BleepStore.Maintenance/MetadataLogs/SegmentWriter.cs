using System.Buffers;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Maintenance.MetadataLogs;

/// <summary>
/// Writes a segment to several disks, using one thread per disk. A slow disk catches up by writing several records with one sync. Only one
/// thread at a time may append.
/// </summary>
internal sealed class SegmentWriter
{
    // A disk that falls this far behind is given up.
    private const int MaxBacklogBytes = 16 << 20;

    // Space is allocated by writing zeros, because syncing an overwrite needs no commit of the file system's journal.
    private const int MaxAllocationBytes = 1 << 20;
    private static readonly byte[] Zeros = new byte[64 << 10];

    private readonly Copy[] _copies;
    private readonly object _progress = new();
    private readonly List<string> _synced = [];
    private long _awaited;

    public SegmentWriter(SegmentHeader header, IReadOnlyList<MetadataDisk> disks)
    {
        Header = header;
        Disks = disks;
        Copies = new StoredCopies(header.Id.RelativePath);
        _copies = [.. disks.Select(disk => new Copy(this, disk))];
        Append(SegmentFormat.Encode(header), [], header.Previous.Index);
        Array.ForEach(_copies, copy =>
            new Thread(copy.Run, maxStackSize: 256 << 10) { IsBackground = true, Name = "metadata log" }.Start()
        );
    }

    public SegmentHeader Header { get; }

    public IReadOnlyList<MetadataDisk> Disks { get; }

    public StoredCopies Copies { get; }

    public long Bytes { get; private set; }

    /// <summary>The disks on which the segment cannot be continued, with the reasons.</summary>
    public IEnumerable<(MetadataDisk Disk, string Reason)> Failures =>
        _copies.Where(copy => copy.Error is not null).Select(copy => (copy.Disk, copy.Error!));

    public bool HasFailures => Array.Exists(_copies, static copy => copy.Error is not null);

    /// <summary>The disks that have not synced the last record.</summary>
    public IEnumerable<MetadataDisk> Lagging =>
        _copies.Where(copy => copy.SyncedIndex < _awaited).Select(copy => copy.Disk);

    /// <summary>Queues a record on every disk.</summary>
    public void Append(ReadOnlySpan<byte> header, ReadOnlySpan<byte> changes, long index)
    {
        lock (_progress)
        {
            _awaited = index;
            _synced.Clear();
        }

        var place = new RecordPlace(index, Bytes);
        Bytes += header.Length + changes.Length;
        foreach (var copy in _copies)
        {
            copy.Enqueue(header, changes, place);
        }
    }

    /// <summary>Returns true once the last record is durable on a quorum. Returns false after the timeout, or if a disk has failed.</summary>
    public bool WaitForQuorum(TimeSpan timeout)
    {
        lock (_progress)
        {
            if (!Header.Quorum.IsMetBy(_synced) && !HasFailures)
            {
                Monitor.Wait(_progress, timeout);
            }

            return Header.Quorum.IsMetBy(_synced);
        }
    }

    /// <summary>Closes each file after its queued records are written. On a hung disk, the task does not complete.</summary>
    public Task CloseAsync() => Task.WhenAll(_copies.Select(copy => copy.CloseAsync()));

    private void OnSynced(Copy copy, RecordPlace last)
    {
        Copies.Add(copy.Disk, last);
        lock (_progress)
        {
            if (last.Index == _awaited)
            {
                _synced.Add(copy.Disk.Device);
                if (Header.Quorum.IsMetBy(_synced))
                {
                    Monitor.Pulse(_progress);
                }
            }
        }
    }

    private void OnFailed()
    {
        lock (_progress)
        {
            Monitor.Pulse(_progress);
        }
    }

    private sealed class Copy(SegmentWriter segment, MetadataDisk disk)
    {
        private readonly object _gate = new();
        private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private ArrayBufferWriter<byte> _queued = new();
        private ArrayBufferWriter<byte> _writing = new();
        private RecordPlace _lastQueued;
        private long _syncedIndex = -1;
        private bool _isClosing;
        private bool _isOnReserve;
        private bool _hasReleased;
        private volatile string? _error;

        public MetadataDisk Disk => disk;

        public string? Error => _error ?? disk.Health.Problem ?? disk.Health.WriteProblem;

        public long SyncedIndex => Volatile.Read(ref _syncedIndex);

        public void Enqueue(ReadOnlySpan<byte> header, ReadOnlySpan<byte> changes, RecordPlace place)
        {
            disk.Health.BeginWrite();
            lock (_gate)
            {
                if (_queued.WrittenCount > MaxBacklogBytes)
                {
                    _error ??= "The disk is too slow.";
                    return;
                }

                if (_error is null)
                {
                    _queued.Write(header);
                    _queued.Write(changes);
                    _lastQueued = place;
                    Monitor.Pulse(_gate);
                }
            }
        }

        public Task CloseAsync()
        {
            lock (_gate)
            {
                _isClosing = true;
                Monitor.Pulse(_gate);
            }

            return _closed.Task;
        }

        public void Run()
        {
            try
            {
                using var file = Create();
                var offset = 0L;
                var allocated = 0L;
                for (; Take() is { } last; offset += _writing.WrittenCount)
                {
                    Write(file, offset);
                    allocated =
                        offset + _writing.WrittenCount is var end && (end > allocated || _hasReleased)
                            ? Allocate(file, end)
                            : allocated;
                    file.Sync();
                    Volatile.Write(ref _syncedIndex, last.Index);
                    segment.OnSynced(this, last);
                }

                if (_isOnReserve)
                {
                    // The next segment needs the unused space.
                    file.SetLength(offset);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _error ??= e.Message;
                segment.OnFailed();
            }
            finally
            {
                _closed.SetResult();
            }
        }

        // Returns the offset up to which the file needs no further allocation.
        private long Allocate(IStorageFile file, long end)
        {
            // Take all that the reserve has released, before the program that filled the disk does.
            var limit =
                end + (_hasReleased ? LogReserve.MaxFileBytes : Math.Clamp(end, Zeros.Length, MaxAllocationBytes));
            _hasReleased = false;
            try
            {
                for (; end < limit; end += Zeros.Length)
                {
                    file.Write(Zeros, end);
                }
            }
            catch (StorageFullException)
            {
                // The record itself has fit.
            }

            return end;
        }

        private void Write(IStorageFile file, long offset) =>
            UseReserve(() =>
            {
                file.Write(_writing.WrittenSpan, offset);
                return true;
            });

        private T UseReserve<T>(Func<T> change)
        {
            while (true)
            {
                try
                {
                    return change();
                }
                catch (StorageFullException)
                {
                    if (!LogReserve.TryRelease(disk))
                    {
                        throw;
                    }

                    _isOnReserve = true;
                    _hasReleased = true;
                }
            }
        }

        private IStorageFile Create()
        {
            var folder = Path.Join(disk.Path, SegmentId.Folder);
            UseReserve(() => disk.Files.CreateDirectory(folder));
            var file = UseReserve(() =>
                disk.Files.CreateFile(Path.Join(disk.Path, segment.Header.Id.RelativePath), preallocateBytes: 0)
            );
            try
            {
                // Sync the parent too, because an earlier process may have crashed right after it created the folder.
                foreach (var path in new[] { folder, disk.Path })
                {
                    using var directory = disk.Files.OpenDirectory(path);
                    directory.Sync();
                }

                return file;
            }
            catch
            {
                file.Dispose();
                throw;
            }
        }

        private RecordPlace? Take()
        {
            lock (_gate)
            {
                while (_queued.WrittenCount == 0 && !_isClosing)
                {
                    Monitor.Wait(_gate);
                }

                _writing.ResetWrittenCount();
                (_writing, _queued) = (_queued, _writing);
                return _writing.WrittenCount > 0 ? _lastQueued : null;
            }
        }
    }
}
