using System.Globalization;
using System.Text.Json;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Benchmarks;

/// <summary>The benchmark program runs without errors and fails if one occurs. Performance is not asserted.</summary>
[Part(Parts.Processes)]
public sealed class BenchmarkRunTests
{
    private static readonly string Program = Path.Combine(
        RepositoryPaths.Root,
        "tools",
        "BleepStore.Benchmarks",
        "bin",
        RepositoryPaths.Configuration,
        "net11.0",
        "BleepStore.Benchmarks"
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_short_run_of_all_performance_targets_has_no_errors()
    {
        using var directory = new TemporaryDirectory();
        var json = Path.Combine(directory.Path, "bars.json");
        var svg = Path.Combine(directory.Path, "bars.svg");
        await ToolProcess.RunSuccessfullyAsync(
            Command("bars", "--short", "--data", directory.Path, "--json", json, "--svg", svg),
            Token
        );

        using var report = JsonDocument.Parse(await File.ReadAllBytesAsync(json, Token));
        report.RootElement.GetProperty("bars").GetArrayLength().ShouldBeGreaterThan(25);
        foreach (var group in report.RootElement.GetProperty("rounds").EnumerateObject())
        {
            foreach (var probe in group.Value.EnumerateObject())
            {
                probe
                    .Value.EnumerateArray()
                    .ShouldAllBe(
                        round => round.GetProperty("operations").GetInt64() > 0,
                        $"{group.Name}, {probe.Name}"
                    );
            }
        }

        (await File.ReadAllTextAsync(svg, Token)).ShouldEndWith("</svg>\n");
        Directory.GetDirectories(directory.Path).ShouldBeEmpty("the benchmark must clean up after itself");
    }

    [Fact]
    public async Task An_error_in_a_run_is_shown_and_fails_it()
    {
        await using var server = await ServerProcess.StartAsync(Token);
        var refused = await ToolProcess.RunAsync(
            Command(
                "load",
                server.S3Url.ToString(),
                "--workload",
                "get",
                "--keys",
                "4",
                "--unprepared",
                "--seconds",
                "30",
                "--warmup",
                "0",
                "--pid",
                server.Id.ToString(CultureInfo.InvariantCulture)
            ),
            Token
        );
        refused.ExitCode.ShouldBe(1, refused.Describe());
        refused.StandardOutput.ShouldContain("NoSuchBucket");
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task A_scale_scenario_runs_against_real_servers_and_prints_its_targets()
    {
        if (!Directory.Exists("/usr/lib/postgresql"))
            TestRequirement.Missing("/usr/lib/postgresql was not found. Install the postgresql package.");
        var result = await ToolProcess.RunAsync(
            Command("scale", "--only", "backlog", "--size", "1KiB", "--long-seconds", "0.5", "--delay", "1"),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldMatch("Growth of the garbage backlog: .* target");
        result.StandardOutput.ShouldMatch("Growth of the event backlog: .* target");
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_hot_key_scenario_reads_its_counter_back_from_the_provider()
    {
        if (!Directory.Exists("/usr/lib/postgresql"))
        {
            TestRequirement.Missing("/usr/lib/postgresql was not found. Install the postgresql package.");
        }

        var result = await ToolProcess.RunAsync(
            Command(
                "scale",
                "--only",
                "hot-key",
                "--size",
                "64KiB",
                "--connections",
                "2",
                "--seconds",
                "0.5",
                "--rounds",
                "1",
                "--warmup",
                "0.1",
                "--delay",
                "1"
            ),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldMatch("met +Lost updates");
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_test_server_benchmark_prints_the_cost_of_a_further_store()
    {
        var result = await ToolProcess.RunSuccessfullyAsync(Command("test-server", "--stores", "3"), Token);

        result.StandardOutput.ShouldMatch(@"Each of the next 3 \| [1-9]\d*\.\d ms .* 50 ms");
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_rebuild_benchmark_rebuilds_real_shards_in_both_stores()
    {
        var result = await ToolProcess.RunAsync(
            Command("rebuild", "--small", "20", "--large", "60", "--size", "300KiB"),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldContain("| Shards rebuilt | 20 | 60 |");
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_replication_benchmark_prints_each_figure_beside_its_target()
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        TestRequirement.Program("mc", "conda-forge's minio-client");
        var result = await ToolProcess.RunAsync(
            Command(
                "replication",
                "--objects",
                "50",
                "--large-size",
                "2MiB",
                "--pending",
                "500",
                "--seconds",
                "1",
                "--rounds",
                "1",
                "--jit-seconds",
                "1"
            ),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result
            .StandardOutput.Split('\n')
            .Count(line => line.Contains('≤', StringComparison.Ordinal) || line.Contains('≥', StringComparison.Ordinal))
            .ShouldBe(5);
    }

    [Theory]
    [InlineData("single", "--minio-only")]
    [InlineData("pool", "--secure")]
    [Part(Parts.LongClusters)]
    public async Task The_job_comparison_prints_a_ratio_for_each_job(string mode, string option)
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        TestRequirement.Program("s5cmd", "conda-forge's s5cmd");
        var result = await ToolProcess.RunAsync(
            Command(
                "jobs",
                mode,
                option,
                "--files",
                "20",
                "--large-size",
                "2MiB",
                "--rounds",
                "1",
                "--short-rounds",
                "2"
            ),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        foreach (
            var job in (string[])
                [
                    "Upload 20 mixed files, first after startup",
                    "Upload 20 mixed files",
                    "Sync them without changes",
                    "Download them",
                    "Rename them",
                    "Delete them",
                    "Upload 2 MiB",
                    "Download it",
                    "Download it with a cold cache",
                    "Copy it",
                ]
        )
        {
            result.StandardOutput.ShouldMatch($@"\| {job} \|[^|]+\|[^|]+\| \d+\.\d\d \([^|]+\)( × MinIO)? \|");
        }
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_job_comparison_runs_the_named_jobs_with_their_uploads_and_compares_with_a_baseline()
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        TestRequirement.Program("s5cmd", "conda-forge's s5cmd");
        var baseline = Path.Combine(Path.GetDirectoryName(Program)!, "bleepstore");
        var arguments =
            "jobs single --minio-only --only download --files 1 --large-size 1MiB --rounds 2 --short-rounds 2";
        var result = await ToolProcess.RunAsync(Command([.. arguments.Split(' '), "--baseline", baseline]), Token);

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldContain("| Upload 1 MiB |");
        result.StandardOutput.ShouldMatch(@"\| Download it (\|[^|]+){3}(\| [\d.]+ \([\d.]+ to [\d.]+, \w+\) ){2}\|");
        result.StandardOutput.ShouldNotContain("Copy it");
    }

    [Theory]
    [InlineData("idle single --minio-only --settle 1 --seconds 1", @"\| MinIO \S+ (\| \d+\.\d+ ){3}\| [1-9]\d* \|")]
    [InlineData(
        "peers cluster --tls --only put-16m --rounds 1 --seconds 1 --jit-seconds 1",
        @"\| PUT 16 MiB, 18 connections[^|]*(\| [1-9][^|]+){2}\| \d+\.\d\d"
    )]
    [Part(Parts.LongClusters)]
    public async Task The_comparisons_of_idle_time_and_of_uploads_over_TLS_print_their_rows(
        string arguments,
        string row
    )
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        var result = await ToolProcess.RunAsync(Command(arguments.Split(' ')), Token);

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldMatch(row);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_photo_comparison_prints_a_ratio_for_every_load()
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        var result = await ToolProcess.RunAsync(
            Command("photos", "single", "--rounds", "2", "--jit-seconds", "0.2"),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldContain("| PUT 1 MiB, first after startup |");
        result
            .StandardOutput.Split('\n')
            .Count(line =>
                line.Contains(" to ", StringComparison.Ordinal) && line.Contains("µs", StringComparison.Ordinal)
            )
            .ShouldBe(6);
    }

    [Theory]
    [InlineData("photos single --only put-1m,cold", "Unknown load 'cold'.")]
    [InlineData("photos pool", "needs one disk per node")]
    public async Task The_photo_comparison_rejects_what_it_cannot_measure(string arguments, string message)
    {
        var result = await ToolProcess.RunAsync(Command(arguments.Split(' ')), Token);

        result.ExitCode.ShouldBe(1, result.Describe());
        result.StandardError.ShouldContain(message);
    }

    [Fact]
    public async Task The_job_comparison_names_an_unknown_job()
    {
        var result = await ToolProcess.RunAsync(Command("jobs", "single", "--only", "download,cold"), Token);

        result.ExitCode.ShouldBe(1, result.Describe());
        result.StandardError.ShouldContain("Unknown job 'cold'. The jobs are upload-tree, ");
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task No_job_is_faster_than_its_limited_link()
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        TestRequirement.Program("s5cmd", "conda-forge's s5cmd");
        TestRequirement.Program("tc", "iproute2");
        var arguments =
            "jobs cluster --minio-only --links 40 40 40 --files 20 --large-size 3MiB --rounds 1 --short-rounds 1";
        var result = await ToolProcess.RunAsync(Command(arguments.Split(' ')), Token);

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.ShouldContain("| Download it through all nodes |");
        var row = result
            .StandardOutput.Split('\n')
            .Single(line => line.StartsWith("| Download it |", StringComparison.Ordinal));
        foreach (var cell in row.Split('|')[2..4].Select(cell => cell.Split('(', ')')))
        {
            double.Parse(cell[0], CultureInfo.InvariantCulture).ShouldBeGreaterThan(0.55, row);
            int.Parse(cell[1], CultureInfo.InvariantCulture).ShouldBeGreaterThanOrEqualTo(3, row);
        }
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_tiering_benchmark_prints_each_figure_beside_its_target()
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        TestRequirement.Program("mc", "conda-forge's minio-client");
        var result = await ToolProcess.RunAsync(
            Command("tiering", "--objects", "50", "--large-size", "2MiB", "--due", "500"),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result
            .StandardOutput.Split('\n')
            .Count(line => line.Contains('≤', StringComparison.Ordinal) || line.Contains('≥', StringComparison.Ordinal))
            .ShouldBe(3);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_compression_benchmark_prints_each_figure_beside_its_target()
    {
        TestRequirement.Program("minio", "conda-forge's minio-server");
        TestRequirement.Program("garage", "conda-forge's garage");
        var result = await ToolProcess.RunAsync(
            Command("compression", "--size", "2MiB", "--rounds", "1", "--objects", "10"),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.Count(character => character is '≤' or '≥').ShouldBe(10);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_throttling_benchmark_prints_each_transfer_beside_its_target()
    {
        var result = await ToolProcess.RunAsync(
            Command("throttling", "--objects", "5", "--backup-size", "4MiB", "--rate", "50"),
            Token
        );

        result.ExitCode.ShouldBe(0, result.Describe());
        result.StandardOutput.Split('\n').Count(line => line.Contains('≥', StringComparison.Ordinal)).ShouldBe(6);
    }

    [Fact]
    public async Task The_peer_comparison_names_a_missing_program()
    {
        using var directory = new TemporaryDirectory();
        var command = Command("peers", "single");
        var environment = new Dictionary<string, string>(command.Environment, StringComparer.Ordinal)
        {
            ["PATH"] = directory.Path,
        };
        var result = await ToolProcess.RunAsync(command with { Environment = environment }, Token);

        result.ExitCode.ShouldBe(1, result.Describe());
        result.StandardError.ShouldContain("Failed to start minio");
    }

    private static ToolCommand Command(params string[] arguments) =>
        new(Program, arguments)
        {
            Environment = new Dictionary<string, string>
            {
                ["PATH"] = Environment.GetEnvironmentVariable("PATH") ?? "",
                ["HOME"] = Environment.GetEnvironmentVariable("HOME") ?? "",
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
            },
        };
}
