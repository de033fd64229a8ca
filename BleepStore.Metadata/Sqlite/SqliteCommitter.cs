using System.Diagnostics;
using System.Runtime.InteropServices;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Files;

namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// The only thread that writes to the database. It applies a batch of queued commands in one transaction (group commit), and acknowledges
/// them only after the commit. If a batch fails, the thread rolls it back and retries each command separately, so that only the faulty
/// command fails.
/// </summary>
internal sealed class SqliteCommitter
{
    /// <summary>The maximum number of commands per transaction.</summary>
    private const int BatchCount = 256;

    /// <summary>The maximum estimated size of a transaction.</summary>
    private const long BatchBytes = 4L << 20;

    /// <summary>The maximum number of incremental vacuums that <see cref="RecoverSpace"/> runs while commands wait.</summary>
    private const int RecoveryRounds = 16;

    private readonly SqliteWriter _writer;
    private readonly FilePresence _presence;
    private readonly SpaceReserve _reserve;
    private readonly CommandQueue _queue;
    private readonly Action<string> _crashPoint;
    private readonly Action<string> _fatal;
    private readonly TimeSpan _batchTime;
    private readonly TimeSpan _eraseDelay;
    private readonly Stopwatch _sinceDeletion = new();
    private readonly TimeProvider _time;
    private readonly JobState? _job;
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<PendingCommand> _batch = new(BatchCount);
    private long _published;
    private volatile Exception? _failure;

    public SqliteCommitter(
        SqliteWriter writer,
        FilePresence presence,
        SpaceReserve reserve,
        CommandQueue queue,
        SqliteMetadataOptions options,
        Action<string> crashPoint,
        Action<string> fatal
    )
    {
        _batchTime = options.BatchTime;
        _eraseDelay = options.EraseDelay;
        _time = options.Time;
        _job = options.Jobs?.Track("metadata_commit");
        _writer = writer;
        _presence = presence;
        _reserve = reserve;
        _queue = queue;
        _crashPoint = crashPoint;
        _fatal = fatal;
        _published = writer.Transaction.CommittedSequence;
        new Thread(Run) { IsBackground = true, Name = "metadata committer" }.Start();
    }

    /// <summary>The sequence number of the last command visible to queries.</summary>
    public long PublishedSequence => Volatile.Read(ref _published);

    /// <summary>Completes when the queue is closed and drained.</summary>
    public Task Completion => _completion.Task;

    /// <summary>The first corruption error that a command encountered, if any.</summary>
    public SqliteException? Corruption { get; private set; }

    /// <summary>Throws if the committer has failed or stopped, or its file is gone.</summary>
    public void CheckHealth()
    {
        if (_failure is { } failure)
        {
            throw new MetadataUnavailableException(
                "The metadata store has stopped accepting writes.",
                outcomeUnknown: false,
                failure
            );
        }

        if (_completion.Task.IsCompleted)
        {
            throw new MetadataUnavailableException("The metadata store is closed.", outcomeUnknown: false);
        }

        if (FindAbsence() is { } absence)
        {
            throw new MetadataUnavailableException(absence, outcomeUnknown: false);
        }
    }

    // Logged commits survive the loss of the file.
    private string? FindAbsence() => _queue.Log is null ? _presence.FindProblem() : null;

    private void Run()
    {
        try
        {
            while (TakeBatch())
            {
                if (_reserve.IsMissing)
                {
                    RecoverSpace();
                }

                RunBatch();
                _batch.Clear();
                BetweenBatches(_writer.CheckpointWhenDue);
            }
        }
        // Top-level handler: the error is reported and the process exits.
        catch (Exception error)
        {
            FailPermanently("The metadata committer failed", error);
        }

        if (_failure is { } failure)
        {
            // The remaining commands will never run. Fail each with an error that tells the caller that the command was not applied.
            do
            {
                _batch.ForEach(pending => pending.Fail(Unavailable(failure, outcomeUnknown: false)));
                _batch.Clear();
            } while (_queue.Take(_batch, BatchCount, BatchBytes));
        }

        _job?.Dispose();
        _completion.TrySetResult();
    }

    /// <summary>Waits for commands, and erases deleted content when that is due. Returns false if no more commands can run.</summary>
    private bool TakeBatch()
    {
        // A full disk needs the space that the WAL holds.
        while (_failure is null && _writer.Transaction.HasDeletedContent && !_reserve.IsMissing)
        {
            _sinceDeletion.Start();
            var remaining = _eraseDelay - _sinceDeletion.Elapsed;
            if (remaining <= TimeSpan.Zero)
            {
                BetweenBatches(_writer.EraseDeletedContent);
                _sinceDeletion.Reset();
            }
            else if (_queue.WaitForAny(remaining))
            {
                break;
            }
        }

        return _failure is null && _queue.Take(_batch, BatchCount, BatchBytes);
    }

    private void RunBatch()
    {
        if (FindAbsence() is { } absence)
        {
            _batch.ForEach(rejected => rejected.Fail(new MetadataUnavailableException(absence, outcomeUnknown: false)));
            return;
        }

        var waiting = CollectionsMarshal.AsSpan(_batch);
        while (!_reserve.IsMissing && waiting.Length > 1 && TryCommit(waiting, out var committed) is null)
        {
            waiting = waiting[committed..];
        }

        foreach (var pending in waiting)
        {
            if (_failure is { } failure)
            {
                pending.Fail(Unavailable(failure, outcomeUnknown: false));
                continue;
            }

            RunIndividually(pending);
        }
    }

    private void RunIndividually(PendingCommand pending)
    {
        // A retry could reject the command. Its caller would then delete a blob that the logged attempt refers to.
        if (pending is { IsLogged: true, FreesSpace: false })
        {
            pending.Fail(new IOException("The metadata could not be written."));
            return;
        }

        if (_reserve.IsMissing && !pending.FreesSpace)
        {
            pending.Fail(
                new MetadataFullException(
                    "Not enough free space to write metadata. Only operations that free space are allowed."
                )
            );
            return;
        }

        var hadReserve = !_reserve.IsMissing;
        var error = TryCommit([pending], out _);
        if (error is SqliteException { IsFull: true } && _reserve.IsMissing && pending.FreesSpace && _failure is null)
        {
            if (!hadReserve)
            {
                // The disk is full again, and the reserve file (emergency disk space) has already been deleted. The only remaining way to
                // get space is to reset the WAL.
                RecoverSpace();
            }

            error = TryCommit([pending], out _);
        }

        if (error is not null)
        {
            var publicError = (error as SqliteException)?.ToPublic() ?? error;
            pending.Fail(_failure is not null ? Unavailable(error, outcomeUnknown: true) : publicError);
        }
    }

    /// <summary>
    /// Applies commands in order until none are left or the batch time limit is reached. Then commits and acknowledges the applied
    /// commands. On failure, rolls back and returns the error.
    /// </summary>
    private Exception? TryCommit(ReadOnlySpan<PendingCommand> commands, out int applied)
    {
        var transaction = _writer.Transaction;
        var log = _queue.Log;
        var committing = false;
        applied = 0;
        try
        {
            using var session = log is null ? null : _writer.RecordChanges();
            Invariant.Check(
                transaction.CommittedSequence >= _published,
                "A published sequence number must have been committed."
            );
            transaction.Begin();
            _job?.Begin();
            var started = _time.GetTimestamp();
            do
            {
                transaction.BeginCommand();
                commands[applied].Apply(transaction);
                transaction.EndCommand();
                applied++;
            } while (applied < commands.Length && _time.GetElapsedTime(started) < _batchTime);

            transaction.Flush();
            var changes = session is null ? [] : session.Finish();
            committing = true;
            _crashPoint("commit.before");
            if (changes.IsEmpty)
            {
                transaction.Commit();
            }
            else
            {
                CommitLogged(log!, changes, commands[..applied]);
            }
        }
        // The batch is retried command by command, so only the faulty command fails.
        catch (Exception error)
        {
            _job?.Fail(error.Message);
            return Undo(error, committing, commands[..Math.Min(applied + 1, commands.Length)]);
        }

        _crashPoint("commit.after");
        _job?.End();
        Volatile.Write(ref _published, transaction.CommittedSequence);
        foreach (var pending in commands[..applied])
        {
            pending.Complete();
        }

        return null;
    }

    // Log first, because background work deletes blobs as soon as it sees the committed rows.
    private void CommitLogged(IChangeLog log, ReadOnlySpan<byte> changes, ReadOnlySpan<PendingCommand> commands)
    {
        foreach (var pending in commands)
        {
            pending.IsLogged = true;
        }

        var position = log.BeginCommit(changes);
        var isCommitted = false;
        try
        {
            _crashPoint("commit.logged");
            _writer.WriteMark(position);
            _writer.Transaction.Commit();
            isCommitted = true;
        }
        finally
        {
            log.EndCommit(isCommitted);
        }
    }

    private Exception Undo(Exception error, bool committing, ReadOnlySpan<PendingCommand> commands)
    {
        if (error is SqliteException { IsCorruption: true } corruption)
        {
            Corruption ??= corruption;
        }

        if (error is SqliteException engine && (engine.IsFailedSync || (committing && engine.IsIOError)))
        {
            // The WAL may or may not contain the commit. Only a restart can determine that, so report an unknown outcome.
            FailPermanently("Metadata could not be made durable", error);
            foreach (var pending in commands)
            {
                pending.Fail(Unavailable(error, outcomeUnknown: true));
            }

            return error;
        }

        try
        {
            _writer.Transaction.Rollback();
        }
        catch (SqliteException rollback)
        {
            FailPermanently("A metadata transaction could not be rolled back", rollback);
            return error;
        }

        if (error is SqliteException { IsFull: true })
        {
            _reserve.Release();
        }

        return error;
    }

    /// <summary>Vacuums free pages and checkpoints the WAL, then recreates the <see cref="SpaceReserve"/> file if space allows.</summary>
    private void RecoverSpace()
    {
        BetweenBatches(() =>
        {
            var more = true;
            for (var round = 0; !_reserve.TryRestore() && more && round < RecoveryRounds; round++)
            {
                more = _writer.ReleaseFreePages();
            }

            _reserve.TryRestore();
        });
    }

    private void BetweenBatches(Action work)
    {
        if (_failure is not null)
        {
            return;
        }

        try
        {
            work();
        }
        catch (SqliteException error) when (error.IsFailedSync)
        {
            FailPermanently("Metadata could not be made durable", error);
        }
        catch (SqliteException error) when (error.IsCorruption)
        {
            Corruption ??= error;
        }
        catch (SqliteException)
        {
            // The failure loses no data, because commits stay in the WAL until a checkpoint succeeds.
        }
    }

    private void FailPermanently(string reason, Exception error)
    {
        _failure = error;
        _queue.Close(Unavailable(error, outcomeUnknown: false));
        _fatal($"{reason} ({error.Message})");
    }

    private static MetadataUnavailableException Unavailable(Exception error, bool outcomeUnknown) =>
        new("The metadata store has stopped accepting writes.", outcomeUnknown, error);
}
