using System.Diagnostics;
using System.Net.Http.Headers;
using BleepStore.Tests.Faults.Crash;

namespace BleepStore.Tests.Cluster.Faults;

/// <summary>Lets the nodes of a fault run come to rest.</summary>
internal static class ClusterRest
{
    /// <summary>Waits until the metrics of every node show that it is resting. The clients must have stopped.</summary>
    public static async Task WaitAsync(CrashClient[] nodes)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", PoolFaults.AdminToken);
        var since = Stopwatch.StartNew();
        while ((await Task.WhenAll(nodes.Select(IsRestingAsync))).Contains(false))
        {
            if (since.Elapsed > ClusterFaultRun.Recovery)
            {
                throw new TimeoutException("The idle cluster did not come to rest.");
            }

            await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None);
        }

        async Task<bool> IsRestingAsync(CrashClient node)
        {
            var metrics = await http.GetStringAsync(new Uri(node.Endpoint, "/metrics"), CancellationToken.None);
            return metrics.Contains("\nbleepstore_resting 1", StringComparison.Ordinal);
        }
    }
}
