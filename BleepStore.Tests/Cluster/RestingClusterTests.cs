using System.Net;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cluster;

/// <summary>What does and does not end the rest of real nodes.</summary>
[Part(Parts.Cluster)]
public sealed class RestingClusterTests
{
    // The Helm chart's probes and scrape, and the check of a load balancer.
    private static readonly string[] Probes = ["/healthz", "/readyz", "/metrics", "/health"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_cluster_comes_to_rest_under_probes_and_scrapes_and_a_status_request_wakes_every_node()
    {
        await using var cluster = new InProcessCluster(count: 3);
        await cluster.StartAsync();
        await cluster.Nodes[0].PutAsync("key", new byte[100_000]);
        var clients = Array.ConvertAll(cluster.Nodes, node => node.Server.CreateHttpClient());

        // A rest needs ten calm seconds, so it never begins if any of these requests is activity.
        await TestTimeout.UntilAsync(
            async () =>
            {
                await Task.WhenAll(clients.SelectMany(_ => Probes, ProbeAsync));
                await Task.Delay(TimeSpan.FromMilliseconds(500), Token);
                return cluster.Nodes.All(node => RestOf(node).IsResting);
            },
            "every node to rest"
        );

        await InProcessCluster.GetStatusAsync(cluster.Nodes[0]);

        RestOf(cluster.Nodes[0]).IsCalm.ShouldBeFalse();
        await TestTimeout.UntilAsync(() => !cluster.Nodes.Any(node => RestOf(node).IsResting));
    }

    private static RestState RestOf(TestDeployment node) => node.Server.Services.GetRequiredService<JobRunner>().Rest;

    private static async Task ProbeAsync(HttpClient client, string path)
    {
        using var response = await client.GetAsync(new Uri(path, UriKind.Relative), Token);
        response.StatusCode.ShouldBeOneOf(HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable);
    }
}
