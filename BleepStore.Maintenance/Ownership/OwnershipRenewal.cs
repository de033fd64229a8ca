using BleepStore.Common;
using BleepStore.S3.Pipeline;
using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Maintenance.Ownership;

/// <summary>
/// Replaces the ownership token after writes and at shutdown. The token is stored in both the metadata database and the storage backend, to
/// show that the two belong together. This service also logs when the tokens stop matching and when they match again.
/// </summary>
internal sealed partial class OwnershipRenewal(
    StorageOwnership ownership,
    BlobIdSource ids,
    JobRunner jobs,
    TimeProvider time,
    ILogger<OwnershipRenewal> logger,
    PoolObjectStorage? pool = null
) : BackgroundService, IRequestObserver
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    // A single node's renewal syncs every disk twice, which is expensive on hard disks. It follows the first write at once, and later ones
    // at this interval.
    private static readonly TimeSpan LocalInterval = TimeSpan.FromSeconds(30);

    // The last write gets its renewal after this pause, while the disks still spin.
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(5);

    // The renewal interval during writes to remote storage or in a cluster. Cloud providers charge per request and limit the write rate
    // of a single object. In a cluster, every renewal takes two Raft commits.
    private static readonly TimeSpan SharedInterval = TimeSpan.FromSeconds(5);

    // The renewal interval of an idle server with remote storage. An exact copy of the database holds the same ownership token, so the copy
    // can pass as the storage's owner until the next renewal. An idle server therefore renews the token too, which limits how long such a
    // copy goes undetected.
    private static readonly TimeSpan IdleRemoteInterval = TimeSpan.FromMinutes(5);

    // Limits the pause after a renewal that was slow because of an outage.
    private static readonly TimeSpan MaxContentionPause = TimeSpan.FromSeconds(30);

    private volatile bool _hasWrites;
    private volatile bool _hasUnseenWrites;
    private volatile bool _hasRenewed;
    private ulong _lastBlob = ids.LastSequence;
    private ulong _seenBlob = ids.LastSequence;
    private long _writtenAt;
    private string? _logged;
    private bool _isFailing;
    private long _renewedAt;
    private long _checkedAt;
    private TimeSpan _renewalDuration;

    private bool HasChanges => _hasWrites || ids.LastSequence != _lastBlob;

    private bool IsLocal => ownership.Settings is { IsRemote: false, ReplicaOf: null };

    /// <summary>
    /// Returns the time between a cluster node's renewals during writes. The tokens of all nodes are in one row, and any node's token
    /// reveals outdated metadata. The nodes therefore take turns, and leave that row free about half the time. Otherwise, they would queue
    /// for it on a distant database, and garbage collection would wait for them.
    /// </summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="duration">The time that this node's last renewal took.</param>
    public static TimeSpan GetSharedInterval(int nodes, TimeSpan duration) =>
        TimeSpan.FromTicks(
            Math.Max(
                PollingScale.StretchOf(nodes) * SharedInterval.Ticks,
                Math.Min(2 * (nodes - 1) * duration.Ticks, MaxContentionPause.Ticks)
            )
        );

    public void Completed(in RequestSummary summary)
    {
        if (!(_hasWrites && _hasUnseenWrites) && summary.Status < 300 && IsWrite(summary.Method, summary.Operation))
        {
            _hasUnseenWrites = true;
            _hasWrites = true;
        }
    }

    /// <summary>
    /// Renews a single node's token ahead of its interval, at most once a second, so that a copy of the metadata that still refers to the
    /// data does not pass as current. A failure does not stop the deletion, which may have to free space.
    /// </summary>
    public async Task RenewBeforeDeletionAsync(CancellationToken cancellationToken)
    {
        if (!IsLocal || !HasChanges || time.GetElapsedTime(Volatile.Read(ref _renewedAt)) < Tick)
        {
            return;
        }

        try
        {
            await RunAsync(renew: true, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The job tries again, and reports the failure.
            _hasRenewed = false;
        }
        finally
        {
            Volatile.Write(ref _renewedAt, time.GetTimestamp());
        }
    }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        LogChange();
        return base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        if (HasChanges || ownership.Settings.ReplicaOf is null)
        {
            using var timeout = new CancellationTokenSource(ShutdownTimeout);
            try
            {
                await RunAsync(renew: true, timeout.Token);
            }
            catch (Exception e)
            {
                // The previous token stays valid.
                if (!_isFailing && !timeout.IsCancellationRequested)
                {
                    Log.Failed(logger, e.Message);
                }
            }
        }
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        _renewedAt = _checkedAt = time.GetTimestamp();
        var job = Job.Every("ownership_renewal", Tick, StepAsync) with
        {
            InitialDelay = Tick,
            LogFailure = error => Log.Failed(logger, error.Message),
        };
        return ownership.IsTracked ? jobs.RunAsync(job, stoppingToken) : Task.CompletedTask;
    }

    // IAM and STS use POST for queries and sign-ins too, and an open console sends both.
    private static bool IsWrite(string method, string? operation) =>
        method is "PUT" or "DELETE"
        || (
            method == "POST"
            && operation?.StartsWith("Get", StringComparison.Ordinal) != true
            && operation?.StartsWith("List", StringComparison.Ordinal) != true
            && operation?.StartsWith("AssumeRole", StringComparison.Ordinal) != true
        );

    private void NoteWrites()
    {
        if (_hasUnseenWrites || ids.LastSequence != _seenBlob)
        {
            _hasUnseenWrites = false;
            _seenBlob = ids.LastSequence;
            _writtenAt = time.GetTimestamp();
        }
    }

    private bool IsRenewalDue()
    {
        var age = time.GetElapsedTime(Volatile.Read(ref _renewedAt));
        if (!HasChanges)
        {
            return ownership.Settings.IsRemote && age >= IdleRemoteInterval;
        }

        return IsLocal
            ? _isFailing || !_hasRenewed || age >= LocalInterval || time.GetElapsedTime(_writtenAt) >= QuietPeriod
            : age >= GetSharedInterval(pool?.Context.DiskSet.Nodes.Length ?? 1, _renewalDuration);
    }

    // The server can keep running after a failure, because ownership is verified again before any blob is deleted.
    private async Task StepAsync(CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        NoteWrites();
        var renew = IsRenewalDue();
        if (!renew && time.GetElapsedTime(_checkedAt) < (ownership.Turns.IsPending ? SharedInterval : CheckInterval))
        {
            LogChange();
            if (_isFailing)
            {
                JobState.Current?.ReportPendingRetry();
            }

            return;
        }

        try
        {
            _isFailing = true;
            await RunAsync(renew, cancellationToken);
            _isFailing = false;
        }
        finally
        {
            _checkedAt = time.GetTimestamp();
            if (renew)
            {
                Volatile.Write(ref _renewedAt, _checkedAt);
                _renewalDuration = time.GetElapsedTime(started, _checkedAt);
            }

            LogChange();
        }
    }

    private async Task RunAsync(bool renew, CancellationToken cancellationToken)
    {
        if (!renew)
        {
            await ownership.FinishRenewalAsync(cancellationToken);
            return;
        }

        try
        {
            _hasWrites = false;
            _lastBlob = ids.LastSequence;
            await ownership.RenewAsync(cancellationToken);
            _hasRenewed = true;
        }
        catch
        {
            _hasWrites = true;
            throw;
        }
    }

    private void LogChange()
    {
        var mismatch = ownership.Mismatch;
        if (mismatch == _logged)
        {
            return;
        }

        _logged = mismatch;
        if (mismatch is null)
        {
            Log.Confirmed(logger);
        }
        else
        {
            Log.Mismatch(logger, mismatch);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            1212,
            LogLevel.Warning,
            "Storage ownership mismatch; garbage collection is paused. Run 'bleepstore storage status'. {Reason}"
        )]
        public static partial void Mismatch(ILogger logger, string reason);

        [LoggerMessage(1214, LogLevel.Information, "Storage ownership confirmed; garbage collection has resumed")]
        public static partial void Confirmed(ILogger logger);

        [LoggerMessage(
            1215,
            LogLevel.Warning,
            "Failed to check or renew the storage ownership token; retrying: {Reason}"
        )]
        public static partial void Failed(ILogger logger, string reason);
    }
}
