using BleepStore.Admin.Live;
using BleepStore.Admin.Local;
using BleepStore.Admin.Observability;
using BleepStore.Admin.Routes;
using BleepStore.Common;
using BleepStore.Minio;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Sending;
using BleepStore.S3.Wire.Protocol;
using BleepStore.WebConsole;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.Api.Hosting;

/// <summary>Routes each request to the console, admin API, system endpoints, IAM/STS or S3, and rejects new requests during shutdown.</summary>
internal sealed class RequestDispatcher(
    ForwardedHeadersResolver forwarded,
    S3Pipeline s3,
    QueryPipeline query,
    AdminPipeline admin,
    SystemEndpoints systemEndpoints,
    DrainState drain,
    ConsolePages console,
    ConsoleS3Endpoint consoleS3,
    ConsoleApi consoleApi,
    ReadConsistencySelector reads,
    WrongPortHandler wrongPort,
    LocalAccess local,
    JobRunner jobs,
    MinioEndpoints? minio = null,
    SharedTraceEndpoint? trace = null
)
{
    public async Task InvokeAsync(HttpContext context)
    {
        // After a connection is aborted or half-closed, Kestrel stops skipping unread request bodies but keeps parsing the buffered data.
        // This "request" may therefore be the body of the previous request. Drop it; a response could not be sent anyway.
        if (!HttpProtocol.IsHttp2(context.Request.Protocol) && IsConnectionClosed(context))
        {
            context.Abort();
            return;
        }

        context.Response.Headers.Server = "BleepStore";
        var listener = context.Features.GetRequiredFeature<ListenerFeature>();
        using var response = context.Features.GetRequiredFeature<SlowClientGuard>().Watch(context);
        listener.BeginRequest();
        try
        {
            await DispatchAsync(context, listener);
        }
        finally
        {
            listener.EndRequest();
        }
    }

    // RequestAborted alone is not enough: Kestrel cancels that token asynchronously, and never cancels it if the connection closed right
    // after a response.
    private static bool IsConnectionClosed(HttpContext context) =>
        context.Features.Get<IConnectionLifetimeFeature>() is { ConnectionClosed.IsCancellationRequested: true }
        || context.RequestAborted.IsCancellationRequested;

    private async Task DispatchAsync(HttpContext context, ListenerFeature listener)
    {
        if (listener.Rejection is null && local.TryHandle(context, out var isSignedIn))
        {
            listener.IsLocalCommand = isSignedIn;
            return;
        }

        if (listener.IsLocalCommand)
        {
            context.Features.Set(LocalCommandFeature.Instance);
        }

        forwarded.Resolve(context, listener.IsFromProxy);
        if (listener.Rejection is { } rejection)
        {
            await s3.RejectAsync(context, rejection.Error, rejection.RequestLine);
            return;
        }

        if (wrongPort.TryDescribeListener(context, listener.Kind))
        {
            return;
        }

        if (listener.Kind == ListenerKind.Admin)
        {
            context.Features.Set(PathStyleFeature.Instance);
        }
        else
        {
            consoleS3.GuardOrigin(context);
        }

        var isAdmin = listener.Kind == ListenerKind.Admin && !consoleS3.TryRewrite(context);
        if (
            isAdmin
            && (await systemEndpoints.TryHandleConsoleHealthAsync(context) || await console.TryHandleAsync(context))
        )
        {
            return;
        }

        if (
            listener.Kind == ListenerKind.S3
            && (
                await systemEndpoints.TryHandleAsync(context)
                || (minio is not null && await minio.PrepareAsync(context))
            )
        )
        {
            // Health probes stay available during shutdown.
            return;
        }

        // Name the trace span after the HTTP method until the operation is known. Unknown methods become "HTTP", so that clients cannot
        // create arbitrary span names.
        RequestTracing.SetName(
            context.Request.Method is "GET" or "HEAD" or "PUT" or "POST" or "DELETE" or "OPTIONS"
                ? context.Request.Method
                : "HTTP"
        );
        if (!drain.TryEnter())
        {
            Reject(context);
            return;
        }

        // A load balancer that stops choosing this server leaves the open connections in place.
        if (listener.Kind == ListenerKind.S3 && drain.TryShed())
        {
            ConnectionHeader.CloseAfterResponse(context);
        }

        // Health probes and metrics scrapes have returned above, so they do not end a rest.
        jobs.Rest.WakeForWork();
        reads.Apply(context);
        try
        {
            await (isAdmin ? ServeAdminAsync(context) : ServeS3Async(context, listener));
        }
        finally
        {
            jobs.Rest.WakeForWork();
            drain.Leave();
        }
    }

    private Task ServeAdminAsync(HttpContext context) =>
        consoleApi.CanHandle(context) ? consoleApi.HandleAsync(context)
        : WrongPortHandler.CanHandle(context) ? wrongPort.HandleAsync(context)
        : admin.InvokeAsync(context);

    private Task ServeS3Async(HttpContext context, ListenerFeature listener)
    {
        if (listener.Kind == ListenerKind.S3 && minio?.Find(context) is { } routes)
        {
            return routes.HandleAsync(context);
        }

        if (trace is not null && listener.Kind == ListenerKind.S3 && SharedTraceEndpoint.CanHandle(context))
        {
            return trace.HandleAsync(context);
        }

        return query.CanHandle(context) ? query.InvokeAsync(context) : s3.InvokeAsync(context);
    }

    private static void Reject(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        context.Response.Headers.RetryAfter = "1";
        ConnectionHeader.CloseAfterResponse(context);
    }
}
