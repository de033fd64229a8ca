using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Transfer.Backups;

namespace BleepStore.Transfer.MetadataExportImport;

/// <summary>The ways in which a store's metadata reaches another database.</summary>
[Flags]
internal enum StoreMoves
{
    None = 0,
    Export = 1,
    Backup = 2,

    /// <summary>The conversion of a single node to a cluster, or back.</summary>
    Conversion = 4,
}

/// <summary>
/// Selects the store properties that move with the snapshot rows, and writes them to the new database. They are few, so they are held in
/// memory. <c>StoredRecordTests</c> gives the reason for each property that stays behind.
/// </summary>
internal static class CarriedProperties
{
    private const StoreMoves OnSameStorage = StoreMoves.Export | StoreMoves.Conversion;

    // A name that ends with a slash stands for all properties under it.
    private static readonly (string Name, StoreMoves Moves)[] Table =
    [
        (PoolRows.Map, OnSameStorage | StoreMoves.Backup),
        (PoolRows.RebalancingPaused, OnSameStorage),
        (PoolRows.GenerationsPrefix, OnSameStorage),
        (RemoteBucketOwners.Root, OnSameStorage | StoreMoves.Backup),
        (ReplicationQueue.ProgressRoot, OnSameStorage | StoreMoves.Backup),
        (BackupReceipt.Prefix, OnSameStorage),
        (ReplicationProgress.RestoredProperty, OnSameStorage),
        (ExpirationHold.Property, OnSameStorage),
        (EventHold.Property, StoreMoves.Conversion),
        (GatewayHold.Property, StoreMoves.Conversion),
        (KmsKeyLedger.Prefix, OnSameStorage),
        (PartialRestore.Property, OnSameStorage | StoreMoves.Backup),
        (OwnershipLedger.Property, StoreMoves.Conversion),
        ("tiers/", StoreMoves.Conversion),
    ];

    public static bool IsCarried(string name, StoreMoves move) =>
        Table.Any(entry =>
            entry.Moves.HasFlag(move)
            && (entry.Name.EndsWith('/') ? name.StartsWith(entry.Name, StringComparison.Ordinal) : name == entry.Name)
        );

    /// <summary>Returns true for a property that describes the disks of a pool.</summary>
    public static bool IsOfPool(string name) => name.StartsWith("pool/", StringComparison.Ordinal);

    public static async Task<SortedDictionary<string, string>> ReadAsync(
        IMetadataStore source,
        StoreMoves move,
        CancellationToken cancellationToken
    )
    {
        var properties = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, _) in Table.Where(entry => entry.Moves.HasFlag(move)))
        {
            if (name.EndsWith('/'))
            {
                await foreach (
                    var (suffix, value) in source.EnumeratePropertiesAsync(name, after: null, cancellationToken)
                )
                {
                    if ((name == ReplicationQueue.ProgressRoot ? FindPause(value) : value) is { } carried)
                    {
                        properties[name + suffix] = carried;
                    }
                }
            }
            else if (await source.FindPropertyAsync(name, cancellationToken) is { } value)
            {
                properties[name] = value;
            }
        }

        if (properties.ContainsKey(PartialRestore.Property))
        {
            properties[PartialRestore.Property] = await PartialRestore.FindProtectedAsync(source, cancellationToken)
                ?? PartialRestore.Adopted;
        }

        return properties;
    }

    /// <summary>Sets or deletes a property in a database that no server uses.</summary>
    public static async Task WriteAsync(
        IMetadataStore target,
        string name,
        string? value,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        if (
            name.StartsWith(ReplicationQueue.ProgressRoot, StringComparison.Ordinal)
            && ReplicationProgress.Parse(value) is { } pause
        )
        {
            var queue = ReplicationQueue.Parse(name[ReplicationQueue.ProgressRoot.Length..]);
            await PauseAsync(target, queue, pause, now, cancellationToken);
            return;
        }

        var stored = await target.FindPropertyAsync(name, cancellationToken);
        var command =
            name == PoolRows.Map && value is not null
                ? ReplaceMap(stored, PoolMap.Parse(value), now)
                : (MetadataCommand<bool>)
                    new UpdateProperty
                    {
                        Time = now,
                        Name = name,
                        Expected = stored,
                        Value = value,
                    };
        if (!await target.ExecuteAsync(command, cancellationToken))
        {
            throw new InvalidDataException(
                $"Another process changed the store property {name}. Stop all servers and try again."
            );
        }
    }

    // An import gives buckets new IDs. It can also omit the bucket, or merge into a database in which the destination has a state of its own.
    private static async Task PauseAsync(
        IMetadataStore target,
        ReplicationQueue exported,
        ReplicationProgress pause,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        if (await target.FindBucketAsync(pause.Bucket, cancellationToken) is { } bucket)
        {
            var queue = exported with { BucketId = bucket.BucketId };
            await target.ExecuteAsync(
                new UpdateReplicationProgress(pause.Bucket, queue, current => current ?? pause) { Time = now },
                cancellationToken
            );
        }
    }

    // The rest of a destination's state describes its queue, which stays behind. Without a home, the destination also waits for a claim.
    private static string? FindPause(string progress) =>
        ReplicationProgress.Parse(progress) is { IsPaused: true, IsRemoved: false } paused
            ? new ReplicationProgress(paused.Bucket, Home: "") { IsPaused = true }.Format()
            : null;

    // The new database has no shard index, so a new epoch makes the survey check every blob instead of relying on one.
    private static UpdatePoolMap ReplaceMap(string? stored, PoolMap map, DateTimeOffset now)
    {
        var next = map.NextEpoch();
        next = next with { Epoch = Math.Max(next.Epoch, stored is null ? 0 : PoolMap.Parse(stored).Epoch) };
        return new UpdatePoolMap
        {
            Time = now,
            Expected = stored,
            Value = next.ToString(),
            Epoch = next.Epoch,
            OpenDisks = [.. next.Disks.Where(entry => entry.IsOpen).Select(entry => entry.Id.ToString())],
        };
    }
}
