using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Declarations;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Rewind;

namespace BleepStore.Cli.Backups;

/// <summary><c>bucket rewind</c>: prints the affected keys and the summary to standard output, and the progress to standard error.</summary>
internal sealed class RewindCommand(CommandBuilder cli)
{
    private readonly Argument<string> _location = new("BUCKET[/PREFIX]")
    {
        Description = "Bucket name, optionally followed by a key prefix",
    };

    private readonly Option<string> _to = new("--to")
    {
        Description =
            "Time to return to, such as 2030-01-31T12:00:00Z (with a zone, unless this host uses UTC), or a duration such as 2h",
        HelpName = "TIME",
        Required = true,
    };

    private readonly Option<string?> _keepAfter = new("--keep-after")
    {
        Description = "Skip keys that were written after this time (default: the start of the rewind)",
        HelpName = "TIME",
    };

    private readonly Option<bool> _onlyDeleted = new("--only-deleted")
    {
        Description = "Only bring back deleted keys, and leave existing objects alone",
    };
    private readonly Option<bool> _deleteUncertain = new("--delete-uncertain")
    {
        Description = "Add delete markers even where the history may be incomplete",
    };
    private readonly Option<bool> _byArrival = new("--by-arrival")
    {
        Description = "Count replicas from their arrival instead of their original time",
    };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "List the changes without making them" };
    private readonly Option<bool> _json = new("--json")
    {
        Description = "Print JSON Lines, including every changed key",
    };
    private readonly Option<bool> _yes = new("--yes") { Description = "Do not ask for confirmation" };

    public Command Create() =>
        cli.CreateAdmin(
            "rewind",
            "Return a versioned bucket or prefix to its state at an earlier time.",
            [_location, _to, _dryRun, _keepAfter, _onlyDeleted, _deleteUncertain, _byArrival, _json, _yes],
            RunAsync
        );

    private static string Describe(RewindCounts counts, bool isDryRun)
    {
        var would = isDryRun ? "would be " : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Plural.PlainCount(counts.Checked, "key")} checked, {counts.Restored} {would}restored ({ByteSizes.Describe(counts.Bytes)}), "
                + $"{counts.Deleted} {would}deleted, {counts.Unchanged} unchanged, {counts.Skipped} {would}skipped, {counts.Uncertain} uncertain"
        );
    }

    private static string Describe(RewindChange change)
    {
        var version = change.VersionId is null
            ? ""
            : $" (version {change.VersionId}, {ByteSizes.Describe(change.Size ?? 0)})";
        return $"{change.Action, -7} {LogText.EscapeControls(change.Key)}" + version + DescribeReason();

        string DescribeReason()
        {
            if (change.Reason is null)
            {
                return "";
            }

            return $": {(change.Action == RewindChange.Skip ? "" : "uncertain, because ")}{LogText.EscapeControls(change.Reason)}";
        }
    }

    private static bool IsRelative(RewindRequest request) => PastedTime.Parse(request.To)!.At is null;

    private static string DescribeResume(RewindRequest request, RewindStart? start)
    {
        if (request.DryRun)
        {
            return "";
        }

        var to = start is not null && IsRelative(request) ? $" with --to {start.To}" : "";
        var keep =
            start is not null && request.KeepAfter is null
                ? $" To skip keys that clients have written since, add --keep-after {start.StartedAt}."
                : "";
        return $" To resume, run the same command again{to}.{keep}";
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var location = parsed.GetRequiredValue(_location);
        var parts = (
            location.StartsWith("s3://", StringComparison.Ordinal) ? location["s3://".Length..] : location
        ).Split('/', 2);
        var request = new RewindRequest(
            parts[0],
            NormalizeTime(parsed, _to.Name)!,
            parts.ElementAtOrDefault(1),
            NormalizeTime(parsed, _keepAfter.Name),
            parsed.GetValue(_deleteUncertain),
            parsed.GetValue(_dryRun),
            parsed.GetValue(_byArrival)
        )
        {
            OnlyDeleted = parsed.GetValue(_onlyDeleted),
        };
        var keys = $"the {(request.OnlyDeleted ? "deleted " : "")}keys in {request.Bucket}";
        var subject = LogText.EscapeControls(
            !string.IsNullOrEmpty(request.Prefix) ? $"{keys} that start with '{request.Prefix}'"
            : request.OnlyDeleted ? keys
            : $"bucket {request.Bucket}"
        );
        var isRelative = IsRelative(request);
        if (
            !request.DryRun
            && !parsed.GetValue(_yes)
            && !await cli.ConfirmAsync($"Rewind {subject} to {request.To} {(isRelative ? "ago" : "(UTC)")}?")
        )
        {
            throw new CommandException(ExitCodes.Failure, "Nothing was changed.");
        }

        return await RewindAsync(client, request, subject, parsed.GetValue(_json), cancellationToken);
    }

    private async Task<int> RewindAsync(
        AdminClient client,
        RewindRequest request,
        string subject,
        bool isJson,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        var call = RewindRoutes.RewindBucket.Call(request);
        RewindStart? start = null;
        var problem = StreamedResult.ConnectionClosed;
        var isComplete = false;
        await foreach (
            var (text, line) in client.StreamAsync(call, line => line.Summary is not null, Unfinished, signals.Stop)
        )
        {
            start = line.Start ?? start;
            problem = line.Error ?? problem;
            isComplete = line.Summary is { Complete: true };
            await (
                isJson ? cli.Output.WriteLineAsync(text, CancellationToken.None) : PrintAsync(line, subject, request)
            );
        }

        return isComplete ? ExitCodes.Success : ExitCodes.Failure;

        CommandException Unfinished(Exception? cause) =>
            signals.Stop.IsCancellationRequested
                ? new(
                    ExitCodes.Interrupted,
                    $"The rewind did not finish. It was interrupted.{DescribeResume(request, start)}",
                    cause
                )
                : new(
                    ExitCodes.Failure,
                    $"The rewind did not finish. {problem}{DescribeResume(request, start)}",
                    cause
                );
    }

    /// <summary>Returns an absolute time in UTC. A relative time stays relative, because only the server's clock matches the versions' times.</summary>
    private string? NormalizeTime(ParseResult parsed, string option)
    {
        if (parsed.GetValue<string?>(option) is not { } text)
        {
            return null;
        }

        var zone =
            cli.Environment.TryGetValue("TZ", out var id) && TimeZoneInfo.TryFindSystemTimeZoneById(id, out var named)
                ? named
                : TimeZoneInfo.Local;
        var pasted = PastedTime.Parse(text, zone)
            ?? throw new ConfigurationException($"{option} = {text}: must be {PastedTime.Syntax}.");
        if (pasted.At is not { } time)
        {
            return text.Trim().TrimStart('-').Replace("ago", "", StringComparison.OrdinalIgnoreCase).Trim();
        }

        var local =
            pasted.LacksZone && time.Year is > 1 and < 9999
                ? new DateTimeOffset(time.DateTime, zone.GetUtcOffset(time.DateTime))
                : time;
        if (local != time)
        {
            throw new ConfigurationException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{option} = {text}: names no time zone. For local time, which 'aws s3 ls' prints, "
                        + $"pass {option} {local:yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz}. For UTC, pass {option} {RewindSettings.Format(time)}."
                )
            );
        }

        return RewindSettings.Format(time);
    }

    private async Task PrintAsync(RewindLine line, string subject, RewindRequest request)
    {
        var isDryRun = request.DryRun;
        if (line.Start is { } start)
        {
            await cli.Output.WriteLineAsync(
                isDryRun
                    ? $"Dry run: rewinding {subject} to {start.To} (UTC)."
                    : $"Rewinding {subject} to {start.To} (UTC). To undo this, rewind to {start.StartedAt}."
            );
        }
        else if (line.Change is { } change && (isDryRun || change.Reason is not null))
        {
            await cli.Output.WriteLineAsync(Describe(change));
        }
        else if (line.Progress is { } counts)
        {
            await cli.Errors.WriteLineAsync(
                counts.Verified == 0
                    ? Describe(counts, isDryRun)
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $"{counts.Verified} of {Plural.PlainCount(counts.Checked, "key")} verified"
                    )
            );
        }
        else if (line.Summary is { } summary)
        {
            var uncertain =
                summary.Counts.Uncertain == 0 || request.OnlyDeleted
                    ? null
                    : "An uncertain key without an earlier version gets a delete marker only with --delete-uncertain.";
            var verb = isDryRun ? "would be" : "is";
            var dryRunNote = isDryRun ? PlanOptions.NothingChanged : null;
            string?[] lines =
            [
                $"rewind: {Describe(summary.Counts, isDryRun)}",
                .. summary.Warnings.Select(warning => $"Warning: {LogText.EscapeControls(warning)}"),
                .. summary.Notes,
                uncertain,
                summary.Complete ? null : $"The result {verb} incomplete or uncertain, for the reasons above.",
                dryRunNote,
            ];
            await cli.Output.WriteLineAsync(string.Join('\n', lines.OfType<string>()));
        }
    }
}
