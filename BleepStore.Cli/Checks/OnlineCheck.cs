using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Checks;

/// <summary>Runs a check on a running server. A deep check first scrubs every node, which repairs shards, and then compares the metadata.</summary>
internal sealed class OnlineCheck(CommandBuilder cli, CheckPlan plan, CheckResult result)
{
    private readonly HashSet<string> _offlineDisks = new(StringComparer.Ordinal);

    // Once the summary names offline disks, the passes need not repeat that.
    private bool OmitsOffline => _offlineDisks.Count > 0;

    public async Task<int> RunAsync(ServerTarget target, CancellationToken stop)
    {
        if (plan.MayRepair)
        {
            throw new ConfigurationException("--repair needs a stopped server. Stop the server, or omit --repair.");
        }

        using var client = await target.ConnectAsync(stop);
        var scope = await ReadScopeAsync(client, stop);
        await cli.Errors.WriteLineAsync($"check: using the running server at {client.Server}", CancellationToken.None);
        if (plan.IsDeep)
        {
            await Task.WhenAll(scope.OtherNodes.Select(ScrubNodeAsync).Prepend(ScrubNodeAsync(node: null)));
        }

        if (!stop.IsCancellationRequested)
        {
            await Task.WhenAll(scope.OtherReplicas.Select(VerifyReplicaAsync).Prepend(CompareAsync(client, stop)));

            // A disk may have gone offline, or a node may have joined, in the meantime.
            var later = await ReadScopeAsync(client, CancellationToken.None);
            foreach (var node in ListNodes(later).Except(ListNodes(scope), StringComparer.Ordinal))
            {
                result.AddGap($"node {node} joined during the check, and was not checked");
            }
        }

        return result.Finish(stop.IsCancellationRequested);

        Task ScrubNodeAsync(string? node) =>
            CoverAsync(
                node is null ? "the data on this server" : $"the data on node {node}",
                ScrubAsync(client, node, stop),
                stop
            );

        Task VerifyReplicaAsync(string node)
        {
            var job = Fsck(IntegrityRoutes.StartFsck.Call()) with { Name = $"node {node}", Node = node };
            return CoverAsync($"the metadata replica on node {node}", RunPassAsync(client, job, stop), stop);
        }
    }

    private static RemoteJob<RunStatus> Fsck(RouteCall<RunStatus> start) =>
        new("fsck", start, IntegrityRoutes.GetFsck, IntegrityRoutes.StopFsck, run => run);

    private string[] ListNodes(IntegrityRoutes.ScopeView scope) =>
        plan.IsDeep ? [.. scope.OtherNodes, .. scope.OtherReplicas] : scope.OtherReplicas;

    // Records what the server cannot check.
    private async Task<IntegrityRoutes.ScopeView> ReadScopeAsync(AdminClient client, CancellationToken stop)
    {
        var (scope, _) = await client.CallAsync(IntegrityRoutes.GetCheckScope.Call(), stop);
        if (CheckVerdict.DescribeOffline(Array.FindAll(scope.OfflineDisks, _offlineDisks.Add)) is { } gap)
        {
            result.AddGap(gap);
        }

        return scope;
    }

    private Task CompareAsync(AdminClient client, CancellationToken stop)
    {
        var start = IntegrityRoutes
            .StartFsck.Call()
            .With("tiers", plan.Scrub.ReadsTiers)
            .With(NodeScrubs.OmitOffline, OmitsOffline);
        return RunPassAsync(client, Fsck(start) with { Name = CheckPlan.Name }, stop);
    }

    private async Task RunPassAsync<T>(AdminClient client, RemoteJob<T> job, CancellationToken stop) =>
        result.Add((await RemoteRun.RunAsync(client, result.Report, result.Show, job, stop)).Run);

    // A pass that cannot run leaves a gap, but does not end the other passes.
    private async Task CoverAsync(string subject, Task pass, CancellationToken stop)
    {
        try
        {
            await pass;
        }
        catch (CommandException e)
        {
            result.AddGap($"{subject} was not verified: {e.Message.TrimEnd('.')}");
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The summary reports the interruption.
        }
    }

    private async Task ScrubAsync(AdminClient client, string? node, CancellationToken stop)
    {
        // A resumed scrub would report "no damage found" for data that it did not read. Without --rate, scrub.rate protects the clients.
        var start = IntegrityRoutes
            .StartScrub.Call()
            .With("restart", value: true)
            .With("checksums", plan.Scrub.WithChecksums)
            .With("tiers", plan.Scrub.ReadsTiers)
            .With("rate", plan.HasRate ? plan.Scrub.BytesPerSecond.ToString(CultureInfo.InvariantCulture) : null)
            .With(NodeScrubs.OmitOffline, OmitsOffline);
        var job = new RemoteJob<IntegrityRoutes.ScrubView>(
            "scrub",
            start,
            IntegrityRoutes.GetScrub,
            IntegrityRoutes.StopScrub,
            view => view.Scrub
        )
        {
            Name = node is null ? CheckPlan.Name : $"node {node}",
            Node = node,
        };
        await RunPassAsync(client, job, stop);
    }
}
