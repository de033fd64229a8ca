using BleepStore.Maintenance.Settings;
using BleepStore.Metadata;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Reports the store's last backup from its receipts. Unlike <see cref="BackupStatus"/>, it also knows the backups of other servers, and
/// those from before a restart.
/// </summary>
internal sealed class BackupHistory(
    IMetadataStore metadata,
    BackupStatus status,
    BackupOptions options,
    TimeProvider time
)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the time of the latest complete snapshot. With a schedule, only its target counts.</summary>
    public async Task<DateTimeOffset?> FindLastSuccessAsync(CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ReadTimeout, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            // A failing disk can block the calling thread.
            var token = limit.Token;
            var recorded = await Task.Run(() => ReadAsync(token), token).WaitAsync(token);
            return status.LastSuccess is { } known && !(recorded > known) ? known : recorded;
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            // The status must also respond without the database, whose failure the health checks report.
            return status.LastSuccess;
        }
    }

    private async Task<DateTimeOffset?> ReadAsync(CancellationToken cancellationToken) =>
        options.IsScheduled && BackupTargets.IsValid(options.Target)
            ? (
                await BackupReceipt.FindAsync(metadata, BackupReceipt.PropertyOf(options.Target), cancellationToken)
            )?.LastSuccess
            : await BackupReceipt.FindLastSuccessAsync(metadata, cancellationToken);
}
