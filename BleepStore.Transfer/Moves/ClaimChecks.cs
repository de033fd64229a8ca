using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Tiering;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;
using BleepStore.Storage.Tiers;

namespace BleepStore.Transfer.Moves;

/// <summary>Looks for reasons why this store must not replace its original. It changes nothing.</summary>
internal sealed class ClaimChecks(
    IMetadataStore metadata,
    StorageOwnership ownership,
    StorageTiers tiers,
    TimeProvider time
)
{
    /// <summary>Returns the first reason, or null. Takes up to <see cref="OwnerWatch.Period"/> if storage at a provider has another owner.</summary>
    public async Task<string?> FindObstacleAsync(CancellationToken cancellationToken)
    {
        if (await FindPrimaryObstacleAsync(cancellationToken) is { } obstacle)
        {
            return obstacle;
        }

        await Task.WhenAll(tiers.All.Select(tier => tier.CheckAsync(cancellationToken)));
        if (
            tiers.All.FirstOrDefault(tier => tier is { IsOwned: false, IsHeldBack: false, IsLeftToOriginal: false }) is
            { } unusable
        )
        {
            return $"Tier {unusable.Name} cannot be claimed. {unusable.Problem}";
        }

        var watches = tiers
            .All.Where(tier => tier.IsHeldBack)
            .Select(tier => ((TierOwnership)tier.Guard).FindClaimObstacleAsync(cancellationToken))
            .Append(WatchPrimaryAsync(cancellationToken));
        var found = await Task.WhenAll(watches);

        // The original may have started during the watch.
        return found.OfType<string>().FirstOrDefault() ?? await FindPrimaryObstacleAsync(cancellationToken);
    }

    private async Task<string?> WatchPrimaryAsync(CancellationToken cancellationToken)
    {
        while (ownership.Watch is { IsUndecided: true, HasRunningOwner: false })
        {
            await Task.Delay(OwnerWatch.Interval, time, cancellationToken);
            await ownership.VerifyAsync(cancellationToken);
        }

        return ownership.Watch.HasRunningOwner
            ? "Another copy of the store has used the primary storage within five minutes. Stop it, and try again after that time."
            : null;
    }

    private async Task<string?> FindPrimaryObstacleAsync(CancellationToken cancellationToken)
    {
        await ownership.VerifyAsync(cancellationToken);
        if (ownership.Finding is { Kind: not MismatchKind.Unclaimed })
        {
            return $"{ownership.Mismatch} See docs/operate/disaster-recovery.md#resolve-an-ownership-mismatch.";
        }

        if (ownership.Clones.IsUnrecordedCopy)
        {
            return "The server failed to record its new place at startup. Make the metadata writable, and restart the server.";
        }

        return
            await CopyOrigin.FindAsync(metadata, cancellationToken) is { ClaimedBy: null, Directory: { } original }
            && MetadataFiles.IsLockedByAnother(original, Path.GetDirectoryName(ownership.Settings.Database.Path))
            ? $"A process is using {original}, where this store came from. Stop the original first."
            : null;
    }
}
