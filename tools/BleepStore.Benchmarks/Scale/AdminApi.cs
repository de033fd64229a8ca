using System.Diagnostics;
using System.Text.Json.Nodes;
using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Scale;

/// <summary>Calls the admin API of a server in a <see cref="Deployment"/>.</summary>
internal static class AdminApi
{
    public const string Token = "scale-benchmark-token";

    private static readonly TimeSpan HealthTimeout = TimeSpan.FromMinutes(3);

    /// <summary>Returns a client for a server's admin API.</summary>
    public static HttpClient CreateClient(ScaleServer server) =>
        new()
        {
            BaseAddress = server.Process.AdminUrl,
            DefaultRequestHeaders = { Authorization = new("Bearer", Token) },
        };

    public static async Task WaitUntilHealthyAsync(ScaleServer node, CancellationToken cancellationToken)
    {
        using var http = CreateClient(node);
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken))
        {
            using var response = await http.GetAsync(
                new Uri("/admin/cluster/status", UriKind.Relative),
                cancellationToken
            );
            var status = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancellationToken))!;
            if ((bool?)status["is_degraded"] == false)
            {
                return;
            }

            if (clock.Elapsed > HealthTimeout)
            {
                throw new LoadException($"The cluster did not become healthy: {status["problems"] ?? status}");
            }
        }
    }

    /// <summary>Gives the bucket a quota that the benchmark cannot reach.</summary>
    public static async Task SetQuotaAsync(ScaleServer server, CancellationToken cancellationToken)
    {
        using var http = CreateClient(server);
        using var response = await http.PutAsJsonAsync(
            new Uri(server.Process.AdminUrl!, $"/admin/buckets/{server.Endpoint.Bucket}/quota"),
            new { max_bytes = 1L << 40, max_objects = 100_000_000 },
            cancellationToken
        );
        if (!response.IsSuccessStatusCode)
        {
            throw new LoadException(
                $"Failed to set a quota: {await response.Content.ReadAsStringAsync(cancellationToken)}"
            );
        }
    }
}
