using BleepStore.Metadata.Engines;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared.Commits;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Shared.Lanes;

/// <summary>
/// Commits this process's commands to a shared store. A batch is applied in memory, and then committed on the condition that its lane and
/// guards are unchanged. The lane (<see cref="LaneRow"/>) is the row that records this process's commits. The guards (<see cref="Guards"/>)
/// are rows that act as optimistic locks for the batch's keys. Processes that write different keys therefore do not affect each other.
/// Architecture decision record (ADR) 28 describes the protocol. Not thread-safe.
/// </summary>
internal sealed class LaneWriter
{
    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(50);

    private readonly IRowStore _store;
    private readonly LaneCoordinator _lanes;
    private readonly RowCaches _caches;
    private readonly SharedStoreOptions _options;
    private readonly Action<string> _crashPoint;
    private readonly RowStoreRetryPolicy _retries;
    private readonly LaneView _view;
    private readonly RowBuffer _rows;
    private readonly SharedTransaction _transaction;
    private readonly GuardArbiter _arbiter;
    private readonly BatchApplier _applier;
    private readonly LaneMembership _membership;
    private readonly BucketCloser _closer;
    private readonly CommitSender _sender;
    private readonly CacheBarrier _cacheBarrier;
    private readonly RecordWriter _writer = new();
    private long _lastBatch;
    private long? _waitingSince;

    // The sequence number up to which all commands have committed. It is captured before the batch reads any rows. A value captured later
    // could cover commits that are missing from the rows already read.
    private long _watermark;

    /// <summary>Creates a writer. The writer does not acquire a lane until it runs its first command.</summary>
    /// <param name="owner">A positive ID that no other process uses.</param>
    /// <param name="crashPoint">Called at <c>commit.before</c> and <c>commit.after</c>; for crash tests.</param>
    public LaneWriter(
        IRowStore store,
        LaneCoordinator lanes,
        RowCaches caches,
        long owner,
        SharedStoreOptions options,
        Action<string> crashPoint
    )
    {
        _store = store;
        _lanes = lanes;
        _caches = caches;
        _options = options;
        _crashPoint = crashPoint;
        _retries = new RowStoreRetryPolicy(options.Time, options.RetryTimeout) { ServesClients = true };
        _view = new LaneView(owner, options.Timers);
        _rows = new RowBuffer(store, _view);
        var scope = new CommandScope(_view, _rows.Stored);
        Fence = new EvictionFence(owner, options.Timers);
        _cacheBarrier = new CacheBarrier(owner, options.CacheTtl, options.Time);
        _transaction = new SharedTransaction(_rows, scope, _view, caches, store.IsExclusive)
        {
            Watermark = () => _watermark,
            Fence = Fence,
            CacheBarrier = _cacheBarrier,
        };
        _arbiter = new GuardArbiter(_view, _rows.Stored, options.Timers);
        _membership = new LaneMembership(store, _view, lanes, options.Timers);
        _closer = new BucketCloser(_view, options.Timers);
        _applier = new BatchApplier(store, _view, _rows, scope, _transaction, _arbiter, _closer);
        _sender = new CommitSender(store, _view, lanes, options.Timers, options.Rest);
    }

    public EvictionFence Fence { get; }

    /// <summary>The queue from which the commands come, if any. During an outage, commands that have waited long in it fail with the batch.</summary>
    public CommandQueue? Queue { get; set; }

    /// <summary>
    /// Makes one attempt to commit the commands, and removes the finished ones from the list, whether they succeeded or failed. Call this
    /// method until the list is empty. Returns true if some commands are waiting for another process. The caller should then add newly
    /// queued commands to the list.
    /// </summary>
    public async ValueTask<bool> StepAsync(List<PendingCommand> commands, CancellationToken cancellationToken)
    {
        using var span = BatchTracing.Start("database commit", commands, static pending => pending.Caller);
        for (var attempt = _retries.Begin(); ; )
        {
            try
            {
                var hasDeferred = await TryCommitAsync(commands, attempt, cancellationToken);
                attempt.Succeed();
                return hasDeferred;
            }
            catch (RowStoreException e) when (attempt.ShouldRetry(e))
            {
                await Task.Delay(attempt.NextDelay(), _options.Timers, cancellationToken);
            }
            catch (Exception e) when (e is IOException or InvariantException)
            {
                // Commands are committed only by CommitSender, which never throws RowStoreException. A RowStoreException therefore comes
                // from another step and means that the commands were not committed. Invariants are checked before a commit is sent.
                var error = e is RowStoreException storeError
                    ? RowStoreRetryPolicy.ToPublic(storeError, outcomeUnknown: false)
                    : e;
                _caches.InvalidateChanged();
                commands.ForEach(pending => pending.Fail(error));
                if (error is MetadataUnavailableException && _retries.IsCircuitOpen)
                {
                    Queue?.FailOlderThan(
                        _retries.MaxQueueTime,
                        new MetadataUnavailableException(error.Message, outcomeUnknown: false, error)
                    );
                }

                commands.Clear();
                return false;
            }
            finally
            {
                _rows.Discard();
                Fence.Observe(_view.Self);
            }
        }
    }

    /// <summary>Releases the lane.</summary>
    /// <exception cref="RowStoreException">The request failed. Another process frees the lane later.</exception>
    public ValueTask LeaveAsync(CancellationToken cancellationToken) =>
        _view.Self is null ? ValueTask.CompletedTask : _membership.LeaveAsync(cancellationToken);

    private async ValueTask<bool> TryCommitAsync(
        List<PendingCommand> commands,
        RowStoreRetryPolicy.Attempt attempt,
        CancellationToken cancellationToken
    )
    {
        Fence.Reject(commands);
        if (commands.Count == 0)
        {
            return false;
        }

        await PrepareAsync(cancellationToken);
        _watermark = _lanes.Watermark;
        var started = _options.Timers.GetTimestamp();
        var isAnnouncing = _arbiter.MustAnnounce;
        _arbiter.BeginBatch();
        var batch = await _applier.ApplyAsync(isAnnouncing ? [] : commands, cancellationToken);
        if (_view.Self is null || _closer.NeedsBarrier)
        {
            // Start over if another process has taken away this process's lane. Also start over if this process has just learned that it
            // closed a bucket to other writers, in an earlier commit whose outcome was unknown. After closing a bucket, this process must
            // first wait for the other processes' commits in flight (see BucketCloser).
            return false;
        }

        _cacheBarrier.Observe(_view.Control.Value);
        var control = _closer.Update(Tidy(_transaction.Control), isAnnouncing ? _closer.Closed : batch.WantedBuckets);
        var reservation = _arbiter.Reserve(batch.WantedGuards, newTicket: _transaction.Sequence);
        var mustWrite =
            _transaction.HasBatchChanged
            || !ReferenceEquals(control, _view.Control.Value)
            || !ReferenceEquals(reservation, _view.Own.Value.Reservation);
        Invariant.Check(
            mustWrite || _rows.Changes.Count == 0,
            "Changed rows must be committed before their commands are acknowledged."
        );
        if (!mustWrite && batch.Commands.Count == 0)
        {
            await WaitAsync(cancellationToken);
            return true;
        }

        _waitingSince = null;
        var conflict = mustWrite
            ? await WriteAsync(batch, control, reservation, attempt, cancellationToken)
            : await ValidateAsync(batch, cancellationToken);
        if (conflict is not null)
        {
            _arbiter.OnConflict(conflict, batch.Commands.Count, _options.Timers.GetElapsedTime(started));
            _view.RequestSurvey();
            return batch.HasDeferred;
        }

        _arbiter.OnCommitted(batch.Commands.Count);
        var hasHeartbeat = batch.Commands.Exists(static applied =>
            applied is { Error: null, Command.ConfirmsRegistration: true }
        );
        Fence.OnCommitted(_view.Self!, hasHeartbeat ? started : null);
        _caches.InvalidateChanged();
        _cacheBarrier.Observe(_view.Control.Value);
        var completed = batch.Commands.Select(applied => applied.Command).ToHashSet();
        commands.RemoveAll(completed.Contains);
        batch.Commands.ForEach(_cacheBarrier.Acknowledge);
        return batch.HasDeferred;
    }

    private async ValueTask PrepareAsync(CancellationToken cancellationToken)
    {
        if (_view.Self is null)
        {
            _rows.Stored.Clear();
            await _membership.JoinAsync(cancellationToken);
        }
        else if (_closer.NeedsBarrier)
        {
            _rows.Stored.Clear();
            _view.Reset(await _closer.FenceAsync(_lanes, cancellationToken));
        }
    }

    private ControlRow Tidy(ControlRow control) =>
        _membership.RemoveIdleTools(
            control.Copier?.IsExpired(_options.Time.GetUtcNow()) == true ? control with { Copier = null } : control
        );

    // The poll interval grows with the time already spent waiting.
    private Task WaitAsync(CancellationToken cancellationToken)
    {
        _arbiter.OnWaiting();
        _view.RequestSurvey();
        var waited = _options.Timers.GetElapsedTime(_waitingSince ??= _options.Timers.GetTimestamp());
        return Task.Delay(
            TimeSpan.FromTicks(Math.Clamp(waited.Ticks / 16, MinPollInterval.Ticks, MaxPollInterval.Ticks)),
            _options.Timers,
            cancellationToken
        );
    }

    /// <summary>
    /// For a batch that changed nothing, checks that its reads were consistent and that the rows read are durable. Returns null on success.
    /// On a conflict, returns all the conditions that were checked.
    /// </summary>
    private async ValueTask<IReadOnlyList<RowCondition>?> ValidateAsync(
        AppliedBatch batch,
        CancellationToken cancellationToken
    )
    {
        RowCondition[] conditions =
        [
            new(RowKeys.Lane(_view.Number), _view.Own.Stored),
            .. batch.Guards.Select(guard => new RowCondition(guard, _rows.Stored.FindGuard(guard))),
        ];
        var found = await _store.ReadDurableAsync(
            [.. conditions.Select(condition => condition.Key)],
            cancellationToken
        );
        return conditions.Zip(found).All(pair => RowCommitBuilder.AreEqual(pair.First.Expected, pair.Second.Value))
            ? null
            : conditions;
    }

    /// <summary>
    /// Commits the batch and updates the view. Returns null on success. On a conflict, returns all the conditions that were checked.
    /// </summary>
    private async ValueTask<IReadOnlyList<RowCondition>?> WriteAsync(
        AppliedBatch batch,
        ControlRow control,
        Reservation? reservation,
        RowStoreRetryPolicy.Attempt attempt,
        CancellationToken cancellationToken
    )
    {
        // Guard values and reservation tickets (see GuardArbiter) are derived from the sequence number and must never repeat. A commit
        // therefore uses a new sequence number even if none of its commands needed one.
        var sequence =
            _transaction.HasBatchChanged && reservation is null ? _transaction.Lane.Sequence : _transaction.Sequence;
        Invariant.Check(sequence > _view.Own.Value.Sequence, "A lane's sequence number must increase.");
        Invariant.Check(
            _store.IsExclusive || sequence % LaneRow.MaxLanes == _view.Number,
            "A lane must issue only its own sequence numbers."
        );
        _lastBatch = Math.Max(_lastBatch, _view.Own.Value.Batch) + 1;
        var builder = new RowCommitBuilder(_writer);
        builder.Add(_rows.Changes);
        if (_view.Control.Value.Copier is not null && _rows.Changes.Count > 0)
        {
            builder.Add([RowCopier.CreateChangeLogRow(sequence, _rows.Changes.Keys, _writer)]);
        }

        var guardValue = Guards.Encode(sequence, _transaction.Lane.LastOrder);
        foreach (var guard in batch.Guards.Where(guard => !guard.Equals(Guards.Control)))
        {
            builder.Replace(guard, _rows.Stored.FindGuard(guard), guardValue);
        }

        var own = builder.Replace(
            _view.Number,
            _view.Own,
            _transaction.Lane with
            {
                Sequence = sequence,
                Batch = _lastBatch,
                Reservation = reservation,
            }
        );
        var nextControl =
            batch.Guards.Contains(Guards.Control) || !ReferenceEquals(control, _view.Control.Value)
                ? builder.Replace(_view.Control, control)
                : _view.Control;

        // Rewrite the lane of each removed process to cancel any commit that the process has in flight.
        var removed = _view
            .Peers.Where(peer => control.FindMember(peer.Member.Owner) is null)
            .Select(peer =>
                (
                    Number: peer.Member.Lane,
                    Row: builder.Replace(
                        peer.Member.Lane,
                        _view[peer.Member.Lane],
                        peer.Lane with
                        {
                            Reservation = null,
                        }
                    )
                )
            )
            .ToList();
        var commit = builder.Build();
        var crashPoint = _rows.Changes.Count > 0 ? _crashPoint : null;
        crashPoint?.Invoke("commit.before");
        if (!await _sender.SendAsync(commit, _lastBatch, attempt, cancellationToken))
        {
            return commit.Conditions;
        }

        crashPoint?.Invoke("commit.after");
        _rows.Accept();
        _view[_view.Number] = own;
        removed.ForEach(lane => _view[lane.Number] = lane.Row);
        _view.SetControl(nextControl);
        _lanes.Publish(_view.Watermark);
        return null;
    }
}
