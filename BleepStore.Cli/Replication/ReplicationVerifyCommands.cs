using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Replication;

namespace BleepStore.Cli.Replication;

/// <summary>The <c>replication verify</c> and <c>replication resync</c> commands.</summary>
internal sealed class ReplicationVerifyCommands(CommandBuilder cli)
{
    private readonly Argument<string> _bucket = new("BUCKET")
    {
        Description = "Source bucket, optionally followed by /PREFIX",
    };
    private readonly Option<string?> _destination = new("--destination")
    {
        Description = "Compare only this destination",
        HelpName = "ARN",
    };
    private readonly Option<bool> _readData = new("--read-data")
    {
        Description = "Also read and hash the data on both sides",
    };
    private readonly Option<bool> _replicas = new("--replicas")
    {
        Description = "Include the bucket's replicas, to refill the site that they came from",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print JSON Lines" };

    public Command CreateVerify() =>
        Create(
            "verify",
            ReplicationVerifyRoutes.VerifyReplication,
            "Compare a bucket with what its destinations hold. Exits 1 if they differ."
        );

    public Command CreateResync() =>
        Create(
            "resync",
            ReplicationVerifyRoutes.ResyncReplication,
            "Compare like verify, and queue the versions that differ. Exits 1 if some cannot be."
        );

    private static string Format(VerifyLine line)
    {
        var skipped =
            line.SkippedReplicas > 0
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $", {line.SkippedReplicas} replicas skipped (see --replicas)"
                )
                : "";
        var unselected =
            line.Unselected > 0
                ? string.Create(CultureInfo.InvariantCulture, $", {line.Unselected} left out by the rules")
                : "";
        var incomplete = line.Error is null ? "" : $". The comparison is incomplete: {line.Error}";
        return line.Type switch
        {
            VerifyLine.Progress or VerifyLine.Summary => string.Create(
                CultureInfo.InvariantCulture,
                $"{line.Destination}: {Plural.PlainCount(line.Compared ?? 0, "version")} compared, {line.Differences} differ, "
                    + $"{line.Queued} queued, {line.Extra} only at the destination"
            )
                + unselected
                + skipped
                + incomplete,
            VerifyLine.ExtraKey => string.Create(
                CultureInfo.InvariantCulture,
                $"{line.Type}: {LogText.Escape(line.Key)}: {line.Extra} of its versions only at {line.Destination}"
            ),
            _ =>
                $"{line.Type}: {LogText.Escape(line.Key)} (version {LogText.Escape(line.VersionId)}): {line.Detail}{(line.Queued > 0 ? " Queued." : "")}",
        };
    }

    private static bool IsEnd(VerifyLine line) => line.Type == ReplicationVerifyRoutes.End;

    private static CommandException Unfinished(Exception? cause) =>
        new(ExitCodes.Failure, "The server ended the comparison early. See its log, and run the command again.", cause);

    private Command Create(string name, AdminRoute<VerifyLine> route, string description) =>
        cli.CreateAdmin(
            name,
            description,
            [_bucket, _destination, _readData, _replicas, _json],
            async (parsed, client, token) =>
            {
                var path = parsed.GetRequiredValue(_bucket).Split('/', 2);
                var call = route
                    .Call(path[0])
                    .With("prefix", path.ElementAtOrDefault(1))
                    .With("data", parsed.GetValue(_readData))
                    .With("replicas", parsed.GetValue(_replicas))
                    .With("destination", parsed.GetValue(_destination));
                var isClean = true;
                client.DisableTimeout();
                await foreach (var (text, line) in client.StreamAsync(call, IsEnd, Unfinished, token))
                {
                    if (!IsEnd(line))
                    {
                        isClean &=
                            line.Type != VerifyLine.Summary || (line.Error is null && line.Differences == line.Queued);
                        await (line.Type == VerifyLine.Progress ? cli.Errors : cli.Output).WriteLineAsync(
                            parsed.GetValue(_json) ? text : Format(line),
                            CancellationToken.None
                        );
                    }
                }

                return isClean ? ExitCodes.Success : ExitCodes.Failure;
            }
        );
}
