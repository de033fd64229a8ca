using BleepStore.S3.Pipeline;
using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Maintenance.Ownership;

/// <summary>
/// Replaces the ownership token after writes and at shutdown. The token is stored in both the metadata database and the storage backend, to
/// show that the two belong together. This service also logs when the tokens stop matching and when they match again.
/// </summary>
internal sealed partial class OwnershipRenewal(
    StorageOwnership ownership, BlobIdSource ids, TimeProvider time, ILogger<OwnershipRenewal> logger, PoolObjectStorage? pool = null)
    : BackgroundService, IRequestObserver
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    // With remote storage or in a cluster, the token is renewed less often. Cloud providers charge per request and limit the write rate
    // of a single object. In a cluster, every renewal takes two Raft commits.
    private static readonly TimeSpan SharedInterval = TimeSpan.FromSeconds(5);

    // The renewal interval of an idle server with remote storage. An exact copy of the database holds the same ownership token, so the copy
    // can pass as the storage's owner until the next renewal. An idle server therefore renews the token too, which limits how long such a
    // copy goes undetected.
    private static readonly TimeSpan IdleRemoteInterval = TimeSpan.FromMinutes(5);

    private volatile bool _hasWrites;
    private ulong _lastBlob = ids.LastSequence;
    private string? _logged;
    private bool _isFailing;

    private bool HasChanges => _hasWrites || ids.LastSequence != _lastBlob;

    public void Completed(in RequestSummary summary)
    {
        if (!_hasWrites && summary.Status < 300 && summary.Method is "PUT" or "POST" or "DELETE")
        {
            _hasWrites = true;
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
            await RunAsync(renew: true, timeout.Token);
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var interval = ownership.Settings is { IsRemote: false, ReplicaOf: null } ? TimeSpan.Zero : SharedInterval;
        var (renewedAt, checkedAt) = (time.GetTimestamp(), time.GetTimestamp());
        while (ownership.IsTracked && !stoppingToken.IsCancellationRequested)
        {
            await Task.Delay(Tick, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var age = time.GetElapsedTime(renewedAt);

            // The tokens of all nodes are in one row, and any node's token reveals outdated metadata. A large cluster therefore takes turns.
            var stretch = PollingScale.StretchOf(pool?.Context.DiskSet.Nodes.Length ?? 1);
            var renew = HasChanges ? age >= stretch * interval : ownership.Settings.IsRemote && age >= IdleRemoteInterval;
            if (renew || time.GetElapsedTime(checkedAt) >= CheckInterval)
            {
                await RunAsync(renew, stoppingToken);
                checkedAt = time.GetTimestamp();
                renewedAt = renew ? checkedAt : renewedAt;
            }

            LogChange();
        }
    }

    private async Task RunAsync(bool renew, CancellationToken cancellationToken)
    {
        try
        {
            if (renew)
            {
                (_hasWrites, _lastBlob) = (false, ids.LastSequence);
            }

            await (renew ? ownership.RenewAsync(cancellationToken) : ownership.VerifyAsync(cancellationToken));
            _isFailing = false;
        }
        catch (Exception e)
        {
            // The server can keep running after this failure, because ownership is verified again before any blob is deleted.
            if (renew)
            {
                _hasWrites = true;
            }

            if (!_isFailing && !cancellationToken.IsCancellationRequested)
            {
                _isFailing = true;
                Log.Failed(logger, e.Message);
            }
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
        [LoggerMessage(1212, LogLevel.Warning, "Storage ownership mismatch; garbage collection is paused. Run 'bleepstore storage status'. {Reason}")]
        public static partial void Mismatch(ILogger logger, string reason);

        [LoggerMessage(1214, LogLevel.Information, "Storage ownership confirmed; garbage collection has resumed")]
        public static partial void Confirmed(ILogger logger);

        [LoggerMessage(1215, LogLevel.Warning, "Failed to check or renew the storage ownership token; retrying: {Reason}")]
        public static partial void Failed(ILogger logger, string reason);
    }
}
