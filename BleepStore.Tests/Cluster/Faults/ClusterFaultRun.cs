using System.Diagnostics;
using System.Globalization;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;
using static BleepStore.Tests.Cluster.Faults.ProcessTree;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>
/// Injects random faults into a cluster while clients read and write through every node. The run needs its own network namespace
/// to create partitions. Its first output line is the result, and its last line has the totals.
/// </summary>
/// <param name="seed">Selects the faults. A seed that is divisible by three uses an external etcd. Nodes have three disks, or one if it is divisible by seven.</param>
/// <param name="length">How long to inject faults.</param>
/// <param name="pause">The delay after each client request, which limits the load.</param>
/// <param name="firstOutage">The kind of long outage to start with: 0 for an isolated node, 1 for a lost quorum or database, 2 for a cut peer port.</param>
/// <param name="databaseNodes">The number of nodes of a database cluster, or null for a Raft cluster of three nodes.</param>
#pragma warning disable CA1001 // The run disposes the pool when it ends.
internal sealed class ClusterFaultRun(int seed, TimeSpan length, TimeSpan pause, int firstOutage, int? databaseNodes)
{
    public const string Word = "cluster-faults";

    private const int Port = 9000;

    public static readonly TimeSpan Recovery = TimeSpan.FromSeconds(90);

    /// <summary>Frees a client from a node that is paused or cut off. The checks after a round need every answer, so they wait longer.</summary>
    private static readonly TimeSpan TimeoutDuringFaults = TimeSpan.FromSeconds(10);

    /// <summary>The executable of an older release, which all nodes run until the upgrade in the second round.</summary>
    private static readonly string? OtherRelease = Environment.GetEnvironmentVariable("BLEEPSTORE_OTHER_RELEASE");

    private readonly Random _random = new(seed);
    private readonly SortedDictionary<string, int> _faults = new(StringComparer.Ordinal);
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("bleepstore-faults-");
    private readonly List<ServerProcess> _servers = [];

    /// <summary>The steps that complete a round's faults, once all nodes serve again.</summary>
    private readonly List<Func<Task>> _followUps = [];
    private PoolFaults _pool = null!;
    private ExternalEtcd? _etcd;
    private ReplicatedPostgres? _database;
    private bool _isUpgraded = string.IsNullOrEmpty(OtherRelease);

    private int Machines => databaseNodes ?? 3;

    /// <summary>Creates a run from the arguments <c>[--postgres NODES] SEED SECONDS [PAUSE_MS [FIRST_OUTAGE]]</c>.</summary>
    public static ClusterFaultRun Of(string[] arguments)
    {
        var (nodes, rest) = arguments is ["--postgres", var count, .. var others]
            ? (int.Parse(count, CultureInfo.InvariantCulture), others)
            : (default(int?), arguments);
        int[] numbers = [.. rest.Select(number => int.Parse(number, CultureInfo.InvariantCulture))];
        return new(
            numbers[0],
            TimeSpan.FromSeconds(numbers[1]),
            TimeSpan.FromMilliseconds(numbers.ElementAtOrDefault(2)),
            numbers.ElementAtOrDefault(3),
            nodes
        );
    }

    /// <summary>Runs until its time is up, and returns the exit code.</summary>
    public async Task<int> RunAsync(TextWriter output)
    {
        using var network = new FaultNetwork(Machines);
        CrashClient[] clients =
        [
            .. Enumerable
                .Range(0, Machines)
                .Select(machine => new CrashClient
                {
                    Endpoint = new Uri($"http://{FaultNetwork.AddressOf(machine)}:{Text(Port)}"),
                }),
        ];
        var clocks = new ClockFaults(_data.FullName, clients);
        using var pool = _pool = new PoolFaults(
            [.. Enumerable.Range(0, Machines).Select(FolderOf)],
            disksPerNode: _isUpgraded && seed % 7 != 0 ? 3 : 1,
            _random
        );
        var started = Stopwatch.StartNew();
        try
        {
            _database = databaseNodes is null ? null : new ReplicatedPostgres(_data.FullName);
            await (_database?.StartAsync() ?? Task.CompletedTask);
            _etcd = seed % 3 == 0 && _database is null ? new ExternalEtcd(network, Machines, _data.FullName) : null;
            for (var machine = 0; machine < Machines; machine++)
            {
                Directory.CreateDirectory(FolderOf(machine));
                _servers.Add(ServerProcess.Launch(OptionsOf(machine, network, clocks)));
            }

            foreach (var server in _servers)
            {
                await server.WaitUntilReadyAsync(CancellationToken.None);
            }

            await HistoryClients.CreateBucketsAsync(clients[0], CancellationToken.None);
            await clocks.CreateBucketsAsync();
            var finding = await TormentAsync(network, clocks, clients, started);
            await output.WriteLineAsync(finding ?? "nothing found", CancellationToken.None);
            return finding is null ? 0 : 1;
        }
        catch (Exception e)
        {
            await output.WriteLineAsync(
                $"{e.GetType().Name}: {e.Message}\n{string.Join("\n---\n", _servers.Select(server => server.Log.Tail(30)))}",
                CancellationToken.None
            );
            return 1;
        }
        finally
        {
            await output.WriteLineAsync(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"seed {seed}, {started.Elapsed.TotalSeconds:n0} s, faults: {string.Join(", ", _faults.Select(fault => $"{fault.Value} {fault.Key}"))}"
                ),
                CancellationToken.None
            );
            foreach (var server in _servers)
            {
                await server.DisposeAsync();
            }

            _etcd?.Dispose();
            await (_database?.DisposeAsync() ?? ValueTask.CompletedTask);
            _data.Delete(recursive: true);
        }
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private async Task<string?> TormentAsync(
        FaultNetwork network,
        ClockFaults clocks,
        CrashClient[] clients,
        Stopwatch started
    )
    {
        var history = new HistoryClients(clients, seed, pause);
        var crowd = new CrashWorkload(clients, seed, pause);
        var (disks, outages) = (
            new DiskFaults(_random),
            new LongOutages(network, _servers, clients, _database, _random)
        );
        var audit = new ShardAudit(
            FolderOf(0),
            [.. Enumerable.Range(0, Machines).Select(machine => _pool.DisksOf(machine).ToArray())],
            hasExternalEtcd: _etcd is not null
        )
        {
            HasDatabase = _database is not null,
        };
        for (var round = 0; started.Elapsed < length || round < 2; round++)
        {
            // Older releases do not survive damage. The others must repair all of it before another node is damaged.
            var isDamaging = round % 2 == 0 && _isUpgraded;
            await (round % 4 == 1 && _isUpgraded ? BreakAtRestAsync(network, clients) : Task.CompletedTask);
            using var end = new CancellationTokenSource();
            var requests = history.RunAsync(TimeoutDuringFaults, end.Token);
            crowd.Start(CancellationToken.None);
            await Task.Delay(_random.Next(200, 1500), CancellationToken.None);
            if (round == 1 && !_isUpgraded)
            {
                await new ReleaseUpgrade(_servers, clients).RunAsync();
                Count("upgrades");
                _isUpgraded = true;
            }

            // The faults of an odd round hit a drain or a change of the code.
            var change = round % 2 == 1 && _isUpgraded ? (seed + (round / 2)) % 2 : -1;
            var drained = change == 0 && _pool.HasSeveralDisks ? await _pool.DrainAsync(_random.Next(Machines)) : null;
            Count("drains", drained is null ? 0 : 1);
            if (change == 1)
            {
                _pool.ChangeCode();
                await RestartAsync("code changes", clients);
            }

            var outage = round % 4 == 1 ? await outages.RunAsync(firstOutage + (round / 4)) : default;
            var heal =
                outage.Heal is not null ? Counted(outage.Name, outage.Heal)
                : isDamaging ? await DamageAsync(seed + (round / 2), clocks, disks, clients)
                : await BreakAsync(network);
            heal += round % 4 == 0 && _database is not null ? await _database.FailOverAsync() : null;
            await Task.Delay(outage.Heal is null ? _random.Next(500, 6000) : 0, CancellationToken.None);
            if (outage.Heal is null && _random.Next(3) == 0)
            {
                // Start a second fault before the first one ends.
                heal += await BreakAsync(network);
                await Task.Delay(_random.Next(500, 3000), CancellationToken.None);
            }

            foreach (var repair in heal.GetInvocationList().Cast<Func<Task>>())
            {
                await repair();
            }

            await WaitUntilAllServeAsync(clients);
            foreach (var step in _followUps)
            {
                await step();
            }

            _followUps.Clear();
            await end.CancelAsync();
            await requests;
            await crowd.EndAsync();
            await WaitUntilHealthyAsync(network, clients);
            if (drained is not null)
            {
                await _pool.WaitUntilDrainedAsync(drained);
            }

            if (
                _isUpgraded
                && await audit.FindContradictionAsync(() => WaitUntilHealthyAsync(network, clients), drained)
                    is { } untrue
            )
            {
                return untrue;
            }

            if (drained is not null)
            {
                await _pool.ActivateAsync(drained);
            }

            await crowd.VerifyAsync(CancellationToken.None);
            if ((await history.RaceAsync() ?? await history.CheckAsync()) is { } violation)
            {
                return violation;
            }

            foreach (var (kind, count) in history.Recorder.Answered)
            {
                _faults[$"checked {kind}"] = count;
            }

            (_faults["rounds"], _faults["shards audited"]) = (round + 1, audit.Shards);
            _faults["not answered"] = history.Recorder.Unanswered;
            _faults["changes acknowledged"] = crowd.Acknowledged;
            _faults["ms at most"] = (int)history.Recorder.Longest.TotalMilliseconds;
            _faults["rejoins"] = outages.Rejoins;
            _faults["database failovers"] = _database?.Failovers ?? 0;
        }

        return null;
    }

    /// <summary>Lets a fault hit a resting cluster. The checks of the following round cover what it did to the data.</summary>
    private async Task BreakAtRestAsync(FaultNetwork network, CrashClient[] clients)
    {
        await ClusterRest.WaitAsync(clients);
        Count("rests");
        var heal = await BreakAsync(network);
        await Task.Delay(_random.Next(500, 15_000), CancellationToken.None);
        foreach (var repair in heal.GetInvocationList().Cast<Func<Task>>())
        {
            await repair();
        }

        await WaitUntilAllServeAsync(clients);
        await WaitUntilHealthyAsync(network, clients);
    }

    /// <summary>Damages one node's data or clock, taking each kind of damage in turn. Returns the action that ends the fault.</summary>
    private async Task<Func<Task>> DamageAsync(int turn, ClockFaults clocks, DiskFaults disks, CrashClient[] clients)
    {
        var victim = _random.Next(Machines);
        switch (turn % 5)
        {
            case 0:
                Count("clock skews");
                return await clocks.SkewAsync(victim, isAhead: _random.Next(3) > 0);
            case 1:
                Count("bit flips in blobs", disks.CorruptBlobs(_pool.DisksOf(victim)));
                _followUps.Add(() => _pool.ScrubAsync(victim));
                Count("bit flips in metadata", _database is null ? disks.CorruptMetadata(FolderOf(victim)) : 0);
                await Task.Delay(_random.Next(4000), CancellationToken.None);

                // The restart scrubs the metadata, so undetected flips do not accumulate on all nodes.
                return await KillAsync("kills", victim);
            case 2:
                var resume = Pause("snapshots", [_servers[victim].Id, .. ChildrenOf(_servers[victim].Id)]);
                await Task.Delay(200, CancellationToken.None);
                await DiskFaults.SaveAsync(FolderOf(victim));
                await resume();
                await Task.Delay(_random.Next(6000, 9000), CancellationToken.None);
                return await KillAsync("rollbacks", victim, DiskFaults.Restore);
            case 4 when _pool.HasSeveralDisks:
                Count("lost disks");
                _followUps.AddRange(_pool.LoseDisk(victim), () => RestartAsync("kills during repair", clients));
                return () => Task.CompletedTask;
            default:
                return await KillAsync("emptied", victim, static directory =>
                    Directory.Delete(directory, recursive: true)
                );
        }
    }

    /// <summary>Waits until every node votes and has all its replicas. Older releases cannot report this.</summary>
    private async Task WaitUntilHealthyAsync(FaultNetwork network, CrashClient[] clients)
    {
        var launcher = network.LauncherOf(0);
        var environment = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["BLEEPSTORE__SERVER__ADMIN_TOKEN"] = PoolFaults.AdminToken,
        };
        var status = new ToolCommand(
            launcher[0],
            [
                .. launcher[1..],
                RepositoryPaths.ServerExecutable,
                "cluster",
                "status",
                "--wait",
                "--timeout",
                "10s",
                "--url",
                "http://127.0.0.1:9001",
            ]
        );
        var since = Stopwatch.StartNew();
        while (
            _isUpgraded
            && await ToolProcess.RunAsync(status with { Environment = environment }, CancellationToken.None)
                is { ExitCode: not 0 } result
        )
        {
            if (since.Elapsed > Recovery || result.ExitCode != 1)
            {
                throw new TimeoutException($"The cluster did not become healthy: {result.StandardError}");
            }

            await WaitUntilAllServeAsync(clients);
        }
    }

    /// <summary>Starts a random fault, and returns the action that ends it.</summary>
    private async Task<Func<Task>> BreakAsync(FaultNetwork network)
    {
        var victim = _random.Next(Machines);
        var other = (victim + 1 + _random.Next(Machines - 1)) % Machines;
        switch (_random.Next(_database is null ? 9 : 12))
        {
            case 0 or 1 or 2:
                return await KillAsync("kills", victim);
            case 3:
                return await KillAsync("kills", victim) + await KillAsync("kills", other);
            case 4:
                return Pause("pauses of a machine", [_servers[victim].Id, .. ChildrenOf(_servers[victim].Id)]);
            case 5 when _database is not null:
                return Counted("machines cut off from the database", FaultNetwork.CutDatabase(victim));
            case 9 or 10:
                return Counted("database crashes", await _database!.StopAsync(isPrimary: _random.Next(2) == 0));
            case 11:
                return await _database!.FailOverAsync();
            case 5:
                return Pause(
                    "pauses of an etcd",
                    _etcd is null ? ChildrenOf(_servers[victim].Id) : [_etcd.ProcessOn(victim)]
                );
            case 6:
                return Counted("machines cut off", network.Cut(network.WaysOf(victim)));
            case 7:
                return Counted("cables cut", network.Cut([(victim, other), (other, victim)]));
            default:
                return Counted("cables cut one way", network.Cut([(victim, other)]));
        }
    }

    private async Task<Func<Task>> KillAsync(string name, int machine, Action<string>? changeDirectory = null)
    {
        var server = _servers[machine];
        if (server.HasExited)
        {
            return () => Task.CompletedTask;
        }

        Count(name);
        foreach (var id in ChildrenOf(server.Id).Append(server.Id))
        {
            ProcessSignal.Send(id, ProcessSignal.Continue);
        }

        await server.KillAsync(CancellationToken.None);
        if (changeDirectory is not null)
        {
            // etcd exits shortly after its parent.
            await Task.Delay(200, CancellationToken.None);
            changeDirectory(FolderOf(machine));
            Directory.CreateDirectory(FolderOf(machine));
        }

        return () =>
        {
            server.Relaunch();
            return Task.CompletedTask;
        };
    }

    private async Task RestartAsync(string name, CrashClient[] clients)
    {
        await Task.Delay(_random.Next(2000), CancellationToken.None);
        await (await KillAsync(name, _random.Next(Machines)))();
        await WaitUntilAllServeAsync(clients);
    }

    private Func<Task> Pause(string name, int[] processes)
    {
        Count(name);
        foreach (var id in processes)
        {
            ProcessSignal.Send(id, ProcessSignal.Stop);
        }

        return () =>
        {
            foreach (var id in processes)
            {
                ProcessSignal.Send(id, ProcessSignal.Continue);
            }

            return Task.CompletedTask;
        };
    }

    private Func<Task> Counted(string name, Func<Task> heal)
    {
        Count(name);
        return heal;
    }

    private void Count(string fault, int count = 1) => _faults[fault] = _faults.GetValueOrDefault(fault) + count;

    private async Task WaitUntilAllServeAsync(CrashClient[] clients)
    {
        var since = Stopwatch.StartNew();
        var last = "";
        for (var machine = 0; machine < Machines; machine++)
        {
            while (true)
            {
                if (_servers[machine].HasExited)
                {
                    // Only an older release may exit after an outage. Restart it as a supervisor would.
                    Count(
                        string.IsNullOrEmpty(OtherRelease)
                            ? throw new InvalidOperationException($"Node {machine} exited.")
                            : "ended by themselves"
                    );
                    _servers[machine].Relaunch();
                }

                using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(3));
                try
                {
                    var answer = await clients[machine].PutAsync("probe", [1], limit.Token);
                    if (answer.Status == System.Net.HttpStatusCode.OK)
                    {
                        break;
                    }

                    last = $"{answer.Status} {System.Text.Encoding.UTF8.GetString(answer.Body)}";
                }
                catch (Exception e) when (e is OutcomeUnknownException or OperationCanceledException)
                {
                    last = $"{e.Message} {e.InnerException?.Message}";
                }

                if (since.Elapsed > Recovery)
                {
                    throw new TimeoutException(
                        $"Node {machine} is not serving {Recovery.TotalSeconds} s after all faults were removed: {last}\n{string.Join("\n", _servers.Select(server => $"{StateOf(server.Id)}; etcd {string.Join(' ', ChildrenOf(server.Id).Select(StateOf))}"))}"
                    );
                }

                await Task.Delay(100, CancellationToken.None);
            }
        }
    }

    private string FolderOf(int machine) => Path.Combine(_data.FullName, "n" + Text(machine));

    private ServerProcessOptions OptionsOf(int machine, FaultNetwork network, ClockFaults clocks)
    {
        var settings = FaultSettings.Create(
            machine,
            Machines,
            FolderOf(machine),
            seed,
            hasDatabase: _database is not null,
            hasExternalEtcd: _etcd is not null
        );
        clocks.Configure(machine, settings);
        _pool.Configure(machine, settings);
        var executable = OtherRelease is { Length: > 0 } older ? older : RepositoryPaths.ServerExecutable;
        return new ServerProcessOptions
        {
            Executable = executable,
            DataDirectory = FolderOf(machine),
            Environment = settings,
            Host = "0.0.0.0",
            Port = Port,
            Launcher = network.LauncherOf(machine),
            ReadyTimeout = Machines * Recovery,
        };
    }
}
