using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Operators;

/// <summary>Runs <see cref="OperatorFaultRun"/> for a short time. docs/internals/fault-runs.md has the command for a run of any length.</summary>
[Part(Parts.Faults)]
public sealed class OperatorFaultTests(ITestOutputHelper output)
{
    // The first steps of this seed drain a disk, replace a disk and lose power.
    private const int Seed = 3;

    [Fact]
    [Part(Parts.Lengthy)]
    public Task The_node_survives_the_drive_losses_that_its_status_claims_after_each_operator_action() =>
        RunAsync(Seed, seconds: 0);

    [Fact]
    [Part(Parts.LongFaults)]
    public Task Five_minutes_of_random_operator_actions_lose_no_acknowledged_change() =>
        RunAsync(seed: 1, seconds: 300);

    private async Task RunAsync(int seed, int seconds)
    {
        if (!OperatingSystem.IsLinux() || !File.Exists("/usr/bin/gcc"))
        {
            TestRequirement.Missing("Requires Linux and /usr/bin/gcc to mount drives and simulate power loss.");
        }

        string[] arguments =
        [
            "--user",
            "--map-root-user",
            "--mount",
            "--pid",
            "--fork",
            "--mount-proc",
            "--kill-child=KILL",
            "--",
            Path.Combine(AppContext.BaseDirectory, "BleepStore.Tests"),
            OperatorFaultRun.Word,
            seed.ToString(CultureInfo.InvariantCulture),
            seconds.ToString(CultureInfo.InvariantCulture),
        ];
        var environment = new Dictionary<string, string>(DriveBay.ToolEnvironment, StringComparer.Ordinal)
        {
            ["HOME"] = Path.GetTempPath(),
            ["BLEEPSTORE_TEST_SERVER"] = RepositoryPaths.ServerExecutable,
        };
        var run = await ToolProcess.RunAsync(
            new ToolCommand("unshare", arguments) { Environment = environment, Timeout = TimeSpan.FromMinutes(20) },
            TestContext.Current.CancellationToken
        );
        output.WriteLine(run.StandardError + run.StandardOutput);
        run.StandardOutput.ShouldStartWith("nothing found", Case.Sensitive, run.StandardError);
        run.StandardOutput.ShouldNotContain(
            " 0 metadata restores",
            Case.Sensitive,
            "The status must claim to survive the loss of the metadata drive."
        );
    }
}
