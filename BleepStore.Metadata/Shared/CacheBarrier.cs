using BleepStore.Metadata.Engines;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Delays the acknowledgment of a bucket or identity change until the other servers' cached copies have expired. An acknowledged change is
/// therefore visible on every server. Not thread-safe.
/// </summary>
/// <remarks>
/// The delay is measured from the latest change to any cached row, whichever server made it. Creating a bucket usually needs no delay,
/// because servers do not cache the absence of a row. The exception is a bucket that is created just after a deletion, because a server may
/// still have the deleted bucket cached under the same name.
/// </remarks>
internal sealed class CacheBarrier(long writerId, TimeSpan cacheTtl, TimeProvider time)
{
    // Allows for timer resolution and for clocks that run at slightly different rates.
    private const double SafetyFactor = 1.02;

    private long _generation;
    private long? _changedAt;
    private bool _hasPeers;

    /// <summary>Notes whether other servers are running and whether a cached row has changed. Pass only a committed control row.</summary>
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
        else if (applied.NeedsCacheBarrier && _hasPeers && _changedAt is { } changedAt && (cacheTtl * SafetyFactor) - time.GetElapsedTime(changedAt) is { Ticks: > 0 } delay)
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
