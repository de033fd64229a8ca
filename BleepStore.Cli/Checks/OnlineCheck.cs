using System.Globalization;
using System.Net;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Checks;

/// <summary>Runs a check on a running server. A deep check first scrubs every node, which repairs shards, and then compares the metadata.</summary>
internal sealed class OnlineCheck(CommandBuilder cli, CheckPlan plan, CheckResult result)
{
    public async Task<int> RunAsync(ServerTarget target, CancellationToken stop)
    {
        if (plan.MayRepair)
        {
            throw new ConfigurationException("--repair needs a stopped server. Stop the server, or omit --repair.");
        }

        if (plan is { Name: CheckPlan.FsckName, IsDeep: true })
        {
            throw new ConfigurationException(
                "'fsck --deep' needs a stopped server. To read all data online, run 'bleepstore check --deep'."
            );
        }

        using var client = await target.ConnectAsync(TextWriter.Null, stop);
        if (!plan.IsComplete)
        {
            await (plan.ComparesMetadata ? CompareAsync(client, stop) : ScrubAsync(client, node: null, stop));
            return result.Finish(isInterrupted: false);
        }

        var nodes = await ReadScopeAsync(client, stop);
        await cli.Errors.WriteLineAsync($"check: using the running server at {client.Server}");
        if (plan.IsDeep)
        {
            await Task.WhenAll(nodes.Prepend(null).Select(node => TryScrubAsync(client, node, stop)));
        }

        if (!stop.IsCancellationRequested)
        {
            await CompareAsync(client, stop);

            // A disk may have gone offline, or a node may have joined, in the meantime.
            var added = (await ReadScopeAsync(client, CancellationToken.None)).Except(nodes, StringComparer.Ordinal);
            foreach (var node in plan.IsDeep ? added : [])
            {
                result.AddGap($"node {node} joined during the check, and its data was not read");
            }
        }

        return result.Finish(stop.IsCancellationRequested);
    }

    private static async Task<string?> FindAsync(AdminClient client, string path, CancellationToken stop)
    {
        try
        {
            return await client.SendAsync(HttpMethods.Get, path, body: null, stop);
        }
        catch (CommandException e)
            when (e.InnerException is HttpRequestException { StatusCode: HttpStatusCode.NotFound })
        {
            return null;
        }
    }

    // Records what the server cannot check, and returns the other nodes that hold object data.
    private async Task<string?[]> ReadScopeAsync(AdminClient client, CancellationToken stop)
    {
        if (await FindAsync(client, IntegrityRoutes.ScopePath, stop) is not { } json)
        {
            if (plan.IsDeep && await FindAsync(client, ClusterRoutes.StatusPath, stop) is not null)
            {
                result.AddGap("the other nodes' data was not read, because this node runs an earlier release");
            }

            return [];
        }

        var scope = JsonSerializer.Deserialize(json, ClientJson.Default.ScopeView)!;
        if (scope.OfflineDisks.Length > 0)
        {
            result.AddGap($"these disks are offline and were not checked: {string.Join(", ", scope.OfflineDisks)}");
        }

        return [.. scope.OtherNodes];
    }

    private async Task CompareAsync(AdminClient client, CancellationToken stop)
    {
        var job = new RemoteJob("fsck", plan.Scrub.ReadsTiers ? "?tiers=true" : "") { Name = plan.Name };
        result.Add((await RemoteRun.RunAsync(client, result.Report, result.Show, job, stop)).Run);
    }

    private async Task TryScrubAsync(AdminClient client, string? node, CancellationToken stop)
    {
        try
        {
            await ScrubAsync(client, node, stop);
        }
        catch (CommandException e)
        {
            var place = node is null ? "this server" : $"node {node}";
            result.AddGap($"the data on {place} was not verified: {e.Message.TrimEnd('.')}");
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The summary reports the interruption.
        }
    }

    private async Task ScrubAsync(AdminClient client, string? node, CancellationToken stop)
    {
        // A resumed scrub would report "no damage found" for data that it did not read. Without --rate, scrub.rate protects the clients.
        var query = plan.Scrub.WithChecksums ? "?restart=true&checksums=true" : "?restart=true";
        query += plan.Scrub.ReadsTiers ? "&tiers=true" : "";
        query += plan.Scrub.BytesPerSecond is > 0 and var rate
            ? string.Create(CultureInfo.InvariantCulture, $"&rate={rate}")
            : "";
        var job = new RemoteJob("scrub", query) { Name = node is null ? plan.Name : $"node {node}", Node = node };
        result.Add((await RemoteRun.RunAsync(client, result.Report, result.Show, job, stop)).Run);
    }
}
