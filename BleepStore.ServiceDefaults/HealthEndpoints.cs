using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.ServiceDefaults;

/// <summary>
/// Serves <c>/health</c>, <c>/healthz</c> and <c>/readyz</c>. These endpoints are unauthenticated, so a response reveals at most each
/// check's name, status, latency and description, and the host's summary. Exceptions appear only in the log.
/// </summary>
/// <param name="checks">Runs the registered checks.</param>
/// <param name="isReady">Returns true between the end of startup and the beginning of shutdown.</param>
/// <param name="isEnabled">If false, <c>/health</c> runs no checks and the other two endpoints respond with 404.</param>
internal sealed class HealthEndpoints(HealthMonitor checks, Func<bool> isReady, bool isEnabled)
{
    /// <summary>Writes additional top-level properties of the <c>/health</c> response.</summary>
    internal Func<Utf8JsonWriter, CancellationToken, Task>? WriteSummaryAsync { get; init; }

    /// <summary>Responds with the result of each check as JSON. The status is 503 if a check is unhealthy.</summary>
    public async Task WriteHealthAsync(HttpContext context)
    {
        var report = isEnabled ? await checks.CheckAsync(context.RequestAborted) : null;
        var bytes = new ArrayBufferWriter<byte>(256);
        await RenderAsync(bytes, report, context.RequestAborted);
        context.Response.StatusCode = report is null or { Status: not HealthStatus.Unhealthy }
            ? StatusCodes.Status200OK
            : StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "application/json";
        context.Response.ContentLength = bytes.WrittenCount;
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.BodyWriter.WriteAsync(bytes.WrittenMemory, context.RequestAborted);
    }

    /// <summary>Responds with 200 even if a dependency is unavailable, because restarting the server would not help.</summary>
    public void WriteLiveness(HttpContext context) =>
        WriteEmpty(context, isEnabled ? StatusCodes.Status200OK : StatusCodes.Status404NotFound);

    /// <summary>Responds with 503 during startup and shutdown, and while a dependency is unavailable.</summary>
    public async Task WriteReadinessAsync(HttpContext context)
    {
        if (!isEnabled)
        {
            WriteEmpty(context, StatusCodes.Status404NotFound);
            return;
        }

        var canServe = isReady() && await checks.CanServeAsync(context.RequestAborted);
        WriteEmpty(context, canServe ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
    }

    private static void WriteEmpty(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentLength = 0;
        context.Response.Headers.CacheControl = "no-store";
    }

    private async Task RenderAsync(
        ArrayBufferWriter<byte> bytes,
        HealthReport? report,
        CancellationToken cancellationToken
    )
    {
        await using var json = new Utf8JsonWriter(bytes);
        json.WriteStartObject();
        json.WriteString("status", report is null or { Status: HealthStatus.Healthy } ? "ok" : "degraded");
        if (report is not null)
        {
            json.WriteStartObject("checks");
            foreach (var (name, entry) in report.Entries)
            {
                json.WriteStartObject(name);
                json.WriteString(
                    "status",
                    entry.Status switch
                    {
                        HealthStatus.Healthy => "ok",
                        HealthStatus.Degraded => "degraded",
                        _ => "error",
                    }
                );
                json.WriteNumber("latency_ms", Math.Round(entry.Duration.TotalMilliseconds, 3));
                if (entry.Description is { } message)
                {
                    json.WriteString("message", message);
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
            await (WriteSummaryAsync?.Invoke(json, cancellationToken) ?? Task.CompletedTask);
        }

        json.WriteEndObject();
    }
}
