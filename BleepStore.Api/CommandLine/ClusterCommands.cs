using System.CommandLine;
using System.Net;
using System.Text.Json;
using BleepStore.Api.Admin;
using BleepStore.Api.Configuration;
using BleepStore.Api.Startup;
using BleepStore.Api.Store.Conversion;
using BleepStore.Cluster;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>cluster</c> commands, which show cluster status and change its membership.</summary>
internal sealed class ClusterCommands(CommandBuilder cli)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly PlanOptions _plan = new(cli);
    private readonly Option<bool> _force = new("--force") { Description = "Do not wait for the remaining nodes to replicate all object data" };
    private readonly Option<bool> _discardEvents = new("--discard-events") { Description = "Convert even if undelivered events or dead letters would be lost" };
    private readonly Argument<string> _node = new("NODE") { Description = "Node ID or address" };
    private readonly Argument<string> _address = new("ADDRESS") { Description = "Address at which other nodes reach the new node, such as 10.0.0.4:9100" };

    public Command Create() => new("cluster", "Manage cluster nodes.")
    {
        new ClusterStatusCommand(cli).Create(),
        Request("add", "Add a node. Run this command before you start the new node.", [_address], AddAsync),
        Request("remove", "Move a node's object data to the remaining nodes, then remove the node.", [_node, _plan.DryRun, _force], RemoveAsync),
        Request(
            "replace",
            "Remove a node and add its replacement. Run this command before you start the new node.",
            [_node, _address, _plan.DryRun, _force],
            ReplaceAsync),
        cli.CreateConfigured(
            "recover",
            "Turn this node into a single-node cluster after a permanent loss of quorum (offline). The other nodes must rejoin with an empty cluster.data_dir.",
            [],
            (_, options, cancellationToken) => RecoverAsync(options.Cluster, cancellationToken)),
        cli.CreateConfigured("to-standalone", "Convert the last node of a cluster to a standalone server (offline).", [_discardEvents], ConvertAsync),
    };

    private static ClusterSettings Require(ClusterSettings? settings)
        => settings ?? throw new StartException(ExitCodes.Usage, "This server is not a cluster node: cluster.enabled is not true.");

    private async Task<int> ConvertAsync(ParseResult parsed, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        await StandaloneConversion.RunAsync(options, Require(options.Cluster), parsed.GetValue(_discardEvents), environment, cancellationToken);
        return await cli.PrintAsync("Converted the cluster to a standalone store. Set cluster.enabled to false, start the server, and back up its root key.");
    }

    private Command Request(string verb, string description, Symbol[] symbols, Func<AdminClient, ParseResult, CancellationToken, Task<string>> send)
        => cli.CreateAdmin(
            verb, description, symbols, async (parsed, client, cancellationToken) => await cli.PrintAsync(await send(client, parsed, cancellationToken)));

    private async Task<int> RecoverAsync(ClusterSettings? settings, CancellationToken cancellationToken)
    {
        try
        {
            await ClusterRecovery.RunAsync(Require(settings), TimeProvider.System, cancellationToken);
        }
        catch (Exception e) when (e is ClusterChangeException or IOException)
        {
            throw new StartException(ExitCodes.StoreUnavailable, e.Message, e);
        }

        return await cli.PrintAsync(
            "This node will restart as a single-node cluster with its current data. "
            + "Keep the object data of the other nodes, because this node may not hold all of it. "
            + "On each of the other nodes, delete the contents of cluster.data_dir and nothing else. "
            + "Then add each node again: bleepstore cluster add ADDRESS");
    }

    private async Task<string> AddAsync(AdminClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        var node = new ClusterRoutes.AddNodeRequest(parsed.GetValue(_address)!);
        var response = await client.SendAsync(
            "POST", "/admin/cluster/nodes", JsonSerializer.Serialize(node, AdminJson.Default.AddNodeRequest), cancellationToken);
        await ClusterStatusCommand.WriteWarningsAsync(cli.Errors, response);
        return response;
    }

    private async Task<string> RemoveAsync(AdminClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        var (path, query) = ($"/admin/cluster/nodes/{Uri.EscapeDataString(parsed.GetValue(_node)!)}", parsed.GetValue(_force) ? "?force=true" : "?force=false");
        var isDryRun = parsed.GetValue(_plan.DryRun);

        // To plan the removal, the server reads the metadata of every object.
        client.DisableTimeout();
        try
        {
            var planned = await client.SendAsync("GET", $"{path}/removal-plan{query}", body: null, cancellationToken);
            if (JsonSerializer.Deserialize(planned, DiskClientJson.Default.PlanResponse)!.Plan is { } plan)
            {
                await _plan.PrintAsync(plan, isDryRun ? cli.Output : cli.Errors);
            }
        }
        catch (StartException e) when (!isDryRun && e.InnerException is HttpRequestException { StatusCode: not HttpStatusCode.Conflict })
        {
            // An older server has no plans, and a forced removal must also work while the metadata cannot be read.
        }

        for (string[] reported = []; !isDryRun; await Task.Delay(PollInterval, cancellationToken))
        {
            var response = await client.SendAsync("DELETE", path + query, body: null, cancellationToken);
            var removal = JsonSerializer.Deserialize(response, AdminJson.Default.ClusterRemoval)!;
            if (removal.WaitingFor.IsEmpty)
            {
                return response;
            }

            var disks = await client.SendAsync("GET", DiskRoutes.ListPath, body: null, cancellationToken);
            string[] lines =
            [
                $"waiting for replication to finish on: {string.Join(", ", removal.WaitingFor)}",
                .. JsonSerializer.Deserialize(disks, DiskClientJson.Default.DisksView)!.Problems.Select(problem => $"waiting: {problem}"),
            ];
            foreach (var line in lines.Except(reported, StringComparer.Ordinal))
            {
                await cli.Errors.WriteLineAsync($"bleepstore: {DiskTable.Escape(line)}");
            }

            reported = lines;
        }

        return PlanOptions.NothingChanged;
    }

    // Remove the old node first. A new node counts as a member as soon as it is added, even before it starts. If a failed node were still a
    // member at that point, two members would be down, and the cluster could lose its quorum.
    private async Task<string> ReplaceAsync(AdminClient client, ParseResult parsed, CancellationToken cancellationToken)
    {
        if (!ClusterOptions.TryParse(parsed.GetValue(_address)!, out _, out _))
        {
            throw new ConfigurationException("ADDRESS must be an address and a port, such as 10.0.0.4:9100. Nothing was changed.");
        }

        var removed = await RemoveAsync(client, parsed, cancellationToken);
        return parsed.GetValue(_plan.DryRun)
            ? $"This plan applies until the new node has started. {removed}"
            : await AddAsync(client, parsed, cancellationToken);
    }
}
