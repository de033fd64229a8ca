using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using BleepStore.Api.Configuration;
using BleepStore.Api.RootKeys;
using BleepStore.Api.Startup;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.S3.Content.Writing;
using BleepStore.ServiceDefaults;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Api.Store.Snapshots;

/// <summary>The latest snapshot that this process has written.</summary>
/// <param name="CurrentAt">The latest time at which the snapshot was known to contain all changes.</param>
/// <param name="Drained">
/// The disks that were already drained (emptied for removal) when the snapshot began. No object in the snapshot needs data from them.
/// </param>
internal sealed record SavedSnapshot(SnapshotInfo Info, long Bytes, ImmutableArray<DiskId> Disks, ImmutableArray<DiskId> Drained, DateTimeOffset CurrentAt);

/// <summary>
/// Writes snapshots of a standalone server's metadata to the disks of its pool. Every object in the latest snapshot must stay readable.
/// Therefore, when an object is deleted or a blob is moved, the old data is kept until a newer snapshot exists. If the pool is too full for
/// a new snapshot, the old data is freed anyway.
/// </summary>
[SuppressMessage("Usage", "CA2213", Justification = "The semaphore never allocates a wait handle, and the pin ends with the registry.")]
internal sealed partial class MetadataSnapshots : BackgroundService, IHealthCondition
{
    // The pause between snapshots is at least the duration of the last snapshot times a factor. This limits the share of time spent on
    // snapshots of a large database. IntervalFactor applies to regular snapshots. DeletionFactor applies to snapshots that are taken early
    // to free the space of deleted objects.
    private const int IntervalFactor = 20;
    private const int DeletionFactor = 100;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(1);

    private readonly OpenedStore _store;
    private readonly PoolObjectStorage _pool;
    private readonly BleepStoreOptions _options;
    private readonly ReaderRegistry _readers;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly SnapshotDistributor _distributor;
    private readonly string? _keyPath;
    private readonly SemaphoreSlim _gate = new(1);
    private ReaderRegistry.Registration _pin;
    private volatile SavedSnapshot? _latest;
    private volatile string? _error;
    private (long EndedAt, string Circumstances)? _attempt;
    private long _changes;
    private long _durationTicks;

    public MetadataSnapshots(
        OpenedStore store, BleepStoreOptions options, HostEnvironmentValues environment, ReaderRegistry readers, ILogger<MetadataSnapshots> logger)
    {
        (_store, _pool, _options, _readers, _time, _logger) = (store, store.Pool!, options, readers, environment.Time, logger);
        _keyPath = RootKeyFile.PathOf(options, environment, store.Metadata);
        MetadataDevice = DiskDevice.Of(CanonicalPath.Of(options.Metadata.Directory!));
        _distributor = new SnapshotDistributor(MetadataDevice, _time, logger);

        // Any snapshots on the disks are from an earlier run and may refer to objects that have since been deleted. Free no data until this
        // run has taken its own snapshot.
        _pin = readers.Enter(publishedSequence: 0);
        _pool.Context.ReleaseCutoff = DateTimeOffset.MinValue;
    }

    public string Name => "metadata_snapshot";

    public string MetadataDevice { get; }

    public SavedSnapshot? Latest => _latest;

    /// <summary>The reason why the last attempt failed, or null.</summary>
    public string? Error => _error;

    /// <summary>The longest pause between snapshots while the metadata changes.</summary>
    public TimeSpan Interval => Max(_options.Storage.MetadataSnapshotInterval, IntervalFactor * Duration);

    /// <summary>The time that the last snapshot took.</summary>
    public TimeSpan Duration => TimeSpan.FromTicks(Volatile.Read(ref _durationTicks));

    /// <summary>Returns true if these options enable snapshots. Snapshots also require a disk pool.</summary>
    public static bool IsEnabled(BleepStoreOptions options)
        => options is { Cluster: null, Metadata.IsOnDisk: true, Server.IsReadOnly: false } && options.Storage.MetadataSnapshotInterval > TimeSpan.Zero;

    public string? FindProblem()
        => _error is not null ? "The last metadata snapshot failed. Run 'bleepstore disk list' for details."
            : _latest?.Disks.Length < SnapshotDistributor.CountWanted(_pool.Status)
                ? "The metadata snapshot has too few copies. Run 'bleepstore disk list' for details."
            : null;

    /// <summary>
    /// Returns the device of each online disk that holds the latest snapshot. Until the first snapshot has been written, returns the
    /// devices that will hold that snapshot.
    /// </summary>
    public string[] ListDevices(PoolStatus status)
    {
        var holders = _latest is { } latest ? status.Disks.Where(disk => disk.Status.IsOnline && latest.Disks.Contains(disk.Id))
            : _distributor.Choose(SnapshotDistributor.FindUsable(status), [], SnapshotDistributor.CountWanted(status), []);
        return [.. holders.Select(disk => disk.Status.Device)];
    }

    /// <summary>Takes a snapshot unless the latest one is current. A failure is logged and reported by <see cref="Error"/>.</summary>
    public async Task UpdateAsync(CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        var (status, now, cutoff, circumstances) = (_pool.Status, _time.GetUtcNow(), _pool.Context.ReleaseClock.GetCutoff(), "");
        try
        {
            circumstances = DescribeCircumstances(status);
            var changes = (await _store.Metadata.ReadActivityAsync(cancellationToken)).Changes;
            if (_latest is { } latest && changes == _changes && circumstances == _attempt?.Circumstances
                && FindProblem() is null && now - latest.Info.Time < MaxAge)
            {
                _latest = latest with { CurrentAt = now };
            }
            else
            {
                await TakeAsync(status, now, cancellationToken);
                (_changes, _error) = (changes, null);
            }

            Hold(_latest!.Info.Sequence, cutoff);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            Fail(e, isFull: e is StorageFullException or MetadataFullException || IsNearlyFull(status));
        }
        finally
        {
            _attempt = (_time.GetTimestamp(), circumstances);
            _gate.Release();
        }
    }

    /// <summary>Takes the last snapshot, after all other services have stopped.</summary>
    public async Task FinishAsync(CancellationToken abort)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(abort);
        var update = UpdateAsync(timeout.Token);
        try
        {
            await _time.WaitAsync(update, Max(_options.Server.ShutdownTimeout, MinPause), abort);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            await timeout.CancelAsync();
            Log.Skipped(_logger);
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                if (await IsDueAsync(stoppingToken))
                {
                    await UpdateAsync(stoppingToken);
                }
            }
            catch (Exception e) when (stoppingToken.IsCancellationRequested || e is IOException)
            {
                // Ignore the error. The metadata's own health check reports failed queries.
            }

            await Task.Delay(Tick, _time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static TimeSpan Max(TimeSpan first, TimeSpan second) => first > second ? first : second;

    private static bool IsNearlyFull(PoolStatus status)
        => SnapshotDistributor.FindUsable(status) is var usable
            && usable.Count(disk => disk.Status.AvailableBytes > disk.Status.TotalBytes / 100) < Math.Min(usable.Count, status.Code.Width);

    /// <summary>
    /// Returns a string that summarizes the state of the root key and the disks, and whether this metadata database owns the storage. If
    /// the string changes, a new snapshot is needed immediately.
    /// </summary>
    private string DescribeCircumstances(PoolStatus status)
        => $"{_store.RootKey.Id} {_keyPath is not null && RootKeyFile.IsRotating(_keyPath)} {status.Code} {_store.Ownership.Mismatch is null} "
            + string.Join(' ', status.Disks.Select(disk => $"{disk.Id}:{disk.State}:{disk.Status.IsOnline}"));

    private async ValueTask<bool> IsDueAsync(CancellationToken cancellationToken)
    {
        var status = _pool.Status;
        if (_attempt is not var (endedAt, circumstances))
        {
            return true;
        }

        var pause = _time.GetElapsedTime(endedAt);
        if (pause >= Interval || (circumstances != DescribeCircumstances(status) && pause >= Duration))
        {
            return true;
        }

        if (FindProblem() is not null && pause >= Max(RetryPause, IntervalFactor * Duration))
        {
            return true;
        }

        // The space of deleted objects is not freed until the next snapshot, so take a snapshot early if objects have been deleted.
        return _error is null && _latest is { } latest && pause >= Max(MinPause, IsNearlyFull(status) ? Duration : DeletionFactor * Duration)
            && !(await _store.Metadata.ReadGarbageAsync(
                (latest.Info.Sequence, int.MaxValue), _store.Metadata.PublishedSequence, limit: 1, cancellationToken)).IsEmpty;
    }

    private async Task TakeAsync(PoolStatus status, DateTimeOffset now, CancellationToken cancellationToken)
    {
        // Another copy of the metadata database may have claimed the disks. In that case, this copy is outdated and must not overwrite the
        // new owner's snapshots.
        if (!await _store.Ownership.VerifyAsync(cancellationToken))
        {
            throw new IOException("The metadata does not own the storage. Run 'bleepstore storage status'.");
        }

        RequireStagingSpace();
        if (_pool.Context.ReleaseCutoff == DateTimeOffset.MaxValue)
        {
            // After a snapshot failed for lack of space, the server stopped keeping the data of deleted objects. Resume keeping it, because
            // an object in the new snapshot could be deleted at any moment.
            Hold(_store.Metadata.PublishedSequence, _pool.Context.ReleaseClock.GetCutoff());
        }

        var started = _time.GetTimestamp();
        using var staged = await StagedSnapshot.CreateAsync(_store, _options.Metadata, _keyPath, now, cancellationToken);
        var staging = _time.GetElapsedTime(started);
        var disks = await _distributor.WriteAsync(staged, status, _latest?.Disks ?? [], cancellationToken);

        // Cap the duration, because time spent waiting for a hung disk does not predict the cost of the next snapshot.
        Volatile.Write(ref _durationTicks, Math.Min(_time.GetElapsedTime(started).Ticks, 10 * staging.Ticks));
        Log.Saved(_logger, _latest is null || _error is not null ? LogLevel.Information : LogLevel.Debug, staged.Bytes, disks.Length);
        _latest = new SavedSnapshot(
            staged.Info, staged.Bytes, disks, [.. status.Disks.Where(disk => disk.State == DiskState.Drained).Select(disk => disk.Id)], now);
    }

    private void RequireStagingSpace()
    {
        var directory = _options.Metadata.Directory!;
        var space = DiskSpace.Measure(directory, new DriveInfo(directory).AvailableFreeSpace);
        if (!new FreeSpaceGuard(() => space, () => space, _options.Storage.MinFree, _time)
            .CanAddBytes(new FileInfo(StagedSnapshot.DatabaseOf(_options.Metadata)).Length))
        {
            throw new StorageFullException($"{directory} has too little free space for a temporary copy of the metadata.");
        }
    }

    private void Fail(Exception error, bool isFull)
    {
        var reason = isFull
            ? $"{error.Message} To free space, the data of deleted objects is being removed, even if the previous snapshot refers to it."
            : error.Message;
        if (reason != _error)
        {
            Log.Failed(_logger, reason);
        }

        _error = reason;
        if (isFull)
        {
            Hold(long.MaxValue, DateTimeOffset.MaxValue);
        }
    }

    /// <summary>
    /// Prevents cleanup of the data of objects deleted after the metadata sequence number <paramref name="sequence"/>. Also keeps the old
    /// copies of shards that were moved after <paramref name="cutoff"/>.
    /// </summary>
    private void Hold(long sequence, DateTimeOffset cutoff)
    {
        using var previous = _pin;
        _pin = _readers.Enter(sequence);
        _pool.Context.ReleaseCutoff = cutoff;
    }

    private static partial class Log
    {
        [LoggerMessage(EventId = 4950, Message = "Saved a metadata snapshot of {Bytes} bytes on {Copies} disks")]
        public static partial void Saved(ILogger logger, LogLevel level, long bytes, int copies);

        [LoggerMessage(4951, LogLevel.Warning, "Failed to save a metadata snapshot; retrying: {Reason}")]
        public static partial void Failed(ILogger logger, string reason);

        [LoggerMessage(
            4952, LogLevel.Warning, "Stopped without a final metadata snapshot, because server.shutdown_timeout expired. Increase it to allow more time")]
        public static partial void Skipped(ILogger logger);
    }
}
