using BleepStore.Common;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Requests;

namespace BleepStore.Admin.Accounts;

/// <summary>Saves the uses of access keys every minute, and when the server stops.</summary>
internal sealed class KeyUsageRecorder(KeyUsage usage, ReadOnlyMode readOnly, JobRunner jobs, TimeProvider time)
    : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CleanupInterval = TimeSpan.FromDays(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private long _cleanedAt = time.GetTimestamp();

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (readOnly.IsEnabled)
        {
            return;
        }

        var job = Job.Every("key_use_recording", Interval, SaveAsync) with
        {
            InitialDelay = Interval,
            Hold = readOnly.Hold,
        };
        await jobs.RunAsync(job, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (usage.HasUnsaved && readOnly.Hold.IsCompleted)
        {
            // A store that cannot be written must not keep the server from stopping.
            using var limit = new CancellationTokenSource(Deadlines.Scale(StopTimeout));
            await usage
                .SaveAsync(limit.Token)
                .WaitAsync(limit.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SaveAsync(CancellationToken cancellationToken)
    {
        await usage.SaveAsync(cancellationToken);
        if (time.GetElapsedTime(_cleanedAt) >= CleanupInterval)
        {
            await usage.RemoveDeletedAsync(cancellationToken);
            _cleanedAt = time.GetTimestamp();
        }
    }
}
