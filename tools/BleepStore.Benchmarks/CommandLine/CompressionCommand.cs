using System.CommandLine;
using BleepStore.Benchmarks.Compression;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>compression</c>: measures what compression saves and costs.</summary>
internal sealed class CompressionCommand : Command
{
    private readonly Argument<FileInfo[]> _files = new("files")
    {
        Description = "Files to compress besides the generated JSON logs and SQL dump, such as a source archive",
    };
    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly Option<string[]> _only = new("--only") { Description = "Run this scenario. Can be repeated" };
    private readonly ByteSizeOption _size = new("--size", "16MiB") { Description = "Size of each generated object" };
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of rounds", 5);
    private readonly PositiveOption<int> _objects = new(
        "--objects",
        "Number of objects in the small settled bucket. The large one has ten times as many",
        2000
    );

    public CompressionCommand()
        : base(
            "compression",
            "Compare compression with the minio and garage on PATH, with their data in TMPDIR. Exits 1 if a request fails."
        )
    {
        Arguments.Add(_files.AcceptExistingOnly());
        Options.Add(_server.AcceptExistingOnly());
        Options.Add(_only.AcceptOnlyFromAmong("space", "conversion", "latency", "reads", "settled"));
        Options.Add(_size);
        Options.Add(_rounds);
        Options.Add(_objects);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var output = parsed.InvocationConfiguration.Output;
        var program = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        var size = parsed.GetValue(_size);
        if (size is < (2 << 20) or > (512 << 20))
        {
            throw new LoadException("--size must be between 2MiB and 512MiB.");
        }

        var logs = Sample.CreateLogs(size);
        List<Sample> samples = [logs, Sample.CreateDump(size)];
        foreach (var file in parsed.GetValue(_files) ?? [])
        {
            samples.Add(
                new Sample(file.Name, new Payload(await File.ReadAllBytesAsync(file.FullName, cancellationToken)))
            );
        }

        await output.WriteLineAsync(
            $"{Machine.Describe()}\nBleepStore: {ServerBuild.Describe(program)}",
            CancellationToken.None
        );
        await using var peers = new PeerDeployment(nodes: 1) { Compresses = true };
        var minio = await AddAsync(
            await peers.StartMinioAsync("minio", hasPool: false, hasTls: false, cancellationToken)
        );
        var garage = await AddAsync(await peers.StartGarageAsync("garage", hosts: null, cancellationToken));
        await using var deployment = new Deployment(program);
        var own = await CompressingStore.StartBleepStoreAsync(deployment, cancellationToken);

        // The first conversion compiles the codec.
        own.Upload(logs.Content);
        await own.ConvertAsync(cancellationToken);

        var scenarios = new CompressionScenarios(own, parsed.GetValue(_rounds), output);
        await output.WriteLineAsync("\n| Measurement | Result | Target |\n|---|---|---|", CancellationToken.None);

        // This counts the reads of metadata too, so it runs while the bucket is small.
        await RunIfChosenAsync("settled", () => scenarios.MeasureSettledAsync(size, cancellationToken));
        foreach (var sample in samples)
        {
            await RunIfChosenAsync("space", () =>
                scenarios.CompareSpaceAsync(sample, minio, garage, cancellationToken)
            );
            await RunIfChosenAsync("conversion", () => scenarios.MeasureConversionAsync(sample, cancellationToken));
        }

        await RunIfChosenAsync("latency", () => scenarios.MeasureLatencyAsync(logs.Content, cancellationToken));
        await RunIfChosenAsync("reads", () => scenarios.CompareReadsAsync(logs.Content, minio, cancellationToken));
        await RunIfChosenAsync("settled", () =>
            scenarios.MeasureMemoryAsync(parsed.GetValue(_objects), cancellationToken)
        );
        return 0;

        async Task<CompressingStore> AddAsync(ComparedStore peer)
        {
            await output.WriteLineAsync($"{peer.Name}: {peer.Version}", CancellationToken.None);
            return new CompressingStore(peer.Nodes[0], peer.ObjectDirectory);
        }

        Task RunIfChosenAsync(string name, Func<Task> runAsync) =>
            parsed.GetValue(_only) is [_, ..] only && !only.Contains(name, StringComparer.Ordinal)
                ? Task.CompletedTask
                : runAsync();
    }
}
