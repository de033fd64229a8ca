using System.Globalization;
using BleepStore.Admin.Observability.Health;
using BleepStore.Common;
using BleepStore.Metadata;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability;

/// <summary>
/// Reports this server as degraded if its clock differs from the shared database's clock or from the clocks of most cluster nodes.
/// </summary>
internal sealed class ClockCheck(IMetadataStore metadata, TimeProvider time) : IHealthCheck
{
    // Shorter than the general health check timeout, because exceeding that timeout would mark the server as not ready.
    private static TimeSpan Timeout => Deadlines.Scale(TimeSpan.FromSeconds(1));

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        try
        {
            var now = time.GetUtcNow();
            var (earliest, latest) = await metadata.CheckTimeAsync(now, limit.Token);
            if (earliest == latest)
            {
                return HealthCheckResult.Healthy();
            }

            var direction = now == latest ? "ahead of" : "behind";
            var message = string.Create(
                CultureInfo.InvariantCulture,
                $"This server's clock is {(latest - earliest).TotalSeconds:0} seconds {direction} the database or cluster."
            );
            return StatusKinds.ClockSkewed.Create(message).ToResult();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return HealthCheckResult.Degraded("Failed to read the time from the database or cluster.", e);
        }
    }
}
