using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>
/// Runs <see cref="ClusterFaultRun"/> for a short while. docs/internals/fault-runs.md has the command for a run of any length.
/// </summary>
[Part(Parts.LongClusterFaults)]
public sealed class ClusterFaultTests
{
    internal const int Seed = 20261224;

    private static readonly Dictionary<string, string> Surroundings = new(StringComparer.Ordinal)
    {
        ["PATH"] = Environment.GetEnvironmentVariable("PATH") + ":/usr/sbin:/sbin",
        ["HOME"] = Path.GetTempPath(),
        ["BLEEPSTORE_TEST_SERVER"] = RepositoryPaths.ServerExecutable,
    };

    [Fact]
    public async Task Random_faults_lose_no_data_and_cause_no_stale_reads() =>
        (await RunAsync(Seed, seconds: 30, firstOutage: 0)).ShouldNotContain(
            " 0 rejoins",
            Case.Sensitive,
            "An evicted node must have rejoined."
        );

    [Fact]
    public Task Five_minutes_of_random_faults_lose_no_data_and_cause_no_stale_reads() =>
        RunAsync(Seed + 1, seconds: 300, firstOutage: 1);

    internal static async Task<string> RunAsync(int seed, int seconds, int firstOutage, params string[] mode)
    {
        ThreeNodeCluster.RequireEtcd();
        if (mode.Length > 0 && ReplicatedPostgres.Programs is null)
        {
            TestRequirement.Missing("/usr/lib/postgresql was not found. Install the postgresql package.");
        }

        if (ClockFaults.Library is null)
        {
            TestRequirement.Missing("libfaketime was not found. Install the libfaketime package.");
        }

        string[] namespaces =
        [
            "--user",
            "--map-root-user",
            "--net",
            "--pid",
            "--fork",
            "--mount-proc",
            "--kill-child=KILL",
            "--",
        ];
        var probe = new ToolCommand("unshare", [.. namespaces, "ip", "link", "add", "type", "veth"])
        {
            Environment = Surroundings,
        };
        if (await ToolProcess.RunAsync(probe, TestContext.Current.CancellationToken) is { ExitCode: not 0 } refused)
        {
            TestRequirement.Missing($"Requires user and network namespaces with veth links: {refused.StandardError}");
        }

        var program = Path.Combine(AppContext.BaseDirectory, "BleepStore.Tests");
        string[] arguments =
        [
            .. namespaces,
            program,
            ClusterFaultRun.Word,
            .. mode,
            .. new[] { seed, seconds, 0, firstOutage }.Select(number => number.ToString(CultureInfo.InvariantCulture)),
        ];
        var run = await ToolProcess.RunAsync(
            new ToolCommand("unshare", arguments) { Environment = Surroundings, Timeout = TimeSpan.FromMinutes(20) },
            TestContext.Current.CancellationToken
        );
        TestContext.Current.TestOutputHelper!.WriteLine(run.StandardOutput);
        run.StandardOutput.ShouldStartWith("nothing found", Case.Sensitive, run.StandardError);
        return run.StandardOutput;
    }
}
