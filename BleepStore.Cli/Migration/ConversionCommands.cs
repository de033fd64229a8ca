using System.CommandLine;
using System.Text.Json;
using BleepStore.Cli.Printing;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Migration;

/// <summary>The <c>cluster conversion</c> commands. They use the database directly, because no node may be serving.</summary>
internal sealed class ConversionCommands(CommandBuilder cli)
{
    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan UndoTimeout = TimeSpan.FromSeconds(5);

    private readonly Option<bool> _forceConfirm = new("--force")
    {
        Description = "Confirm even if some nodes have not started with the database",
    };
    private readonly Option<bool> _forceUndo = new("--force")
    {
        Description =
            "Release only this node, without the database. Use only if the database is lost and the conversion was never confirmed",
    };

    public Command Create() =>
        new("conversion", "Finish or undo the conversion of a Raft cluster to PostgreSQL.")
        {
            cli.CreateConfigured(
                "status",
                "Show the state of the conversion and of each node.",
                [],
                (_, options, token) => RunAsync(options, (_, record) => ShowAsync(record), token)
            ),
            cli.CreateConfigured(
                "confirm",
                "Make the conversion final, and resume writes and background work.",
                [_forceConfirm],
                (parsed, options, token) =>
                    RunAsync(
                        options,
                        (ledger, record) =>
                            ConfirmAsync(ledger, record, options, parsed.GetValue(_forceConfirm), token),
                        token
                    )
            ),
            cli.CreateConfigured(
                "undo",
                "Cancel an unconfirmed conversion and stop the nodes, so that they can run with Raft again.",
                [_forceUndo],
                (parsed, options, token) =>
                    parsed.GetValue(_forceUndo)
                        ? ReleaseNodeAsync(options.Cluster)
                        : RunAsync(options, (ledger, record) => UndoAsync(ledger, record, options, token), token)
            ),
        };

    private static CommandException AlreadyConfirmed() =>
        new(ExitCodes.Failure, "The conversion was confirmed and can no longer be undone.");

    /// <summary>Waits until all nodes have reached a stage. Returns the nodes that have not.</summary>
    private static async Task<string[]> WaitForNodesAsync(
        ConversionLedger ledger,
        ConversionRecord record,
        NodeStage stage,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            // A node that never stopped is still running with Raft, and has nothing to report.
            string[] late =
            [
                .. record.ListBefore(stage).Except(record.ListBefore(NodeStage.Stopped), StringComparer.Ordinal),
            ];

            // After an undo, even a node that was removed from the database cluster is a member of the Raft cluster.
            late = stage == NodeStage.Confirmed ? await ledger.KeepMembersAsync(late, cancellationToken) : late;
            if (late.Length == 0 || TimeProvider.System.GetElapsedTime(started) > timeout)
            {
                return late;
            }

            await Task.Delay(ConversionLedger.PollInterval, cancellationToken);
            record = await ledger.GetAsync(record.Id, cancellationToken);
        }
    }

    private async Task<int> RunAsync(
        BleepStoreOptions options,
        Func<ConversionLedger, ConversionRecord, Task<int>> action,
        CancellationToken cancellationToken
    )
    {
        if (!options.Metadata.HoldsCluster)
        {
            throw new CommandException(
                ExitCodes.Usage,
                "This command needs the configuration of a cluster node with metadata.engine set to postgres."
            );
        }

        var fence = RaftFence.Find(options.Cluster!);
        var missing = new CommandException(
            ExitCodes.StoreUnavailable,
            fence is { IsFinal: false }
                ? DatabaseConversion.DescribeOtherDatabase(options.Metadata)
                : $"{options.Metadata.Location} has no conversion."
        );
        try
        {
            var environment = new HostEnvironmentValues { Variables = cli.Environment };
            await using var ledger = await ConversionLedger.OpenAsync(
                options.Metadata,
                environment,
                mayCreate: false,
                cancellationToken
            );
            return
                await ledger.FindAsync(cancellationToken) is { } record && (fence?.Conversion ?? record.Id) == record.Id
                ? await action(ledger, record)
                : throw missing;
        }
        catch (MetadataFormatException e) when (e.IsEmptyDatabase)
        {
            throw missing;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"{e.Message} You can safely run the command again.",
                e
            );
        }
    }

    private Task<int> ShowAsync(ConversionRecord record) =>
        cli.PrintAsync(JsonSerializer.Serialize(record, ConversionJson.Default.ConversionRecord));

    private async Task<int> ConfirmAsync(
        ConversionLedger ledger,
        ConversionRecord record,
        BleepStoreOptions options,
        bool isForced,
        CancellationToken cancellationToken
    )
    {
        var wasConfirmed = await DatabaseConversion.WasConfirmedAsync(options, record, cancellationToken);
        record = await ledger.UpdateAsync(
            record.Id,
            current =>
                current.State switch
                {
                    ConversionState.Confirmed => current,
                    ConversionState.Undone => throw new CommandException(
                        ExitCodes.Failure,
                        DatabaseConversion.UndoneMessage
                    ),
                    ConversionState.Copying => throw new CommandException(
                        ExitCodes.Failure,
                        "The metadata has not been copied yet. Run 'bleepstore cluster conversion status', and check the logs of the nodes."
                    ),
                    _ when !wasConfirmed && RaftFence.Find(options.Cluster!) is null => throw new CommandException(
                        ExitCodes.Failure,
                        "This node is not being converted, so the copy may be outdated. If you ran 'undo --force', drop the schema and convert again. "
                            + "Otherwise, run this command on a node that took part in the copy."
                    ),
                    _ when !wasConfirmed && !isForced && current.ListBefore(NodeStage.Serving) is [_, ..] absent =>
                        throw new CommandException(
                            ExitCodes.Failure,
                            TerminalText.Escape(
                                $"These nodes have not started with the database: {string.Join(", ", absent)}. Start them, or use --force."
                            )
                        ),
                    _ => current with { State = ConversionState.Confirmed },
                },
            cancellationToken
        );
        if (
            await WaitForNodesAsync(ledger, record, NodeStage.Confirmed, ConfirmTimeout, cancellationToken)
            is [_, ..] late
        )
        {
            throw new CommandException(
                ExitCodes.Failure,
                TerminalText.Escape(
                    $"The conversion is confirmed, but these nodes have not resumed writes: {string.Join(", ", late)}. Check that they run."
                )
            );
        }

        var exitCode = await cli.PrintAsync("Confirmed the conversion. All nodes accept writes.");
        if (!options.Tiers.IsEmpty)
        {
            await cli.Errors.WriteLineAsync(HoldNotice.ForDatabaseConversion(), CancellationToken.None);
        }

        return exitCode;
    }

    private async Task<int> UndoAsync(
        ConversionLedger ledger,
        ConversionRecord record,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var cluster = options.Cluster!;
        var wasConfirmed = await DatabaseConversion.WasConfirmedAsync(options, record, cancellationToken);
        record = await ledger.UpdateAsync(
            record.Id,
            current =>
                current.State == ConversionState.Confirmed || wasConfirmed ? throw AlreadyConfirmed()
                : current.State == ConversionState.Undone ? current
                : current with { State = ConversionState.Undone },
            cancellationToken
        );
        if (DatabaseConversion.ReleaseFiles(cluster, record))
        {
            record = await ledger.UpdateAsync(
                record.Id,
                current => current.With(cluster.Self.Id, NodeStage.Undone),
                cancellationToken
            );
        }

        var late = await WaitForNodesAsync(ledger, record, NodeStage.Undone, UndoTimeout, cancellationToken);
        return await cli.PrintAsync(
            "Undid the conversion. "
                + (
                    late.Length > 0
                        ? TerminalText.Escape(
                            $"Also run this command on the nodes that are not running: {string.Join(", ", late)}. "
                        )
                        : ""
                )
                + "Remove metadata.engine from the configuration, and start every node."
        );
    }

    private Task<int> ReleaseNodeAsync(ClusterSettings? cluster)
    {
        if (cluster is null || RaftFence.Find(cluster) is not { } fence)
        {
            return cli.PrintAsync("This node is not being converted. Nothing was changed.");
        }

        RaftFence.Remove(fence.IsFinal ? throw AlreadyConfirmed() : cluster);
        return cli.PrintAsync(
            "Released this node. Stop and release every other node, remove metadata.engine from the configuration, and start every node."
        );
    }
}
