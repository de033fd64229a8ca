using BleepStore.Metadata;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Reports the store's last backup from its receipts. Unlike <see cref="BackupStatus"/>, it also knows the backups of other servers, and
/// those from before a restart.
/// </summary>
internal sealed class BackupHistory(IMetadataStore metadata, BackupLanes lanes, TimeProvider time)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the time of the latest complete snapshot. With a schedule, only its targets count.</summary>
    public async Task<DateTimeOffset?> FindLastSuccessAsync(CancellationToken cancellationToken)
    {
        var counted = lanes.All.Where(lane => lane.Options.IsScheduled).DefaultIfEmpty(lanes.Main);
        return (await Task.WhenAll(counted.Select(lane => FindLastSuccessAsync(lane, cancellationToken)))).Max();
    }

    /// <summary>Returns that time for one lane.</summary>
    public async Task<DateTimeOffset?> FindLastSuccessAsync(BackupLane lane, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ReadTimeout, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            // A failing disk can block the calling thread.
            var token = limit.Token;
            var recorded = await Task.Run(() => ReadAsync(lane, token), token).WaitAsync(token);
            return lane.Status.LastSuccess is { } known && !(recorded > known) ? known : recorded;
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            // The status must also respond without the database, whose failure the health checks report.
            return lane.Status.LastSuccess;
        }
    }

    private async Task<DateTimeOffset?> ReadAsync(BackupLane lane, CancellationToken cancellationToken)
    {
        var hasOneTarget = lane.Options.IsScheduled || lane != lanes.Main;
        return hasOneTarget && lane.Options.Target is { } target && BackupTargets.IsValid(target)
            ? (
                await BackupReceipt.FindAsync(metadata, BackupReceipt.PropertyOf(target), cancellationToken)
            )?.LastSuccess
            : await BackupReceipt.FindLastSuccessAsync(metadata, cancellationToken);
    }
}
