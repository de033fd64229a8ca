using BleepStore.Cluster.Peers;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Keeps the local metadata replica up to date with the commit log. If log compaction has discarded commits that the replica still needs,
/// or if the replica is corrupt, the replica is replaced with a peer's snapshot. A replica is deleted only after its replacement is
/// complete, because the data of discarded commits exists only in the replicas.
/// </summary>
internal sealed class MetadataReplica : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan StartupLogInterval = TimeSpan.FromSeconds(10);

    private readonly ICommitLog _log;
    private readonly SnapshotDownloader _snapshots;
    private readonly LogVerifier _verifier;
    private readonly PeerPositions? _positions;
    private readonly ReplicaDirectory _directory;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    // Null for a CLI command that runs alongside the server and reads the server's replica.
    private readonly LockFile? _lock;
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Task _running;
    private readonly JobState _job;
    private readonly RestState _rest;

    // Keeps the replica file from being closed during a sync. This is a separate lock because a sync can be slow.
    private readonly Lock _files = new();
    private readonly Lock _gate = new();
    private CancellationTokenSource? _stream;
    private volatile ReplicaFile? _file;
    private bool _mustReplace;
    private volatile bool _isUnreadable;
    private long _synced;
    private long _lastLoggedAt;

    private MetadataReplica(
        ICommitLog log,
        IPeerReplicas others,
        string directory,
        LockFile? directoryLock,
        JobRunner jobs,
        ILogger logger
    )
    {
        var time = jobs.Time;
        _job = jobs.Track("log_follower");
        _rest = jobs.Rest;
        _log = log;
        _directory = new ReplicaDirectory(directory);
        _lock = directoryLock;
        _time = time;
        _logger = logger;
        _lastLoggedAt = time.GetTimestamp();
        _snapshots = new SnapshotDownloader(log, others, _directory, logger);
        _verifier = new LogVerifier(log, _directory, logger);
        _positions = others.Positions;
        View = new ReplicaView(time, Reconnect, log.CheckIsCutOff);
        _running = Task.Run(directoryLock is null ? PollServerFileAsync : RunAsync, CancellationToken.None);
    }

    public ReplicaView View { get; }

    /// <summary>True for a CLI command that reads the replica file of the running server.</summary>
    public bool IsBorrowed => _lock is null;

    /// <summary>True if this node's replica file contains metadata, even if that metadata does not match the current commit log.</summary>
    public bool HasRows => _directory.HasRows;

    /// <summary>The last position made durable by <see cref="Sync"/>.</summary>
    public long Synced => IsCorrupt ? 0 : Volatile.Read(ref _synced);

    /// <summary>True from the discovery of corruption until the replica has been replaced.</summary>
    public bool IsCorrupt => _isUnreadable || _file?.IsCorrupt == true;

    /// <summary>The reason why checksums could not be added to the replica, or null.</summary>
    public string? ChecksumProblem { get; private set; }

    /// <summary>The last commit in the replica file, even if the file has not been verified against the log yet.</summary>
    public ReplicaPosition Applied => _file?.Applied ?? ReplicaPosition.None;

    /// <summary>Starts following the log.</summary>
    /// <param name="others">The source of snapshots when the log has been compacted.</param>
    /// <param name="isServer">False for a CLI command, which may run alongside the server.</param>
    /// <exception cref="MetadataUnavailableException">Another server is using the directory.</exception>
    public static MetadataReplica Start(
        ICommitLog log,
        IPeerReplicas others,
        string directory,
        bool isServer,
        JobRunner jobs,
        ILogger logger
    )
    {
        LockFile? directoryLock = null;
        try
        {
            directoryLock = MetadataFiles.LockDirectory(directory);
        }
        catch (MetadataUnavailableException) when (!isServer)
        {
            // The running server keeps the replica up to date.
        }

        return new MetadataReplica(log, others, directory, directoryLock, jobs, logger);
    }

    /// <summary>
    /// Returns the ID of the store in the replica file, even if the file has not been verified. Returns null if the file is empty or
    /// unreadable.
    /// </summary>
    public string? FindStoreId()
    {
        try
        {
            return _file is { Applied.Number: > 0 } file
                ? Blocking
                    .Wait(StoreState.ReadAsync(file, known: null, mustBeDurable: false, CancellationToken.None))
                    .StoreId
                : null;
        }
        catch (RowStoreException)
        {
            return null;
        }
    }

    public ReplicaStatus GetStatus() => new(Synced, View.File?.Bytes ?? 0);

    /// <summary>Flushes the replica to disk and returns the durable position.</summary>
    public long Sync()
    {
        lock (_files)
        {
            var synced = View.File?.Sync() ?? 0;
            Volatile.Write(ref _synced, synced);
            return synced;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _running;
        _job.Dispose();
        await CloseAsync();
        _lock?.Dispose();
        _shutdown.Dispose();
    }

    /// <summary>Verifies the replica against the log again, and then resumes following the log.</summary>
    public void Reconnect()
    {
        lock (_gate)
        {
            _stream?.CancelAfter(TimeSpan.Zero);
        }
    }

    private async Task RunAsync()
    {
        while (!_shutdown.IsCancellationRequested)
        {
            using var stream = CancellationTokenSource.CreateLinkedTokenSource(_shutdown.Token);
            try
            {
                await EnsureFileAsync(_shutdown.Token);
                var roster = await Roster.ReadAsync(_file!, _shutdown.Token);
                await FollowAsync(new CommitBuffer(_file!.Applied, roster, _time) { Rest = _rest }, stream);
            }
            catch (OperationCanceledException)
            {
                // Shutdown or a reconnect was requested.
            }
            catch (LogCompactedException)
            {
                _mustReplace = true;
            }
            catch (CorruptRecordException)
            {
                _mustReplace = true;
                await ReportErrorAsync(
                    "etcd returned a corrupt commit. This node will copy the metadata from a node that has applied the commit."
                );
            }
            catch (SqliteException e) when (e.IsCorruption && !IsCorrupt)
            {
                _isUnreadable = _file is null;
                _file?.MarkCorrupt();
            }
            catch (RowStoreException e)
            {
                // The commit log is unavailable. A running server reports this error to its clients. A server that is still starting has no
                // clients, so it logs the error instead.
                View.Error = e.Message;
                _job.Fail(e.Message);
                if (View.File is null && _time.GetElapsedTime(_lastLoggedAt) > StartupLogInterval)
                {
                    _lastLoggedAt = _time.GetTimestamp();
                    ReplicaLog.WaitingForCluster(_logger, e.Message);
                }

                await PauseAsync();
            }
            catch (Exception e)
                when (e is IOException or UnauthorizedAccessException or InvalidDataException or MetadataFormatException
                )
            {
                await ReportErrorAsync(e.Message);
            }
            catch (Exception e)
            {
                View.Error = e.Message;
                _job.Fail(e);
                await PauseAsync();
            }
        }
    }

    /// <summary>Opens or replaces the replica file so that the log can be followed from its position.</summary>
    private async ValueTask EnsureFileAsync(CancellationToken cancellationToken)
    {
        if (_file is null && !_isUnreadable)
        {
            OpenFile(_directory.Latest ?? _directory.First);
        }

        if (_mustReplace || IsCorrupt)
        {
            await ReplaceAsync(cancellationToken);
        }

        if (_file!.Applied.Number > 0)
        {
            // The log may have diverged if etcd was recreated or restored from a backup.
            if (!await _verifier.VerifyAsync(_file, cancellationToken))
            {
                View.Use(file: null, position: 0);
                throw new InvalidDataException(
                    $"The metadata in {_file.Path} does not match the cluster log; etcd was recreated or restored from a backup. "
                        + "If other nodes have the correct metadata, move this file out of its directory. "
                        + "Otherwise, see 'bleepstore cluster recover'."
                );
            }

            View.Use(_file, _file.Applied.Position);
        }
    }

    /// <summary>Replaces the local replica with a peer's snapshot.</summary>
    private async ValueTask ReplaceAsync(CancellationToken cancellationToken)
    {
        var position = IsCorrupt ? 0 : Applied.Position;
        var reason =
            IsCorrupt ? "This node's metadata is corrupt"
            : position > 0 ? "This node's metadata is too far behind to catch up from the cluster log"
            : "This node has no metadata yet";
        var snapshotPath = await _snapshots.DownloadAsync(
            position,
            reason,
            IsCorrupt ? LogLevel.Error : LogLevel.Information,
            cancellationToken
        );
        await CloseAsync();
        _directory.Install(snapshotPath);
        _mustReplace = false;
        _isUnreadable = false;
        ChecksumProblem = null;
        _file = ReplicaFile.Open(_directory.Latest!, Reconnect);
    }

    private void OpenFile(string path)
    {
        var hasStaleWal = ReplicaFile.HasStaleWal(path);
        if (hasStaleWal)
        {
            ReplicaLog.StaleWal(_logger, path);
        }

        _isUnreadable = File.Exists(path) && (hasStaleWal || ReplicaFile.IsMarkedCorrupt(path));
        if (!_isUnreadable)
        {
            ChecksumProblem = ReplicaFile.Upgrade(path);
            _file = ReplicaFile.Open(path, Reconnect);
        }
    }

    /// <summary>Receives commits and writes them to the replica. Stops when a receive or a write fails.</summary>
    private async Task FollowAsync(CommitBuffer commits, CancellationTokenSource stream)
    {
        lock (_gate)
        {
            _stream = stream;
        }

        if (IsCorrupt)
        {
            // Finding corruption normally cancels the stream of commits. This corruption was found before the stream existed, so cancel the
            // stream now.
            Reconnect();
        }

        View.Use(commits);
        try
        {
            Task[] both = [ReceiveAsync(commits, stream.Token), WriteAsync(commits, stream.Token)];
            var ended = await Task.WhenAny(both);
            await stream.CancelAsync();
            await Task.WhenAll(both).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!both[1].IsFaulted)
            {
                // Flush the buffer so that local reads still see every commit received.
                Write(commits.Take());
            }

            await ended;
        }
        finally
        {
            View.Use(commits: null);
            lock (_gate)
            {
                _stream = null;
            }
        }
    }

    private async Task ReceiveAsync(CommitBuffer commits, CancellationToken cancellationToken)
    {
        await foreach (var batch in _log.FollowAsync(commits.Position, cancellationToken))
        {
            foreach (var entry in batch)
            {
                await (
                    _positions?.WaitForTurnAsync(commits.Roster, entry.Position, cancellationToken)
                    ?? ValueTask.CompletedTask
                );
                await commits.AddAsync(entry, _file!, cancellationToken);
            }

            // If the replica file started empty, enable reads now. An empty replica receives the log from the first commit onward, so no
            // commit is missing.
            View.Begin(_file!);
            View.OnReceived(commits.Position);
            while (commits.IsFull)
            {
                await Task.Delay(PollInterval, _time, cancellationToken);
            }
        }
    }

    private async Task WriteAsync(CommitBuffer commits, CancellationToken cancellationToken)
    {
        while (true)
        {
            Write(await commits.TakeAsync(cancellationToken));
            commits.CompleteFlush();
        }
    }

    private void Write((IReadOnlyDictionary<RowKey, ReadOnlyMemory<byte>?> Changes, ReplicaPosition Place) commits)
    {
        if (commits.Place.Number > _file!.Applied.Number)
        {
            _job.Begin();
            _file.Apply(commits.Changes, commits.Place);
            View.Use(_file, commits.Place.Position);
            _job.End();
        }
    }

    /// <summary>Polls the replica file that the local server writes.</summary>
    private async Task PollServerFileAsync()
    {
        while (!_shutdown.IsCancellationRequested)
        {
            try
            {
                if (_file is null || !File.Exists(_file.Path))
                {
                    await CloseAsync();
                    _file = ReplicaFile.Open(
                        _directory.Latest ?? throw new IOException("The server on this node has no metadata yet."),
                        static () => { }
                    );
                }

                _file.Refresh();
                if (_file.Applied.Number > 0)
                {
                    View.Use(_file, _file.Applied.Position);
                }

                await Task.Delay(PollInterval, _time, _shutdown.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (IOException e)
            {
                await ReportErrorAsync(e.Message);
            }
        }
    }

    private async Task ReportErrorAsync(string message)
    {
        _job.Fail(message);
        if (View.Error != message)
        {
            View.Error = message;
            ReplicaLog.ReplicationFailed(_logger, message);
        }

        await PauseAsync();
    }

    private async Task PauseAsync() =>
        await Task.Delay(RetryDelay, _time, _shutdown.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async ValueTask CloseAsync()
    {
        ReplicaFile? file;
        lock (_files)
        {
            View.Use(file: null, position: 0);
            Volatile.Write(ref _synced, 0);
            file = _file;
            _file = null;
        }

        if (file is not null)
        {
            await file.DisposeAsync();
        }
    }
}
