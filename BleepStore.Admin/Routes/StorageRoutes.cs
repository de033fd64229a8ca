using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Configuration;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Maintenance.Tiering;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Moves;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>
/// Routes for storage ownership and orphans. <c>/admin/storage</c> shows or changes which metadata database owns the storage backend. Only
/// the owner may delete blobs (stored object data). <c>/admin/orphans</c> lists or deletes orphans, which are blobs that the metadata does
/// not reference.
/// </summary>
internal sealed class StorageRoutes(
    StorageOwnership ownership,
    OrphanScanner scanner,
    IObjectStorage storage,
    BleepStoreOptions options,
    OpenedStore store,
    TierSweeper tierSweeper,
    HoldCondition hold,
    StoreClaim claim,
    ExpirationHold expiration,
    PoolObjectStorage? pool = null,
    MetadataSnapshots? snapshots = null
) : IAdminRoutes
{
    private static readonly AdminParameter Tier = Text("tier", "Act on this tier instead of the primary storage.");

    public static readonly AdminRoute<OwnershipView> GetOwnership = new(
        "GET /admin/storage",
        "Check whether the server's database owns the storage."
    );

    public static readonly AdminRoute<OwnershipView> ClaimStorage = new(
        "POST /admin/storage/claim",
        "Make the server's database the owner of the storage."
    )
    {
        Query = [Flag("force", "Claim a tier even if its location is empty."), Tier],
    };

    public static readonly AdminRoute<ClaimReport> ClaimStore = new(
        "POST /admin/storage/claim-all",
        "Make a moved or restored store replace its original."
    )
    {
        Query = [DryRun, Flag("adopt_backups", "Adopt the earlier backups even after a partial restore.")],
    };

    public static readonly AdminRoute<OwnershipView> ResumeExpiration = new(
        "POST /admin/storage/resume-expiration",
        "End the lifecycle hold of a restored store."
    );

    public static readonly AdminRoute<OrphanLine> ListOrphans = new(
        "GET /admin/orphans",
        "List the blobs that the metadata does not reference."
    )
    {
        Query = [Tier],
        IsStream = true,
        LastLineType = typeof(OrphanSummary),
    };

    public static readonly AdminRoute<OrphanLine> PurgeOrphans = new(
        "DELETE /admin/orphans",
        "Delete the blobs that the metadata does not reference."
    )
    {
        Query = [DryRun, Flag("include_foreign", "Also delete orphans of unknown origin."), Tier],
        IsStream = true,
        LastLineType = typeof(OrphanSummary),
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetOwnership, ShowAsync),
            new(ClaimStorage, ClaimAsync),
            new(ClaimStore, ClaimAllAsync),
            new(ResumeExpiration, ResumeExpirationAsync),
            new(ListOrphans, (request, _) =>
                ValueTask.FromResult(Scan(FindTier(request), includeForeign: true, delete: false))
            ),
            new(PurgeOrphans, PurgeAsync),
        ];

    private static bool ParseFlag(AdminRequest request, string name) =>
        request.Query(name) switch
        {
            null or "false" => false,
            "true" => true,
            _ => throw new AdminException(AdminResponse.BadRequest($"{name} must be true or false.")),
        };

    private StorageTier? FindTier(AdminRequest request) =>
        request.Query("tier") is not { } name
            ? null
            : store.Tiers.Find(name)
                ?? throw new AdminException(
                    AdminResponse.BadRequest("The storage.tiers setting has no tier with that name.")
                );

    private async ValueTask<AdminResponse> ShowAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        await ownership.VerifyAsync(cancellationToken);
        var kept = store.Protection is { } protection ? (await protection.InspectAsync(cancellationToken)).Kept : [];
        await Task.WhenAll(store.Tiers.All.Select(tier => tier.CheckAsync(cancellationToken)));
        await hold.UpdateAsync(cancellationToken);
        return AdminResponse.Ok(
            OwnershipView.Of(options, ownership, kept) with
            {
                HeldBack = hold.FindNotice()?.ToString(),
                Tiers = store.Tiers.IsEmpty ? null : [.. store.Tiers.All.Select(TierOwnershipView.Of)],
            }
        );
    }

    private async ValueTask<AdminResponse> ClaimAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (FindTier(request)?.Guard is TierOwnership tier)
        {
            return await tier.ClaimAsync(acceptsEmpty: ParseFlag(request, "force"), cancellationToken) is { } problem
                ? AdminResponse.Conflict($"Failed to claim the tier. {problem}")
                : await ShowAsync(request, cancellationToken);
        }

        // Check the storage's health first, because an unmounted disk looks like storage that this database does not own. A claim would
        // then write a new ownership token to the empty mount point, and the token on the real disk would become invalid.
        await storage.CheckHealthAsync(cancellationToken);
        if (!await ownership.ClaimAsync(cancellationToken))
        {
            return AdminResponse.Conflict($"Failed to claim the storage. {ownership.Mismatch}");
        }

        // Only the owner may write snapshots and the log, so the metadata has no copy on the disks yet.
        await (snapshots?.UpdateAsync(cancellationToken) ?? Task.CompletedTask);
        return await ShowAsync(request, cancellationToken);
    }

    private async ValueTask<AdminResponse> ClaimAllAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var isDryRun = ParseFlag(request, "dry_run");
        var adoptsPartial = ParseFlag(request, "adopt_backups");

        // An unmounted disk must not receive a token.
        await storage.CheckHealthAsync(cancellationToken);
        try
        {
            return AdminResponse.Ok(await claim.RunAsync(isDryRun, adoptsPartial, cancellationToken));
        }
        catch (ClaimException e)
        {
            return AdminResponse.Conflict(e.Message);
        }
    }

    private async ValueTask<AdminResponse> ResumeExpirationAsync(
        AdminRequest request,
        CancellationToken cancellationToken
    )
    {
        await expiration.ReleaseAsync(cancellationToken);
        return await ShowAsync(request, cancellationToken);
    }

    private async ValueTask<AdminResponse> PurgeAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var includeForeign = ParseFlag(request, "include_foreign");
        var isDryRun = ParseFlag(request, "dry_run");
        if (FindTier(request) is { } tier)
        {
            await tier.CheckAsync(cancellationToken);
            return tier.IsOwned
                ? Scan(tier, includeForeign, delete: !isDryRun)
                : AdminResponse.Conflict($"Cannot purge orphans. {tier.Problem}");
        }

        return !ownership.IsTracked
                ? AdminResponse.Conflict(
                    "Cannot purge orphans: an in-memory store cannot prove that it owns the storage."
                )
            : !await ownership.VerifyAsync(cancellationToken)
                ? AdminResponse.Conflict($"Cannot purge orphans. {ownership.Mismatch}")
            : Scan(tier: null, includeForeign, delete: !isDryRun);
    }

    private AdminResponse Scan(StorageTier? tier, bool includeForeign, bool delete) =>
        tier is null
        && pool?.Status.Disks.FirstOrDefault(disk =>
            disk.State is DiskState.Active or DiskState.Failed && !disk.Status.IsOnline
        )
            is { } offline
            ? AdminResponse.Conflict(
                $"Cannot search for orphans while disk {offline.Id} is offline. Bring the disk back online, replace it, or drain it."
            )
            : AdminResponse.Lines(token => ScanAsync(tier, includeForeign, delete, token));

    // The summary is the last line. If it is missing, the client knows that the scan was interrupted.
    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ScanAsync(
        StorageTier? tier,
        bool includeForeign,
        bool delete,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var count = 0L;
        var bytes = 0L;
        var skipped = 0L;
        var scan = tier is null
            ? scanner.ScanAsync(static _ => true, cancellationToken)
            : tierSweeper.ScanAsync(tier, static _ => true, cancellationToken);
        await foreach (var orphans in scan)
        {
            skipped += orphans.RemoveAll(orphan => orphan.Writer is null && !includeForeign);
            if (delete && orphans.Count > 0 && !await ownership.VerifyAsync(cancellationToken))
            {
                yield break;
            }

            if (delete && orphans.Count > 0 && tier is not null)
            {
                await tier.VerifyOwnershipAsync(cancellationToken);
            }

            foreach (var (blob, writer) in orphans)
            {
                if (delete)
                {
                    await storage.DeleteAsync(blob, cancellationToken);
                }

                count++;
                bytes += blob.Length;
                var state =
                    delete ? "deleted"
                    : writer is null ? "foreign"
                    : "quarantined";
                var expires = delete ? null : writer?.QuarantinedAt + options.Deletion.Quarantine;
                yield return JsonSerializer.SerializeToUtf8Bytes(
                    new OrphanLine("orphan", blob.Id.ToString(), blob.Length, state, expires),
                    OrphanJson.Default.OrphanLine
                );
            }
        }

        yield return JsonSerializer.SerializeToUtf8Bytes(
            new OrphanSummary("summary", count, bytes, delete ? count : 0, skipped),
            OrphanJson.Default.OrphanSummary
        );
    }
}

/// <summary>The response of <c>/admin/storage</c>.</summary>
internal sealed record OwnershipView(string Metadata, string Storage, bool Owned, string? Mismatch)
{
    /// <summary>Describes the snapshots and logs that a claim has set aside, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? KeptMetadata { get; init; }

    /// <summary>Describes what waits for a claim, if anything does.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HeldBack { get; init; }

    /// <summary>Null if the server has no tiers.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TierOwnershipView[]? Tiers { get; init; }

    public static OwnershipView Of(BleepStoreOptions options, StorageOwnership ownership, string[] kept) =>
        new(options.Metadata.Location, options.Storage.Location, ownership.Mismatch is null, ownership.Mismatch)
        {
            KeptMetadata = kept.Length > 0 ? Maintenance.Snapshots.KeptMetadata.Describe(kept) : null,
        };
}

/// <summary>A tier in the response of <c>/admin/storage</c>.</summary>
internal sealed record TierOwnershipView(string Name, string Location, bool Owned, string? Problem)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    public static TierOwnershipView Of(StorageTier tier) =>
        new(tier.Name, tier.Location, tier.IsOwned, tier.Problem) { Warning = (tier.Guard as TierOwnership)?.Warning };
}

/// <summary>One blob in an <c>/admin/orphans</c> response.</summary>
internal sealed record OrphanLine(string Type, string Blob, long Bytes, string State, DateTimeOffset? DeleteAfter);

/// <summary>The last line of an <c>/admin/orphans</c> response.</summary>
internal sealed record OrphanSummary(string Type, long Orphans, long Bytes, long Deleted, long ForeignSkipped);

/// <summary>Serializes each <c>/admin/orphans</c> document on a single line.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(OrphanLine))]
[JsonSerializable(typeof(OrphanSummary))]
internal sealed partial class OrphanJson : JsonSerializerContext;
