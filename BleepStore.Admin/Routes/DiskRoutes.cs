using BleepStore.Admin.Disks;
using BleepStore.Cluster;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Storage.Pool.Status;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>
/// Routes under <c>/admin/disks</c> that list and change the disks that store object data. A request names the disk in its body, not in the
/// URL, because the name can be a directory path.
/// </summary>
internal sealed class DiskRoutes(OpenedStore store, BleepStoreOptions options, DiskReporter reporter) : IAdminRoutes
{
    private const int MaxPathLength = 4096;

    public static readonly AdminRoute<DisksView> ListDisks = new(
        "GET /admin/disks",
        "List the disks, with the redundancy and the repair queue."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Flag("verify", "First test the disks and compare them with the metadata.")],
    };

    public static readonly AdminRoute<AddDiskRequest, DiskView> AddDisk = new(
        "POST /admin/disks",
        "Add an empty directory on this server as a disk."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["path"],
        Statuses = [StatusCodes.Status200OK, StatusCodes.Status201Created],
    };

    public static readonly AdminRoute<MoveRequest, DiskView> ReplaceDisk = new(
        "POST /admin/disks/replace",
        "Replace an offline disk with an empty drive at the same path."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["disk"],
    };

    public static readonly AdminRoute<MoveRequest, DiskView> DrainDisk = new(
        "POST /admin/disks/drain",
        "Start moving all shards off a disk."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["disk"],
    };

    public static readonly AdminRoute<DiskRequest, DiskView> ActivateDisk = new(
        "POST /admin/disks/activate",
        "Cancel a drain, or use a drained disk again."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["disk"],
    };

    public static readonly AdminRoute<DiskRequest, DiskView> FailDisk = new(
        "POST /admin/disks/fail",
        "Rebuild an offline disk's shards without waiting for it."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["disk"],
    };

    public static readonly AdminRoute<CodeRequest, PlanResponse> SetErasureCode = new(
        "POST /admin/disks/code",
        "Change the erasure code."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["code"],
    };

    public static readonly AdminRoute<RebalanceStatus> GetRebalancing = new(
        "GET /admin/disks/rebalancing",
        "Get the state of rebalancing."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<RebalanceStatus> PauseRebalancing = new(
        "POST /admin/disks/rebalancing/pause",
        "Pause rebalancing."
    )
    {
        Role = ServerRole.Administrator,
    };

    public static readonly AdminRoute<RebalanceStatus> ResumeRebalancing = new(
        "POST /admin/disks/rebalancing/resume",
        "Resume rebalancing."
    )
    {
        Role = ServerRole.Administrator,
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(ListDisks, async (request, token) =>
                AdminResponse.Ok(
                    await (request.Flag("verify") ? reporter.VerifyAsync(token) : reporter.ReadAsync(token))
                )
            ),
            WithPool(AddDisk, AddAsync),
            WithPool(ReplaceDisk, ReplaceAsync),
            WithPool(DrainDisk, DrainAsync),
            WithPool(ActivateDisk, (request, token) => SetStateAsync(request, store.Pool!.Admin.ActivateAsync, token)),
            WithPool(FailDisk, (request, token) => SetStateAsync(request, store.Pool!.Admin.FailAsync, token)),
            WithPool(SetErasureCode, SetCodeAsync),
            WithPool(GetRebalancing, (_, token) => ReadRebalancingAsync(token)),
            WithPool(PauseRebalancing, (_, token) => PauseAsync(isPaused: true, token)),
            WithPool(ResumeRebalancing, (_, token) => PauseAsync(isPaused: false, token)),
        ];

    private string? LocalNode => options.Cluster?.Self.Id;

    /// <summary>
    /// Checks whether the path belongs to an offline disk of another node on this host. Returns the ID of that node, or null. An online
    /// disk needs no such check, because its lock file keeps other nodes from using the directory.
    /// </summary>
    internal static string? FindOwnerOnThisHost(ClusterSettings cluster, PoolStatus status, string path) =>
        cluster
            .Others.Where(peer => peer.Host == cluster.Self.Host)
            .Select(peer => peer.Id)
            .FirstOrDefault(node =>
                status.Disks.Any(disk =>
                    disk is { State: DiskState.Active or DiskState.Failed, Status.IsOnline: false }
                    && (disk.Status.Node, disk.Status.Path) == (node, path)
                )
            );

    private BoundRoute WithPool(AdminRoute route, AdminHandler handler) =>
        new(route, async (request, cancellationToken) =>
        {
            try
            {
                return store.Pool is not null
                    ? await handler(request, cancellationToken)
                    : AdminResponse.Conflict(
                        $"This store has no disk pool: its object data is in {options.Storage.Location}. "
                            + (
                                options.Storage.Backend == StorageBackend.Local
                                    ? "To use several disks, list that directory and the additional directories in storage.disks. Then restart the server. "
                                        + "See docs/deploy/disks.md."
                                    : "A disk pool requires storage.backend: local. To create a new store with a disk pool, "
                                        + "run 'bleepstore serve /mnt/d1 /mnt/d2 …' or list the directories in storage.disks. See docs/deploy/disks.md."
                            )
                    );
            }
            catch (PoolChangeException e)
            {
                return AdminResponse.Conflict(e.Message);
            }
        });

    private async ValueTask<AdminResponse> AddAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<AddDiskRequest>(cancellationToken);
        var path = body.Path;
        if (path.Length > MaxPathLength || path.Any(char.IsControl) || !Path.IsPathFullyQualified(path))
        {
            return AdminResponse.BadRequest(
                "path must be the absolute path of an empty directory on this server, such as /mnt/d7."
            );
        }

        if (
            options.Cluster is { } cluster
            && FindOwnerOnThisHost(cluster, store.Pool!.Status, DiskDiscovery.Normalize(path)) is { } owner
        )
        {
            return AdminResponse.Conflict(
                $"{path} is the directory of an offline disk of node {owner}, which runs on the same host. "
                    + $"To use a new drive there, run 'bleepstore disk replace' with the --url of node {owner}."
            );
        }

        var disk = await UseAsync(path, isReplacement: false, body, cancellationToken);
        return body.DryRun ? AdminResponse.Ok(disk) : AdminResponse.Created(disk);
    }

    private async ValueTask<AdminResponse> ReplaceAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<MoveRequest>(cancellationToken);
        var name = body.Disk;

        // Probe the disks now. If the drive was swapped within the last second, the old disk may still be reported as online.
        await store.Disks!.RefreshAsync(testsWrites: false, cancellationToken);
        var disks = (await reporter.ReadAsync(cancellationToken)).Disks;

        // The name may be the ID of a disk that was already replaced. That ID disappears from the disk list once the shards have been
        // rebuilt. Use the path of the replacement disk as the name instead.
        name = store
            .Disks.Disks.FirstOrDefault(disk =>
                DiskId.TryParse(name, out var id) && !id.IsNone && disk.Status.Replaces == id
            )
            ?.Status.Path
            ?? name;

        // Several nodes often have disks with the same path. Prefer the disk on this node, because this request can replace only a local
        // disk.
        var local = Array.FindAll(disks, disk =>
            disk.Node == LocalNode && disk.Path == Path.TrimEndingDirectorySeparator(name)
        );
        var old = DiskNames.Resolve(local.Length > 0 ? local : disks, name);
        if (old.Node != LocalNode)
        {
            return AdminResponse.Conflict(
                $"{old.Location} is on another node. Send this request to the admin API of node {old.Node}."
            );
        }

        if (!old.Online && Array.Find(disks, disk => disk.Online && disk.Location == old.Location) is { } occupant)
        {
            return AdminResponse.Conflict(
                $"{old.Path} now holds disk {occupant.Id}, so the paths of the disks have changed. "
                    + "Run 'bleepstore disk replace' with the path at which the new drive is mounted."
            );
        }

        if (FindReplacement(old.Path) is { } replacement)
        {
            var warning =
                $"Disk {replacement.Id} has already replaced disk {replacement.Status.Replaces} at {old.Path}. Nothing was changed.";
            return AdminResponse.Ok(DiskNames.Resolve(disks, replacement.Id.ToString()) with { Warning = warning });
        }

        if (!body.Force && IsUnmounted(old))
        {
            return AdminResponse.Conflict(
                $"{old.Path} is on the root file system, but the old disk was on a different file system. Mount the new drive first. "
                    + "To use the root file system anyway, use --force."
            );
        }

        return AdminResponse.Ok(await UseAsync(old.Path, isReplacement: true, body, cancellationToken));
    }

    // Checks an empty directory and then, unless this is a dry run, initializes it as a disk.
    private async ValueTask<DiskView> UseAsync(
        string path,
        bool isReplacement,
        PlannedRequest request,
        CancellationToken cancellationToken
    )
    {
        var disks = store.Disks!;
        var status = await disks.InspectAsync(path, isReplacement, cancellationToken);
        var known = store.Pool!.Context.Layout.Map.Disks.Where(entry => !entry.IsGone && entry.Node == status.Node);
        var online = disks.Disks.Where(disk => disk.Status.IsOnline).Select(disk => disk.Status.Path);
        if (
            !request.Force
            && (MountCheck.FindProblem(status.Path, online) ?? MountCheck.FindMissingMount(status.Path, known))
                is { } problem
        )
        {
            throw new PoolChangeException(
                $"{status.Path} looks unmounted. {problem} Mount the new drive first. To use the directory anyway, use --force."
            );
        }

        var plan = await store.Pool.Admin.PlanNewDiskAsync(status, request.Force, cancellationToken);
        if (request.DryRun)
        {
            return WithPlan(
                new DiskView(
                    Id: null,
                    LocalNode,
                    status.Zone,
                    status.Path,
                    status.Device,
                    "planned",
                    Online: true,
                    Problem: null,
                    status.TotalBytes,
                    status.AvailableBytes,
                    SafeToRemove: false
                ),
                plan
            );
        }

        var added = await (
            isReplacement ? disks.ReplaceAsync(path, cancellationToken) : disks.AddAsync(path, cancellationToken)
        );
        return WithPlan(await FindAsync(added.Id.ToString(), cancellationToken), plan);
    }

    private DiskView WithPlan(DiskView disk, PoolPlan? plan) =>
        plan is null
            ? disk
            : disk with
            {
                Plan = PlanView.Of(plan, isCluster: LocalNode is not null),
                Warning = plan.Warnings.IsEmpty ? null : string.Join(' ', plan.Warnings),
            };

    // Finds the new disk that an earlier replace command added at this path, so that an interrupted command can be repeated. Returns null
    // if the rebuild onto the new disk has finished and another disk is offline. In that case, the request is probably not a repeat: the
    // operator meant the offline disk and mistyped the path.
    private IDisk? FindReplacement(string path) =>
        store.Disks!.Disks.FirstOrDefault(disk =>
            disk.Status is { IsOnline: true, Replaces.IsNone: false } status
            && status.Path == path
            && (store.Pool!.Context.Layout.Map.Find(status.Replaces) is not null || store.Disks.Unusable.IsEmpty)
        );

    private bool IsUnmounted(DiskView disk) =>
        !disk.Online
        && DiskId.TryParse(disk.Id, out var id)
        && store.Pool!.Context.Layout.Map.Find(id) is { Device.Length: > 0 } entry
        && DiskDevice.Of("/") is var root
        && entry.Device != root
        && DiskDevice.Of(CanonicalPath.Of(disk.Path)) == root;

    private async ValueTask<AdminResponse> DrainAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<MoveRequest>(cancellationToken);
        PoolPlan? plan = null;
        var response = await SetStateAsync(
            body.Disk,
            async (id, token) => plan = await store.Pool!.Admin.DrainAsync(id, new(body.DryRun, body.Force), token),
            cancellationToken
        );
        return response.Body is DiskView disk ? AdminResponse.Ok(WithPlan(disk, plan)) : response;
    }

    private async ValueTask<AdminResponse> SetCodeAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<CodeRequest>(cancellationToken);
        if (!DiskOptions.TryParseCode(body.Code, out var code))
        {
            return AdminResponse.BadRequest($"code must be {DiskOptions.CodeSyntax}.");
        }

        var plan = await store.Pool!.Admin.SetCodeAsync(code, new(body.DryRun, body.Force), cancellationToken);
        return AdminResponse.Ok(new PlanResponse(PlanView.Of(plan, isCluster: LocalNode is not null)));
    }

    private async ValueTask<AdminResponse> PauseAsync(bool isPaused, CancellationToken cancellationToken)
    {
        await store.Pool!.Admin.SetRebalancingPausedAsync(isPaused, cancellationToken);
        return await ReadRebalancingAsync(cancellationToken);
    }

    private async ValueTask<AdminResponse> ReadRebalancingAsync(CancellationToken cancellationToken)
    {
        await store.Pool!.Context.RefreshAsync(cancellationToken);
        return AdminResponse.Ok(await RebalanceStatus.ReadAsync(store.Pool.Context, cancellationToken));
    }

    private async ValueTask<AdminResponse> SetStateAsync(
        AdminRequest request,
        Func<DiskId, CancellationToken, ValueTask> change,
        CancellationToken cancellationToken
    ) =>
        await SetStateAsync(
            (await request.ReadJsonAsync<DiskRequest>(cancellationToken)).Disk,
            change,
            cancellationToken
        );

    private async ValueTask<AdminResponse> SetStateAsync(
        string name,
        Func<DiskId, CancellationToken, ValueTask> change,
        CancellationToken cancellationToken
    )
    {
        var disk = await FindAsync(name, cancellationToken);
        if (!DiskId.TryParse(disk.Id, out var id))
        {
            return AdminResponse.Conflict($"{disk.Location} is not a disk of the pool: {disk.Problem}");
        }

        await change(id, cancellationToken);

        // An offline disk leaves the list once it is drained. If the disk is no longer listed, report it as drained.
        var changed = Array.Find((await reporter.ReadAsync(cancellationToken)).Disks, other => other.Id == disk.Id);
        return AdminResponse.Ok(
            changed ?? disk with { State = DiskReporter.NameOf(DiskState.Drained), SafeToRemove = true }
        );
    }

    private async ValueTask<DiskView> FindAsync(string name, CancellationToken cancellationToken) =>
        DiskNames.Resolve((await reporter.ReadAsync(cancellationToken)).Disks, name);
}
