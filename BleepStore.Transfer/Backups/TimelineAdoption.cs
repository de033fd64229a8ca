using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;

namespace BleepStore.Transfer.Backups;

/// <summary>The earlier snapshots that a store adopts in one target.</summary>
/// <param name="Keep">The <c>backup.keep</c> setting, or 0 to keep all.</param>
/// <param name="Adopted">The adopted snapshots, oldest first.</param>
/// <param name="Expiring">Those that retention may remove after the next backup. It keeps any that it needs for a complete restore.</param>
internal sealed record AdoptionPreview(string Target, int Keep, string[] Adopted, string[] Expiring)
{
    /// <summary>Why the target could not be examined.</summary>
    public string? Error { get; init; }

    /// <summary>True if an earlier claim has adopted the snapshots.</summary>
    public bool WasAdopted { get; init; }
}

/// <summary>
/// Adds the original's snapshots to the timeline of a store that has replaced it, so that retention counts them (ADR 24). Snapshots of
/// other copies, and those that the original took after the copy, stay where they are.
/// </summary>
internal sealed class TimelineAdoption(BackupRepository repository, IMetadataStore metadata, CopyOrigin origin)
{
    // Sorts after the name of every snapshot, as that of a timeline does which has yet to start.
    private const string NextTimeline = "next";

    /// <summary>Records the adoption in the target, unless that is done or there is nothing to adopt.</summary>
    public async Task RecordAsync(string timeline, CancellationToken cancellationToken)
    {
        var links = await repository.ReadLinksAsync(cancellationToken);
        foreach (var link in await ListNewLinksAsync(links, timeline, cancellationToken))
        {
            if (BackupLayout.TimeOf(link.Timeline) is not null)
            {
                await repository.WriteLinkAsync(BackupLayout.Links, link, cancellationToken);
            }
        }
    }

    /// <summary>Describes the adoption, whether or not it has been recorded.</summary>
    /// <param name="timeline">Null if the store has no snapshot of its own in the target yet.</param>
    public async Task<AdoptionPreview> PreviewAsync(string? timeline, int keep, CancellationToken cancellationToken)
    {
        timeline ??= NextTimeline;
        var links = await repository.ReadLinksAsync(cancellationToken);
        foreach (var link in await ListNewLinksAsync(links, timeline, cancellationToken))
        {
            links = links.With(link);
        }

        var newestFirst = await repository
            .ReadManifestsAsync(cancellationToken)
            .Where(snapshot => links.GetTimeline(snapshot) == timeline)
            .Select(snapshot => (snapshot.Name, IsAdopted: snapshot.Timeline != timeline))
            .ToListAsync(cancellationToken);

        // The next backup takes one of the places.
        var kept = keep == 0 ? newestFirst.Count : keep - 1;
        return new AdoptionPreview(repository.Target.Name, keep, ListAdopted(skip: 0), ListAdopted(kept));

        string[] ListAdopted(int skip) =>
            [.. newestFirst.Skip(skip).Where(entry => entry.IsAdopted).Select(entry => entry.Name).Reverse()];
    }

    /// <summary>Finds the latest snapshot of another timeline that the store descends from.</summary>
    public async Task<SnapshotManifest?> FindAncestorAsync(string timeline, CancellationToken cancellationToken)
    {
        await foreach (var snapshot in repository.ReadManifestsAsync(cancellationToken))
        {
            if (snapshot.Timeline != timeline && await IsAncestorAsync(snapshot, cancellationToken))
            {
                return snapshot;
            }
        }

        return null;
    }

    private async Task<List<TimelineLink>> ListNewLinksAsync(
        TimelineLinks links,
        string timeline,
        CancellationToken cancellationToken
    )
    {
        List<TimelineLink> added = [];
        var lacksLink = timeline != Timelines.First && !links.Contains(timeline);
        if (lacksLink && await FindAncestorAsync(timeline, cancellationToken) is { } ancestor)
        {
            added.Add(Link(timeline, ancestor));
            links = links.With(added[0]);
        }

        // A partially restored store may have moved before it adopts its original's snapshots. They then precede its first timeline.
        var first = links.FindFirst(timeline);
        if (first == Timelines.First)
        {
            return added;
        }

        if (await FindSalvagedAsync(links, cancellationToken) is not { } salvaged)
        {
            return added;
        }

        if (links.GetTimeline(salvaged) != timeline && salvaged.Timeline != first)
        {
            added.Add(Link(first, salvaged));
        }

        return added;
    }

    private TimelineLink Link(string timeline, SnapshotManifest through) =>
        new(timeline, through.Timeline, through.Name)
        {
            ClaimedAt = origin.ClaimedAt,
            Original = through.Source,
            OriginalBoot = through.HighestBoot,
        };

    /// <summary>
    /// Finds the snapshot of a partial restore, if the operator has chosen to adopt it. Without its manifest, the snapshot before it takes
    /// its place, unless several copies of the store could have written either.
    /// </summary>
    private async Task<SnapshotManifest?> FindSalvagedAsync(TimelineLinks links, CancellationToken cancellationToken)
    {
        if (await metadata.FindPropertyAsync(PartialRestore.Property, cancellationToken) is not { } name)
        {
            return null;
        }

        if (!origin.Snapshots.Contains(name, StringComparer.Ordinal))
        {
            return null;
        }

        if (!await PartialAdoption.IsTargetOfAsync(repository, name, cancellationToken))
        {
            return null;
        }

        var earlier = repository
            .ReadManifestsAsync(cancellationToken)
            .Where(snapshot => string.CompareOrdinal(snapshot.Name, name) <= 0);
        var latest = await earlier.FirstOrDefaultAsync(cancellationToken);
        if (latest is null || latest.Name == name)
        {
            return latest;
        }

        var hasOneTimeline = await earlier.AllAsync(
            other => links.GetTimeline(other) == links.GetTimeline(latest),
            cancellationToken
        );
        return hasOneTimeline ? latest : null;
    }

    private async Task<bool> IsAncestorAsync(SnapshotManifest snapshot, CancellationToken cancellationToken)
    {
        if (snapshot.StoreId != metadata.StoreId)
        {
            return false;
        }

        if (origin.Snapshots.Contains(snapshot.Name, StringComparer.Ordinal))
        {
            return true;
        }

        // A backup of a stopped store leaves no receipt. It must show a server run that this metadata knows, as it was before the copy.
        if (snapshot.Source is not { Receipt: null, BootBase: not 0 } source)
        {
            return false;
        }

        var precedesCopy = source.Sequence <= origin.Sequence;
        if (!precedesCopy || !Timelines.IsLocationOf(origin, source.Location))
        {
            return false;
        }

        return origin.BootBases?.Contains(source.BootBase) == true
            || source.BootBase == await Timelines.ReadBootBaseAsync(metadata, snapshot.HighestBoot, cancellationToken);
    }
}
