using BleepStore.Common;
using BleepStore.Maintenance.Integrity;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Runs the backups of one <see cref="BackupLane"/> in the background, one at a time.</summary>
internal sealed partial class BackupJobs : IAsyncDisposable
{
    private readonly BackupRunner _work;
    private readonly BackupStatus _status;
    private readonly BackupDamage _damage;
    private readonly TimeProvider _time;
    private readonly ILogger<BackupJobs> _logger;

    public BackupJobs(
        BackupRunner work,
        BackupStatus status,
        BackupDamage damage,
        TimeProvider time,
        ILogger<BackupJobs> logger
    )
    {
        _work = work;
        _status = status;
        _damage = damage;
        _time = time;
        _logger = logger;
        Slot = new RunSlot("backup", finding => Log.CorruptionFound(_logger, finding), LogEnd, time);
    }

    /// <summary>Holds the current or most recent run.</summary>
    public RunSlot Slot { get; }

    /// <summary>The target of the current or most recent run.</summary>
    public string? Target { get; private set; }

    /// <summary>The name of the snapshot that the most recent run wrote. Null until that run finishes.</summary>
    public string? Snapshot { get; private set; }

    /// <summary>
    /// Starts a backup, or returns false if one is running. In both cases, this class disposes <paramref name="target"/>.
    /// </summary>
    public async ValueTask<bool> TryStartAsync(IBackupTarget target, BackupSettings settings)
    {
        var started = Slot.TryStart((run, cancellationToken) => RunAsync(target, settings, run, cancellationToken));
        if (started is null)
        {
            await target.DisposeAsync();
        }

        return started is not null;
    }

    /// <summary>Reports it in the status and the log if a copy has claimed to replace this store.</summary>
    /// <param name="latest">This store's latest snapshot in the target.</param>
    public async Task<StatusFinding?> CheckReplacementAsync(
        IBackupTarget target,
        SnapshotManifest latest,
        CancellationToken cancellationToken
    )
    {
        var finding = await TimelineClaims.FindReplacementAsync(target, latest.Timeline, cancellationToken);
        if (_status.RecordReplacement(target.Name, finding))
        {
            Log.Replaced(_logger, finding!);
        }

        return finding;
    }

    /// <summary>Cancels a running backup before the store is closed.</summary>
    public async ValueTask DisposeAsync() => await Slot.StopAsync();

    private async Task RunAsync(
        IBackupTarget target,
        BackupSettings settings,
        CheckRun run,
        CancellationToken cancellationToken
    )
    {
        Target = target.Name;
        Snapshot = null;
        SnapshotManifest? snapshot = null;
        string? error = null;
        var isMarked = false;
        var startedAt = _time.GetUtcNow();
        try
        {
            snapshot = await _work.RunAsync(target, settings, run, cancellationToken);
            Snapshot = snapshot.Name;
            var replacement = await CheckReplacementAsync(target, snapshot, cancellationToken);
            run.AddLimitation(replacement?.ToString());
            if (run.GetTotals().Damaged > 0 || _damage.Findings.Any())
            {
                isMarked = await _damage.ReadAsync(target, cancellationToken);
            }
        }
        catch (Exception e)
        {
            error = e.Message;
            throw;
        }
        finally
        {
            await target.DisposeAsync();
            if (!cancellationToken.IsCancellationRequested && _status.Tracks(target.Name))
            {
                Record();
            }
        }

        void Record()
        {
            if (snapshot is null)
            {
                _status.RecordFailure(target.Name, error, settings.IsScheduled ? startedAt : null);
            }
            else
            {
                _status.RecordRun(target.Name, snapshot, hasUnmarkedDamage: run.GetTotals().Damaged > 0 && !isMarked);
            }
        }
    }

    private void LogEnd(CheckRun run)
    {
        var tally = run.GetTotals();
        if (run.State == CheckState.Failed)
        {
            Log.Failed(_logger, Target ?? "", run.Failure ?? "");
        }
        else
        {
            Log.Ended(_logger, Target ?? "", run.State, tally.Records, tally.Blobs, tally.BytesRead, tally.Damaged);
        }

        if (run.Limitation is { } note)
        {
            Log.Note(_logger, Target ?? "", note);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(5241, LogLevel.Error, "Found a problem during a backup: {Finding}")]
        public static partial void CorruptionFound(ILogger logger, Finding finding);

        [LoggerMessage(
            5242,
            LogLevel.Information,
            "Backup to {Target} ended ({State}): processed {Records} objects and parts; copied {Blobs} blobs ({Bytes} bytes); found {Damaged} errors"
        )]
        public static partial void Ended(
            ILogger logger,
            string target,
            CheckState state,
            long records,
            long blobs,
            long bytes,
            long damaged
        );

        [LoggerMessage(8047, LogLevel.Warning, "{Notice}")]
        public static partial void Replaced(ILogger logger, StatusFinding notice);

        [LoggerMessage(9781, LogLevel.Information, "Backup to {Target}: {Note}")]
        public static partial void Note(ILogger logger, string target, string note);

        [LoggerMessage(1243, LogLevel.Error, "Backup to {Target} failed: {Reason}")]
        public static partial void Failed(ILogger logger, string target, string reason);
    }
}
