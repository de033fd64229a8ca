using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>
/// Places a noncurrent replica among the versions that its key already has. An import gives versions new orders, so the sender's order may
/// not be comparable with those stored here. The version IDs still hold the original orders.
/// </summary>
internal static class ReplicaOrder
{
    private const int MaxNeighbors = 100;

    // An import truncates a version's time to the second, and can then add a few ticks.
    private const long Margin = TimeSpan.TicksPerSecond;

    /// <summary>Returns the sender's order, unless that would sort the version before an older one or after a newer one.</summary>
    public static async ValueTask<long> ChooseAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        // The order of any other ID is stored as the original, so it must not change.
        if (!VersionIds.CouldBeGiven(version.VersionId))
        {
            return version.Order;
        }

        var original = AddReplica.OriginalOrderOf(version);
        var latest = await metadata.FindLatestVersionAsync(bucket.BucketId, version.Key, cancellationToken);
        if (latest is null || AddReplica.OriginalOrderOf(latest) <= original)
        {
            return version.Order;
        }

        var marker = VersionIds.Of(Math.Max(version.Order, original) + Margin, salt: 0);
        var query = new VersionListQuery(version.Key, "", version.Key, marker, MaxNeighbors);
        var page = await metadata.ListVersionsAsync(bucket.BucketId, query, cancellationToken);
        var neighbors = page.Versions.Select(row => row.Version).Where(other => other.Key == version.Key).ToList();
        var newer = neighbors.FindLast(other => AddReplica.OriginalOrderOf(other) > original)?.Order ?? latest.Order;
        var older = neighbors.Find(other => other.Order < newer && AddReplica.OriginalOrderOf(other) < original)?.Order;
        if (version.Order < newer && (older is null || version.Order > older))
        {
            return version.Order;
        }

        // The middle leaves room for further versions on both sides.
        var ceiling = Math.Min(newer, Math.Max(version.Order, original) + Margin);
        return older is { } floor ? floor + ((ceiling - floor + 1) / 2) : newer - Margin;
    }
}
