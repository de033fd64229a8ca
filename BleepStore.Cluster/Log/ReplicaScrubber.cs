using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Reads all rows of the local metadata replica in the background, so that corruption in rarely used rows is found while the peers still
/// have intact copies. Each page of rows is read in its own short transaction, so the scan does not block WAL checkpoints.
/// </summary>
internal sealed class ReplicaScrubber : IAsyncDisposable
{
    private const int RowsPerStep = 200;

    // After a pass over all rows, the scrubber pauses for this many times the duration of the pass.
    private const int PauseFactor = 100;

    private static readonly TimeSpan StepDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MinPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromDays(7);

    private readonly CancellationTokenSource _shutdown = new();
    private readonly Task _running;

    public ReplicaScrubber(ReplicaView view, TimeProvider time) => _running = RunAsync(view, time, _shutdown.Token);

    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _shutdown.Dispose();
    }

    private static async Task RunAsync(ReplicaView view, TimeProvider time, CancellationToken cancellationToken)
    {
        while (true)
        {
            var steps = 0;
            for (RowKey? next = ReplicaFile.FirstKey; next is { } from;)
            {
                await Task.Delay(StepDelay, time, cancellationToken);
                if (view.File is { } file)
                {
                    next = await ReadStepAsync(file, from, cancellationToken);
                    steps++;
                }
            }

            await Task.Delay(TimeSpan.FromTicks(Math.Clamp(StepDelay.Ticks * steps * PauseFactor, MinPause.Ticks, MaxPause.Ticks)), time, cancellationToken);
        }
    }

    /// <summary>Reads one page of rows. Returns the key at which the pass continues, or null if the pass has ended.</summary>
    private static async ValueTask<RowKey?> ReadStepAsync(ReplicaFile file, RowKey from, CancellationToken cancellationToken)
    {
        try
        {
            var page = await file.ScanAsync(from, ReplicaFile.EndKey, RowsPerStep, cancellationToken);
            return page.HasMore ? page.Rows[^1].Key.Next() : null;
        }
        catch (RowStoreException)
        {
            // If the file is corrupt, the failed read has already marked it for replacement.
            return null;
        }
    }
}
