using System.Buffers;
using System.Text.Json;

namespace BleepStore.Api.Server.Observability;

/// <summary>
/// Serves <c>/health</c>, <c>/healthz</c> and <c>/readyz</c>. These endpoints are unauthenticated, so they name a failed component
/// but leave the error details to the log.
/// </summary>
/// <param name="checks">The component checks.</param>
/// <param name="isReady">Returns true between the end of startup and the beginning of shutdown.</param>
/// <param name="isEnabled"><c>observability.health_check</c>.</param>
internal sealed class HealthEndpoints(HealthChecks checks, Func<bool> isReady, bool isEnabled)
{
    public async Task WriteHealthAsync(HttpContext context)
    {
        var report = isEnabled ? await checks.CheckAsync(context.RequestAborted) : null;
        var bytes = new ArrayBufferWriter<byte>(256);
        Render(bytes, report);
        context.Response.StatusCode = report is null or { CanServe: true } ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "application/json";
        context.Response.ContentLength = bytes.WrittenCount;
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.BodyWriter.WriteAsync(bytes.WrittenMemory, context.RequestAborted);
    }

    /// <summary>Responds with 200 even if the metadata or the storage is unavailable, because restarting the server would not help.</summary>
    public void WriteLiveness(HttpContext context) => WriteEmpty(context, isEnabled ? StatusCodes.Status200OK : StatusCodes.Status404NotFound);

    /// <summary>Responds with 503 during shutdown and while the metadata or the storage is unavailable.</summary>
    public async Task WriteReadinessAsync(HttpContext context)
    {
        if (!isEnabled)
        {
            WriteEmpty(context, StatusCodes.Status404NotFound);
            return;
        }

        var canServe = isReady() && (await checks.CheckAsync(context.RequestAborted)).CanServe;
        WriteEmpty(context, canServe ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
    }

    private static void WriteEmpty(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentLength = 0;
        context.Response.Headers.CacheControl = "no-store";
    }

    private static void Render(ArrayBufferWriter<byte> bytes, HealthReport? report)
    {
        using var json = new Utf8JsonWriter(bytes);
        json.WriteStartObject();
        json.WriteString("status", report is null or { IsFullyHealthy: true } ? "ok" : "degraded");
        if (report is not null)
        {
            json.WriteStartObject("checks");
            foreach (var (name, component) in report.Components)
            {
                json.WriteStartObject(name);
                json.WriteString("status", component.Error is null ? "ok" : component.IsNonCritical ? "degraded" : "error");
                json.WriteNumber("latency_ms", Math.Round(component.Latency.TotalMilliseconds, 3));
                if (component.PublicMessage is { } message)
                {
                    json.WriteString("message", message);
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        json.WriteEndObject();
    }
}
