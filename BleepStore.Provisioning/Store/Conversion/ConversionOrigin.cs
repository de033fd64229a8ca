using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Backups;

namespace BleepStore.Provisioning.Store.Conversion;

/// <summary>Records a conversion as a claimed move, so that the converted store's backups continue those of its predecessor.</summary>
internal static class ConversionOrigin
{
    // The origin is one row.
    private const int MaxEntries = 64;

    /// <summary>Describes the database that is being converted. Returns null if it is an unclaimed copy, or has never been started.</summary>
    /// <param name="home">The home in which that database is now.</param>
    /// <param name="databasePath">Its file, or null for a cluster.</param>
    public static async Task<CopyOrigin?> FindAsync(
        IMetadataStore source,
        ReplicationHome home,
        string? databasePath,
        CancellationToken cancellationToken
    )
    {
        var clones = new CloneGuard(source, home, static () => null, TimeProvider.System);
        var isAtHome = await CloneGuard.FindRecordedHomeAsync(source, cancellationToken) == home.Value;
        if (!isAtHome || !await clones.IsOriginalAsync(cancellationToken))
        {
            return null;
        }

        var bases = new List<ulong>();
        var boots = await source.ListBootsAsync(StoreOpener.Node, cancellationToken);
        foreach (var boot in boots.Select(boot => boot.Boot).OrderDescending().Take(MaxEntries))
        {
            bases.Add(await Timelines.ReadBootBaseAsync(source, boot, cancellationToken));
        }

        var earlier = await CopyOrigin.FindAsync(source, cancellationToken);
        var snapshots = (await BackupReceipt.ListSnapshotsAsync(source, cancellationToken))
            .Union(earlier?.ClaimedBy == home.Value ? earlier.Snapshots : [], StringComparer.Ordinal)
            .OrderDescending(StringComparer.Ordinal);
        return new CopyOrigin(CopyCause.Moved, [.. snapshots.Take(MaxEntries)])
        {
            Home = home.Value,
            CopyId = await clones.FindCopyIdAsync(cancellationToken),
            Directory = Path.GetDirectoryName(databasePath),
            Sequence = (await source.ReadActivityAsync(cancellationToken)).LatestSequence,
            BootBases = [.. bases],
        };
    }

    /// <summary>Stores the origin in the converted database.</summary>
    public static Task ClaimAsync(
        CopyOrigin origin,
        IMetadataStore target,
        ReplicationHome home,
        DateTimeOffset now,
        CancellationToken cancellationToken
    ) => (origin with { ClaimedBy = home.Value, ClaimedAt = now }).SaveAsync(target, now, cancellationToken);
}
