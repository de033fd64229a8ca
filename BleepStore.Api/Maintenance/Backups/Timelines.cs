using BleepStore.Metadata;

namespace BleepStore.Api.Maintenance.Backups;

/// <summary>
/// Groups snapshots by the copy of the store that wrote them. A cloned, rolled-back or restored store starts a new timeline. Retention applies
/// to each timeline separately, so a staging clone cannot prune production's snapshots.
/// </summary>
internal static class Timelines
{
    /// <summary>The timeline of a target's first snapshot. Later timelines are named after their first snapshot.</summary>
    public const string First = "main";

    /// <summary>Finds the latest snapshot of the timeline that the store continues. Returns null if it needs a new timeline.</summary>
    public static async Task<SnapshotManifest?> FindParentAsync(
        BackupRepository repository, IMetadataStore metadata, string location, CancellationToken cancellationToken)
    {
        var boot = await HighestBootAsync(metadata, cancellationToken);
        var seen = new HashSet<string>();
        SnapshotManifest? parent = null;
        await foreach (var head in repository.ReadManifestsAsync(cancellationToken))
        {
            if (head.StoreId != metadata.StoreId || !seen.Add(head.Timeline) || head.HighestBoot > boot
                || (head.Source is { } source && (source.Location != location || source.Sequence > metadata.PublishedSequence)))
            {
                continue;
            }

            // The host is only a preference: containers are renamed, and leadership moves between servers.
            if (head.Source?.Host == Environment.MachineName)
            {
                return head;
            }

            parent ??= head;
        }

        return parent;
    }

    /// <summary>Returns a warning if the latest snapshot may come from a different copy of the store than the operator expects.</summary>
    public static async Task<string?> FindWarningAsync(BackupRepository repository, SnapshotManifest latest, CancellationToken cancellationToken)
        => await repository.ReadManifestsAsync(cancellationToken).FirstOrDefaultAsync(other => other.Timeline != latest.Timeline, cancellationToken) is { } found
            ? $"Warning: several copies of the store have written to this target. The latest snapshot is in timeline {latest.Timeline}. "
                + $"To restore timeline {found.Timeline} instead, pass --snapshot {found.Name}."
            : null;

    public static async Task<uint> HighestBootAsync(IMetadataStore metadata, CancellationToken cancellationToken)
        => (await metadata.ListBootsAsync(node: 0, cancellationToken)).Select(boot => boot.Boot).DefaultIfEmpty().Max();
}
