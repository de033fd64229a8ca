namespace BleepStore.Transfer.Backups;

/// <summary>States that a timeline continues an earlier one. It is a file of its own, because earlier releases reject a new manifest field.</summary>
/// <param name="Timeline">The timeline of the store that has replaced its original.</param>
/// <param name="From">The timeline that the store came from.</param>
/// <param name="Through">The last snapshot that was taken before the copy.</param>
internal sealed record TimelineLink(string Timeline, string From, string Through)
{
    /// <summary>The time of the claim. Release 0.5.0 wrote none of these properties.</summary>
    public DateTimeOffset? ClaimedAt { get; init; }

    /// <summary>The source of <see cref="Through"/>. It lets the original recognize its timeline after that snapshot was pruned.</summary>
    public SnapshotSource? Original { get; init; }

    /// <summary>The highest boot number of <see cref="Through"/>.</summary>
    public uint OriginalBoot { get; init; }
}

/// <summary>Tells which timeline each snapshot of a target belongs to now.</summary>
internal sealed class TimelineLinks(IEnumerable<TimelineLink> links)
{
    // A timeline is named after its first snapshot, so this order follows a store through several moves.
    private readonly TimelineLink[] _links = [.. links.OrderBy(link => link.Timeline, StringComparer.Ordinal)];

    /// <summary>The links, oldest first.</summary>
    public IReadOnlyList<TimelineLink> All => _links;

    public bool Contains(string timeline) => _links.Any(link => link.Timeline == timeline);

    public TimelineLinks With(TimelineLink link) => new([.. _links, link]);

    public string GetTimeline(SnapshotManifest snapshot) => Follow(_links, snapshot.Timeline, snapshot.Name);

    /// <summary>Returns true if a claim replaces a timeline: the one that wrote its snapshot, or one that had adopted it by another claim.</summary>
    public bool Replaces(TimelineLink claim, string timeline)
    {
        var earlier = _links.TakeWhile(link => link != claim).Where(link => link.ClaimedAt != claim.ClaimedAt);
        return timeline == claim.From || timeline == Follow(earlier, claim.From, claim.Through);
    }

    /// <summary>Lists the timeline of a claimed store, and those of the stores that have replaced it in turn.</summary>
    public HashSet<string> ListSuccessors(TimelineLink claim)
    {
        HashSet<string> timelines = [claim.Timeline];
        foreach (var link in _links)
        {
            if (timelines.Contains(link.From))
            {
                timelines.Add(link.Timeline);
            }
        }

        return timelines;
    }

    /// <summary>Returns the oldest timeline that a timeline continues, which can be the timeline itself.</summary>
    public string FindFirst(string timeline) =>
        Enumerable.Reverse(_links).Aggregate(timeline, (first, link) => link.Timeline == first ? link.From : first);

    private static string Follow(IEnumerable<TimelineLink> links, string timeline, string snapshot)
    {
        foreach (var link in links)
        {
            if (link.From == timeline && string.CompareOrdinal(snapshot, link.Through) <= 0)
            {
                timeline = link.Timeline;
            }
        }

        return timeline;
    }
}
