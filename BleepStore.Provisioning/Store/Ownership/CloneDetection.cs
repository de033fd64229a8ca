using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.S3.Rules.Clones;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.MetadataExportImport;
using BleepStore.Transfer.Replication;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// The startup step that gives the <see cref="CloneGuard"/> its evidence, and withdraws a copy's rights to tiers, gateway storage and events.
/// </summary>
/// <param name="holdsCluster">True for a database cluster, which may have been converted from a Raft cluster.</param>
/// <param name="place">Null unless the server is a node of a Raft cluster.</param>
internal sealed class CloneDetection(
    IMetadataStore metadata,
    StorageOwnership ownership,
    bool holdsCluster,
    RaftPlace? place,
    TimeProvider time
)
{
    // The origin is one row, and a store can be copied any number of times.
    private const int MaxKnownSnapshots = 64;

    private bool HasOtherPath =>
        ownership.Marker?.Database.Path is { } written
        && ownership.Settings.Database.Path is { } opened
        && !PathCase.IsSame(written, opened);

    /// <summary>Call it before the ownership token is renewed, and before declarations are applied or tiers are checked.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await ownership.Clones.RecordStartAsync(
                previous => IsCopyAsync(previous, cancellationToken),
                async previous =>
                {
                    await RecordOriginAsync(previous, cancellationToken);
                    await WithdrawRightsAsync(previous, cancellationToken);
                },
                cancellationToken
            );
            if (ownership.Settings.Database.Path is { } path)
            {
                await StoreHome.RecordPlaceAsync(
                    metadata,
                    ownership.Clones.Home,
                    path,
                    time.GetUtcNow(),
                    cancellationToken
                );
            }

            if (place is not null)
            {
                await place.RecordStartAsync(() => MarkCopiedClusterAsync(cancellationToken), cancellationToken);
            }
        }
        catch (IOException e) when (e is MetadataFullException || !metadata.IsShared)
        {
            // The server must start so that its disks can be repaired. A copy changes nothing outside the store until a later start.
        }
    }

    private async ValueTask<bool> IsCopyAsync(string? previous, CancellationToken cancellationToken)
    {
        if (previous is not null)
        {
            return !holdsCluster || previous != StoreHome.Of(DatabaseConversion.Raft).Value;
        }

        // New and imported databases have no recorded home, and neither have those of release 0.3.0 and earlier.
        var homes = await metadata
            .EnumerateProgressAsync(cancellationToken)
            .Where(entry => entry.Progress is { IsRemoved: false, Home: not "" })
            .Select(entry => entry.Progress.Home)
            .ToHashSetAsync(StringComparer.Ordinal, cancellationToken);
        if (homes.Count > 0)
        {
            return !homes.Contains(ownership.Clones.Home.Value);
        }

        return HasOtherPath || await IsImportedAsync(cancellationToken);
    }

    private async Task<bool> IsImportedAsync(CancellationToken cancellationToken) =>
        ImportState.Parse(await metadata.FindPropertyAsync(UpdateImportState.Property, cancellationToken)).Baseline
            is not null;

    private async Task RecordOriginAsync(string? previous, CancellationToken cancellationToken)
    {
        var earlier = await CopyOrigin.FindAsync(metadata, cancellationToken);
        var receipts = await BackupReceipt.ListSnapshotsAsync(metadata, cancellationToken);
        var snapshots = receipts
            .Union(earlier?.Snapshots ?? [], StringComparer.Ordinal)
            .OrderDescending(StringComparer.Ordinal);
        var cause = await FindCauseAsync(previous, cancellationToken);
        var origin = new CopyOrigin(cause, [.. snapshots.Take(MaxKnownSnapshots)])
        {
            Home = previous,
            CopyId = previous is null ? null : await ownership.Clones.FindCopyIdAsync(previous, cancellationToken),
            Directory = Path.GetDirectoryName(ownership.Marker?.Database.Path),
            Sequence = (await metadata.ReadActivityAsync(cancellationToken)).LatestSequence,
        };
        await origin.SaveAsync(metadata, time.GetUtcNow(), cancellationToken);
    }

    private async Task<CopyCause> FindCauseAsync(string? previous, CancellationToken cancellationToken)
    {
        if (previous is null && await IsImportedAsync(cancellationToken))
        {
            return CopyCause.Imported;
        }

        return ownership.Settings.Database.Path is { } path && StoreHome.IsRecovered(path)
            ? CopyCause.Rebuilt
            : CopyCause.Moved;
    }

    // An owner file tells an external database from its copies. But a data directory that was copied to another host has valid tokens, and
    // cannot see the original. A directory that was only renamed, or rebuilt from the pool's disks, keeps everything.
    private async ValueTask WithdrawRightsAsync(string? previous, CancellationToken cancellationToken)
    {
        // Without a recorded home, only another path reveals a copy. A restored store has none either, but has created its own tokens.
        var isElsewhere = previous is not null || HasOtherPath;
        var path = ownership.Settings.Database.Path;
        if (isElsewhere && path is not null)
        {
            if (await StoreHome.IsSuccessorAsync(metadata, previous ?? "", path, cancellationToken))
            {
                return;
            }

            await ForgetTierTokensAsync(cancellationToken);
            await ownership.HoldGatewayAsync(cancellationToken);
        }

        if (isElsewhere || await IsImportedAsync(cancellationToken))
        {
            await EventHold.BeginAsync(metadata, time.GetUtcNow(), cancellationToken);
        }
    }

    private Task MarkCopiedClusterAsync(CancellationToken cancellationToken) =>
        ownership.Clones.MarkCopyAsync(
            async () =>
            {
                await RecordOriginAsync(ownership.Clones.Home.Value, cancellationToken);

                // The destinations would not pause by themselves, because the copy has the original's home. This works even if the metadata is full.
                await foreach (var (queue, progress) in metadata.EnumerateProgressAsync(cancellationToken))
                {
                    var pause = new UpdateReplicationProgress(progress.Bucket, queue, current =>
                        current is null ? null : current with { Home = "" }
                    )
                    {
                        Time = time.GetUtcNow(),
                    };
                    await metadata.ExecuteAsync(pause, cancellationToken);
                }

                await ForgetTierTokensAsync(cancellationToken);
                await EventHold.BeginAsync(metadata, time.GetUtcNow(), cancellationToken);
            },
            cancellationToken
        );

    private async Task ForgetTierTokensAsync(CancellationToken cancellationToken)
    {
        await foreach (
            var (name, value) in metadata.EnumeratePropertiesAsync(
                OwnershipLedger.TierRoot,
                after: null,
                cancellationToken
            )
        )
        {
            if (name.EndsWith("/" + OwnershipLedger.Property, StringComparison.Ordinal))
            {
                var removal = new UpdateProperty
                {
                    Time = time.GetUtcNow(),
                    Name = OwnershipLedger.TierRoot + name,
                    Expected = value,
                    Value = null,
                };
                await metadata.ExecuteAsync(removal, cancellationToken);
            }
        }
    }
}
