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
        var scheduleText = view.Schedule is { } schedule
            ? $"Every {schedule.Interval} to {schedule.Target}, keeping {schedule.Keep?.ToString(CultureInfo.InvariantCulture) ?? "all"} snapshots"
            : "Off. Set backup.target and backup.interval to turn it on.";
        var lastBackup = view.LastSuccess is { } time
            ? DiskTable.Time(time)
            : "None known to this server. 'bleepstore backup list' reads the target.";
        var latestRun = view.Target is { } target
            ? $"{run["state"]}, to {target}. {run["failure"]}"
            : "None since the server started";
        (string Label, string? Text)[] lines =
        [
            ("Problem", view.Problem),
            ("Schedule", scheduleText),
            ("Last backup", lastBackup),
            ("Latest run", latestRun),
        ];
        return string.Join(
            '\n',
            lines
                .Where(line => line.Text is not null)
                .Select(line => $"{line.Label, -13}{TerminalText.Escape(line.Text!).TrimEnd()}")
        );
    }
}
