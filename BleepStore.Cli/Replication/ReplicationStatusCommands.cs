using System.CommandLine;
using System.Globalization;
using System.Text;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Clustering;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication;
using View = BleepStore.Admin.Routes.ReplicationRoutes.ReplicationView;

namespace BleepStore.Cli.Replication;

/// <summary>The <c>replication</c> commands that show and control the progress of a bucket's rules.</summary>
internal sealed class ReplicationStatusCommands(CommandBuilder cli)
{
    private const string BackfillNote =
        "A backfill does not send versions again that were already delivered. "
        + "If the destination has lost data or was re-created, run 'bleepstore replication resync'.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    // The survey of a large bucket takes long, and the exit code does not depend on it.
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(10);

    private readonly Argument<string?> _bucket = new("BUCKET") { Description = "Source bucket" };
    private readonly Argument<string?> _anyBucket = new("BUCKET")
    {
        Description = "Source bucket (default: every bucket with replication rules)",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _destination = new("--destination")
    {
        Description = "Only the destination with this ARN",
        HelpName = "ARN",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print JSON" };
    private readonly Option<bool> _replicas = new("--replicas")
    {
        Description = "Include the bucket's replicas, to refill the site that they came from",
    };
    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Wait until everything that was written before the command has arrived",
    };
    private readonly Option<string?> _timeout = new("--timeout")
    {
        Description = "With --wait, exit with code 1 after this time, such as 10m (default: no limit)",
        HelpName = "DURATION",
    };

    public IEnumerable<Command> All =>
        [
            Create(
                "status",
                "Show the recovery point, backlog and failures of each destination.",
                _anyBucket,
                canWait: true
            ),
            cli.CreateAdmin(
                "failures",
                "List every failed change with its reason.",
                [_bucket, _destination],
                async (parsed, client, token) =>
                    await cli.PrintAsync(
                        await client.ListAsync(
                            CallOf(ReplicationRoutes.ListReplicationFailures, parsed, _bucket),
                            token
                        )
                    )
            ),
            cli.CreateAdmin(
                "differences",
                "List the keys that differ at a destination, with reasons.",
                [_bucket, _destination],
                async (parsed, client, token) =>
                    await cli.PrintAsync(
                        await client.ListAsync(
                            CallOf(ReplicationRoutes.ListReplicationDifferences, parsed, _bucket),
                            token
                        )
                    )
            ),
            Create("pause", "Stop sending. Changes are still queued.", _anyBucket, canWait: false),
            Create(
                "resume",
                "Continue after a pause or a restore, and retry failed changes now.",
                _anyBucket,
                canWait: true
            ),
            cli.CreateAdmin(
                "backfill",
                "Replicate the versions that existed before their rule.",
                [_bucket, _destination, _replicas, _wait, _timeout, _json],
                Run("backfill", _bucket)
            ),
        ];

    private Command Create(string name, string description, Argument<string?> bucket, bool canWait) =>
        cli.CreateAdmin(
            name,
            description,
            canWait ? [bucket, _destination, _wait, _timeout, _json] : [bucket, _destination, _json],
            Run(name, bucket)
        );

    private Func<ParseResult, AdminClient, CancellationToken, Task<int>> Run(string name, Argument<string?> bucket) =>
        async (parsed, client, token) =>
        {
            var waits = parsed.GetValue(_wait);
            var timeout = ClusterStatusCommand.ParseTimeout(parsed.GetValue(_timeout), waits);
            var reply = await client.CallAsync(CallOf(name, parsed, bucket), token);
            var first = reply.Value;
            var (last, json) = waits
                ? await WaitAsync(client, CallOf("status", parsed, bucket), reply, timeout, token)
                : reply;
            await cli.PrintAsync(parsed.GetValue(_json) ? json : Format(last));
            if (name == "backfill")
            {
                await (parsed.GetValue(_json) ? cli.Errors : cli.Output).WriteLineAsync(
                    BackfillNote,
                    CancellationToken.None
                );
            }

            if (!waits)
            {
                return ExitCodes.Success;
            }

            if (first.Destinations.Length == 0)
            {
                throw new CommandException(
                    ExitCodes.Failure,
                    "Nothing will arrive, because no bucket has replication rules."
                );
            }

            if (FindWaiting(first, last) is { } waiting)
            {
                throw new CommandException(ExitCodes.Failure, $"Timed out waiting for {waiting}");
            }

            if (FindDisabled(last) is { } disabled)
            {
                throw new CommandException(
                    ExitCodes.Failure,
                    $"New changes to {disabled} will not arrive, because its rules are disabled."
                );
            }

            return ExitCodes.Success;
        };

    private RouteCall<View> CallOf(string command, ParseResult parsed, Argument<string?> bucket)
    {
        var route = (command, parsed.GetValue(bucket)) switch
        {
            ("pause", null) => ReplicationRoutes.PauseReplication,
            ("pause", _) => ReplicationRoutes.PauseBucketReplication,
            ("resume", null) => ReplicationRoutes.ResumeReplication,
            ("resume", _) => ReplicationRoutes.ResumeBucketReplication,
            ("backfill", _) => ReplicationRoutes.BackfillReplication,
            (_, null) => ReplicationRoutes.GetReplication,
            _ => ReplicationRoutes.GetBucketReplication,
        };
        var call = CallOf(route, parsed, bucket);
        return command == "backfill" ? call.With("replicas", parsed.GetValue(_replicas)) : call;
    }

    private RouteCall<T> CallOf<T>(AdminRoute<T> route, ParseResult parsed, Argument<string?> bucket) =>
        route.Call(parsed.GetValue(bucket)).With("destination", parsed.GetValue(_destination));

    /// <summary>Polls until the writes that preceded the first response have arrived, or the time is up. Survives a restart of the server.</summary>
    private async Task<AdminReply<View>> WaitAsync(
        AdminClient client,
        RouteCall<View> call,
        AdminReply<View> reply,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        var first = reply.Value;
        var reportedAt = TimeProvider.System.GetTimestamp();
        var problem = default(string);
        var startedAt = reportedAt;
        while (
            (FindWaiting(first, reply.Value) ?? FindSurvey(reply.Value, startedAt)) is { } waiting
            && !limit.IsCancellationRequested
        )
        {
            if (TimeProvider.System.GetElapsedTime(reportedAt) >= ReportInterval)
            {
                reportedAt = TimeProvider.System.GetTimestamp();
                await cli.Errors.WriteLineAsync(problem ?? $"Waiting for {waiting}", CancellationToken.None);
            }

            try
            {
                await Task.Delay(PollInterval, cli.Time, limit.Token);
                reply = await client.CallAsync(call, limit.Token);
                problem = null;
            }
            catch (CommandException e)
                when (e.InnerException
                        is HttpRequestException { StatusCode: null or >= System.Net.HttpStatusCode.InternalServerError }
                )
            {
                problem = e.Message;
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                // The caller reports what had not arrived.
            }
        }

        return reply;
    }

    // The sequence number covers writes through a server whose clock is ahead, and the time covers versions that a scan queues later.
    private static string? FindWaiting(View first, View last)
    {
        foreach (var wanted in first.Destinations)
        {
            var status = Array.Find(last.Destinations, each =>
                each.Bucket == wanted.Bucket && ReplicaArn.AreSame(each.Destination, wanted.Destination)
            )
                ?? throw new CommandException(
                    ExitCodes.Failure,
                    $"The destination {wanted.Destination} was removed from the rules of {wanted.Bucket}."
                );
            if (!(status.RecoveryPoint >= first.Time) || status.OldestSequence <= first.Sequence)
            {
                return $"{status.Bucket} -> {status.Destination}: {DescribeBacklog(status)}. {TerminalText.Escape(status.Reason ?? "")}".TrimEnd();
            }
        }

        return null;
    }

    private static string? FindSurvey(View view, long startedAt) =>
        TimeProvider.System.GetElapsedTime(startedAt) < SurveyTimeout
        && Array.Find(view.Destinations, status => status is { IsSurveying: true, State: "active", Reason: null })
            is { } surveying
            ? $"{surveying.Bucket} -> {surveying.Destination}: the keys that differ are being counted."
            : null;

    private static string? FindDisabled(View view) =>
        view
            .Destinations.GroupBy(status => status.Bucket, StringComparer.Ordinal)
            .FirstOrDefault(bucket => bucket.All(status => status.IsDisabled))
            ?.Key;

    private static string DescribeDiffering(DestinationStatus status) =>
        DescribeCount(status.Differing, "key", isComplete: !status.IsSurveying && !status.HasMoreDiffering)
        + (status.IsSurveying ? " (still counting)" : "")
        + (status.Differing > 0 ? "; see 'replication differences'" : "");

    private static string Format(View view)
    {
        var text = new StringBuilder(view.Destinations.Length == 0 ? "No bucket has replication rules." : "");
        foreach (var status in view.Destinations)
        {
            text.Append(status.Bucket).Append(" -> ").Append(status.Destination).Append('\n');
            Add(
                "State",
                status.IsUpToDate ? "active, up to date"
                    : status.Reason is null ? status.State
                    : $"{status.State}: {status.Reason}"
            );
            Add(
                "Recovery point",
                status is { IsDisabled: false, RecoveryPoint: { } point }
                    ? string.Create(
                        CultureInfo.InvariantCulture,
                        $"{point:u} ({Math.Max(0, (view.Time - point).TotalSeconds):N0} s ago)"
                    )
                    : "unknown"
            );
            Add("Backlog", DescribeBacklog(status));
            Add("Scanned", status.Scanned is { } scanned ? Plural.Count(scanned, "version") : null);
            Add(
                "Failed",
                Plural.Count(status.Failed, "change")
                    + (status.Failed > status.Failures.Length ? "; see 'replication failures'" : "")
            );
            Array.ForEach(status.Failures, failure =>
                Add("", $"{failure.Key} (version {failure.VersionId}): {failure.Reason}")
            );
            Add("Differing", status.IsDisabled ? "unknown" : DescribeDiffering(status));
            Array.ForEach(status.DifferingReasons, entry =>
                Add("", $"{Plural.Count(entry.Count, "key")}, such as {entry.Key}: {entry.Reason}")
            );
            Add("Left out", Plural.Count(status.LeftOut, "version"));
            foreach (
                var entry in status.LeftOutReasons.SkipLast(
                    status.DifferingReasons.Count(each => each.Cause != KeyDifference.LeftOut)
                )
            )
            {
                Add("", $"{Plural.Count(entry.Count, "version")}, last {entry.LastKey}: {entry.Reason}");
            }

            Add("Held", DescribeHeld(status));
            Add("Duplicates", status.Duplicates > 0 ? Plural.Count(status.Duplicates, "version") : null);
            Array.ForEach(status.Limitations, limitation => Add("Limitation", limitation));
            Array.ForEach(status.Exclusions, exclusion => Add("Excluded", exclusion));

            // Any other state, and any reason, is in the first line.
            if (status is { State: "active", Reason: null, Verdict: { Level: ReplicationVerdict.Warning } verdict })
            {
                Add("Attention", $"{verdict.Title}. {verdict.Detail}");
            }

            text.Append('\n');
        }

        return text.ToString();

        void Add(string label, string? value) =>
            text.Append(value is null ? "" : $"  {label, -16}{TerminalText.Escape(value)}\n");
    }

    private static string? DescribeHeld(DestinationStatus status) =>
        status.Held == 0
            ? null
            : $"{Plural.Count(status.Held, "expired version")} that the destination lacks; "
                + $"'replication expire-left-out {status.Bucket} on' lets lifecycle rules delete them";

    private static string DescribeBacklog(DestinationStatus status) =>
        DescribeCount(status.Pending, "change", status.IsCounted)
        + (status.IsCounted || status.Pending > 0 ? $" ({ByteSizes.Describe(status.PendingBytes)})" : "")
        + (status.Rechecks > 0 ? $" and {Plural.Count(status.Rechecks, "recheck")}" : "");

    private static string DescribeCount(long count, string noun, bool isComplete) =>
        isComplete ? Plural.Count(count, noun)
        : count > 0 ? $"at least {Plural.Count(count, noun)}"
        : "unknown";
}
