using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>
/// Runs a destination's <see cref="ReplicationSurvey"/>. Each write records its own key's <see cref="KeyDifference"/>, so a survey is needed
/// only for the keys that were written under other rules, before a restore, or by an earlier release. It reads only the metadata.
/// </summary>
/// <remarks>A survey stops at 100,000 keys, and the status then says "at least". A backfill starts it again.</remarks>
internal sealed class KeySurvey(ReplicationContext context, string bucket, ReplicationQueue queue, OutageGate gate)
{
    private const int PageSize = 500;

    private DestinationCheck? _knownProbe;

    /// <summary>Examines one page. Returns null if more work is waiting, or else the time after which to look for work again.</summary>
    public async Task<TimeSpan?> AdvanceAsync(CancellationToken cancellationToken)
    {
        await gate.WaitAsync(cancellationToken);
        if (
            ReplicationProgress.Parse(await context.Metadata.FindPropertyAsync(queue.Progress, cancellationToken))
            is not { IsRemoved: false } progress
        )
        {
            return Timeout.InfiniteTimeSpan;
        }

        var route = await context.GetRouteAsync(bucket, queue, cancellationToken);
        var probe = gate.Capabilities;

        // A verification also records the origin, and an earlier probe must not undo that.
        var isNews = route.Rules.Origin is null || !ReferenceEquals(probe, _knownProbe);
        if (isNews && probe?.OriginToRecord is { } origin && origin != route.Rules.Origin)
        {
            await context.Metadata.ExecuteAsync(
                new SetDestinationOrigin(bucket, queue, origin) { Time = context.Time.GetUtcNow() },
                cancellationToken
            );
            return null;
        }

        _knownProbe = probe;

        if (progress.Survey is { IsDone: true })
        {
            return Timeout.InfiniteTimeSpan;
        }

        if (progress.Survey is null)
        {
            await foreach (
                var rows in context
                    .Metadata.EnumerateDifferencesAsync(queue, after: null, cancellationToken)
                    .Chunk(PageSize)
            )
            {
                await ReviewAsync(rows.Select(row => row.Difference.Key), cancellationToken);
            }
        }

        // The page counts only if it was judged by the present rules, and this server's copy of them can be outdated.
        var next = await ExamineAsync(route.Rules, progress.Survey ?? new ReplicationSurvey(), cancellationToken);
        await context.Metadata.ExecuteAsync(
            new UpdateReplicationProgress(bucket, queue, stored =>
                stored?.Generation == progress.Generation ? stored with { Survey = next } : stored
            )
            {
                Time = context.Time.GetUtcNow(),
                Rules = route.Source.Configurations[ReplicationPlan.Configuration],
            },
            cancellationToken
        );
        return null;
    }

    // A key that was deleted before its destination was added, and that has never been replicated, has no copy to delete.
    private static bool MayHaveCopy(ReplicationDestination rules, IEnumerable<ObjectRecord> versions) =>
        versions.Any(version => version.Replication is not null || version.Order > rules.AddedAt);

    private async Task<ReplicationSurvey> ExamineAsync(
        ReplicationDestination rules,
        ReplicationSurvey survey,
        CancellationToken cancellationToken
    )
    {
        if (rules.Rules.IsEmpty)
        {
            return survey with { IsDone = true };
        }

        var prefix = rules.Rules.MinBy(rule => rule.Prefix.Length)!.Prefix;
        prefix = rules.Rules.All(rule => rule.Prefix.StartsWith(prefix, StringComparison.Ordinal)) ? prefix : "";
        var page = await context.Metadata.ListVersionsAsync(
            queue.BucketId,
            new VersionListQuery(prefix, Delimiter: "", survey.AfterKey, VersionIdMarker: null, PageSize),
            cancellationToken
        );

        var keys = page
            .Versions.Select(entry => entry.Version)
            .GroupBy(version => version.Key, StringComparer.Ordinal)
            .Where(versions =>
                KeyDifference.Of(rules, versions.First()) is { } difference
                && (
                    !difference.IsDeleteMarker
                    || MayHaveCopy(rules, versions)
                    || (page.IsTruncated && versions.Key == page.NextKeyMarker)
                )
            )
            .Select(versions => versions.Key)
            .ToList();
        await ReviewAsync(keys, cancellationToken);
        var isPartial = page.IsTruncated && survey.Found + keys.Count >= DifferenceCounter.Limit;
        return new ReplicationSurvey(page.NextKeyMarker, survey.Found + keys.Count)
        {
            IsDone = !page.IsTruncated || isPartial,
            IsPartial = isPartial,
        };
    }

    private async Task ReviewAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        if (
            new ReviewKeys(bucket, queue, [.. keys]) { Time = context.Time.GetUtcNow() } is
            { Keys.IsEmpty: false } command
        )
        {
            await context.Metadata.ExecuteAsync(command, cancellationToken);
        }
    }
}
