using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Maintenance.Integrity;

/// <summary>Compares the counters of each storage tier with a scan of the owner rows. A mismatch is confirmed in a snapshot, if that is cheap.</summary>
/// <param name="changes">The store's change counter when the scan started.</param>
internal sealed class TierCounterCheck(FsckScope scope, long changes)
{
    private readonly Dictionary<string, TierUsage> _found = new(StringComparer.Ordinal);

    public void Add(IEnumerable<BlobOwner> owners)
    {
        foreach (var owner in owners)
        {
            if (Segment.TierOf(owner.Backend) is { } tier)
            {
                _found[tier] = _found.GetValueOrDefault(tier).Plus(BackendCounters.UsageOf(owner));
            }
        }
    }

    public async ValueTask VerifyAsync(CancellationToken cancellationToken)
    {
        var wrong = await CompareAsync(scope.Metadata, cancellationToken);
        if (wrong.Count == 0)
        {
            return;
        }

        if (scope.Metadata.HasCheapSnapshots)
        {
            wrong = await CompareInSnapshotAsync(cancellationToken);
        }
        else
        {
            await Task.Delay(CounterCheck.PublishDelay, scope.Time, cancellationToken);
            if ((await scope.Metadata.ReadActivityAsync(cancellationToken)).Changes != changes)
            {
                scope.Run.CountSkipped();
                return;
            }
        }

        foreach (var (tier, counted, found) in wrong)
        {
            var isRepaired =
                scope.Settings.MayRepair
                && await scope.Metadata.ExecuteAsync(
                    new AdjustTierUsage(tier, found.Plus(counted, -1)) { Time = scope.Time.GetUtcNow() },
                    cancellationToken
                );
            var detail = $"the counters of the tier {tier} show {Describe(counted)}, but found {Describe(found)}";
            scope.Run.Report(
                new Finding(FindingKind.CountersWrong, ObjectLocation.Unknown, detail, Blob: null, isRepaired)
            );
        }
    }

    private async ValueTask<List<Difference>> CompareAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var counters = await metadata.ListTierUsageAsync(cancellationToken);
        return
        [
            .. counters
                .Keys.Union(_found.Keys, StringComparer.Ordinal)
                .Select(tier => new Difference(tier, counters.GetValueOrDefault(tier), _found.GetValueOrDefault(tier)))
                .Where(row => row.Counted != row.Found),
        ];
    }

    private async ValueTask<List<Difference>> CompareInSnapshotAsync(CancellationToken cancellationToken)
    {
        await using var snapshot = await scope.Metadata.OpenSnapshotAsync(cancellationToken);
        _found.Clear();
        for (UInt128? after = null; ; )
        {
            var page = await snapshot.ListBlobOwnersAsync(after, OwnerCheck.OwnersPerPage, cancellationToken);
            Add(page);
            if (page.Length < OwnerCheck.OwnersPerPage)
            {
                return await CompareAsync(snapshot, cancellationToken);
            }

            after = page[^1].BlobId;
        }
    }

    private static string Describe(TierUsage usage) =>
        $"{usage.Blobs} blobs, {usage.Versions} versions and {usage.Bytes} bytes";

    private sealed record Difference(string Tier, TierUsage Counted, TierUsage Found);
}
