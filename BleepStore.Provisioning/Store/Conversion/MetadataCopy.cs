using BleepStore.Common;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;
using BleepStore.Transfer.Migration;

namespace BleepStore.Provisioning.Store.Conversion;

/// <summary>The steps that both conversions use: from a standalone store to a cluster, and from a cluster to a standalone store.</summary>
internal static class MetadataCopy
{
    // The ownership ledgers of the tiers, and the boots that wrote to them.
    private const string TierProperties = "tiers/";
    private const int PageSize = 500;

    /// <summary>
    /// Copies all metadata into an empty store, and re-encrypts the secrets with <paramref name="targetKey"/>. The source must not be in
    /// use by a server. The copy includes the boot records (one per server start), which the search for unreferenced object data needs.
    /// Pass no keys if a key service protects the root key, which is then copied with the rows.
    /// </summary>
    public static async Task CopyAsync(
        IMetadataStore source, RootKey? sourceKey, IMetadataStore target, RootKey? targetKey, TimeProvider time, CancellationToken cancellationToken)
    {
        // Apply the queued asynchronous writes first. The server has acknowledged them to clients, but the rows copied below would not
        // include them.
        await WriteQueue.RecoverAsync(source, time, cancellationToken);
        var rows = new RowRestorer(target, time);
        await foreach (var row in SnapshotRows.ReadAsync(source, cancellationToken))
        {
            await rows.AddAsync(sourceKey is null || targetKey is null ? row : RowRewrapping.Rewrap(row, sourceKey, targetKey), cancellationToken);
        }

        await rows.FlushAsync(cancellationToken);
        var now = time.GetUtcNow();
        foreach (var boot in (await source.ListBootsAsync(node: 0, cancellationToken)).OrderBy(boot => boot.Boot))
        {
            await target.ExecuteAsync(new StartBoot { Time = now, Node = 0, RootHighestBoot = boot.Boot - 1 }, cancellationToken);
            if (boot.Swept)
            {
                await target.ExecuteAsync(new MarkBootSwept { Time = now, Node = 0, Boot = boot.Boot }, cancellationToken);
            }
            else
            {
                await (await NodeBoot.ReadAsync(source, boot.Node, boot.Boot, cancellationToken)).SaveAsync(target, now, cancellationToken);
            }
        }

        await CopyPropertyAsync(OwnershipLedger.Property);
        await CopyPropertyAsync(ReplicationProgress.RestoredProperty);
        for (string? after = null; await source.ListPropertiesAsync(TierProperties, after, PageSize, cancellationToken) is { IsEmpty: false } page;)
        {
            after = page[^1].Key;
            foreach (var property in page)
            {
                await CopyPropertyAsync(TierProperties + property.Key);
            }
        }

        async Task CopyPropertyAsync(string name)
        {
            var (value, present) = (await source.FindPropertyAsync(name, cancellationToken), await target.FindPropertyAsync(name, cancellationToken));
            await target.ExecuteAsync(new UpdateProperty { Time = now, Name = name, Expected = present, Value = value }, cancellationToken);
        }
    }

    /// <summary>
    /// Durably renames a closed database by appending <paramref name="suffix"/> to its name. If the new name is taken, also appends a
    /// number, such as <c>.2</c>.
    /// </summary>
    public static void MoveAside(string database, string suffix)
    {
        var target = database + suffix;
        for (var number = 2; File.Exists(target); number++)
        {
            target = $"{database}{suffix}.{number}";
        }

        foreach (var extension in ((string[])["", "-wal", "-shm"]).Where(extension => File.Exists(database + extension)))
        {
            DurableFile.Rename(database + extension, target + extension, overwrite: false);
        }

        DurableFile.SyncDirectory(Path.GetDirectoryName(database)!);
    }
}
