using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Declarations;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Migration;
using BleepStore.Cli.Printing;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Clustering;

/// <summary>The <c>cluster</c> commands, which show cluster status and change its membership.</summary>
internal sealed class ClusterCommands(CommandBuilder cli)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(2);

    private readonly PlanOptions _plan = new(cli);
    private readonly Option<bool> _force = new("--force")
    {
        Description = "Do not wait for the remaining nodes to replicate all object data",
    };
    private readonly Option<bool> _discardEvents = new("--discard-events")
    {
        Description = "Convert even if undelivered events or dead letters would be lost",
    };
    private readonly Argument<string> _node = new("NODE") { Description = "Node ID or address" };
    private readonly Argument<string> _address = new("ADDRESS")
    {
        Description = "Address at which other nodes reach the new node, such as 10.0.0.4:9100",
    };

    public Command Create() =>
        new("cluster", "Manage cluster nodes.")
        {
            new ClusterStatusCommand(cli).Create(),
            Request("add", "Add a node. Run this command before you start the new node.", [_address], AddAsync),
            Request(
                "remove",
                "Move a node's object data to the remaining nodes, then remove the node.",
                [_node, _plan.DryRun, _force],
                RemoveAsync
            ),
            Request(
                "replace",
                "Remove a node and add its replacement. Run this command before you start the new node.",
                [_node, _address, _plan.DryRun, _force],
                ReplaceAsync
            ),
            cli.CreateOffline(
                "recover",
                "Turn this node into a single-node cluster after a permanent loss of quorum, "
                    + "or add it to a restored database whose nodes are all gone (offline).",
                [],
                (_, options, token) =>
                    options.Cluster is { UsesDatabase: true }
                        ? RejoinAsync(options, token)
                        : RecoverAsync(options.Cluster, token)
            ),
            cli.CreateOffline(
                "to-standalone",
                "Convert the last node of a cluster to a standalone server (offline).",
                [_discardEvents],
                ConvertAsync
            ),
            new ConversionCommands(cli).Create(),
        };

    private static ClusterSettings Require(ClusterSettings? settings) =>
        settings switch
        {
            null => throw new CommandException(
                ExitCodes.Usage,
                "This server is not a cluster node: cluster.enabled is not true."
            ),
            { UsesDatabase: true } => throw new CommandException(
                ExitCodes.Usage,
                "This command needs a Raft cluster, but metadata.engine is postgres."
            ),
            _ => settings,
        };

    private static async Task<List<ClusterNodeStatus>> ListMembersAsync(
        AdminClient client,
        CancellationToken cancellationToken
    ) => [.. (await client.CallAsync(ClusterRoutes.ListNodes.Call(), cancellationToken)).Value];

    // While a member is absent, a name that the pool does not know either is more likely a mistake for that member.
    private static async Task<bool> MayHaveBeenRemovedAsync(
        AdminClient client,
        List<ClusterNodeStatus> nodes,
        string name,
        CancellationToken cancellationToken
    )
    {
        if (nodes.Exists(node => node.State == "expected"))
        {
            return false;
        }

        if (!nodes.Exists(node => node.State == "unreachable"))
        {
            return true;
        }

        var (view, _) = await client.CallAsync(DiskRoutes.ListDisks.Call(), cancellationToken);
        return Array.Exists(view.Disks, disk => disk.Node == name);
    }

    // With --json or --table, the plan is the whole output.
    private static string EndDryRun(ParseResult parsed) =>
        CommandConventions.FindFormat(parsed) is null ? PlanOptions.NothingChanged : "";

    // A name and an IP address can mean the same host. The name of a failed node may already lead to its replacement, so it is not resolved.
    private static async Task<ClusterNodeStatus?> FindAtAsync(
        List<ClusterNodeStatus> nodes,
        string host,
        int port,
        CancellationToken cancellationToken
    )
    {
        foreach (var node in nodes)
        {
            if (
                ClusterOptions.TryParse(node.Addr, out var otherHost, out var otherPort)
                && otherPort == port
                && (
                    otherHost.Equals(host, StringComparison.OrdinalIgnoreCase)
                    || (
                        node.State != "unreachable"
                        && (await ResolveAsync(otherHost)).Intersect(await ResolveAsync(host)).Any()
                    )
                )
            )
            {
                return node;
            }
        }

        return null;

        async Task<IPAddress[]> ResolveAsync(string name)
        {
            try
            {
                return await Dns.GetHostAddressesAsync(name, cancellationToken)
                    .WaitAsync(ResolveTimeout, TimeProvider.System, cancellationToken);
            }
            catch (Exception e) when (e is SocketException or ArgumentException or TimeoutException)
            {
                return [];
            }
        }
    }

    private async Task<int> ConvertAsync(
        ParseResult parsed,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        await StandaloneConversion.RunAsync(
            options,
            Require(options.Cluster),
            parsed.GetValue(_discardEvents),
            environment,
            cancellationToken
        );
        var exitCode = await cli.PrintAsync(
            "Converted the cluster to a standalone store. Set cluster.enabled to false, start the server, and back up its root key."
        );
        await cli.Errors.WriteLineAsync(HoldNotice.ForStandaloneConversion(), CancellationToken.None);
        return exitCode;
    }

    private Command Request(
        string verb,
        string description,
        Symbol[] symbols,
        Func<AdminClient, ParseResult, CancellationToken, Task<string>> send
    ) =>
        cli.CreateAdmin(verb, description, symbols, async (parsed, client, cancellationToken) =>
            await cli.PrintAsync(await send(client, parsed, cancellationToken))
        );

    private async Task<int> RecoverAsync(ClusterSettings? settings, CancellationToken cancellationToken)
    {
        try
        {
            await ClusterRecovery.RunAsync(Require(settings), TimeProvider.System, cancellationToken);
        }
        catch (Exception e) when (e is ClusterChangeException or IOException)
        {
            throw new CommandException(ExitCodes.StoreUnavailable, e.Message, e);
        }

        var exitCode = await cli.PrintAsync(
            "This node will restart as a single-node cluster with its current data. "
                + "Keep the object data of the other nodes, because this node may not hold all of it. "
                + "On each of the other nodes, delete the contents of cluster.data_dir and nothing else. "
                + "Then, one node at a time, run 'bleepstore cluster add ADDRESS' and start the node."
        );
        await cli.Errors.WriteLineAsync(HoldNotice.ForRecovery(), CancellationToken.None);
        return exitCode;
    }

    private async Task<int> RejoinAsync(BleepStoreOptions options, CancellationToken cancellationToken)
    {
        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        try
        {
            // Opening an empty database for writing would create a store.
            await (
                await MetadataStoreFactory.OpenAsync(options.Metadata, environment, isReadOnly: true, cancellationToken)
            ).DisposeAsync();
            await using var metadata = await MetadataStoreFactory.OpenAsync(
                options.Metadata,
                environment,
                isReadOnly: false,
                cancellationToken
            );
            await ClusterRecovery.RejoinAsync(options.Cluster!, metadata, environment.Time, cancellationToken);
        }
        catch (Exception e)
            when (e is ClusterChangeException or IOException or InvalidDataException or MetadataFormatException)
        {
            throw new CommandException(
                e is ClusterChangeException ? ExitCodes.Usage : ExitCodes.StoreUnavailable,
                e.Message,
                e
            );
        }

        return await cli.PrintAsync(
            "Added this node to the member list. Start it, and run 'bleepstore cluster add ADDRESS' for each of the other nodes."
        );
    }

    private async Task<string> AddAsync(AdminClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        var node = new ClusterRoutes.AddNodeRequest(parsed.GetValue(_address)!);
        var response = await client.SendAsync(ClusterRoutes.AddNode.Call(node), cancellationToken);
        await ClusterStatusCommand.WriteWarningsAsync(cli.Errors, response);
        return response;
    }

    private async Task<string> RemoveAsync(AdminClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        await PrintPlanAsync(client, parsed, isReplaced: false, cancellationToken);
        return parsed.GetValue(_plan.DryRun)
            ? EndDryRun(parsed)
            : await WaitForRemovalAsync(client, parsed, isReplaced: false, cancellationToken);
    }

    // Each step is skipped if it is done, so that an interrupted command can be repeated.
    private async Task<string> ReplaceAsync(AdminClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        if (!ClusterOptions.TryParse(parsed.GetValue(_address)!, out var host, out var port))
        {
            throw new ConfigurationException(
                "ADDRESS must be an address and a port, such as 10.0.0.4:9100. Nothing was changed."
            );
        }

        var name = parsed.GetValue(_node)!;
        var address = new ClusterPeer("", host, port).Addr;
        var nodes = await ListMembersAsync(client, cancellationToken);
        var old = nodes.Find(node => node.Id == name || node.Addr == name);
        var atAddress = await FindAtAsync(nodes, host, port, cancellationToken);

        // Only a node that was added and has not started can be the result of an interrupted run.
        if (atAddress is not (null or { Id: "", State: "expected" }) && atAddress != old)
        {
            throw new CommandException(
                ExitCodes.Failure,
                TerminalText.Escape(
                    $"{address} is already the member {atAddress.Id}, so no node would be added. Check the address. "
                )
                    + (old is null ? "" : "If that node is the replacement, use 'bleepstore cluster remove'. ")
                    + "Nothing was changed."
            );
        }

        var added =
            atAddress is null || atAddress == old
                ? null
                : JsonSerializer.Serialize(
                    new ClusterRoutes.AddedNode(atAddress.Addr, atAddress.State, []),
                    AdminResponse.Json.GetTypeInfo<ClusterRoutes.AddedNode>()
                );
        if (old is null && added is not null)
        {
            await cli.Errors.WriteLineAsync(
                TerminalText.Escape(
                    $"bleepstore: warning: {name} is not a member, and {address} already is. Nothing was changed."
                ),
                CancellationToken.None
            );
            return added;
        }

        if (old is null && await MayHaveBeenRemovedAsync(client, nodes, name, cancellationToken))
        {
            return await FinishReplacementAsync(client, parsed, cancellationToken);
        }

        await PrintPlanAsync(client, parsed, isReplaced: true, cancellationToken);
        if (parsed.GetValue(_plan.DryRun))
        {
            return EndDryRun(parsed);
        }

        // Add the new node first, so that the pool waits for it. It does not count toward the quorum until it has caught up. However, two
        // members cannot share an address, and only one can be joining.
        added ??=
            atAddress is null && old is { State: not ("expected" or "learner") }
                ? await AddAsync(client, parsed, cancellationToken)
                : null;
        await WaitForRemovalAsync(client, parsed, isReplaced: added is null, cancellationToken);
        return added ?? await AddAsync(client, parsed, cancellationToken);
    }

    private async Task<string> FinishReplacementAsync(
        AdminClient client,
        ParseResult parsed,
        CancellationToken cancellationToken
    )
    {
        var warning =
            $"{parsed.GetValue(_node)} is not a member, so this command only adds {parsed.GetValue(_address)}.";
        await cli.Errors.WriteLineAsync($"bleepstore: warning: {TerminalText.Escape(warning)}", CancellationToken.None);
        if (!parsed.GetValue(_plan.DryRun))
        {
            return await AddAsync(client, parsed, cancellationToken);
        }

        return CommandConventions.FindFormat(parsed) is null ? PlanOptions.NothingChanged : """{"plan":null}""";
    }

    private RouteCall<T> CallOf<T>(AdminRoute<T> route, ParseResult parsed) =>
        route.Call(parsed.GetValue(_node)).With("force", parsed.GetValue(_force));

    private async Task PrintPlanAsync(
        AdminClient client,
        ParseResult parsed,
        bool isReplaced,
        CancellationToken cancellationToken
    )
    {
        var isDryRun = parsed.GetValue(_plan.DryRun);

        // To plan the removal, the server may read the metadata of every object.
        client.DisableTimeout();
        try
        {
            var planned = await client.CallAsync(
                CallOf(ClusterRoutes.PlanNodeRemoval, parsed).With("replace", isReplaced),
                cancellationToken
            );
            if (isDryRun && CommandConventions.FindFormat(parsed) is not null)
            {
                await cli.PrintAsync(planned.Json);
            }
            else if (planned.Value.Plan is { } plan)
            {
                await _plan.PrintAsync(plan, isDryRun ? cli.Output : cli.Errors);
            }
        }
        catch (CommandException e)
            when (!isDryRun && e.InnerException is HttpRequestException { StatusCode: not HttpStatusCode.Conflict })
        {
            // A forced removal must also work while the metadata cannot be read.
        }
    }

    private async Task<string> WaitForRemovalAsync(
        AdminClient client,
        ParseResult parsed,
        bool isReplaced,
        CancellationToken cancellationToken
    )
    {
        var name = parsed.GetValue(_node)!;
        var stall = new StalledRepair();
        for (string[] reported = []; ; await Task.Delay(PollInterval, cancellationToken))
        {
            var (removal, response) = await client.CallAsync(
                CallOf(ClusterRoutes.RemoveNode, parsed).With("replace", isReplaced),
                cancellationToken
            );
            if (removal.WaitingFor.IsEmpty)
            {
                return response;
            }

            var (disks, _) = await client.CallAsync(DiskRoutes.ListDisks.Call(), cancellationToken);
            var atAddress =
                disks.Repair?.Unreadable.Blobs > 0
                    ? (await ListMembersAsync(client, cancellationToken)).Find(node => node.Addr == name)
                    : null;
            stall.ThrowIfLasting(StalledRepair.FindInDrain(disks, disk => disk.Node == (atAddress?.Id ?? name)));
            string[] lines =
            [
                $"waiting for replication to finish on: {string.Join(", ", removal.WaitingFor)}",
                .. disks.Problems.Select(problem => $"waiting: {problem}"),
            ];
            foreach (var line in lines.Except(reported, StringComparer.Ordinal))
            {
                await cli.Errors.WriteLineAsync($"bleepstore: {TerminalText.Escape(line)}", CancellationToken.None);
            }

            reported = lines;
        }
    }
}
