using System.CommandLine;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Replication;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>replication</c>: measures the speed, lag and memory use of bucket replication.</summary>
internal sealed class ReplicationCommand : Command
{
    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly Option<FileInfo> _minio = new("--minio")
    {
        HelpName = "FILE",
        Description = "MinIO executable (default: minio on PATH)",
    };
    private readonly Option<FileInfo> _mc = new("--mc")
    {
        HelpName = "FILE",
        Description = "MinIO client executable (default: mc on PATH)",
    };
    private readonly Option<string> _only = new("--only") { Description = "Run one scenario. Only speed needs MinIO" };
    private readonly PositiveOption<int> _objects = new(
        "--objects",
        "Number of small objects in the comparison with MinIO",
        10_000
    );
    private readonly ByteSizeOption _largeSize = new("--large-size", "64MiB")
    {
        Description = "Size of the eight large objects",
    };
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of interleaved rounds in the comparison", 2);
    private readonly PositiveOption<double> _seconds = new("--seconds", "Seconds per measurement of the lag", 15);
    private readonly PositiveOption<int> _pending = new(
        "--pending",
        "Number of versions in the large backlog. The small one has a tenth",
        200_000
    );
    private readonly PositiveOption<double> _jitSeconds = new(
        "--jit-seconds",
        "Maximum seconds of warmup load while waiting for JIT compilation to finish",
        45
    );

    public ReplicationCommand()
        : base(
            "replication",
            "Replicate between two BleepStore servers and between two MinIO servers, with their data in TMPDIR. Exits 1 if a request fails."
        )
    {
        Option[] options =
        [
            _server.AcceptExistingOnly(),
            _minio.AcceptExistingOnly(),
            _mc.AcceptExistingOnly(),
            _only.AcceptOnlyFromAmong("speed", "lag", "memory"),
            _objects,
            _largeSize,
            _rounds,
            _seconds,
            _pending,
            _jitSeconds,
        ];
        foreach (var option in options)
        {
            Options.Add(option);
        }

        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var output = parsed.InvocationConfiguration.Output;
        var only = parsed.GetValue(_only);
        var program = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        var scenarios = new ReplicationScenarios(output);
        await output.WriteLineAsync(
            $"{Machine.Describe()}\nBleepStore: {ServerBuild.Describe(program)}",
            CancellationToken.None
        );
        if (only is not "memory")
        {
            await using var deployment = new Deployment(program);
            var own = await SitePair.StartBleepStoreAsync(deployment, cancellationToken);
            await scenarios.WarmUpAsync(
                own,
                parsed.GetValue(_objects),
                TimeSpan.FromSeconds(parsed.GetValue(_jitSeconds)),
                cancellationToken
            );
            if (only is not "lag")
            {
                await using var peers = new PeerDeployment(nodes: 1);
                var (minio, version) = await SitePair.StartMinioAsync(
                    peers,
                    parsed.GetValue(_minio)?.FullName ?? "minio",
                    parsed.GetValue(_mc)?.FullName ?? "mc",
                    cancellationToken
                );
                await output.WriteLineAsync($"MinIO: {version}", CancellationToken.None);
                await scenarios.CompareAsync(
                    own,
                    minio,
                    parsed.GetValue(_objects),
                    parsed.GetValue(_largeSize),
                    parsed.GetValue(_rounds),
                    cancellationToken
                );
            }

            if (only is not "speed")
            {
                await scenarios.MeasureLagAsync(
                    own,
                    TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
                    cancellationToken
                );
            }
        }

        if (only is null or "memory")
        {
            await using var deployment = new Deployment(program);
            var unused = await SitePair.StartBleepStoreAsync(deployment, cancellationToken);
            await scenarios.MeasureMemoryAsync(unused, parsed.GetValue(_pending), cancellationToken);
        }

        return 0;
    }
}
