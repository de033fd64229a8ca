using System.Globalization;
using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Status;

/// <summary>
/// Warns about each event target that a bucket's notifications name and this server lacks. It reads all buckets once, and again only after
/// a bucket that it reports was corrected, or a write has met another missing target. Thread-safe.
/// </summary>
internal sealed class MissingEventTargets : IFindingSource
{
    private static readonly TimeSpan ScanTimeout = TimeSpan.FromSeconds(10);

    private readonly IMetadataStore _metadata;
    private readonly DeliverySettings _settings;
    private readonly EventDelivery _delivery;
    private readonly DeliveryCounts _counts;
    private readonly GaugeCache<Dictionary<string, string>> _cache;

    // Maps each missing target to one of its buckets. Null until a scan has succeeded.
    private Dictionary<string, string>? _found;

    public MissingEventTargets(
        IMetadataStore metadata,
        DeliverySettings settings,
        EventDelivery delivery,
        DeliveryCounts counts,
        TimeProvider time
    )
    {
        _metadata = metadata;
        _settings = settings;
        _delivery = delivery;
        _counts = counts;

        // A database that fails has its own finding.
        _cache = new(ReadAsync, failed: _ => _found = null, time, timeout: ScanTimeout);
    }

    public Task RefreshAsync(CancellationToken cancellationToken) => _cache.RefreshAsync(cancellationToken);

    public IEnumerable<StatusFinding> ListFindings() =>
        _cache.Find()?.Select(entry => Describe(entry.Key, entry.Value)) ?? [];

    private StatusFinding Describe(string target, string bucket)
    {
        var limit = _settings.Dispatch.MaxPending;
        var message = string.Create(
            CultureInfo.InvariantCulture,
            $"Bucket {bucket} sends events to the target {LogText.Quote(target)}, which is not in queue.targets. "
                + $"They are kept as dead letters, and queue.on_full applies after {limit:N0}."
        );
        if (_counts.CountDiscarded(target) is > 0 and var discarded)
        {
            message += $" The server has discarded {Plural.Count(discarded, "event")} since it started.";
        }

        return StatusKinds.EventTargetMissing.Create(message);
    }

    private async Task<Dictionary<string, string>> ReadAsync(CancellationToken cancellationToken)
    {
        var met = _delivery.TakeMissingTargets();
        if (
            _found is { } known
            && Array.TrueForAll(met, known.ContainsKey)
            && await AreMissingAsync(known, cancellationToken)
        )
        {
            return known;
        }

        var found = new Dictionary<string, string>(StringComparer.Ordinal);
        await foreach (var bucket in _metadata.EnumerateBucketsAsync(cancellationToken))
        {
            foreach (var target in ListMissing(bucket).TakeWhile(_ => found.Count < MissingTargetSweeper.MaxTargets))
            {
                found.TryAdd(target, bucket.Name);
            }
        }

        _found = found;
        return found;
    }

    private async Task<bool> AreMissingAsync(Dictionary<string, string> known, CancellationToken cancellationToken)
    {
        foreach (var (target, name) in known)
        {
            var bucket = await _metadata.FindBucketAsync(name, cancellationToken);
            if (bucket is null || !ListMissing(bucket).Contains(target, StringComparer.Ordinal))
            {
                return false;
            }
        }

        return true;
    }

    private IEnumerable<string> ListMissing(BucketRecord bucket) =>
        (NotificationConfiguration.Document.Find(bucket)?.Targets ?? [])
            .Select(target => target.Name)
            .Where(name => !_settings.HasTarget(name));
}
