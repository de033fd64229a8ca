using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Declarations;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Tiering;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Disks;

/// <summary>The <c>tier</c> commands. A recall prints its progress to standard error, and its result to standard output.</summary>
internal sealed class TierCommands(CommandBuilder cli)
{
    private readonly Argument<string> _tier = new("TIER") { Description = "Tier to move the data out of" };

    private readonly Argument<string?> _location = new("BUCKET[/PREFIX]")
    {
        Description = "Bucket name, optionally followed by a key prefix (default: all buckets)",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _to = new("--to")
    {
        Description = "Another tier, or one of its storage classes (default: STANDARD, which is primary storage)",
        HelpName = "TIER",
    };

    private readonly Option<string?> _rate = new("--rate")
    {
        Description = "Maximum bytes to copy per second, such as 50MiB (default: unlimited)",
        HelpName = "BYTES",
    };

    private readonly Option<bool> _abortUploads = new("--abort-uploads")
    {
        Description = "Abort unfinished multipart uploads to the tier",
    };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Count the data and check the rules and the free space, but move nothing",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print JSON Lines" };

    public Command Create()
    {
        var list = cli.CreateAdmin(
            "list",
            "List the tiers with their health, data and backlog.",
            [],
            async (_, client, token) => await cli.PrintAsync(await client.SendAsync(TierRoutes.ListTiers.Call(), token))
        );
        list.Aliases.Add("status");
        var recall = cli.CreateAdmin(
            "recall",
            "Move data from a tier back to primary storage, or to another tier.",
            [_tier, _location, _to, _rate, _abortUploads, _dryRun, _json],
            RecallAsync
        );
        return new Command("tier", "Inspect storage tiers, and bring their data back.") { list, recall };
    }

    private static string Describe(long versions, long bytes) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{versions} {Plural.Noun(versions, "version")} ({ByteSizes.Describe(bytes)})"
        );

    private static string Describe(RecallProgress progress) =>
        progress.Phase != "moving"
            ? $"{LogText.EscapeControls(progress.Phase)}..."
            : string.Create(
                CultureInfo.InvariantCulture,
                $"moving: {progress.Versions} of {Plural.PlainCount(progress.TotalVersions, "version")}, "
                    + $"{ByteSizes.Describe(progress.Bytes)} of {ByteSizes.Describe(progress.TotalBytes)}"
            );

    private static string Describe(RecallSummary summary, RecallRequest request)
    {
        var tier = LogText.EscapeControls(request.Tier);
        var remaining = Describe(summary.RemainingVersions, summary.RemainingBytes);
        var headline = request.DryRun
            ? $"recall: {remaining} would move from tier {tier} to {summary.StorageClass}"
            : $"recall: moved {Describe(summary.MovedVersions, summary.MovedBytes)} from tier {tier} to {summary.StorageClass}";
        string?[] lines =
        [
            headline,
            summary.AbortedUploads == 0
                ? null
                : string.Create(CultureInfo.InvariantCulture, $"Aborted multipart uploads: {summary.AbortedUploads}"),
            .. summary.Problems.Select(problem => LogText.EscapeControls(problem)),
            DescribeNextStep(),
        ];
        return string.Join('\n', lines.OfType<string>());

        string? DescribeNextStep()
        {
            if (request.DryRun)
            {
                return PlanOptions.NothingChanged;
            }

            if (!summary.Complete)
            {
                return "The recall is incomplete"
                    + (summary.RemainingVersions > 0 ? $", with {remaining} left" : "")
                    + ". To continue, run the same command again.";
            }

            if (request.Bucket is not null)
            {
                return null;
            }

            if (summary is { Removable: true, DeletionProblem: not null })
            {
                return $"No object uses tier {tier}, and nothing there was changed. You can remove it from storage.tiers.";
            }

            if (summary.Removable)
            {
                return $"Tier {tier} holds no data. You can remove it from storage.tiers, after "
                    + $"'bleepstore orphans purge --tier {tier}' has deleted any copies that a crash left there.";
            }

            if (summary.DeletionProblem is { } cause)
            {
                return $"No object uses tier {tier}, but its old copies cannot be deleted. {LogText.EscapeControls(cause)}\n"
                    + "If another copy of the store uses that location, do not claim it. Give the tier an empty location, restart the server, and run "
                    + $"'bleepstore storage claim --tier {tier} --force'.";
            }

            return $"No object uses tier {tier}, but keep it in storage.tiers until garbage collection has deleted the old copies, which waits for "
                + "storage.delete_grace_period. 'bleepstore tier list' then shows it as removable.";
        }
    }

    private RecallRequest ReadRequest(ParseResult parsed)
    {
        var rate = RateOption.Parse(parsed.GetValue(_rate));
        var location = parsed.GetValue(_location);
        var parts = (
            location?.StartsWith("s3://", StringComparison.Ordinal) == true ? location["s3://".Length..] : location
        )?.Split('/', 2) ?? [];
        return new RecallRequest(
            parsed.GetRequiredValue(_tier),
            parts.ElementAtOrDefault(0),
            parts.ElementAtOrDefault(1),
            parsed.GetValue(_to),
            rate,
            parsed.GetValue(_abortUploads),
            parsed.GetValue(_dryRun)
        );
    }

    private async Task<int> RecallAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var request = ReadRequest(parsed);
        using var signals = new StopSignals(cancellationToken);
        var call = TierRecallRoutes.RecallTier.Call(request);
        var shown = "";
        var isComplete = false;
        await foreach (
            var (text, line) in client.StreamAsync(call, line => line.Summary is not null, Unfinished, signals.Stop)
        )
        {
            isComplete = line.Summary is { Complete: true };
            if (parsed.GetValue(_json))
            {
                await cli.Output.WriteLineAsync(text, CancellationToken.None);
            }
            else if (line.Summary is not null)
            {
                await cli.Output.WriteLineAsync(Describe(line.Summary, request), CancellationToken.None);
            }
            else if (line.Progress is not null && Describe(line.Progress) is var progress && progress != shown)
            {
                await cli.Errors.WriteLineAsync(shown = progress, CancellationToken.None);
            }
        }

        return isComplete ? ExitCodes.Success : ExitCodes.Failure;

        CommandException Unfinished(Exception? cause) =>
            signals.Stop.IsCancellationRequested
                ? new(
                    ExitCodes.Interrupted,
                    "The recall did not finish. It was interrupted. To continue, run the same command again.",
                    cause
                )
                : new(
                    ExitCodes.Failure,
                    $"The recall did not finish. {StreamedResult.ConnectionClosed} To continue, run the same command again.",
                    cause
                );
    }
}
