using BleepStore.Cluster.Peers;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Keeps the local metadata replica up to date with the commit log, or replaces it with a peer's snapshot if the log has been compacted past it. A
/// replica is deleted only after its replacement is complete, because replicas hold the only copy of compacted commits.
/// </summary>
internal sealed class RowCopy : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan UsualStart = TimeSpan.FromSeconds(10);

    private readonly ICommitLog _log;
    private readonly IOtherCopies _others;
    private readonly RowFolder _folder;
    private readonly TimeProvider _time;
    private readonly Action<string> _say;

    // Null for a CLI command that runs alongside the server and reads the server's replica.
    private readonly LockFile? _lock;
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _running;

    // Keeps the file from being closed during a sync, which can be slow.
    private readonly Lock _files = new();
    private readonly Lock _gate = new();
    private CancellationTokenSource? _stream;
    private RowFile? _file;
    private bool _mustReplace;
    private volatile bool _isDamaged;
    private long _synced;
    private long _toldAt;

    private RowCopy(ICommitLog log, IOtherCopies others, string directory, LockFile? owned, TimeProvider time, Action<string> say)
    {
        (_log, _others, _folder, _lock, _time, _say, _toldAt) = (log, others, new RowFolder(directory), owned, time, say, time.GetTimestamp());
        View = new RowView(time, AskAgain);
        _running = Task.Run(owned is null ? ReadAlongAsync : RunAsync, CancellationToken.None);
    }

    public RowView View { get; }

    /// <summary>True if the node has rows, even if they do not match the current log.</summary>
    public bool HasRows => _folder.HasRows;

    /// <summary>The last position made durable by <see cref="Sync"/>.</summary>
    public long Synced => Volatile.Read(ref _synced);

    /// <summary>Starts following the log.</summary>
    /// <param name="others">The source of snapshots when the log has been compacted.</param>
    /// <param name="isServer">False for a CLI command, which may run alongside the server.</param>
    /// <param name="say">Receives replication errors.</param>
    /// <exception cref="MetadataUnavailableException">Another server is using the directory.</exception>
    public static RowCopy Start(ICommitLog log, IOtherCopies others, string directory, bool isServer, TimeProvider time, Action<string> say)
    {
        LockFile? owned = null;
        try
        {
            owned = DirectoryLock.Acquire(directory);
        }
        catch (MetadataUnavailableException) when (!isServer)
        {
            // The running server keeps the replica up to date.
        }

        return new RowCopy(log, others, directory, owned, time, say);
    }

    public MachineRows Describe() => new(Synced, View.File?.Bytes ?? 0);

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
        await _ended.CancelAsync();
        await _running;
        await CloseAsync();
        _lock?.Dispose();
        _ended.Dispose();
    }

    private void AskAgain()
    {
        lock (_gate)
        {
            _stream?.CancelAfter(TimeSpan.Zero);
        }
    }

    private async Task RunAsync()
    {
        while (!_ended.IsCancellationRequested)
        {
            using var stream = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
            try
            {
                await PlaceAsync(_ended.Token);
                await FollowAsync(new GatheredCommits(_file!.Place, _time), stream);
            }
            catch (OperationCanceledException)
            {
                // Shutdown or a reconnect was requested.
            }
            catch (LogForgottenException)
            {
                _mustReplace = true;
            }
            catch (RowStoreException e)
            {
                // Requests normally report an unavailable log. A starting server gets no requests, so log the error here.
                View.Trouble = e.Message;
                if (View.File is null && _time.GetElapsedTime(_toldAt) > UsualStart)
                {
                    _toldAt = _time.GetTimestamp();
                    _say($"Waiting for the cluster. {e.Message}");
                }

                await PauseAsync();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or MetadataFormatException)
            {
                _isDamaged |= e is SqliteEngineException { IsDamage: true };
                await TellAsync(e.Message);
            }
        }
    }

    /// <summary>Opens or replaces the replica file so that the log can be followed from its position.</summary>
    private async ValueTask PlaceAsync(CancellationToken cancellationToken)
    {
        if (_file is null && !_isDamaged)
        {
            _file = RowFile.Open(_folder.Latest ?? _folder.First, Distrust);
        }

        if (_mustReplace || _isDamaged)
        {
            await ReplaceAsync(cancellationToken);
            (_mustReplace, _isDamaged) = (false, false);
        }

        if (_file!.Place is { Number: > 0 } place)
        {
            // The log may have diverged if etcd was recreated or restored from a backup.
            if (!await IsInLogAsync(place, cancellationToken))
            {
                throw new InvalidDataException(
                    $"The metadata in {_file.Path} does not belong to the cluster log; etcd was recreated or restored from a backup. If other nodes have the correct metadata, move this file away. Otherwise, see bleepstore cluster recover.");
            }

            View.Use(_file, _file.Place.Position);
        }
    }

    /// <summary>Returns true if the log contains the replica's last commit. During recovery, restarts the log from the replica if needed.</summary>
    private async ValueTask<bool> IsInLogAsync(LogPlace place, CancellationToken cancellationToken)
    {
        var isRecovering = _folder.IsRecovering;
        try
        {
            var commit = await _log.FindAsync(place.Position, cancellationToken);
            if (commit?.Number == place.Number && RowRecord.HeadOf(commit.Value.Record.Span).SequenceEqual(place.Head.Span))
            {
                _folder.EndRecovery();
                return true;
            }
        }
        catch (LogForgottenException) when (isRecovering)
        {
            // Any later commits are lost.
        }

        if (isRecovering)
        {
            await BeginLogAnewAsync(place, cancellationToken);
        }

        return isRecovering;
    }

    /// <summary>Restarts the log from the local replica, superseding its current contents.</summary>
    private async ValueTask BeginLogAnewAsync(LogPlace place, CancellationToken cancellationToken)
    {
        var latest = await _log.FindHeadAsync(cancellationToken);
        var position = await _log.TryAppendAsync(latest?.Version ?? 0, place.Head, RowRecord.EncodeFirst(new RecordWriter(), place.Head.Span), cancellationToken)
            ?? throw new IOException("Cannot restart the cluster log because another node is writing to it.");
        var commit = await _log.FindAsync(position, cancellationToken) ?? throw new IOException("The commit that was just appended is missing from the cluster log.");
        _file!.Apply([], place with { Position = position, Number = commit.Number });
        _file.Sync();
        _folder.EndRecovery();
        _say("Restarted the cluster log from this node's metadata.");
    }

    /// <summary>Replaces the local replica with a peer's snapshot.</summary>
    private async ValueTask ReplaceAsync(CancellationToken cancellationToken)
    {
        var what = _isDamaged ? "This node's metadata is corrupt"
            : _file!.Place.Number > 0 ? "This node's metadata is older than the retained cluster log"
            : "This node has no metadata yet";
        string arrived;
        await using (var rows = await _others.OpenAsync(_isDamaged ? 0 : _file!.Place.Position, cancellationToken) ?? await _log.OpenEarlierRowsAsync(cancellationToken)
            ?? throw new IOException($"{what}, and no reachable node has a newer replica. Start the other nodes."))
        {
            _say($"{what}; copying a snapshot from another node.");
            arrived = await _folder.ReceiveAsync(rows, cancellationToken);
        }

        await CloseAsync();
        _folder.Adopt(arrived);
        _file = RowFile.Open(_folder.Latest!, Distrust);
    }

    /// <summary>Receives commits and writes them to the replica until either step fails.</summary>
    private async Task FollowAsync(GatheredCommits commits, CancellationTokenSource stream)
    {
        lock (_gate)
        {
            _stream = stream;
        }

        View.Use(commits);
        try
        {
            Task[] both = [GatherAsync(commits, stream.Token), WriteAsync(commits, stream.Token)];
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

    private async Task GatherAsync(GatheredCommits commits, CancellationToken cancellationToken)
    {
        await foreach (var some in _log.FollowAsync(commits.Position, cancellationToken))
        {
            commits.Add(some);

            // A new, empty file is now valid, because the log is complete from its first commit.
            View.Begin(_file!);
            View.Arrive(commits.Position);
            while (commits.IsFull)
            {
                await Task.Delay(Look, _time, cancellationToken);
            }
        }
    }

    private async Task WriteAsync(GatheredCommits commits, CancellationToken cancellationToken)
    {
        while (true)
        {
            Write(await commits.TakeAsync(cancellationToken));
            commits.Forget();
        }
    }

    private void Write((IReadOnlyDictionary<RowKey, ReadOnlyMemory<byte>?> Changes, LogPlace Place) commits)
    {
        if (commits.Place.Number > _file!.Place.Number)
        {
            _file.Apply(commits.Changes, commits.Place);
            View.Use(_file, commits.Place.Position);
        }
    }

    /// <summary>Polls the replica file that the local server writes.</summary>
    private async Task ReadAlongAsync()
    {
        while (!_ended.IsCancellationRequested)
        {
            try
            {
                if (_file is null || !File.Exists(_file.Path))
                {
                    await CloseAsync();
                    _file = RowFile.Open(_folder.Latest ?? throw new IOException("The server on this node has no metadata yet."), static () => { });
                }

                _file.Refresh();
                if (_file.Place.Number > 0)
                {
                    View.Use(_file, _file.Place.Position);
                }

                await Task.Delay(Look, _time, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (IOException e)
            {
                await TellAsync(e.Message);
            }
        }
    }

    private async Task TellAsync(string message)
    {
        if (View.Trouble != message)
        {
            _say(View.Trouble = message);
        }

        await PauseAsync();
    }

    private async Task PauseAsync() => await Task.Delay(Pause, _time, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Marks the replica as corrupt so that it is replaced.</summary>
    private void Distrust()
    {
        _isDamaged = true;
        Volatile.Write(ref _synced, 0);
        AskAgain();
    }

    private async ValueTask CloseAsync()
    {
        RowFile? file;
        lock (_files)
        {
            View.Use(file: null, position: 0);
            (file, _file) = (_file, null);
        }

        if (file is not null)
        {
            await file.DisposeAsync();
        }
    }
}
