using System.Globalization;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Integrity;

/// <summary>A check has verified everything except the data in tiers that were unavailable.</summary>
internal sealed class UnreadTierException(string message) : IOException(message);

/// <summary>
/// Decides which blobs in tiers a check reads, and accounts for the others. Providers charge for reads, so a tier is read only on request.
/// A tier that is unavailable is not read again in the same check. Not thread-safe.
/// </summary>
/// <param name="isSuspect">Selects the blobs to read even without a request.</param>
internal sealed class TierReads(StorageTiers tiers, bool isRequested, Func<BlobId, bool>? isSuspect = null)
{
    private readonly SortedDictionary<string, long> _unread = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, string> _outages = new(StringComparer.Ordinal);

    /// <summary>Returns true if the segment is to be read. Otherwise, counts it as unread.</summary>
    public bool Admit(Segment segment)
    {
        if (
            segment.Tier is not { } tier
            || (!_outages.ContainsKey(tier) && (isRequested || isSuspect?.Invoke(new BlobId(segment.BlobId)) == true))
        )
        {
            return true;
        }

        CountUnread(tier);
        return false;
    }

    public bool MayList(string tier) => !_outages.ContainsKey(tier);

    /// <summary>Records that a tier is unavailable, which says nothing about its data.</summary>
    public void RecordOutage(string tier, string reason) => _outages.TryAdd(tier, reason);

    /// <summary>Handles a failed read. Returns the blob's error, or null if the whole tier is unavailable.</summary>
    public async ValueTask<SegmentError?> ExplainAsync(
        string tier,
        StorageUnavailableException error,
        CancellationToken cancellationToken
    )
    {
        if (!await tiers.IsOutageAsync(tier, error, cancellationToken))
        {
            return SegmentError.Outage(error.Message);
        }

        RecordOutage(tier, error.Message);
        CountUnread(tier);
        return null;
    }

    /// <summary>Adds what was not read to the check's result.</summary>
    /// <exception cref="UnreadTierException">A tier that the check had to read was unavailable.</exception>
    public void Finish(CheckRun run, bool reportsUnread = true)
    {
        foreach (var (tier, count) in _unread.Where(_ => reportsUnread))
        {
            var advice = _outages.ContainsKey(tier) ? "" : " (add --tiers to read them)";
            run.AddLimitation(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{count} objects and parts in tier {tier} were not read{advice}"
                )
            );
        }

        if (_outages.Count > 0)
        {
            run.LacksOnlyTiers = true;
            throw new UnreadTierException(
                string.Join(
                    ' ',
                    _outages.Select(outage => $"The data in tier {outage.Key} was not verified. {outage.Value}")
                )
            );
        }
    }

    private void CountUnread(string tier) => _unread[tier] = _unread.GetValueOrDefault(tier) + 1;
}
