using System.Collections.Immutable;
using BleepStore.Events.Dispatch;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>
/// Measures the outbox (the queue of undelivered events) on a server that does not deliver events. It normally measures only when
/// <see cref="RequestSample"/> is called. While the backlog of any event target (a delivery destination) is full, it measures continuously.
/// </summary>
internal sealed class BacklogSampler(DispatchContext context, ImmutableArray<string> targets)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(500);

    private readonly WorkSignal _signal = new();
    private readonly TargetBacklogs _backlogs = new(context.Metadata, targets, context.Settings);

    public OutboxCounters Pending { get; private set; }

    /// <summary>The targets whose backlog is full. Writes that generate events for them must be rejected.</summary>
    public ImmutableArray<string> FullTargets => _backlogs.FullTargets;

    public void RequestSample() => _signal.Set();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                Pending = await context.Metadata.CountEventsAsync(cancellationToken);
                if (context.Settings.OnFull == FullOutbox.Block)
                {
                    await _backlogs.UpdateAsync(Pending.Events, cancellationToken);
                }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // Ignore the failure, because the heartbeat and the health checks already report an unavailable database.
            }

            await Task.Delay(MinInterval, context.Time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (FullTargets.IsEmpty)
            {
                await _signal.WaitAsync(Timeout.InfiniteTimeSpan, context.Time, cancellationToken);
            }
        }
    }
}
