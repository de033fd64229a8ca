using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Buffers commits (metadata transactions) from the cluster's commit log until they are written to this node's metadata replica file. A
/// commit is accepted only if its conditions (expected row values) hold. Repeated changes to a row are coalesced. The buffer is flushed
/// early when a reader needs the file to catch up.
/// </summary>
internal sealed class CommitBuffer
{
    private const long FlushThresholdBytes = 8 << 20;
    private static readonly TimeSpan MaxFlushDelay = TimeSpan.FromMilliseconds(500);

    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private Dictionary<RowKey, ReadOnlyMemory<byte>?> _changes = [];
    private Dictionary<RowKey, ReadOnlyMemory<byte>?>? _flushing;
    private TaskCompletionSource _signal = NewSignal();
    private ReplicaPosition _taken;
    private ReplicaPosition _latest;
    private Roster _roster;
    private long _bytes;
    private long _firstBufferedAt;
    private long _requestedPosition;

    /// <summary>Creates an empty buffer that continues from the replica's current position.</summary>
    public CommitBuffer(ReplicaPosition initialPosition, Roster roster, TimeProvider time)
    {
        _taken = initialPosition;
        _latest = initialPosition;
        _roster = roster;
        _time = time;
    }

    /// <summary>Woken by each commit that is more than a heartbeat, whichever process has written it.</summary>
    public RestState? Rest { get; init; }

    /// <summary>The position of the last commit received.</summary>
    public long Position => Latest.Position;

    /// <summary>Identifies the last commit received.</summary>
    public ReplicaPosition Latest
    {
        get
        {
            lock (_gate)
            {
                return _latest;
            }
        }
    }

    /// <summary>The roster as of the last commit received, or null if the log's current epoch has none.</summary>
    public Roster? Roster
    {
        get
        {
            lock (_gate)
            {
                return _roster.Epoch != 0 && _roster.Epoch == _latest.Epoch ? _roster : null;
            }
        }
    }

    /// <summary>True if the caller should stop adding commits until the buffer is flushed.</summary>
    public bool IsFull
    {
        get
        {
            lock (_gate)
            {
                return _bytes > 4 * FlushThresholdBytes;
            }
        }
    }

    /// <summary>Reads rows from the buffer, or from the file if no buffered commit changed them.</summary>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        ReplicaFile file,
        CancellationToken cancellationToken
    )
    {
        var found = new FoundRow[keys.Count];
        List<int>? others = null;
        lock (_gate)
        {
            for (var i = 0; i < found.Length; i++)
            {
                if (_changes.TryGetValue(keys[i], out var value) || _flushing?.TryGetValue(keys[i], out value) == true)
                {
                    found[i] = new FoundRow(value);
                }
                else
                {
                    (others ??= []).Add(i);
                }
            }
        }

        if (others is not null)
        {
            // The file is up to date for these keys, because a change leaves the buffer only after it has been written to the file.
            var rows = await file.ReadAsync(
                others.Count == keys.Count ? keys : [.. others.Select(i => keys[i])],
                withCompanions: false,
                cancellationToken
            );
            for (var i = 0; i < rows.Count; i++)
            {
                found[others[i]] = rows[i];
            }
        }

        return found;
    }

    /// <summary>
    /// Accepts or skips the next commit. The decision depends only on the earlier commits, so every replica makes the same one. Calls must not
    /// overlap.
    /// </summary>
    /// <exception cref="InvalidDataException">There is a gap in the sequence.</exception>
    /// <exception cref="LogCompactedException">
    /// The commit is a placeholder for rows that are not in the log, so the replica needs a snapshot.
    /// </exception>
    public async ValueTask AddAsync(LogEntry entry, ReplicaFile file, CancellationToken cancellationToken)
    {
        if (entry.Number != Latest.Number + 1)
        {
            throw new InvalidDataException("The cluster log skipped a commit.");
        }

        var record = CommitRecord.Decode(entry.Record);
        if (record.IsPlaceholder)
        {
            throw new LogCompactedException();
        }

        if (RowKeys.ExceedHeartbeat(record.Changes))
        {
            Rest?.WakeForWork();
        }

        var isAccepted = record.IsSatisfiedBy(
            await ReadAsync([.. record.Conditions.Select(static condition => condition.Key)], file, cancellationToken)
        );
        lock (_gate)
        {
            if (isAccepted)
            {
                _bytes += entry.Record.Length;
                foreach (var (key, change) in record.Changes)
                {
                    _changes[key] = change.Value;
                    _roster = key.Equals(Roster.Key) ? new Roster(change.Value) : _roster;
                }
            }

            var isFirst = _latest.Number == _taken.Number;
            _firstBufferedAt = isFirst ? _time.GetTimestamp() : _firstBufferedAt;
            _latest = _latest.Advance(entry, record, isAccepted);
            _requestedPosition = record.NeedsFlush ? Math.Max(_requestedPosition, entry.Position) : _requestedPosition;
            if (isFirst || _requestedPosition > _taken.Position || _bytes >= FlushThresholdBytes)
            {
                _signal.TrySetResult();
            }
        }
    }

    /// <summary>Requests an immediate flush up to a position.</summary>
    public void RequestFlush(long position)
    {
        lock (_gate)
        {
            _requestedPosition = Math.Max(_requestedPosition, position);
            _signal.TrySetResult();
        }
    }

    /// <summary>
    /// Returns the unwritten changes and their log position for a flush. <see cref="ReadAsync"/> still sees the changes until
    /// <see cref="CompleteFlush"/> is called.
    /// </summary>
    public (IReadOnlyDictionary<RowKey, ReadOnlyMemory<byte>?> Changes, ReplicaPosition Place) Take()
    {
        lock (_gate)
        {
            Invariant.Check(
                _flushing is null,
                "Buffered commits must reach the replica file before later ones are taken."
            );
            var taken = _flushing = _changes;
            _changes = new(taken.Count);
            _taken = _latest;
            _bytes = 0;
            return (taken, _latest);
        }
    }

    /// <summary>Releases the taken changes after they have been written to the file.</summary>
    public void CompleteFlush()
    {
        lock (_gate)
        {
            _flushing = null;
        }
    }

    /// <summary>Waits until a flush is due, then takes the unwritten changes and their log position.</summary>
    public async ValueTask<(
        IReadOnlyDictionary<RowKey, ReadOnlyMemory<byte>?> Changes,
        ReplicaPosition Place
    )> TakeAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Task signal;
            var left = Timeout.InfiniteTimeSpan;
            lock (_gate)
            {
                if (_latest.Number > _taken.Number)
                {
                    left = MaxFlushDelay - _time.GetElapsedTime(_firstBufferedAt);
                    if (_requestedPosition > _taken.Position || _bytes >= FlushThresholdBytes || left <= TimeSpan.Zero)
                    {
                        return Take();
                    }
                }

                _signal = _signal.Task.IsCompleted ? NewSignal() : _signal;
                signal = _signal.Task;
            }

            await signal
                .WaitAsync(left, _time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
