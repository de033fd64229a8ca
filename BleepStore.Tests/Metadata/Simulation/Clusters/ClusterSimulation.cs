using System.Globalization;
using System.Runtime.InteropServices;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>One run of a database cluster: clients and disruptions, then recovery, the same after a rest, and finally the search for leaked shards.</summary>
internal sealed class ClusterSimulation
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PhaseTimeout = TimeSpan.FromMinutes(3);

    private readonly TextWriter? _log;
    private long _trace;
    private int _lastNumber;

    /// <summary>Prepares a run.</summary>
    /// <param name="log">Receives every event, or null.</param>
    public ClusterSimulation(ClusterScenario scenario, TextWriter? log)
    {
        (Scenario, Dice, _log) = (scenario, new Scheduler(scenario.Seed), log);
        Database = new SimulatedDatabase(Dice) { OnCommit = _ => _trace = Guards.Hash(_trace ^ Dice.Now.Ticks, []) };
        DatabaseFaults = new Scenario(scenario.Seed)
        {
            Duration = scenario.Duration,
            FaultRate = scenario.FaultRate,
            DelayRate = scenario.FaultRate,
            RowsPerCommit = 1000,
        };
        Hosts =
        [
            .. Enumerable
                .Range(1, ClusterScenario.Nodes)
                .Select(number => new SimulatedHost(this, FormattableString.Invariant($"n{number}"))),
        ];
    }

    public ClusterScenario Scenario { get; }

    public Scheduler Dice { get; }

    public SimulatedDatabase Database { get; }

    /// <summary>The behavior of the connections to the database.</summary>
    public Scenario DatabaseFaults { get; }

    public IReadOnlyList<SimulatedHost> Hosts { get; }

    /// <summary>All drives, including those that were destroyed or replaced.</summary>
    public List<Drive> Drives { get; } = [];

    /// <summary>The partitions. Each returns true if the first host cannot connect to the second.</summary>
    public List<Func<SimulatedHost, SimulatedHost, bool>> Cuts { get; } = [];

    /// <summary>The hosts that cannot reach the database.</summary>
    public List<SimulatedHost> CutOffHosts { get; } = [];

    /// <summary>The latest time at which a drive lost data.</summary>
    public TimeSpan LastLoss { get; set; }

    public ObjectHistory History { get; } = new();

    public DurabilityOracle Oracle { get; private set; } = null!;

    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>A hash of every commit, change of a disk, fault and response, with their times.</summary>
    public string Trace => _trace.ToString("x16", CultureInfo.InvariantCulture);

    public List<SimulatedNode> ReadyNodes =>
        [.. Hosts.Select(host => host.Process).OfType<SimulatedNode>().Where(node => node.IsReady)];

    /// <inheritdoc cref="Scheduler.RunOnThreadPoolAsync"/>
    public Task RunAsync() => Dice.RunOnThreadPoolAsync(RunPhasesAsync, timeout: TimeSpan.FromHours(1));

    public int NextNumber() => ++_lastNumber;

    /// <summary>Adds an event to the <see cref="Trace"/>.</summary>
    public void Note(string text)
    {
        _trace = Guards.Hash(_trace ^ Dice.Now.Ticks, MemoryMarshal.AsBytes(text.AsSpan()));
        Print(() => text);
    }

    public void Print(Func<string> text) =>
        _log?.WriteLine(FormattableString.Invariant($"{Dice.Now.TotalSeconds, 8:F3} {text()}"));

    public void Count(string outcome) => Counts[outcome] = Counts.GetValueOrDefault(outcome) + 1;

    public void AddDrive(SimulatedHost host, string? path = null)
    {
        var id = new DiskId((uint)Drives.Count + 1);
        Drives.Add(new Drive(this, id, host, path ?? FormattableString.Invariant($"/mnt/d{id.Value}")));
        host.Drives.Add(Drives[^1]);
    }

    /// <summary>Sends a request to a random node, unless none is ready.</summary>
    public void ServeAnywhere(Func<SimulatedNode, Task> request)
    {
        if (ReadyNodes is { Count: > 0 } nodes && Dice.Pick(nodes) is var node)
        {
            node.Serve(() => request(node));
        }
    }

    private async Task RunPhasesAsync()
    {
        await SetUpAsync();
        var disruptor = new Disruptor(this);
        var kinds = Enum.GetValues<Disruptions>()
            .Where(kind => (kind & Scenario.Disruptions) != Disruptions.None)
            .DefaultIfEmpty()
            .ToList();
        await DisruptAndRecoverAsync(disruptor, kinds, Scenario.Duration);
        if (Scenario.Rests)
        {
            await UntilAsync("The nodes did not rest", () =>
                Task.FromResult(ReadyNodes.TrueForAll(node => node.Rest.IsResting))
            );
            await Dice.SleepAsync(Dice.UpTo(RestState.TickInterval));
            Count("Rested");
            Dice.Start(() => disruptor.DisruptAsync(Dice.Pick(kinds)));
            await Dice.SleepAsync(Dice.UpTo(15 * Second));
            await DisruptAndRecoverAsync(disruptor, kinds, 5 * Second);
        }

        await CheckLeaksAsync();
    }

    private async Task DisruptAndRecoverAsync(Disruptor disruptor, List<Disruptions> kinds, TimeSpan duration)
    {
        var end = Dice.Now + duration;
        Dice.Start(() =>
            RepeatAsync(
                Second,
                () => Dice.Now < end,
                () => ServeAnywhere(node => new SimulatedClient(this, node).RunAsync())
            )
        );
        Dice.Start(() =>
            RepeatAsync(
                2 * Second,
                () => Dice.Now < end || Dice.Now < disruptor.HealedAt,
                () => ServeAnywhere(Oracle.AuditAsync)
            )
        );
        await RepeatAsync(
            Scenario.DisruptionInterval,
            () => Dice.Now < end,
            () => Dice.Start(() => disruptor.DisruptAsync(Dice.Pick(kinds)))
        );
        await UntilAsync("The requests did not end", () => Task.FromResult(Dice.Now > disruptor.HealedAt && IsIdle()));

        Note("The faults have ended");
        Drives.ForEach(drive => drive.Enlarge(1 << 30));
        await AbortUploadsAsync();
        await RecoverAsync();
    }

    private async Task SetUpAsync()
    {
        var clock = new ProcessClock(Dice);
        var options = new SharedStoreOptions
        {
            IsReadOnly = true,
            Time = clock,
            Timers = clock,
        };
        foreach (var host in Hosts)
        {
            for (var disk = 0; disk < Scenario.DisksPerNode; disk++)
            {
                AddDrive(host);
            }

            Dice.Schedule(Dice.UpTo(Second / 2), host.Start);
        }

        await UntilAsync("The nodes did not start", () => Task.FromResult(IsIdle()));
        var rows = new InstantRows(Database);
        var metadata = await SharedMetadataStore.OpenAsync(
            rows,
            options,
            crashPoint: null,
            static _ => { },
            CancellationToken.None
        );
        Oracle = new DurabilityOracle(this, rows, metadata, clock);
        var bucket = new BucketRecord
        {
            Name = ObjectHistory.Bucket,
            Region = "",
            OwnerId = "owner",
            Acl = SimulatedClient.Acl,
        };
        await RetryAsync("The store was not set up", async node =>
        {
            await node.Pool.Admin.SetCodeAsync(Scenario.Code, new(IsForced: true), CancellationToken.None);
            await node.Metadata.ExecuteAsync(
                new CreateBucket { Time = node.Clock.GetUtcNow(), Bucket = bucket },
                CancellationToken.None
            );
            return true;
        });
        History.BucketId = (await metadata.FindBucketAsync(ObjectHistory.Bucket, CancellationToken.None))!.BucketId;
    }

    private Task AbortUploadsAsync() => RetryAsync("The uploads were not aborted", async node =>
        {
            var now = node.Clock.GetUtcNow();
            await Task.WhenAll(
                History.Uploads.Select(upload =>
                    node.Metadata.ExecuteAsync(
                            new AbortUpload
                            {
                                Time = now,
                                Bucket = ObjectHistory.Bucket,
                                BucketId = History.BucketId,
                                Key = upload.Key,
                                UploadId = upload.Id,
                            },
                            CancellationToken.None
                        )
                        .AsTask()
                )
            );
            return true;
        });

    /// <summary>Waits until the status claims full redundancy, which the oracle then checks, and until nothing is left to delete.</summary>
    private Task RecoverAsync() => RetryAsync("The cluster did not recover", async node =>
        {
            var status = await Oracle.AuditAsync(node);
            var hasDeletions =
                Database.Latest.Scan(RowKind.Garbage).Any()
                || Drives
                    .Where(drive => !drive.IsDestroyed)
                    .Select(drive => RowKeys.Property($"{PoolRows.ReleasePrefix}{drive.Id}/"))
                    .Any(prefix => Database.Latest.Scan(prefix, prefix.PrefixEnd()).Any());
            Print(() =>
                $"  Queued: {status?.Queued.Blobs}, deletions: {hasDeletions}, problems: {string.Join(' ', status?.Problems ?? ["unconfirmed"])}"
            );
            return status is { IsSurveying: false, Queued.Blobs: 0 }
                && status.CurrentTolerance == status.Tolerance
                && !hasDeletions
                && status.Disks.All(disk =>
                    disk is { State: DiskState.Drained } or { State: DiskState.Active, Status.IsOnline: true }
                );
        });

    // The server looks for the orphans of a boot only after the boot has ended.
    private async Task CheckLeaksAsync()
    {
        for (var round = 0; await Oracle.ListLeaksAsync() is { Count: > 0 } leaks; round++)
        {
            if (round == 4)
            {
                Dice.Report(
                    Guarantee.NoLeak,
                    $"Shards have leaked: {string.Join(", ", leaks.Select(leak => $"{leak.Shard.Id} on {leak.Drive}"))}."
                );
                return;
            }

            Count("Cleanup");
            if (round == 1)
            {
                Hosts.ToList().ForEach(host => host.Restart(Dice.UpTo(Second)));
            }

            foreach (var (drive, shard) in round == 3 ? leaks : [])
            {
                if (await Oracle.IsLeftToOperatorAsync(drive, shard))
                {
                    Count("Purged");
                    ServeAnywhere(node => node.PurgeAsync(shard.Blob));
                }
            }

            await UntilAsync("No node became the leader", () =>
                Task.FromResult(IsIdle() && ReadyNodes.Exists(node => node.Heartbeat.IsLeader))
            );
            await RecoverAsync();
            ReadyNodes.ForEach(node => node.Serve(node.SweepAsync));
            await UntilAsync("The scans did not end", () => Task.FromResult(IsIdle()));
            await RecoverAsync();
        }
    }

    private bool IsIdle() => Hosts.All(host => host.Process is { IsReady: true, Requests.Count: 0 });

    private async Task RepeatAsync(TimeSpan maxInterval, Func<bool> mayContinue, Action action)
    {
        while (true)
        {
            await Dice.SleepAsync(Dice.UpTo(maxInterval));
            if (!mayContinue())
            {
                return;
            }

            action();
        }
    }

    /// <summary>Repeats a request on random nodes until it returns true. No node may be killed meanwhile.</summary>
    private Task RetryAsync(string failure, Func<SimulatedNode, Task<bool>> request) => UntilAsync(failure, async () =>
        {
            try
            {
                return await request(Dice.Pick(ReadyNodes));
            }
            catch (Exception e) when (e is IOException or PoolChangeException)
            {
                Print(() => $"  {e.Message}");
                return false;
            }
        });

    private async Task UntilAsync(string failure, Func<Task<bool>> condition)
    {
        for (var deadline = Dice.Now + PhaseTimeout; !await condition(); await Dice.SleepAsync(Second))
        {
            if (Dice.Now > deadline)
            {
                Dice.Report(
                    Guarantee.Liveness,
                    $"{failure}: {string.Join(' ', ReadyNodes.FirstOrDefault()?.Pool.Status.Problems ?? [])}"
                );
            }
        }
    }
}
