using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Expiration;

namespace BleepStore.Transfer.Rewind;

/// <summary>
/// Finds evidence that versions from the time of a rewind may be gone. A removed version leaves no record, so the absence of evidence does not
/// prove that the history is complete.
/// </summary>
internal sealed class HistoryGaps(BucketRecord bucket, RewindSettings settings, LifecycleCalendar calendar, DateTimeOffset now)
{
    // A version that was current at the time of the rewind became noncurrent later, which limits how early a rule can have removed it.
    // Disabled rules count too, because they may have been enabled earlier.
    private readonly ImmutableArray<LifecycleRule> _rules =
    [
        .. (LifecycleConfiguration.Document.Find(bucket)?.Rules ?? [])
            .Where(rule => rule.Filter.MatchesKey(settings.Prefix) || rule.Filter.Prefix!.StartsWith(settings.Prefix, StringComparison.Ordinal))
            .Where(rule => rule.ExpiresAllVersions || rule.NoncurrentDays == 0
                || new[] { rule.NoncurrentDays, rule.MarkerExpirationDays }.Any(days => days > 0 && calendar.DueAt(settings.To, days.Value) <= now)),
    ];

    /// <summary>Describes the gaps that can hide entire keys, which a rewind cannot report individually.</summary>
    public IEnumerable<string> Describe()
    {
        if (bucket.CreatedAt > settings.To)
        {
            yield return $"The bucket was created at {RewindSettings.Format(bucket.CreatedAt)}, after the requested time.";
        }

        if (_rules.FirstOrDefault(rule => KeptVersions(rule) == 0) is { } removing)
        {
            yield return $"Lifecycle rule '{removing.Id}' may have removed versions from that time. Keys that it removed entirely cannot be listed.";
        }
    }

    /// <summary>Returns the reason why a key's state at the time of the rewind is uncertain, or null if there is none.</summary>
    public string? Find(KeyHistory key)
        => key.DependsOnArrival ? "that time is between a replica's own time and its arrival (see --by-arrival)"
            : key.NewerCount == 0 ? null
            : key.HasNewerNull ? "it was written while versioning was off or suspended, which may have replaced its version from that time"
            : _rules.FirstOrDefault(rule => rule.Filter.MatchesKey(key.Key) && key.NewerCount > KeptVersions(rule)) is { } removing
                ? $"lifecycle rule '{removing.Id}' may have removed its version from that time"
            : key.Target is null && bucket.CreatedAt > settings.To ? "the bucket did not exist at that time"
            : null;

    private static int KeptVersions(LifecycleRule rule)
        => rule.ExpiresAllVersions || rule.MarkerExpirationDays is not null ? 0 : rule.NewerNoncurrentVersions ?? 0;
}
