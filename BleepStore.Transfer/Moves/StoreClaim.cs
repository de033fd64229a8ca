using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Settings;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Maintenance.Tiering;
using BleepStore.Metadata;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Replication;

namespace BleepStore.Transfer.Moves;

/// <summary>
/// Makes this store replace its original: <c>storage claim --all</c> (ADR 24). Every check comes before the first change. Each step skips
/// what is already done, so an interrupted claim can be repeated.
/// </summary>
internal sealed partial class StoreClaim(
    IMetadataStore metadata,
    StorageOwnership ownership,
    StorageTiers tiers,
    ClaimChecks checks,
    ReplicationControl replication,
    HoldCondition hold,
    ExpirationHold expiration,
    HeldTargets events,
    BackupRunner backups,
    BackupOptions backupOptions,
    TargetOpener openTarget,
    TimeProvider time,
    ILogger<StoreClaim> logger,
    MetadataSnapshots? snapshots = null
)
{
    private const string Repeat = "Fix the cause, and run the command again to finish the claim.";

    /// <summary>Claims the store, or only reports what that would do.</summary>
    /// <param name="adoptsPartial">True to adopt the original's backups even after a partial restore.</param>
    /// <exception cref="ClaimException">The claim is unsafe, or a step has failed.</exception>
    public async Task<ClaimReport> RunAsync(bool isDryRun, bool adoptsPartial, CancellationToken cancellationToken)
    {
        // A stale replica would miss a destination that was just paused or added.
        using var consistency = ReadConsistency.RequireLatest();
        if (await checks.FindObstacleAsync(cancellationToken) is { } obstacle)
        {
            throw new ClaimException($"Nothing was claimed. {obstacle}");
        }

        var needsPrimary = ownership.Finding is not null;
        var heldTiers = tiers.All.Where(tier => tier.IsHeldBack).ToList();
        var destinations = await replication.ListHeldAsync(cancellationToken);
        var origin = await FindOriginAsync(cancellationToken);
        var salvaged = await PartialRestore.FindProtectedAsync(metadata, cancellationToken);
        PartialAdoption? partial = null;
        if (adoptsPartial && salvaged is not null)
        {
            origin ??= new CopyOrigin(CopyCause.Restored, []) { ClaimedAt = time.GetUtcNow() };
            origin = origin with { Snapshots = [.. origin.Snapshots, salvaged], ClaimedBy = null };
            partial = await ListPartialAsync(origin, salvaged, cancellationToken);
        }

        var holdsExpiration = await expiration.IsHoldingAsync(cancellationToken);
        await events.RefreshAsync(cancellationToken);
        var eventTargets = events.Names;
        if (!isDryRun)
        {
            await ClaimPrimaryAsync(needsPrimary, cancellationToken);
            await Task.WhenAll(heldTiers.Select(tier => ClaimTierAsync(tier, cancellationToken)));
            await ConfirmAsync(origin, cancellationToken);
            foreach (var (bucket, destination, _) in destinations)
            {
                await replication.TakeOverAsync(bucket, destination, cancellationToken);
            }

            await expiration.ReleaseAsync(cancellationToken);
            await events.ReleaseAllAsync(cancellationToken);
            await hold.UpdateAsync(cancellationToken);
            if (hold.FindProblem() is { } remaining)
            {
                throw new ClaimException($"The claim is incomplete. {remaining}");
            }

            Log.Claimed(logger, heldTiers.Count, destinations.Count);
        }

        var wasUnverified = await metadata
            .EnumerateProgressAsync(cancellationToken)
            .AnyAsync(entry => entry.Progress is { NeedsVerification: true, IsRemoved: false }, cancellationToken);
        var adoptions = new List<AdoptionPreview>();
        foreach (var target in origin is null ? [] : backupOptions.All)
        {
            adoptions.Add(await AdoptBackupsAsync(origin!, target, isDryRun, cancellationToken));
        }

        return new ClaimReport(
            isDryRun,
            needsPrimary,
            [.. heldTiers.Select(tier => tier.Name)],
            [.. destinations.Select(Describe)],
            AdoptsBackups: origin is not (null or { Cause: CopyCause.Restored, Snapshots: [] }),
            adoptions.FirstOrDefault()
        )
        {
            OtherBackups = adoptions.Count > 1 ? [.. adoptions.Skip(1)] : null,
            HasUnverifiedReplicas = destinations.Count > 0 || wasUnverified,
            ResumesExpiration = holdsExpiration,
            EventTargets = eventTargets.IsEmpty ? null : [.. eventTargets],
            LeavesTiers = tiers.All.Any(tier => tier.IsLeftToOriginal),
            LeavesBackups = salvaged is not null && partial is null,
            PartialAdoption = partial,
        };

        static ClaimedDestination Describe(HeldDestination held) =>
            new(held.Bucket.Name, held.Destination.Arn, Resumed: !held.IsPaused);
    }

    private static async Task ClaimTierAsync(StorageTier tier, CancellationToken cancellationToken)
    {
        try
        {
            if (await ((TierOwnership)tier.Guard).ClaimAsync(acceptsEmpty: false, cancellationToken) is { } problem)
            {
                throw new ClaimException($"Failed to claim tier {tier.Name}. {problem}");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ClaimException($"Failed to claim tier {tier.Name}. {e.Message} {Repeat}", e);
        }

        await tier.CheckAsync(cancellationToken);
    }

    private async Task<CopyOrigin?> FindOriginAsync(CancellationToken cancellationToken)
    {
        var origin = await CopyOrigin.FindAsync(metadata, cancellationToken);
        if (origin is not null && origin.ClaimedBy != ownership.Clones.Home.Value)
        {
            origin = origin with { ClaimedAt = time.GetUtcNow() };
        }

        // Release 0.4.0 recorded no snapshots for a copy. Its receipts are the original's until its own first backup.
        return origin is { Cause: CopyCause.Unknown, ClaimedBy: null }
            ? origin with
            {
                Snapshots = await BackupReceipt.ListSnapshotsAsync(metadata, cancellationToken),
            }
            : origin;
    }

    private async Task ClaimPrimaryAsync(bool isNeeded, CancellationToken cancellationToken)
    {
        if (!isNeeded)
        {
            return;
        }

        if (!await ownership.ClaimAsync(cancellationToken))
        {
            throw new ClaimException($"Failed to claim the storage. {ownership.Mismatch}");
        }

        // Only the owner may write snapshots and the log, so the metadata has no copy on the disks yet.
        await (snapshots?.UpdateAsync(cancellationToken) ?? Task.CompletedTask);
    }

    // The origin can be derived from the mark, so it is saved before the mark is removed.
    private async Task ConfirmAsync(CopyOrigin? origin, CancellationToken cancellationToken)
    {
        if (origin is not null)
        {
            var claimed = origin with { ClaimedBy = ownership.Clones.Home.Value };
            await claimed.SaveAsync(metadata, time.GetUtcNow(), cancellationToken);
        }

        await ownership.Clones.ConfirmAsync(cancellationToken);
    }

    // The backups may hold the only copy of what the restore lacked, so nothing is adopted without a list of them.
    private async Task<PartialAdoption> ListPartialAsync(
        CopyOrigin origin,
        string salvaged,
        CancellationToken cancellationToken
    )
    {
        var folders = await BackupReceipt.ListFoldersAsync(metadata, cancellationToken);
        BackupTargetException? failure = null;
        foreach (var name in backupOptions.All.Select(entry => entry.Target!).Concat(folders))
        {
            try
            {
                await using var target = openTarget(name);
                var repository = new BackupRepository(target);
                if (await PartialAdoption.IsTargetOfAsync(repository, salvaged, cancellationToken))
                {
                    var own = (await backups.FindLatestAsync(target, cancellationToken))?.Timeline;
                    var preview = await new TimelineAdoption(repository, metadata, origin).PreviewAsync(
                        own,
                        keep: 0,
                        cancellationToken
                    );
                    return await PartialAdoption.ListAsync(repository, salvaged, preview.Adopted, cancellationToken);
                }
            }
            catch (BackupTargetException e)
            {
                // The snapshot may be in another target.
                failure ??= e;
            }
        }

        if (failure is not null)
        {
            throw new ClaimException(
                $"Nothing was claimed. Failed to list the backups to adopt. {failure.Message}",
                failure
            );
        }

        throw new ClaimException(
            $"Nothing was claimed. This store was restored from snapshot {salvaged}, which is in no target that it knows. "
                + "Set backup.target to the original's target, and check that it is mounted."
        );
    }

    private async Task<AdoptionPreview> AdoptBackupsAsync(
        CopyOrigin origin,
        BackupOptions settings,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        var name = settings.Target!;
        try
        {
            await using var target = openTarget(name);
            var own = (await backups.FindLatestAsync(target, cancellationToken))?.Timeline;
            var repository = new BackupRepository(target);
            var adoption = new TimelineAdoption(repository, metadata, origin);
            if (!isDryRun && own is not null)
            {
                await adoption.RecordAsync(own, cancellationToken);
                await UnclaimedCopies.RemoveAsync(repository, own, cancellationToken);
            }

            var preview = await adoption.PreviewAsync(own, settings.Keep, cancellationToken);
            return preview with { WasAdopted = origin.ClaimedBy == ownership.Clones.Home.Value };
        }
        catch (BackupTargetException e)
        {
            // The next backup to the target adopts the snapshots too.
            return new AdoptionPreview(name, settings.Keep, Adopted: [], Expiring: []) { Error = e.Message };
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            8042,
            LogLevel.Information,
            "Claimed the store, including {Tiers} tiers and {Destinations} replication destinations"
        )]
        public static partial void Claimed(ILogger logger, int tiers, int destinations);
    }
}
