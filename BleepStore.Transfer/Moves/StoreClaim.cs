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
/// Makes this store replace its original: <c>storage claim --all</c> (ADR 66). Every check comes before the first change. Each step skips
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
    BackupRunner backups,
    BackupOptions backupOptions,
    Func<IBackupTarget> openTarget,
    TimeProvider time,
    ILogger<StoreClaim> logger,
    MetadataSnapshots? snapshots = null
)
{
    private const string Repeat = "Fix the cause, and run the command again to finish the claim.";

    /// <summary>Claims the store, or only reports what that would do.</summary>
    /// <exception cref="ClaimException">The claim is unsafe, or a step has failed.</exception>
    public async Task<ClaimReport> RunAsync(bool isDryRun, CancellationToken cancellationToken)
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
        var holdsExpiration = await expiration.IsHoldingAsync(cancellationToken);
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
        return new ClaimReport(
            isDryRun,
            needsPrimary,
            [.. heldTiers.Select(tier => tier.Name)],
            [.. destinations.Select(Describe)],
            AdoptsBackups: origin is not (null or { Cause: CopyCause.Restored, Snapshots: [] }),
            await AdoptBackupsAsync(origin, isDryRun, cancellationToken)
        )
        {
            HasUnverifiedReplicas = destinations.Count > 0 || wasUnverified,
            ResumesExpiration = holdsExpiration,
            LeavesTiers = tiers.All.Any(tier => tier.IsLeftToOriginal),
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

    private async Task<AdoptionPreview?> AdoptBackupsAsync(
        CopyOrigin? origin,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        if (origin is null || backupOptions.Target is not { } name)
        {
            return null;
        }

        try
        {
            await using var target = openTarget();
            var own = (await backups.FindLatestAsync(target, cancellationToken))?.Timeline;
            var adoption = new TimelineAdoption(new BackupRepository(target), metadata, origin);
            if (!isDryRun && own is not null)
            {
                await adoption.RecordAsync(own, cancellationToken);
            }

            var preview = await adoption.PreviewAsync(own, backupOptions.Keep, cancellationToken);
            return preview with { WasAdopted = origin.ClaimedBy == ownership.Clones.Home.Value };
        }
        catch (BackupTargetException e)
        {
            // The next backup to the target adopts the snapshots too.
            return new AdoptionPreview(name, backupOptions.Keep, Adopted: [], Expiring: []) { Error = e.Message };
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
