using BleepStore.Maintenance.Ownership;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;
using BleepStore.Storage.Sqlite;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Compression;

/// <summary>Says why a store cannot compress or expand data, or cannot do so now.</summary>
internal sealed class CompressionLimits(
    IObjectStorage storage,
    StorageOwnership ownership,
    FreeSpaceGuard freeSpace,
    PoolObjectStorage? pool = null
)
{
    public const string GatewayReason =
        "A gateway cannot compress data, because it would have to download each object from the provider and upload it again.";

    public const string SqliteReason =
        "The sqlite storage backend does not support compression. Use the local backend.";

    /// <summary>The least space above <c>storage.min_free</c> that compression leaves to clients.</summary>
    private const long MinMarginBytes = 256 << 20;

    /// <summary>
    /// Returns the space to leave to clients. It grows with the replaced blobs, so that compression takes less than half of the free space
    /// before their deletion returns it.
    /// </summary>
    public static long MarginOf(long replacedBytes) => Math.Max(MinMarginBytes, replacedBytes);

    /// <summary>Returns why compression cannot be turned on, or null.</summary>
    public string? FindObstacle() =>
        storage.Primary() switch
        {
            GatewayObjectStorage { Name: SqliteBlobProvider.BackendName } => SqliteReason,
            GatewayObjectStorage => GatewayReason,
            _ => null,
        };

    /// <summary>Returns why all work must wait, or null.</summary>
    public string? FindPause(bool compresses)
    {
        if (
            pool?.Status is { } status
            && (
                status.UnderReplicated.Blobs > status.Unreadable.Blobs
                || status.Disks.Any(disk => disk is { State: DiskState.Active, Status.IsOnline: false })
            )
        )
        {
            return "The pool is degraded. Run 'bleepstore disk list'.";
        }

        // Outdated metadata must not decide which data is released.
        return ownership.Mismatch ?? (compresses ? FindObstacle() : null);
    }

    /// <summary>Returns whether the running copies may write this much.</summary>
    /// <param name="growthBytes">The space that the rest of an expansion needs.</param>
    public bool HasSpace(long bytes, long growthBytes, long replacedBytes)
    {
        // A pool's total can be large while a disk that every upload needs is nearly full.
        if (pool?.Context.Layout.IsShortOfSpace(bytes + MinMarginBytes) == true)
        {
            return false;
        }

        var needed = Math.Max(bytes, growthBytes) + MarginOf(replacedBytes);
        return freeSpace.AvailableBytes is not { } available || available >= needed;
    }
}
