using System.Runtime.InteropServices;
using System.Xml.Linq;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.EndToEnd.Systems;

/// <summary>A copy of the checkout and its test runner, in which the <c>core</c> part runs as it would on another machine.</summary>
internal sealed class CoreRun : IDisposable
{
    public const string Runner = "BleepStore.Tests";

    private readonly TemporaryDirectory _directory = new();

    /// <summary>Makes the copy.</summary>
    /// <param name="checkout">The path of the copy, relative to <see cref="Home"/>.</param>
    public CoreRun(string checkout = "bleepstore")
    {
        // The output of the build itself, because the running copy may be compiled for Linux.
        var build = Path.Join("BleepStore.Tests", "bin", RepositoryPaths.Configuration, "net11.0");
        var built = Directory.EnumerateFiles(RepositoryFiles.Absolute(build), "*", SearchOption.AllDirectories);
        foreach (var file in RepositoryFiles.Find("").Concat(built))
        {
            var copy = _directory.Join(checkout, RepositoryFiles.Relative(file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        RunnerDirectory = _directory.Join(checkout, build);
        Variables["HOME"] = Home;
    }

    /// <summary>The home directory of the user who runs the tests.</summary>
    public string Home => _directory.Path;

    public string RunnerDirectory { get; }

    /// <summary>The runner's whole environment.</summary>
    public Dictionary<string, string> Variables { get; } =
        new(StringComparer.Ordinal)
        {
            ["BLEEPSTORE_TEST_PART"] = TestSelection.NameOf(Parts.Core),
            ["PATH"] = "/usr/bin:/bin",
            ["DOTNET_ROOT"] = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory()),
            ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
            ["DOTNET_EnableWriteXorExecute"] = "0",
            ["AWS_EC2_METADATA_DISABLED"] = "true",
        };

    /// <summary>Runs the tests, prints their totals, and verifies them.</summary>
    /// <param name="command">The command that starts the runner in <see cref="RunnerDirectory"/>.</param>
    /// <param name="findLimit">Returns the limit of the emulation that a failure's message shows, or null for a real failure.</param>
    public async Task ShouldPassAsync(string[] command, Func<string, string?>? findLimit = null)
    {
        const string Results = "results.xml";
        var filter = Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_CORE_FILTER") ?? "";
        string[] arguments =
        [
            .. command[1..],
            "-noLogo",
            "-noColor",
            "-reporter",
            "areas",
            "-result-xml",
            Results,
            .. filter.Split(' ', StringSplitOptions.RemoveEmptyEntries),
        ];
        var run = new ToolCommand(command[0], arguments)
        {
            WorkingDirectory = RunnerDirectory,
            Environment = Variables,
            Timeout = TimeSpan.FromMinutes(40),
        };

        var result = await ToolProcess.RunAsync(run, TestContext.Current.CancellationToken);

        var path = Path.Join(RunnerDirectory, Results);
        File.Exists(path).ShouldBeTrue(result.Describe());
        var report = new CoreResults(XDocument.Load(path), findLimit ?? (_ => null));
        await Console.Out.WriteLineAsync(report.Summarize(), CancellationToken.None);
        report.ShouldHavePassed(isFiltered: filter.Length > 0);
        (result.ExitCode == 0 || report.HasLimits).ShouldBeTrue(result.Describe());
    }

    public void Dispose() => _directory.Dispose();
}
