using System.Collections.Immutable;
using System.Security.Cryptography;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Shared;
using BleepStore.Storage.Pool;

namespace BleepStore.Maintenance.MetadataLogs;

/// <summary>The state in which a <see cref="MetadataLog"/> begins.</summary>
/// <param name="Term">Higher than every term on the disks and in the database.</param>
/// <param name="Position">The database's last commit.</param>
/// <param name="Copies">The snapshot and the segments from which the database can be restored. Empty if it cannot be restored.</param>
internal sealed record LogStart(string StoreId, long Term, LogPosition Position, ImmutableList<StoredCopies> Copies)
{
    /// <summary>The paths of the disks that the operator has chosen for the log.</summary>
    public ImmutableArray<string> PreferredDisks { get; init; } = [];
}

/// <summary>
/// Appends each commit to <c>m+1</c> disks of the pool, moves to other disks when one fails, and tracks how many failures the metadata
/// survives (ADR 32). Thread-safe.
/// </summary>
internal sealed partial class MetadataLog : IChangeLog, IAsyncDisposable
{
    public const long SegmentBytes = 32 << 20;

    /// <summary>How long a commit waits for its quorum before it tries other disks.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a disk is not used for the log after it failed a write.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan SlowPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly LogStart _start;
    private readonly Func<MetadataDisks> _findDisks;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly MarkWriter _marks;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly Dictionary<MetadataDisk, long> _failedAt = [];
    private readonly Dictionary<MetadataDisk, long> _slowAt = [];
    private readonly List<Task> _closing = [];

    // Held from the start of a commit to its end, so that a new segment always begins after a commit that the database contains.
    private readonly Lock _lock = new();
    private volatile SegmentWriter _segment;

    // The snapshot, followed by the closed segments after it.
    private volatile ImmutableList<StoredCopies> _copies;
    private volatile bool _acceptsChanges;
    private LogPosition _position;
    private LogPosition _pending;
    private long _term;
    private long _bytes;
    private int _revision;
    private bool _hasReducedQuorum;
    private bool _isClosed;

    public MetadataLog(LogStart start, Func<MetadataDisks> findDisks, TimeProvider time, ILogger logger)
    {
        _start = start;
        _findDisks = findDisks;
        _time = time;
        _logger = logger;
        _term = start.Term;
        _position = start.Position;
        _copies = start.Copies.IsEmpty ? [new StoredCopies("")] : start.Copies;
        _marks = new MarkWriter(time, logger);
        var disks = findDisks();
        _segment = Open(disks, Choose(disks, current: []), number: 0);
        UpdateAcceptance();
    }

    /// <inheritdoc cref="IChangeGate.AcceptsChanges"/>
    public bool AcceptsChanges => _acceptsChanges;

    /// <summary>True to record the end of the log when it is closed.</summary>
    public bool IsCleanShutdown { get; set; }

    /// <summary>The disks that receive new records.</summary>
    public IReadOnlyList<MetadataDisk> Disks => _segment.Disks;

    /// <summary>The disks with needed segments whose records have not been verified since the start.</summary>
    public IEnumerable<MetadataDisk> UnreadDisks => _copies.SelectMany(copies => copies.UnreadDisks).Distinct();

    public LogQuorum Quorum => _segment.Header.Quorum;

    /// <summary>The bytes logged since the latest snapshot began.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Changes whenever the log moves or loses a copy. A new snapshot then restores the full redundancy.</summary>
    public int Revision => Volatile.Read(ref _revision);

    /// <summary>The failures that all commits so far, and the next one, survive.</summary>
    public MetadataTolerance Tolerance
    {
        get
        {
            // Read the open segment first. If it is closed in the meantime, it is in the list.
            var segment = _segment;
            var disks = _findDisks();
            var next = MetadataTolerance.Min(
                new MetadataTolerance(segment.Header.Quorum.Disks, segment.Header.Quorum.Devices),
                disks.Measure([.. segment.Disks.Where(disk => disk.IsOnline)])
            );
            return ListNeeded(segment)
                .Select(copies => disks.Measure(copies.Disks))
                .Aggregate(next, MetadataTolerance.Min);
        }
    }

    public LogPosition BeginCommit(ReadOnlySpan<byte> changes)
    {
        _lock.Enter();
        try
        {
            Span<byte> header = stackalloc byte[SegmentFormat.RecordHeaderBytes];
            _pending = SegmentFormat.Encode(header, _hash, _position, _term, _time.GetUtcNow(), changes);
            if (_segment.HasFailures || _segment.Bytes >= SegmentBytes)
            {
                Rotate();
            }

            for (
                _segment.Append(header, changes, _pending.Index);
                !WaitForQuorum();
                _segment.Append(header, changes, _pending.Index)
            )
            {
                Rotate();
            }

            if (_hasReducedQuorum)
            {
                // Otherwise, the other disks would show a log that ends as it does after a crash.
                var others = _findDisks().Online.Except(_segment.Disks);
                Blocking.Wait(
                    new ValueTask(
                        _marks.WriteAsync(
                            new UnloggedMark(_pending.Term, _pending.Index),
                            others,
                            isLogged: _segment.Disks.Count > 0
                        )
                    )
                );
            }

            _segment.Copies.NeededIndex = _pending.Index;
            Interlocked.Add(ref _bytes, header.Length + changes.Length);
            return _pending;
        }
        catch
        {
            _lock.Exit();
            throw;
        }
    }

    public void EndCommit(bool isCommitted)
    {
        try
        {
            if (isCommitted)
            {
                _position = _pending;
                return;
            }

            // The next record reuses the index, so it must win over the abandoned one.
            _term++;
            Rotate();
        }
        finally
        {
            _lock.Exit();
        }
    }

    /// <summary>Moves the log if other disks suit it better, and forgets the copies on failed disks. Blocks during a commit.</summary>
    public void Refresh()
    {
        lock (_lock)
        {
            if (_segment.HasFailures || !Choose(_findDisks(), _segment.Disks).ToHashSet().SetEquals(_segment.Disks))
            {
                Rotate();
            }

            if (_copies.Sum(copies => copies.ForgetOffline()) > 0)
            {
                _revision++;
            }

            UpdateAcceptance();
        }
    }

    /// <summary>Checks that a disk still has its files. Blocks.</summary>
    public void Verify(MetadataDisk disk)
    {
        var segment = _segment;
        if (_copies.Append(segment.Copies).Where(copies => copies.ForgetIfLost(disk)).ToList() is not [_, ..] lost)
        {
            return;
        }

        lock (_lock)
        {
            // Files that a new snapshot has made obsolete in the meantime are deleted on purpose.
            if (lost.Exists(copies => copies == _segment.Copies || _copies.Contains(copies)))
            {
                Log.FilesLost(_logger, disk.Id, disk.Path);
                Rotate();

                // The open file may have been written to since it was deleted.
                segment.Copies.ForgetIfLost(disk);
                _revision++;
            }
        }
    }

    /// <summary>Verifies the records on a disk that startup has not read. Call <see cref="ForgetUnread"/> afterward. Blocks.</summary>
    public void VerifyUnread(MetadataDisk disk, Action onProgress)
    {
        foreach (var copies in _copies)
        {
            onProgress();
            copies.VerifyUnread(disk, onProgress);
        }
    }

    /// <summary>Stops counting the copies on a disk that <see cref="VerifyUnread"/> has not found intact. Blocks during a commit.</summary>
    public void ForgetUnread(MetadataDisk disk)
    {
        lock (_lock)
        {
            var lost = _copies.Where(copies => copies.ForgetIfUnread(disk)).ToList();
            if (lost.Count > 0)
            {
                Log.FilesLost(_logger, disk.Id, disk.Path);
                _revision++;
                UpdateAcceptance();
            }
        }
    }

    /// <summary>Begins a new segment. A snapshot that starts after this call makes all earlier segments obsolete. Blocks during a commit.</summary>
    public LogCut Cut()
    {
        lock (_lock)
        {
            Rotate();
            return new LogCut(_segment.Header.Id, _position, [.. _copies], Bytes);
        }
    }

    /// <summary>Records the snapshot that was taken after a cut. Blocks during a commit.</summary>
    public void Truncate(LogCut cut, StoredCopies snapshot)
    {
        lock (_lock)
        {
            _copies = _copies.RemoveAll(cut.Obsolete.Contains).Insert(0, snapshot);
            Interlocked.Add(ref _bytes, -cut.Bytes);
            UpdateAcceptance();
        }
    }

    /// <summary>Closes the files. The database must already be closed.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            if (IsCleanShutdown && !_isClosed)
            {
                _closing.Add(_segment.CloseAsync());
                var header = _segment.Header with
                {
                    Number = _segment.Header.Number + 1,
                    Previous = _position,
                    IsFinal = true,
                };
                _segment = new SegmentWriter(header, _segment.Disks);
            }

            _isClosed = true;
            _hash.Dispose();
        }

        await Task.WhenAll([.. _closing, _segment.CloseAsync()])
            .WaitAsync(CloseTimeout, TimeProvider.System)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private ImmutableList<StoredCopies> ListNeeded(SegmentWriter open) =>
        open.Copies.NeededIndex > 0 ? _copies.Add(open.Copies) : _copies;

    private void UpdateAcceptance() =>
        _acceptsChanges =
            _findDisks().Parity == 0
            || (_segment.Disks.Count > 0 && ListNeeded(_segment).TrueForAll(copies => copies.Disks.Count > 0));

    // Returns false if the record must be written to other disks. If there are none, the wait ends when the pool takes the hung disks offline.
    private bool WaitForQuorum()
    {
        for (var started = _time.GetTimestamp(); !_segment.WaitForQuorum(PollInterval); )
        {
            if (_segment.HasFailures)
            {
                return false;
            }

            // The other disks would have to spin up too, and the move would cost a snapshot.
            if (_time.GetElapsedTime(started) >= StallTimeout && !_segment.Lagging.Any(disk => disk.Health.IsWaking))
            {
                started = _time.GetTimestamp();
                _segment.Lagging.ToList().ForEach(disk => _slowAt[disk] = started);
                if (Choose(_findDisks(), _segment.Disks).Except(_segment.Disks).Any())
                {
                    return false;
                }
            }
        }

        return true;
    }

    private void Rotate()
    {
        if (_isClosed)
        {
            return;
        }

        var old = _segment;
        var disks = _findDisks();
        foreach (var (disk, reason) in old.Failures)
        {
            _failedAt[disk] = _time.GetTimestamp();
            Log.DiskFailed(_logger, disk.Id, disk.Path, reason);
        }

        _closing.RemoveAll(task => task.IsCompleted);
        _closing.Add(old.CloseAsync());
        _copies = ListNeeded(old);
        _segment = Open(disks, Choose(disks, old.Disks), old.Header.Number + 1);
        if (!_segment.Disks.ToHashSet().SetEquals(old.Disks))
        {
            _revision++;
        }

        UpdateAcceptance();
    }

    private SegmentWriter Open(MetadataDisks disks, List<MetadataDisk> holders, long number)
    {
        var quorum = LogQuorum.Of(disks, holders);
        _hasReducedQuorum = quorum.IsReduced(disks);
        return new SegmentWriter(
            new SegmentHeader(SegmentHeader.CurrentFormat, _start.StoreId, _term, number, _position, quorum),
            holders
        );
    }

    private List<MetadataDisk> Choose(MetadataDisks disks, IReadOnlyList<MetadataDisk> current)
    {
        Expire(_failedAt, RetryPause);
        Expire(_slowAt, SlowPause);
        return disks.Choose(disks.Usable.Where(disk => !_failedAt.ContainsKey(disk)), taken: [], disks.Wanted, Penalty);

        int Penalty(MetadataDisk disk)
        {
            var slow = _slowAt.ContainsKey(disk) ? 4 : 0;
            var notPreferred = _start.PreferredDisks.Contains(disk.Path) ? 0 : 2;
            var notCurrent = current.Contains(disk) ? 0 : 1;
            return slow + notPreferred + notCurrent;
        }
    }

    private void Expire(Dictionary<MetadataDisk, long> events, TimeSpan age)
    {
        foreach (var (disk, _) in events.Where(entry => _time.GetElapsedTime(entry.Value) >= age))
        {
            events.Remove(disk);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            6000,
            LogLevel.Warning,
            "Failed to write the metadata log to disk {Disk} ({Path}); continuing on the other disks: {Reason}"
        )]
        public static partial void DiskFailed(ILogger logger, DiskId disk, string path, string reason);

        [LoggerMessage(
            6001,
            LogLevel.Warning,
            "Lost a copy of the metadata snapshot or log on disk {Disk} ({Path}); taking a new snapshot"
        )]
        public static partial void FilesLost(ILogger logger, DiskId disk, string path);
    }
}

/// <summary>The point in the log at which a snapshot began.</summary>
/// <param name="First">The first segment that a restore from the snapshot needs.</param>
/// <param name="Position">The last commit before that segment.</param>
internal sealed record LogCut(
    SegmentId First,
    LogPosition Position,
    ImmutableHashSet<StoredCopies> Obsolete,
    long Bytes
)
{
    /// <summary>Returns true if a database with this mark contains every commit before the cut.</summary>
    public bool IsReachedBy(LogMark? mark) =>
        mark is { IsCurrent: true, Position: var own }
        && (own == Position || (own.Term >= First.Term && own.Index > Position.Index));
}
