using System.Collections.Concurrent;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>Sends a version in small parts once its connection has broken repeatedly, so that each attempt keeps some. Thread-safe.</summary>
internal sealed class BrokenUploads
{
    private const int MaxBreaks = 3;
    private const int MaxVersions = 10_000;

    private readonly ConcurrentDictionary<(string Key, long Order), int> _breaks = new();

    public async Task<DeliveryResult> SendAsync(
        IReplicaDestination destination,
        ReplicaJob job,
        CancellationToken cancellationToken
    )
    {
        var version = (job.Version.Key, job.Version.Order);
        _breaks.TryGetValue(version, out var breaks);
        var result = await destination.SendAsync(breaks < MaxBreaks ? job : job.InSmallParts(), cancellationToken);
        if (result.WasCutOff && job.Version.Size > S3Limits.MinPartBytes)
        {
            // Versions that are deleted before they are sent would otherwise stay forever.
            if (_breaks.Count >= MaxVersions)
            {
                _breaks.Clear();
            }

            _breaks[version] = breaks + 1;
        }
        else if (breaks > 0 && result.Outcome != DeliveryOutcome.Outage)
        {
            _breaks.TryRemove(version, out _);
        }

        return result;
    }
}
