using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.Admin.Routes;

/// <summary>Lets tests compare each response with its definition. In production, a mismatch must not fail a change that has been made.</summary>
internal delegate void AdminResponseCheck(AdminRoute route, AdminResponse response);

/// <summary>Parses, authenticates and routes admin requests, then writes the response. Unauthenticated callers cannot discover routes.</summary>
internal sealed partial class AdminPipeline(
    S3RequestParser parser,
    AdminAuthenticator authenticator,
    ServerRoleGuard roles,
    IEnumerable<IAdminRoutes> routes,
    ReadOnlyMode readOnly,
    AuditLog audit,
    RequestAdmission admission,
    TimeProvider time,
    ILogger<AdminPipeline> logger,
    AdminResponseCheck? checkResponse = null
)
{
    public const string DeniedMessage = "Access denied.";

    private const int MaxLoggedLength = 256;

    // Gives the admin API its own share of the memory budget. No account has this ID.
    private static readonly Caller.Account Administrator = new(
        "admin API",
        DisplayName: "",
        AccessKey: "",
        IsRoot: false
    );

    private readonly BoundRoute[] _routes = [.. routes.SelectMany(group => group.Routes)];

    /// <summary>Handles a request. Client errors become responses and are never thrown.</summary>
    public async Task InvokeAsync(HttpContext context)
    {
        var requestId = Convert.ToHexString(RandomNumberGenerator.GetBytes(8));
        var record = new AuditRecord(context, requestId, "admin");
        AdminResponse result;
        try
        {
            result = await HandleAsync(context, record, context.RequestAborted);
        }
        catch (AdminException e)
        {
            result = e.Response;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            var error = ExceptionErrors.Map(e);
            if (error.Status >= 500 && error != RequestAdmission.NoMemory)
            {
                Log.Failed(logger, requestId, error.Code, e);
            }

            result = AdminResponse.Error(error.Status, error.Code, error.Message);
        }
        catch (OperationCanceledException)
        {
            Audit(record, result: null);
            context.Abort();
            return;
        }

        Audit(record, result);
        await WriteAsync(context, result, requestId, context.RequestAborted);
    }

    /// <summary>Writes the audit record if the route is audited or if the request's credentials were rejected.</summary>
    private void Audit(AuditRecord record, AdminResponse? result)
    {
        record.Status = result?.Status;
        record.Error = (result?.Body as AdminErrorDetail)?.Code;
        if (
            record.Status == StatusCodes.Status403Forbidden
            || Array.Exists(_routes, route => route.Definition.IsChange && route.Definition.Name == record.Action)
        )
        {
            audit.Write(record);
        }
    }

    private async ValueTask<AdminResponse> HandleAsync(
        HttpContext context,
        AuditRecord record,
        CancellationToken cancellationToken
    )
    {
        var incoming = parser.Parse(context, record.RequestId);
        var matching = _routes.Where(route => route.Definition.Matches(incoming.RawPath, out _)).ToArray();
        var bound = Array.Find(matching, route => route.Definition.Method == incoming.Method);
        record.Action = bound?.Definition.Name;
        record.Resource = incoming.RawPath;
        var administrator = await authenticator.AuthenticateAsync(
            incoming,
            bound?.Definition,
            record,
            cancellationToken
        );
        if (administrator is not var (payload, recheck))
        {
            Log.Denied(logger, record.RequestId, record.RemoteAddress?.ToString() ?? "-");
            return incoming.Headers.Authorization.Count == 0
                ? AdminResponse.Error(
                    StatusCodes.Status401Unauthorized,
                    "Unauthorized",
                    DescribeUnsigned(incoming.RawPath)
                )
                : AdminResponse.Error(StatusCodes.Status403Forbidden, "AccessDenied", DeniedMessage);
        }

        if (matching.Length == 0)
        {
            return AdminResponse.NotFound("No such admin API route.");
        }

        if (bound is not var (chosen, handler))
        {
            return AdminResponse.Error(
                StatusCodes.Status405MethodNotAllowed,
                "MethodNotAllowed",
                $"{incoming.Method} is not allowed for this path."
            ) with
            {
                Allow = string.Join(", ", matching.Select(route => route.Definition.Method)),
            };
        }

        AdminAudit.AddQuery(record, chosen, incoming.Query);
        AdminRequest.RequireRole(administrator.Role, chosen.Role, "This request");
        var isExempt = readOnly.IsEnabled ? chosen.RunsReadOnly : chosen.RunsDuringHold;
        if (readOnly.Rejects(chosen.Method) && !isExempt)
        {
            record.Cause = readOnly.Rejection.Cause;
            return AdminResponse.Error(readOnly.Rejection.Status, readOnly.Rejection.Code, readOnly.Rejection.Message);
        }

        RequestTracing.SetName(chosen.Name);
        _ = chosen.Matches(incoming.RawPath, out var argument);
        var decoded = argument is null ? null : PercentEncoding.Decode(argument, plusIsSpace: false);
        var warned = chosen == IamImportRoutes.ImportMinioIam ? null : context.Response;

        // Only routes that need the root role change identities.
        using var guard = AccessGuard.Enter(
            recheck,
            roles.CheckFor(caller: null, incoming, warned, text => new AdminException(AdminResponse.Conflict(text)))
        );
        (incoming, var document) = admission.OpenDocument(context, incoming, chosen.MaxBodyBytes);
        using var memory = document;
        document.Caller = Administrator;
        var request = new AdminRequest(incoming, payload, chosen, decoded, record)
        {
            Role = administrator.Role,
            HasBody = context.Features.Get<IHttpRequestBodyDetectionFeature>() is not { CanHaveBody: false },
        };
        await DryRunGuard.CheckAsync(chosen, incoming.Query, request, cancellationToken);
        var result = await handler(request, cancellationToken);
        checkResponse?.Invoke(chosen, result);
        if (incoming.Method != HttpMethods.Get)
        {
            var caller = LogText.Escape(record.AccessKey ?? record.Principal, MaxLoggedLength);
            var path = LogText.Escape(incoming.RawPath, MaxLoggedLength);
            Log.Changed(logger, record.RequestId, caller, incoming.Method, path, result.Status);
        }

        return result with
        {
            Recheck = recheck,
        };
    }

    // A browser or curl that requests a public object from this port cannot be recognized as an S3 client.
    private static string DescribeUnsigned(string path) =>
        "Sign the request with the root credential, or send the admin token."
        + (
            path.StartsWith("/admin/", StringComparison.Ordinal)
                ? ""
                : " For buckets and objects, use the S3 port (server.port, 9000 by default)."
        );

    private async Task WriteAsync(
        HttpContext context,
        AdminResponse result,
        string requestId,
        CancellationToken cancellationToken
    )
    {
        var response = context.Response;
        response.StatusCode = result.Status;
        response.Headers["x-amz-request-id"] = requestId;
        response.Headers.CacheControl = "no-store";
        response.Headers.XContentTypeOptions = "nosniff";
        if (result.Status == StatusCodes.Status401Unauthorized)
        {
            response.Headers.WWWAuthenticate = "Bearer";
        }

        if (result.Allow is not null)
        {
            response.Headers.Allow = result.Allow;
        }

        if (result is { Write: { } write, Recheck: not null })
        {
            await write(context, result.Recheck);
            return;
        }

        if (result is { Documents: { } documents, Recheck: { } recheck })
        {
            await AccessGuard.WatchAsync(
                recheck,
                token => WriteLinesAsync(context, documents(token), recheck, token),
                time,
                cancellationToken
            );
            return;
        }

        var body = result.Body is AdminErrorDetail detail
            ? new AdminError(detail.Code, detail.Message, requestId)
            : result.Body;
        if (body is null)
        {
            return;
        }

        var bytes = JsonSerializer.SerializeToUtf8Bytes(body, AdminResponse.Json.GetTypeInfo(body.GetType()));
        response.ContentType = "application/json";
        response.Headers.ContentLength = bytes.Length;
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            await response.BodyWriter.WriteAsync(bytes, cancellationToken);
        }
    }

    private static async Task WriteLinesAsync(
        HttpContext context,
        IAsyncEnumerable<ReadOnlyMemory<byte>> documents,
        Recheck recheck,
        CancellationToken cancellationToken
    )
    {
        // A stream can execute commands, and the handler's guard has ended.
        using var guard = AccessGuard.Enter(recheck);
        context.Response.ContentType = "application/x-ndjson";
        context.Response.Headers["X-Accel-Buffering"] = "no";

        // Send the headers now, because the first document may take a long time.
        await context.Response.BodyWriter.FlushAsync(cancellationToken);
        await foreach (var document in documents.WithCancellation(cancellationToken))
        {
            await recheck(cancellationToken);
            await context.Response.BodyWriter.WriteAsync(document, cancellationToken);
            await context.Response.BodyWriter.WriteAsync("\n"u8.ToArray(), cancellationToken);
        }
    }

    /// <summary>Parses a page size between 1 and <paramref name="max"/>.</summary>
    /// <exception cref="AdminException">The value is invalid or out of range.</exception>
    public static int ParseLimit(string? text, int fallback, int max) =>
        text is null ? fallback
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
        && limit >= 1
        && limit <= max
            ? limit
        : throw new AdminException(AdminResponse.BadRequest($"limit must be a number from 1 to {max}."));

    private static partial class Log
    {
        [LoggerMessage(1401, LogLevel.Error, "Admin request {RequestId} failed with {Code}")]
        public static partial void Failed(ILogger logger, string requestId, string code, Exception exception);

        // Events 1402 and 1403 repeat what the audit log records in more detail. Keep them, because operators may have alerts on these
        // event IDs.
        [LoggerMessage(
            1402,
            LogLevel.Information,
            "Admin request {RequestId} by {Caller}: {Method} {Path} returned {Status}"
        )]
        public static partial void Changed(
            ILogger logger,
            string requestId,
            string caller,
            string method,
            string path,
            int status
        );

        [LoggerMessage(
            1403,
            LogLevel.Warning,
            "Admin request {RequestId} from {Remote} was denied: no valid admin credentials"
        )]
        public static partial void Denied(ILogger logger, string requestId, string remote);
    }
}
