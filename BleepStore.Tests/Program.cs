using System.Globalization;
using BleepStore.Tests.Cluster.Faults;
using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.EndToEnd.AwsSettings;
using BleepStore.Tests.EndToEnd.Upgrades;
using BleepStore.Tests.Faults.Lifetime;
using BleepStore.Tests.Faults.Operators;
using BleepStore.Tests.Metadata.Simulation.Clusters;
using BleepStore.Tests.S3.Mutation;
using BleepStore.Tests.Support.Guards;
using BleepStore.Tests.Support.Processes;
using Xunit.MicrosoftTestingPlatform;
using Xunit.Runner.InProc.SystemConsole;

namespace BleepStore.Tests;

/// <summary>Entry point of the test runner and of its build, mutation and fault worker processes.</summary>
internal static class Program
{
    public static Task<int> Main(string[] args)
    {
        // By default, every web host watches the whole working directory for appsettings.json, which is slow and exhausts inotify instances.
        Environment.SetEnvironmentVariable("DOTNET_hostBuilder__reloadConfigOnChange", "false");

        // test.sh tunes these for the runner. They would slow the startup of its child processes.
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountingDelayMs", null);
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountThreshold", null);

        // In the "auto" mode, AWS clients query the instance metadata service.
        Environment.SetEnvironmentVariable("AWS_DEFAULTS_MODE", null);

        TestMachine.Prepare();

        if (TestSelection.RunningPart == TestSelection.NameOf(Parts.Smoke))
            ServerUsage.Shared.Budget = ServerUsage.DefaultRunBudget;

        // A mutant is expected to break invariants.
        return args is [MutantWorker.Word, ..]
            ? RunAsync(args)
            : InvariantGuardAttribute.WatchAsync(() => RunAsync(args));
    }

    private static Task<int> RunAsync(string[] args) =>
        args switch
        {
            [MutantWorker.Word, .. var testClasses] => new MutantWorker(testClasses).RunAsync(Console.In),
            [ClusterFaultRun.Word, .. var arguments] => ClusterFaultRun.Of(arguments).RunAsync(Console.Out),
            [SimulationWorker.Word, .. var arguments] => SimulationWorker.RunAsync(arguments, Console.Out),
            [LifetimeWorker.Word, .. var arguments] => LifetimeWorker.RunAsync(arguments, Console.Out),
            [GuardList.Word, .. var reports] => GuardList.RunAsync(reports, Console.Out),
            [OwnClientWorker.Word] => OwnClientWorker.RunAsync(Console.Out),
            [OperatorFaultRun.Word, var seed, var seconds] => OperatorFaultRun.RunAsync(
                int.Parse(seed, CultureInfo.InvariantCulture),
                TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture)),
                Console.Out,
                Console.Error
            ),
            ["build-release", var directory] => BuildAsync(ReleaseBuild.BuildAsync(directory)),
            ["build-previous-release"] => BuildAsync(PreviousRelease.GetExecutableAsync()),
            _ when args.Any(arg => arg is "--server" or "--internal-msbuild-node") =>
                TestPlatformTestFramework.RunAsync(args, SelfRegisteredExtensions.AddSelfRegisteredExtensions),
            _ => ConsoleRunner.Run(args),
        };

    private static async Task<int> BuildAsync(Task<string> build)
    {
        await Console.Out.WriteLineAsync($"Built {await build}", CancellationToken.None);
        return 0;
    }
}
