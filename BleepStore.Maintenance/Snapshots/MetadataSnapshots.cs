using BleepStore.Common;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>
/// Takes the metadata snapshots of a running server. Without the log, a restore returns to the latest snapshot, so the data of deleted
/// objects and the old copies of moved shards are kept until a newer snapshot exists.
/// </summary>
internal sealed partial class MetadataSnapshots : BackgroundService, IHealthCondition
{
    // The pause between regular snapshots is at least this multiple of their duration, which limits their cost in a large store.
    private const int IntervalFactor = 20;

    // A small database would otherwise be outgrown by its log all the time.
    private const long MinLogBytes = 64 << 20;
    private const long MinLogBytesWhenFull = 256 << 10;

    // Shorter than the time after which disks count as idle, so that every use is followed by an inspection.
    private const int TicksPerInspection = 5;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(1);

    private readonly IMetadataStore _metadata;
    private readonly StorageOwnership _ownership;
    private readonly RootKey _rootKey;
    private readonly MetadataProtection _protection;
    private readonly PoolObjectStorage _pool;
    private readonly SnapshotSettings _settings;
    private readonly ReaderRegistry _readers;
    private readonly JobRunner _jobs;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly SemaphoreSlim _gate = new(1);
    private ReaderRegistry.Registration? _pin;
    private volatile string? _error;
    private (long EndedAt, TimeSpan Duration, string Circumstances)? _attempt;
    private long _changes = -1;
    private long _ticks;
    private long _durationTicks;
    private long _currentAtTicks;

    public MetadataSnapshots(
        MetadataProtection protection,
        IMetadataStore metadata,
        PoolObjectStorage pool,
        StorageOwnership ownership,
        RootKey rootKey,
        ReaderRegistry readers,
        JobRunner jobs,
        ILogger<MetadataSnapshots> logger
    )
    {
        _protection = protection;
        _settings = protection.Settings;
        _metadata = metadata;
        _pool = pool;
        _ownership = ownership;
        _rootKey = rootKey;
        _readers = readers;
        _jobs = jobs;
        _time = jobs.Time;
        _logger = logger;
        if (Latest is { IsComplete: true } atStartup)
        {
            _attempt = (_time.GetTimestamp(), TimeSpan.Zero, DescribeCircumstances());
            _currentAtTicks = atStartup.Info.Time.UtcTicks;
        }

        // The snapshots of an earlier run may refer to objects that have since been deleted.
        Hold(sequence: 0, DateTimeOffset.MinValue);
    }

    public string Name => "metadata_snapshot";

    public bool HasLog => _settings.HasLog;

    public SavedSnapshot? Latest => _protection.Latest;

    /// <summary>The latest time at which <see cref="Latest"/> and the log were known to contain all changes.</summary>
    public DateTimeOffset CurrentAt => new(Volatile.Read(ref _currentAtTicks), TimeSpan.Zero);

    /// <summary>The reason why the last attempt failed, or null.</summary>
    public string? Error => _error;

    /// <summary>The longest pause between snapshots while the metadata changes.</summary>
    public TimeSpan Interval => Max(_settings.Interval, IntervalFactor * Duration);

    /// <summary>The time that the last snapshot took.</summary>
    public TimeSpan Duration => TimeSpan.FromTicks(Volatile.Read(ref _durationTicks));

    /// <summary>The failures that every acknowledged change survives.</summary>
    public MetadataTolerance Tolerance => _protection.Log?.Tolerance ?? default;

    private bool HasTooFewCopies => Latest?.Copies.Disks.Count < _protection.Disks.Wanted;

    public IEnumerable<StatusFinding> ListFindings() =>
        ListProblems().Select(problem => StatusKinds.MetadataSnapshotFailing.Create(problem));

    public string? FindProblem() =>
        ListProblems().Any()
            ? "The metadata snapshot or log is failing or has too few copies. Run 'bleepstore status' for details."
            : null;

    /// <summary>Returns sentences for operators. They may contain paths.</summary>
    public IEnumerable<string> ListProblems()
    {
        var disks = _protection.Disks;
        if (_error is { } error)
        {
            yield return $"The last metadata snapshot failed: {error}";
        }
        else if (Latest?.Copies.Disks.Count is { } copies && copies < disks.Wanted)
        {
            yield return $"The metadata snapshot is on {copies} of {disks.Wanted} disks. Check the free space and the server log.";
        }

        if (HasLog && Tolerance.Disks is var survives && survives < disks.Parity)
        {
            yield return $"The metadata has {survives} of {disks.Parity} complete copies on the disks."
                + (
                    _protection.AcceptsChanges
                        ? ""
                        : " Uploads are rejected until it has one, as are all changes except deletions, revocations and repairs."
                );
        }
    }

    /// <summary>Takes a snapshot unless the latest one is current. A failure is logged and reported by <see cref="Error"/>.</summary>
    public async Task UpdateAsync(CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        var started = _time.GetTimestamp();
        var now = _time.GetUtcNow();
        var cutoff = _pool.Context.ReleaseClock.GetCutoff();
        var circumstances = "";
        try
        {
            await RefreshLogAsync(cancellationToken);
            circumstances = DescribeCircumstances();
            var changes = (await _metadata.ReadActivityAsync(cancellationToken)).Changes;
            if (
                Latest is not { } latest
                || changes != _changes
                || circumstances != _attempt?.Circumstances
                || ListProblems().Any()
                || (now - latest.Info.Time >= MaxAge && !_pool.Inventory.AreDisksIdle)
                || _protection.Log?.Bytes > 0
            )
            {
                await TakeAsync(cutoff, cancellationToken);
                _changes = changes;
                _error = null;
            }

            Volatile.Write(ref _currentAtTicks, now.UtcTicks);
            Hold(Latest!.Info.Sequence, cutoff);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            await FailAsync(e, cancellationToken);
        }
        catch
        {
            // A canceled attempt has not saved the new circumstances, so their snapshot stays due, also at shutdown.
            circumstances = _attempt?.Circumstances ?? "";
            throw;
        }
        finally
        {
            _attempt = (_time.GetTimestamp(), _time.GetElapsedTime(started), circumstances);
            _gate.Release();
        }
    }

    /// <summary>Looks for damaged copies while no snapshot is being taken. Returns true if there were some, and a new snapshot has replaced them.</summary>
    /// <param name="findDamage">Returns the disks with a damaged copy.</param>
    public async Task<bool> RepairAsync(Func<Task<MetadataDisk[]>> findDamage, CancellationToken cancellationToken)
    {
        MetadataDisk[] damaged;
        SavedSnapshot? verified;
        await _gate.WaitAsync(cancellationToken);
        try
        {
            await _protection.InspectAsync(cancellationToken);
            verified = Latest;
            damaged = await findDamage();
            if (damaged.Length == 0)
            {
                return false;
            }

            _changes = -1;
        }
        finally
        {
            _gate.Release();
        }

        try
        {
            await UpdateAsync(cancellationToken);
            return !ReferenceEquals(Latest, verified) && Latest is { IsComplete: true };
        }
        finally
        {
            // Forgetting the last copy any earlier would reject uploads during the repair.
            Array.ForEach(damaged, disk => verified?.Copies.Forget(disk));
        }
    }

    /// <summary>Restores missing copies now if that is quick, so that a check right after a disk change sees the result.</summary>
    public async Task CatchUpAsync(CancellationToken cancellationToken)
    {
        await _protection.InspectAsync(cancellationToken);
        if (
            _error is null
            && Latest is { Bytes: <= MinLogBytes }
            && (ListProblems().Any() || DescribeCircumstances() != _attempt?.Circumstances)
        )
        {
            await UpdateAsync(cancellationToken);
        }
    }

    /// <summary>Saves the new key of a rotation on the disks. Logged secrets could otherwise not be decrypted after a restore.</summary>
    /// <exception cref="RootKeyException">The key is not on enough disks.</exception>
    public async Task SaveNextKeyAsync(CancellationToken cancellationToken)
    {
        // Metadata that does not own the storage is neither logged nor saved.
        if (_protection.Log is null && _ownership.Mismatch is not null)
        {
            return;
        }

        await UpdateAsync(cancellationToken);
        if (_error is not null || Latest is not { IsComplete: true })
        {
            throw new RootKeyException(
                $"The root key was not rotated, because the new key could not be saved in a metadata snapshot. {_error}".TrimEnd()
            );
        }
    }

    /// <summary>Takes the last snapshot, after all other services have stopped. A complete log makes that unnecessary.</summary>
    public async Task FinishAsync(CancellationToken abort)
    {
        _protection.Log?.IsCleanShutdown = !abort.IsCancellationRequested;
        if (HasLog && !ListProblems().Any() && Latest is not null && DescribeCircumstances() == _attempt?.Circumstances)
        {
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(abort);
        var update = TakeLastAsync(timeout.Token);
        try
        {
            await _time.WaitAsync(update, Max(_settings.ShutdownTimeout, RetryPause), abort);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            await timeout.CancelAsync();
            Log.Skipped(_logger);
        }
    }

    /// <summary>Takes a snapshot if one is due. The job calls this every second.</summary>
    public async Task StepAsync(CancellationToken cancellationToken)
    {
        // This comes before the first snapshot, which takes longer and may fail.
        await _protection.VerifyUnreadLogAsync(cancellationToken);
        _ticks++;
        if (_ticks % TicksPerInspection == 0)
        {
            await _protection.InspectIfAwakeAsync(cancellationToken);
        }

        await RefreshLogAsync(cancellationToken);
        if (IsDue())
        {
            await UpdateAsync(cancellationToken);
        }
        else if (_error is not null)
        {
            JobState.Current?.ReportPendingRetry();
        }
        else if (HasLog && Latest is not null && Tolerance.Disks >= _protection.Disks.Parity)
        {
            Volatile.Write(ref _currentAtTicks, _time.GetUtcNow().UtcTicks);
        }
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        _jobs.RunAsync(
            Job.Every("metadata_snapshot", Tick, StepAsync) with
            {
                StallLimit = TimeSpan.FromHours(1),
            },
            stoppingToken
        );

    private static TimeSpan Max(TimeSpan first, TimeSpan second) => first > second ? first : second;

    // Stopping the job may have canceled a snapshot, whose disks reject another one until it has ended.
    private async Task TakeLastAsync(CancellationToken cancellationToken)
    {
        await _protection.DrainAsync().WaitAsync(cancellationToken);
        await UpdateAsync(cancellationToken);
    }

    private Task RefreshLogAsync(CancellationToken cancellationToken) =>
        _protection.Log is { } log
            ? Task.Run(log.Refresh, cancellationToken).WaitAsync(cancellationToken)
            : Task.CompletedTask;

    /// <summary>Summarizes the root keys, the disks and the ownership of the storage. If the result changes, a snapshot is needed at once.</summary>
    private string DescribeCircumstances() =>
        $"{_rootKey.Id} {_settings.KeyPath is { } key && File.Exists(key + RootKeySuffixes.Next)} {_pool.Status.Code} {_ownership.Mismatch is null} "
        + $"{_protection.Log?.Revision ?? 0} {string.Join(' ', _pool.Status.Disks.Select(disk => $"{disk.Id}:{disk.State}:{disk.Status.IsOnline}"))}";

    private bool IsDue()
    {
        if (_attempt is not var (endedAt, duration, circumstances))
        {
            return true;
        }

        var pause = _time.GetElapsedTime(endedAt);
        return pause >= Interval
            || (circumstances != DescribeCircumstances() && pause >= Duration)
            || (_error is not null || HasTooFewCopies ? pause >= Max(RetryPause, 2 * duration) : HasOutgrownSnapshot());
    }

    private bool HasOutgrownSnapshot()
    {
        var isFull =
            _protection.Log?.Disks.Any(disk => _pool.Context.Layout.Find(disk.Id)?.Status.IsFull == true) == true;
        return _protection.Log?.Bytes > Math.Max(Latest?.Bytes ?? 0, isFull ? MinLogBytesWhenFull : MinLogBytes);
    }

    private async Task TakeAsync(DateTimeOffset cutoff, CancellationToken cancellationToken)
    {
        // If another copy of the database owns the disks, this one must not replace the owner's snapshots.
        if (!await _ownership.VerifyAsync(cancellationToken))
        {
            throw new IOException("The metadata does not own the storage. Run 'bleepstore storage status'.");
        }

        if (_protection.Log is null)
        {
            _protection.Start(isUnchanged: false);
        }

        if (_protection.Log is { Bytes: 0 } && Latest is null)
        {
            // The database learns its position in a new log from its first logged commit.
            await _ownership.RenewAsync(cancellationToken);
        }

        if (_pool.Context.ReleaseCutoff == DateTimeOffset.MaxValue)
        {
            // Resume keeping deleted data, because an object in the new snapshot could be deleted at any moment.
            Hold(_metadata.PublishedSequence, cutoff);
        }

        var started = _time.GetTimestamp();
        var isFirst = Latest is null || _error is not null;
        var saved = await _protection.TakeSnapshotAsync(_rootKey.Id, cancellationToken);

        // Cap the duration, because time spent waiting for a hung disk does not predict the cost of the next snapshot.
        var limit = TimeSpan.FromSeconds(1 + (saved.Bytes >> 20));
        Volatile.Write(ref _durationTicks, Math.Min(_time.GetElapsedTime(started).Ticks, limit.Ticks));
        Log.Saved(_logger, isFirst ? LogLevel.Information : LogLevel.Debug, saved.Bytes, saved.Copies.Disks.Count);
    }

    private async Task FailAsync(Exception error, CancellationToken cancellationToken)
    {
        var reason = error.Message;
        var mustFreeSpace = !HasLog && error is StorageFullException;
        if (mustFreeSpace && await _protection.InvalidateSnapshotsAsync(cancellationToken))
        {
            reason +=
                " To free space, the data of deleted objects is being removed, even if the previous snapshot refers to it.";
            Hold(long.MaxValue, DateTimeOffset.MaxValue);
        }

        if (reason != _error)
        {
            Log.Failed(_logger, reason);
        }

        _error = reason;
        JobState.Current?.ReportFailure(reason);
    }

    /// <summary>
    /// Without the log, keeps the data of objects deleted after <paramref name="sequence"/>, and the old copies of shards moved after
    /// <paramref name="cutoff"/>.
    /// </summary>
    private void Hold(long sequence, DateTimeOffset cutoff)
    {
        if (!HasLog)
        {
            using var previous = _pin;
            _pin = _readers.Enter(sequence);
            _pool.Context.ReleaseCutoff = cutoff;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(EventId = 4950, Message = "Saved a metadata snapshot of {Bytes} bytes on {Copies} disks")]
        public static partial void Saved(ILogger logger, LogLevel level, long bytes, int copies);

        [LoggerMessage(4951, LogLevel.Warning, "Failed to save a metadata snapshot; retrying: {Reason}")]
        public static partial void Failed(ILogger logger, string reason);

        [LoggerMessage(
            4952,
            LogLevel.Warning,
            "Stopped without a final metadata snapshot, because server.shutdown_timeout expired. Increase it to allow more time"
        )]
        public static partial void Skipped(ILogger logger);
    }
}
