using BleepStore.S3.Pipeline;
using BleepStore.ServiceDefaults;

namespace BleepStore.Minio;

/// <summary>
/// Serves the unauthenticated probes under <c>/minio/health/</c>, which are used by <c>mc ready</c> and by Docker Compose health checks.
/// </summary>
internal sealed class MinioHealth(HealthMonitor checks, DrainState drain)
{
    private const string Prefix = "/minio/health/";

    /// <summary>
    /// Returns true if the request target is a probe. Any other path under <c>/minio/health/</c> is handled as a request for an S3 object.
    /// </summary>
    public static bool IsProbe(string method, string target) =>
        target.StartsWith(Prefix, StringComparison.Ordinal)
        && (HttpMethods.IsGet(method) || HttpMethods.IsHead(method))
        && target[Prefix.Length..].Split('?')[0] is "live" or "ready" or "cluster" or "cluster/read";

    public async Task WriteAsync(HttpContext context)
    {
        RequestTracing.Suppress();
        context.Response.StatusCode = await GetStatusAsync(context.Request, context.RequestAborted);
        context.Response.ContentLength = 0;
        context.Response.Headers.CacheControl = "no-store";
    }

    private async Task<int> GetStatusAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        if (request.Path == Prefix + "live")
        {
            return StatusCodes.Status200OK;
        }

        if (!drain.IsReady || drain.IsShedding || !await checks.CanServeAsync(cancellationToken))
        {
            return StatusCodes.Status503ServiceUnavailable;
        }

        // With maintenance=true, the client asks whether the node can be stopped without an outage. Like a single MinIO node, this server
        // always responds that it cannot be stopped (412).
        return request.Path != Prefix + "ready" && request.Query["maintenance"] == "true"
            ? StatusCodes.Status412PreconditionFailed
            : StatusCodes.Status200OK;
    }
}
