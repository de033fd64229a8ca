using System.Buffers;
using System.Collections.Immutable;
using BleepStore.Common;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Protocol;
using Microsoft.Net.Http.Headers;

namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Access settings for <c>/metrics</c>.</summary>
/// <param name="IsPublic">Allows unauthenticated access (<c>observability.metrics_public</c>).</param>
/// <param name="Tokens">The bearer tokens that grant access.</param>
/// <param name="ShowsNames">True if a scrape without a token may see the names of buckets.</param>
internal sealed record MetricsAccess(bool IsPublic, RotatingSecret[] Tokens, bool ShowsNames)
{
    /// <summary>The value of <c>server.domains</c>.</summary>
    public ImmutableArray<string> Domains { get; init; } = [];
}

/// <summary>Serves <c>/metrics</c>. Remote callers need the metrics token or the admin token unless metrics are public.</summary>
internal sealed class MetricsEndpoint(
    MetricsRegistry registry,
    StoreGauges gauges,
    MetricsAccess access,
    HealthGauges? health = null,
    AuditLog? audit = null,
    UsageGauges? usage = null,
    ReplicationGauges? replication = null,
    TierGauges? tiers = null
)
{
    public async Task WriteAsync(HttpContext context)
    {
        var response = context.Response;
        response.Headers.CacheControl = "no-store";
        var hasToken = HasToken(context.Request.Headers.Authorization.ToString());
        if (!hasToken && !access.IsPublic && LocalClients.Classify(context, access.Domains) != ClientOrigin.Local)
        {
            response.StatusCode = StatusCodes.Status401Unauthorized;
            response.Headers.WWWAuthenticate = "Bearer";
            response.ContentLength = 0;
            if (context.Request.Headers.Authorization.Count > 0)
            {
                audit?.Write(
                    new AuditRecord(context, "-", "metrics")
                    {
                        Action = "GET /metrics",
                        Status = response.StatusCode,
                        IsFailedSignIn = true,
                    }
                );
            }

            return;
        }

        await Task.WhenAll(
            gauges.RefreshAsync(context.RequestAborted),
            health?.RefreshAsync(context.RequestAborted) ?? Task.CompletedTask,
            replication?.RefreshAsync(context.RequestAborted) ?? Task.CompletedTask,
            tiers?.RefreshAsync(context.RequestAborted) ?? Task.CompletedTask,
            usage?.RefreshAsync(context.RequestAborted) ?? Task.CompletedTask
        );
        var isOpenMetrics = PrefersOpenMetrics(context.Request.Headers.Accept.ToString());
        var bytes = new ArrayBufferWriter<byte>(16 * 1024);
        var text = new PrometheusText(bytes, isOpenMetrics);
        if (hasToken || access.ShowsNames)
        {
            registry.Collect(text.Write);
        }
        else
        {
            registry.Collect(family => text.Write(family, ReplicationGauges.WithoutNames(family)));
        }

        text.End();
        response.ContentType = isOpenMetrics ? PrometheusText.OpenMetricsContentType : PrometheusText.ContentType;
        response.Headers.Vary = "Accept";
        response.ContentLength = bytes.WrittenCount;
        await response.BodyWriter.WriteAsync(bytes.WrittenMemory, context.RequestAborted);
    }

    /// <summary>Returns true if the Accept header prefers a supported OpenMetrics version to plain text.</summary>
    internal static bool PrefersOpenMetrics(string accept)
    {
        if (!MediaTypeHeaderValue.TryParseList([accept], out var types))
        {
            return false;
        }

        double openMetrics = 0,
            text = 0;
        foreach (var type in types)
        {
            var quality = type.Quality ?? 1;
            if (type.MediaType.Equals("application/openmetrics-text", StringComparison.OrdinalIgnoreCase))
            {
                var version = type.Parameters.FirstOrDefault(parameter =>
                    parameter.Name.Equals("version", StringComparison.OrdinalIgnoreCase)
                );
                openMetrics =
                    version is null || version.Value.Value?.Trim('"') == "1.0.0"
                        ? Math.Max(openMetrics, quality)
                        : openMetrics;
            }
            else if (type.MediaType.Equals("text/plain", StringComparison.OrdinalIgnoreCase))
            {
                text = Math.Max(text, quality);
            }
        }

        return openMetrics > 0 && openMetrics >= text;
    }

    private bool HasToken(string authorization)
    {
        const string scheme = "Bearer ";
        return authorization.StartsWith(scheme, StringComparison.OrdinalIgnoreCase)
            && Array.Exists(access.Tokens, token => token.Verify(authorization[scheme.Length..].Trim()));
    }
}
