using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Backups;

/// <summary>The <c>backup status</c> command.</summary>
internal sealed class BackupStatusCommand(CommandBuilder cli)
{
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        cli.CreateAdmin(
            "status",
            "Show a running server's backup schedule and its latest backup. Exits 1 if backups are failing or overdue.",
            [_json],
            RunAsync
        );

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var (view, json) = await client.CallAsync(BackupRoutes.GetBackup.Call(), cancellationToken);
        await cli.PrintAsync(parsed.GetValue(_json) ? json : Describe(view));
        return view.Problem is null ? ExitCodes.Success : ExitCodes.Failure;
    }

    private static string Describe(BackupRoutes.BackupView view)
    {
        var run = JsonObject.Create(view.Backup.Json)!;
        var latestRun = view.Target is { } target
            ? $"{run["state"]}, to {target}. {run["failure"]}"
            : "None since the server started";
        if (view.Targets is not { } targets)
        {
            return Format(
                ("Problem", view.Problem),
                ("Schedule", Describe(view.Schedule) ?? "Off. Set backup.target and backup.interval to turn it on."),
                ("Last backup", Describe(view.LastSuccess)),
                ("Latest run", latestRun)
            );
        }

        var otherProblem = Array.Exists(targets, entry => entry.Problem == view.Problem) ? null : view.Problem;
        return string.Join(
            "\n\n",
            targets.Select(Describe).Append(Format(("Problem", otherProblem), ("Latest run", latestRun)))
        );
    }

    private static string Describe(BackupRoutes.BackupTargetView view) =>
        Format(
            ("Target", $"{view.Target} ({(view.Encrypted ? "encrypted" : "not encrypted")})"),
            ("Problem", view.Problem),
            ("Schedule", Describe(view.Schedule) ?? "Off"),
            ("Last backup", Describe(view.LastSuccess))
        );

    private static string? Describe(BackupRoutes.ScheduleView? schedule) =>
        schedule is null
            ? null
            : $"Every {schedule.Interval} to {schedule.Target}, keeping {schedule.Keep?.ToString(CultureInfo.InvariantCulture) ?? "all"} snapshots";

    private static string Describe(DateTimeOffset? lastSuccess) =>
        lastSuccess is { } time
            ? DiskTable.Time(time)
            : "None known to this server. 'bleepstore backup list' reads the target.";

    private static string Format(params (string Label, string? Text)[] lines) =>
        string.Join(
            '\n',
            lines
                .Where(line => line.Text is not null)
                .Select(line => $"{line.Label, -13}{TerminalText.Escape(line.Text!).TrimEnd()}")
        );
}
