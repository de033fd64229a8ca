using BleepStore.Admin.Clustering;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Pool;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>One process of a host: the real metadata store, pool, heartbeat, garbage collector and background jobs, wired as in the server.</summary>
internal sealed class SimulatedNode
{
    private readonly ClusterSimulation _run;
    private readonly JobRunner _jobs;
    private BlobSweeper _sweeper = null!;
    private OrphanScanner _orphans = null!;

    public SimulatedNode(ClusterSimulation run, SimulatedHost host)
    {
        (_run, Host) = (run, host);
        Clock = new ProcessClock(run.Dice, run.Dice.UpTo(TimeSpan.FromSeconds(2)));
        _jobs = new JobRunner(Clock)
        {
            LogFailure = (name, error) => Log<JobRunner>().LogWarning(error, "Job {Name} failed", name),
        };
        Rest.HasRequests = () => Requests.Count > 0;
        Disks = new SimulatedDiskSet(run, this);
    }

    public SimulatedHost Host { get; }

    public ProcessClock Clock { get; }

    public RestState Rest => _jobs.Rest;

    public SimulatedDiskSet Disks { get; }

    public ReaderRegistry Readers { get; } = new();

    public SharedMetadataStore Metadata { get; private set; } = null!;

    public PoolObjectStorage Pool { get; private set; } = null!;

    public Heartbeat Heartbeat { get; private set; } = null!;

    public ContentWriter Writer { get; private set; } = null!;

    public bool IsReady { get; private set; }

    /// <summary>The start times of the requests in progress.</summary>
    public List<TimeSpan> Requests { get; } = [];

    public async Task StartAsync()
    {
        try
        {
            await OpenAsync();
            IsReady = true;
            _run.Note($"Node {Host.Id} is ready with boot {Heartbeat.Boot}");
        }
        catch (IOException)
        {
            Host.Restart(TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>Runs a request in this process. It waits during a pause, never ends after a kill, and may fail because of a fault.</summary>
    public void Serve(Func<Task> request)
    {
        var started = _run.Dice.Now;
        Requests.Add(started);
        Clock.Wake(TimeSpan.Zero, () => _run.Dice.Start(async () =>
            {
                Rest.WakeForWork();
                await SimulationRun.IgnoreFailureAsync(request);
                Rest.WakeForWork();
                Requests.Remove(started);
            }));
    }

    /// <summary>Runs the scans that the server runs only every few minutes or days, or on request.</summary>
    public async Task SweepAsync()
    {
        await new ShardReleaser(Pool.Context, Pool.Damage, static _ => ValueTask.FromResult(true)).FindSurplusAsync(
            CancellationToken.None
        );
        if (Heartbeat.IsLeader)
        {
            await _sweeper.SweepAsync(CancellationToken.None);
            await Pool.Inventory.RecheckAsync(CancellationToken.None);
        }
    }

    /// <summary>Deletes a blob if <c>orphans list</c> shows it.</summary>
    public async Task PurgeAsync(BlobId blob)
    {
        foreach (
            var orphan in (
                await _orphans.ScanAsync(id => id == blob, CancellationToken.None).ToListAsync(CancellationToken.None)
            ).SelectMany(batch => batch)
        )
        {
            await Pool.DeleteAsync(orphan.Blob, CancellationToken.None);
        }
    }

    private async Task OpenAsync()
    {
        var (scenario, none) = (_run.Scenario, CancellationToken.None);
        var boot = await JoinAsync();
        Disks.Share();
        var options = new PoolOptions
        {
            FailAfter = scenario.FailAfter,
            ReleaseDelay = scenario.GracePeriod,
            IndexInterval = scenario.IndexInterval,
            IndexBatch = 1,
        };
        Pool = await PoolObjectStorage.OpenAsync(
            Disks,
            new MetadataPoolCatalog(Metadata, Clock),
            options,
            hasLegacyBlobs: false,
            Clock,
            Log<PoolObjectStorage>(),
            none
        );

        var ids = new BlobIdSource(boot.Node, boot.Boot, boot.SequenceBase);
        var space = FreeSpaceGuard.Create(Pool, storagePath: null, Metadata, metadataPath: null, minFree: 0, Clock);
        Writer = new ContentWriter(
            Pool,
            ids,
            space,
            new InlineLimit(0),
            new PendingBlobs(isTracked: false),
            Log<ContentWriter>()
        );
        var rejoiner = new Rejoiner(Metadata, boot, ids, Clock) { NewSequenceBase = NewSequenceBase };
        Heartbeat = new Heartbeat(Metadata, Readers, boot, rejoiner, Clock, Log<Heartbeat>(), _jobs)
        {
            SlowsAtRest = scenario.SlowsHeartbeats,
        };
        await new PeerReachCheck(Heartbeat, Pool).StartAsync(none);
        await RunAsync(Heartbeat);

        var (ownership, deletion) = (
            StorageOwnership.Untracked(Metadata),
            new DeletionSettings(Quarantine: TimeSpan.Zero, scenario.GracePeriod)
        );
        _sweeper = new BlobSweeper(
            Metadata,
            Pool,
            boot,
            ownership,
            deletion,
            Clock,
            Log<BlobSweeper>(),
            Pool,
            Heartbeat
        );
        _orphans = new OrphanScanner(Metadata, Pool, boot, ownership, Clock);
        var collector = new GarbageCollector(
            Metadata,
            Pool,
            ownership,
            deletion,
            Readers,
            NoCrashPoints.Instance,
            Clock,
            Log<GarbageCollector>(),
            Pool
        );
        var lifecycle = new LifecycleWorker(
            Metadata,
            new LifecycleSettings(IsEnabled: true, TimeSpan.FromDays(1)),
            new LifecycleCounts(),
            NoCrashPoints.Instance,
            Clock,
            Log<LifecycleWorker>()
        );
        var reaper = new UploadReaper(Metadata, TimeSpan.FromDays(1), Clock);
        await RunAsync(
            new BackgroundWork(
                _sweeper,
                collector,
                reaper,
                lifecycle,
                Heartbeat,
                deletion,
                _jobs,
                Log<BackgroundWork>()
            )
        );
        _run.Dice.Start(() =>
            new PoolWorker(Pool, () => Heartbeat.IsLeader, ownership.VerifyAsync) { Ids = ids }.RunAsync(
                _jobs,
                Heartbeat,
                none
            )
        );
    }

    private async Task<NodeBoot> JoinAsync()
    {
        var (id, none) = (_run.NextNumber(), CancellationToken.None);
        var connection = new SimulatedConnection(_run.Dice, _run.Database, _run.DatabaseFaults, Clock, id)
        {
            IsCutOff = () => _run.CutOffHosts.Contains(Host),
            IsHidden = IsHidden,
        };
        var options = new SharedStoreOptions
        {
            Time = Clock,
            Timers = Clock,
            WriterId = id,
            HasCommitterThread = false,
            Rest = Rest,
        };
        Metadata = await SharedMetadataStore.OpenAsync(
            connection,
            options,
            crashPoint: null,
            reason => _run.Dice.Report(Guarantee.NoCrash, reason),
            none
        );

        var now = Clock.GetUtcNow();
        var server = new ServerRecord
        {
            Boot = 0,
            Name = Host.Id,
            Node = Host.Id,
            StartedAt = now,
            Beat = 1,
            FeatureLevel = ServerFeatures.Current,
        };
        var number = await Metadata.ExecuteAsync(
            new StartBoot
            {
                Time = now,
                Node = 0,
                RootHighestBoot = 0,
                Server = server,
            },
            none
        );
        var boot = new NodeBoot(Node: 0, number, NewSequenceBase()) { ClusterNode = Host.Id };
        if (_run.Scenario.Removed != PoolRule.RecordOfBlobIds)
        {
            await boot.SaveAsync(Metadata, now, none);
        }

        return boot;
    }

    private bool IsHidden(RowKey key) =>
        _run.Scenario.Removed switch
        {
            PoolRule.DrainFence => key.Equals(RowKeys.OpenDisks),
            PoolRule.RepairBeforeDrain => key.Bytes.AsSpan().StartsWith(RowKeys.Property(PoolRows.RepairPrefix).Bytes),
            PoolRule.IndexOfLateBlobs => key
                .Bytes.AsSpan()
                .StartsWith(RowKeys.Property(PoolIndexRows.MarkPrefix).Bytes),
            _ => false,
        };

    private ulong NewSequenceBase() => (ulong)_run.NextNumber() << 48;

    private NodeLogger<T> Log<T>() => new(_run, Host);

    private async Task RunAsync(BackgroundService service)
    {
        await service.StartAsync(CancellationToken.None);
        _run.Dice.Start(() => service.ExecuteTask!);
    }
}
