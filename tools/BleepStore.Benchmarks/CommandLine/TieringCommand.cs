using System.CommandLine;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Tiering;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>tiering</c>: measures the speed and memory use of lifecycle transitions.</summary>
internal sealed class TieringCommand : Command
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
        "Number of 256 KiB objects in the comparison with MinIO",
        10_000
    );
    private readonly ByteSizeOption _largeSize = new("--large-size", "64MiB")
    {
        Description = "Size of the eight large objects",
    };
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of rounds in the comparison with MinIO", 1);
    private readonly PositiveOption<int> _due = new(
        "--due",
        "Number of versions in the large backlog. The small one has a tenth",
        200_000
    );
    private readonly Option<bool> _noReadBack = new("--no-read-back")
    {
        Description = "Do not read each copy back from the tier, which MinIO never does",
    };
    private readonly Option<bool> _tls = new("--tls") { Description = "Connect both servers to the tier with TLS" };

    public TieringCommand()
        : base(
            "tiering",
            "Move objects to a tier with BleepStore and with MinIO, with their data in TMPDIR. Exits 1 if a request fails."
        )
    {
        Option[] options =
        [
            _server.AcceptExistingOnly(),
            _minio.AcceptExistingOnly(),
            _mc.AcceptExistingOnly(),
            _only.AcceptOnlyFromAmong("speed", "memory"),
            _objects,
            _largeSize,
            _rounds,
            _due,
            _noReadBack,
            _tls,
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
        var readsBack = !parsed.GetValue(_noReadBack);
        var program = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        var scenarios = new TieringScenarios(output);
        await output.WriteLineAsync(
            $"{Machine.Describe()}\nBleepStore: {ServerBuild.Describe(program)}",
            CancellationToken.None
        );
        if (only is not "memory")
        {
            // Both servers move their objects to the same tier, which is another MinIO.
            await using var peers = new PeerDeployment(nodes: 1);
            var minio = parsed.GetValue(_minio)?.FullName ?? "minio";
            var tier = await peers.StartMinioAsync(minio, hasPool: false, parsed.GetValue(_tls), cancellationToken);
            await using var deployment = new Deployment(program)
            {
                TrustedCertificateFile = peers.Certificate?.CertificateFile,
            };
            await output.WriteLineAsync($"MinIO: {tier.Version}", CancellationToken.None);
            await scenarios.CompareAsync(
                await TieringServer.StartBleepStoreAsync(
                    deployment,
                    tier.Nodes[0].Endpoint,
                    readsBack,
                    cancellationToken
                ),
                await TieringServer.StartMinioAsync(
                    peers,
                    minio,
                    parsed.GetValue(_mc)?.FullName ?? "mc",
                    tier.Nodes[0].Endpoint,
                    cancellationToken
                ),
                parsed.GetValue(_objects),
                parsed.GetValue(_largeSize),
                parsed.GetValue(_rounds),
                cancellationToken
            );
        }

        if (only is not "speed")
        {
            await using var deployment = new Deployment(program);
            var tier = await deployment.StartSingleAsync(
                new { metadata = new { engine = "memory" }, storage = new { backend = "memory" } },
                cancellationToken
            );
            await scenarios.MeasureMemoryAsync(
                await TieringServer.StartBleepStoreAsync(deployment, tier.Endpoint, readsBack, cancellationToken),
                parsed.GetValue(_due),
                cancellationToken
            );
        }

        return 0;
    }
}
