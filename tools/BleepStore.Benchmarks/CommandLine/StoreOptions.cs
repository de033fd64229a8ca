using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary>The options that choose the stores of a comparison.</summary>
internal sealed class StoreOptions
{
    private readonly Argument<string> _mode = new("mode")
    {
        Description = "One node, one node with six disks (without Garage), or three nodes",
    };
    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly Option<FileInfo> _baseline = new("--baseline")
    {
        HelpName = "FILE",
        Description = "Also compare with this server executable, such as the previous release",
    };
    private readonly Option<FileInfo> _minio = new("--minio")
    {
        HelpName = "FILE",
        Description = "MinIO executable (default: minio on PATH)",
    };
    private readonly Option<FileInfo> _garage = new("--garage")
    {
        HelpName = "FILE",
        Description = "Garage executable (default: garage on PATH)",
    };
    private readonly Option<bool> _minioOnly = new("--minio-only")
    {
        Description = "Compare only with MinIO's default setup, for a shorter run",
    };
    private readonly Option<string> _code = new("--code")
    {
        HelpName = "K+M",
        Description = "The storage.code of the BleepStore cluster. MinIO uses 2+1",
    };

    public void AddTo(Command command)
    {
        command.Arguments.Add(_mode.AcceptOnlyFromAmong("single", "pool", "cluster"));
        Option[] options =
        [
            _server.AcceptExistingOnly(),
            _baseline.AcceptExistingOnly(),
            _minio.AcceptExistingOnly(),
            _garage.AcceptExistingOnly(),
            _minioOnly,
            _code,
        ];
        foreach (var option in options)
        {
            command.Options.Add(option);
        }
    }

    public StoreShape GetShape(ParseResult parsed) =>
        parsed.GetValue(_mode) switch
        {
            "cluster" => StoreShape.Cluster,
            "pool" => StoreShape.Pool,
            _ => StoreShape.OneDisk,
        };

    /// <summary>Starts the stores, runs the comparison, and stops them. Returns the exit code.</summary>
    /// <param name="compare">Takes BleepStore, followed by its peers. Returns false if a request failed.</param>
    public async Task<int> RunAsync(
        ParseResult parsed,
        StoreSetup setup,
        Func<IReadOnlyList<ComparedStore>, StoreShape, Task<bool>> compare,
        CancellationToken cancellationToken
    )
    {
        if (await PrepareHostAsync(parsed, setup, cancellationToken) is { } exitCode)
        {
            return exitCode;
        }

        var hasSucceeded = false;
        await WithNewStoresAsync(parsed, setup, CompareAsync, cancellationToken);
        return hasSucceeded ? 0 : 1;

        async Task CompareAsync(IReadOnlyList<ComparedStore> stores) =>
            hasSucceeded = await compare(stores, GetShape(parsed));
    }

    /// <summary>
    /// Checks the options, and gives a cluster its own network. Returns null if this process is to run the comparison, or else the exit code
    /// of the process that has run it.
    /// </summary>
    public async Task<int?> PrepareHostAsync(ParseResult parsed, StoreSetup setup, CancellationToken cancellationToken)
    {
        if (GetShape(parsed) == StoreShape.Cluster)
        {
            if (setup.IsEncrypted)
            {
                throw new LoadException("--secure applies only to one node.");
            }

            if (!PrivateNetwork.IsInside)
            {
                return await PrivateNetwork.RestartInsideAsync();
            }

            await PrivateNetwork.ConfigureAsync(cancellationToken);
        }
        else if (parsed.GetValue(_code) is not null)
        {
            throw new LoadException("--code applies only to a cluster.");
        }
        else if (setup.HasLinks || setup.OtherCode is not null)
        {
            throw new LoadException("--links and --other-code apply only to a cluster.");
        }

        await parsed.InvocationConfiguration.Output.WriteLineAsync(
            Machine.Describe().ToString(),
            CancellationToken.None
        );
        return null;
    }

    /// <summary>Starts empty stores, measures them, and stops them. Call <see cref="PrepareHostAsync"/> once first.</summary>
    /// <param name="measure">Takes BleepStore, followed by its peers.</param>
    public async Task WithNewStoresAsync(
        ParseResult parsed,
        StoreSetup setup,
        Func<IReadOnlyList<ComparedStore>, Task> measure,
        CancellationToken cancellationToken
    )
    {
        var nodes = GetShape(parsed) == StoreShape.Cluster ? 3 : 1;
        var hasPool = GetShape(parsed) == StoreShape.Pool;
        var code = parsed.GetValue(_code);
        var program = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        using var network = new LimitedNetwork(setup.Links);
        await using var peers = new PeerDeployment(nodes) { HasEncryptionKey = setup.IsEncrypted };
        var minio = parsed.GetValue(_minio)?.FullName ?? "minio";
        var minioHosts = await network.AddHostsAsync(cancellationToken);
        List<ComparedStore> others =
        [
            await peers.StartMinioAsync(minio, hasPool, setup.HasTls, cancellationToken, minioHosts),
        ];
        if (setup.AddsMinioWithTls && nodes > 1 && !parsed.GetValue(_minioOnly))
        {
            var encrypted = await peers.StartMinioAsync(minio, hasPool, hasTls: true, cancellationToken);
            others.Add(encrypted with { Name = "MinIO with TLS", IsReference = true });
        }

        // Garage has no parity within a node, no TLS and no SSE-S3.
        if (!hasPool && !setup.HasTls && !setup.OmitsGarage && !parsed.GetValue(_minioOnly))
        {
            var garage = parsed.GetValue(_garage)?.FullName ?? "garage";
            var garageHosts = await network.AddHostsAsync(cancellationToken);
            others.Add(await peers.StartGarageAsync(garage, garageHosts, cancellationToken));
        }

        var certificate = setup.HasTls ? peers.Certificate : null;
        await using var deployment = new Deployment(program) { Certificate = certificate };
        List<ComparedStore> stores =
        [
            await StartAsync("BleepStore", deployment, program, code),
            .. others.Select(other => other with { DataDirectory = peers.DataDirectory }),
        ];
        if (setup.OtherCode is { } otherCode)
        {
            var other = await StartAsync($"BleepStore {otherCode}", deployment, program, otherCode);
            stores.Add(other with { IsReference = true });
        }

        var baseline = parsed.GetValue(_baseline)?.FullName;
        await using var baselineDeployment = new Deployment(baseline ?? program) { Certificate = certificate };
        if (baseline is not null)
        {
            var other = await StartAsync("Baseline", baselineDeployment, baseline, code);
            stores.Add(other with { IsReference = true, IsBaseline = true });
        }

        await measure(stores);

        async Task<ComparedStore> StartAsync(string name, Deployment target, string server, string? clusterCode)
        {
            var version = (await ExternalCommand.RunAsync(server, ["--version"], cancellationToken)).Split(' ')[^1];
            return new ComparedStore(
                name,
                $"{version} ({ServerBuild.Describe(server)}{(clusterCode is null ? "" : ", " + clusterCode)})",
                await StartNodesAsync(target, clusterCode)
            )
            {
                DataDirectory = target.DataDirectory,
                CertificateFile = certificate?.CertificateFile,
            };
        }

        async Task<IReadOnlyList<ScaleServer>> StartNodesAsync(Deployment target, string? clusterCode)
        {
            if (hasPool)
            {
                return [await target.StartPoolAsync(storesAllInPool: false, cancellationToken)];
            }

            // The certificate names the address of MinIO's cluster.
            var hosts = setup.HasTls
                ? [.. Enumerable.Repeat(new NodeHost(PrivateNetwork.Address), nodes)]
                : await network.AddHostsAsync(cancellationToken);
            return nodes == 1
                ? [await target.StartSingleAsync(cancellationToken)]
                : await target.StartClusterAsync(nodes, cancellationToken, clusterCode, hosts);
        }
    }
}
