using BleepStore.Admin.Routes;
using BleepStore.Admin.Status;
using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Settings;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Status;

/// <summary>Acts as an operator who knows only <c>bleepstore status</c> and the actions that it gives.</summary>
internal static class StatusProbe
{
    /// <summary>The <c>--timeout</c> for a wait that must succeed.</summary>
    public static readonly string WaitLimit = $"{TestTimeout.Limit.TotalSeconds:0}s";

    public static async Task<(int ExitCode, string Output)> RunCommandAsync(
        this TestServer server,
        params string[] arguments
    )
    {
        await using var output = new StringWriter();
        string[] line = [.. arguments, "--url", server.AdminEndpoint!.AbsoluteUri];

        // An operator's configuration names the same backup target as the server's.
        var environment = new Dictionary<string, string>();
        if (server.Services.GetRequiredService<BackupOptions>().Target is { } target)
        {
            environment["BLEEPSTORE__BACKUP__TARGET"] = target;
        }

        var exitCode = await CommandLineApp.RunAsync(line, environment, output, output);
        return (exitCode, output.ToString());
    }

    /// <summary>Runs <c>status --json</c>, and requires that its exit code agrees with its findings.</summary>
    public static async Task<OverviewView> ReadOverviewAsync(this TestServer server)
    {
        var (exitCode, output) = await server.RunCommandAsync("status", "--json");
        output.ShouldStartWith("{");
        var view = ClientJson.Parse<OverviewView>(output);
        exitCode.ShouldBe(view.Findings!.Any(finding => finding.IsProblem) ? 1 : 0, output);
        return view;
    }

    public static async Task<StatusFinding> WaitForFindingAsync(this TestServer server, StatusKind kind)
    {
        var findings = await server.WaitForFindingsAsync(found => found.Any(finding => finding.Code == kind.Code));
        return findings.First(finding => finding.Code == kind.Code);
    }

    public static async Task<StatusFinding[]> WaitForFindingsAsync(
        this TestServer server,
        Func<StatusFinding[], bool> isExpected
    ) => (await server.WaitForOverviewAsync(isExpected)).Findings!;

    /// <summary>Returns the first status whose findings are as expected.</summary>
    public static async Task<OverviewView> WaitForOverviewAsync(
        this TestServer server,
        Func<StatusFinding[], bool> isExpected
    )
    {
        OverviewView? view = null;
        var failure = await Record.ExceptionAsync(() =>
            TestTimeout.UntilAsync(async () => isExpected((view = await server.ReadOverviewAsync()).Findings!))
        );
        failure.ShouldBeNull($"The last findings were: {string.Join<StatusFinding>('\n', view?.Findings ?? [])}");
        return view!;
    }

    /// <summary>Waits until a finding comes first, as a cause. Ignores a warning that the host's own disk can raise.</summary>
    public static async Task<StatusFinding> WaitForCauseAsync(this TestServer server, StatusKind kind)
    {
        var findings = await server.WaitForFindingsAsync(found => FindFirst(found)?.Code == kind.Code);
        var cause = FindFirst(findings)!;
        cause.CausedBy.ShouldBeNull();
        return cause;

        static StatusFinding? FindFirst(StatusFinding[] found) =>
            Array.Find(found, finding => finding.Code != StatusKinds.MetadataDiskLow.Code);
    }

    /// <summary>Waits until a finding comes first, performs its action, and requires that the finding and all problems end.</summary>
    /// <param name="server">Returns the running server, which the manual step may replace.</param>
    /// <param name="manualStep">What the action's text asks for, apart from its command.</param>
    public static async Task ShouldCureAsync(Func<TestServer> server, StatusKind kind, Func<Task>? manualStep = null)
    {
        var finding = await server().WaitForCauseAsync(kind);
        var screen = (await server().RunCommandAsync("status")).Output;
        var selector = $" --url {server().AdminEndpoint!.AbsoluteUri}";
        screen.Replace(selector, "", StringComparison.Ordinal).ShouldContain(finding.Action.Text);

        await (manualStep?.Invoke() ?? Task.CompletedTask);
        if (finding.Action.Command is { } command)
        {
            var (exitCode, output) = await server().RunCommandAsync(command);
            exitCode.ShouldBe(0, output);
        }

        await server().WaitForFindingsAsync(found => !found.Any(left => left.IsProblem || left.Code == kind.Code));
    }
}
