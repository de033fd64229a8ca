using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Shared.Lanes;

namespace BleepStore.Metadata.Shared.Commits;

/// <summary>
/// Delays the acknowledgment of a bucket or identity change until the other servers' cached copies have expired. An acknowledged change is
/// therefore visible on every server. Not thread-safe.
/// </summary>
/// <remarks>
/// The delay ends one cache TTL after the latest change that any server made to a cacheable row. Creating a bucket usually needs no delay,
/// because servers do not cache the absence of a row. However, creating a bucket just after a deletion is delayed, because a server may
/// still have a deleted bucket of the same name in its cache.
/// </remarks>
internal sealed class CacheBarrier(long writerId, TimeSpan cacheTtl, TimeProvider time)
{
    // Allows for timer resolution and for clocks that run at slightly different rates.
    private const double SafetyFactor = 1.02;

    private long _generation;
    private long? _changedAt;
    private bool _hasPeers;

    /// <summary>
    /// Checks the control row (the store-wide state) to learn whether other servers are running and whether a cacheable row has changed.
    /// Pass only a version of the control row that has been committed.
    /// </summary>
    public void Observe(ControlRow control)
    {
        _hasPeers = control.Members.Any(member => member.Owner != writerId && member.Boot != 0);
        if (control.CacheGeneration != _generation)
        {
            (_generation, _changedAt) = (control.CacheGeneration, time.GetTimestamp());
        }
    }

    /// <summary>Completes a command whose batch has committed, after a delay if it needs one. Never blocks.</summary>
    public void Acknowledge(AppliedCommand applied)
    {
        if (applied.Error is { } error)
        {
            applied.Command.Fail(error);
        }
        else if (applied.NeedsCacheBarrier && _hasPeers && _changedAt is { } changedAt
            && (cacheTtl * SafetyFactor) - time.GetElapsedTime(changedAt) is { Ticks: > 0 } delay)
        {
            _ = CompleteAfterAsync(applied.Command, delay);
        }
        else
        {
            applied.Command.Complete();
        }
    }

    private async Task CompleteAfterAsync(PendingCommand command, TimeSpan delay)
    {
        await Task.Delay(delay, time, CancellationToken.None);
        command.Complete();
    }
}
