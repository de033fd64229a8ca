using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>peers</c>: compares throughput with MinIO and Garage.</summary>
internal sealed class PeersCommand : Command
{
    private readonly Argument<string> _mode = new("mode") { Description = "One node, one node with six disks (without Garage), or three nodes" };
    private readonly Option<FileInfo> _server = new("--server") { HelpName = "FILE", Description = "Server executable (default: the one from this build)" };
    private readonly Option<FileInfo> _minio = new("--minio") { HelpName = "FILE", Description = "MinIO executable (default: minio on PATH)" };
    private readonly Option<FileInfo> _garage = new("--garage") { HelpName = "FILE", Description = "Garage executable (default: garage on PATH)" };
    private readonly Option<bool> _minioOnly = new("--minio-only") { Description = "Compare only with MinIO's default setup, for a shorter run" };
    private readonly Option<string> _code = new("--code") { HelpName = "K+M", Description = "The storage.code of the BleepStore cluster. MinIO uses 2+1" };
    private readonly Option<string[]> _only = new("--only")
    {
        HelpName = "NAMES",
        Description = $"Comma-separated loads to run: {string.Join(", ", PeerRow.All.Select(row => row.Name))}",
        CustomParser = result => result.Tokens.SelectMany(token => token.Value.Split(',')).ToArray(),
    };

    private readonly PositiveOption<double> _seconds = new(
        "--seconds", $"Seconds per round. A round continues until {PeerComparison.MinRequests} requests have completed", 3);
    private readonly PositiveOption<double> _jitSeconds = new(
        "--jit-seconds", "Maximum seconds of warmup load while waiting for JIT compilation to finish", 120);
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of interleaved rounds", 3);

    public PeersCommand()
        : base("peers", "Start BleepStore, MinIO and Garage with their data in TMPDIR, and compare their throughput. Exits 1 if a request fails.")
    {
        Arguments.Add(_mode.AcceptOnlyFromAmong("single", "pool", "cluster"));
        Option[] options =
        [
            _server.AcceptExistingOnly(), _minio.AcceptExistingOnly(), _garage.AcceptExistingOnly(), _minioOnly, _code, _only, _seconds, _jitSeconds, _rounds,
        ];
        foreach (var option in options)
        {
            Options.Add(option);
        }

        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var only = parsed.GetValue(_only) ?? [];
        if (only.Except(PeerRow.All.Select(row => row.Name), StringComparer.Ordinal).FirstOrDefault() is { } unknown)
        {
            throw new LoadException($"Unknown load '{unknown}'. See --help for the available loads.");
        }

        var (nodes, hasPool, code) = (parsed.GetValue(_mode) == "cluster" ? 3 : 1, parsed.GetValue(_mode) == "pool", parsed.GetValue(_code));
        if (nodes > 1)
        {
            if (!PrivateNetwork.IsInside)
            {
                return await PrivateNetwork.RestartInsideAsync();
            }

            await PrivateNetwork.ConfigureAsync(cancellationToken);
        }
        else if (code is not null)
        {
            throw new LoadException("--code applies only to a cluster.");
        }

        var output = parsed.InvocationConfiguration.Output;
        await output.WriteLineAsync(Machine.Describe().ToString());
        var program = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        await using var peers = new PeerDeployment(nodes);
        await using var deployment = new Deployment(program);
        var minio = parsed.GetValue(_minio)?.FullName ?? "minio";
        List<ComparedStore> others = [await peers.StartMinioAsync(minio, hasPool, hasTls: false, cancellationToken)];
        if (nodes > 1 && !parsed.GetValue(_minioOnly))
        {
            others.Add(await peers.StartMinioAsync(minio, hasPool, hasTls: true, cancellationToken));
        }

        // Garage has no parity within a node.
        if (!hasPool && !parsed.GetValue(_minioOnly))
        {
            others.Add(await peers.StartGarageAsync(parsed.GetValue(_garage)?.FullName ?? "garage", cancellationToken));
        }

        var version = (await ExternalCommand.RunAsync(program, ["--version"], cancellationToken)).Split(' ')[^1];
        var own = new ComparedStore(
            "BleepStore",
            $"{version} ({ServerBuild.Describe(program)}{(code is null ? "" : ", " + code)})",
            hasPool ? [await deployment.StartPoolAsync(storesAllInPool: false, cancellationToken)]
                : nodes == 1 ? [await deployment.StartSingleAsync(cancellationToken)]
                : await deployment.StartClusterAsync(nodes, cancellationToken, code));
        var comparison = new PeerComparison(
            [own, .. others],
            TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(_jitSeconds)),
            parsed.GetValue(_rounds),
            output);
        var rows = PeerRow.All.Where(row => only.Length == 0 || only.Contains(row.Name, StringComparer.Ordinal));
        return await comparison.RunAsync(rows, row => hasPool ? row.PoolTarget : nodes == 1 ? row.SingleTarget : row.ClusterTarget, cancellationToken) ? 0 : 1;
    }
}
