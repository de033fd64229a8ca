using System.Collections.Frozen;
using System.Diagnostics;
using System.Text;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Pipeline;

/// <summary>
/// Handles IAM and STS requests. These use the AWS Query protocol: the client posts a form to the root path of the S3 endpoint. The body is
/// read before authentication, because verifying the signature requires the body.
/// </summary>
internal sealed partial class QueryPipeline(
    S3RequestParser parser,
    VerifiedRequest.Verifier verifier,
    QueryAuthorizer authorizer,
    ServerRoleGuard roles,
    RequestAdmission admission,
    ListingLimiter listings,
    IEnumerable<IQueryActions> groups,
    IEnumerable<IRequestObserver> observers,
    ClaimedKeyLookup claimedKeys,
    AuditLog audit,
    TimeProvider time,
    ILogger<QueryPipeline> logger
)
{
    public const int MaxFormBytes = 256 * 1024;

    // Limit the number of parameters, because each lookup scans all of them. The limit is well above what any action needs.
    private const int MaxParameters = 1000;
    private const string FormType = "application/x-www-form-urlencoded";

    private readonly FrozenDictionary<(string Service, string Action), QueryAction> _actions = groups
        .SelectMany(group => group.Actions)
        .ToFrozenDictionary(action => (action.Service.Name, action.Name));

    private readonly IRequestObserver[] _observers = [.. observers];
    private readonly RequestIds _requestIds = new();

    /// <summary>Returns true if the request sends a URL-encoded form, or a sign-in, to the root path. No S3 operation uses such a request.</summary>
    public bool CanHandle(HttpContext context) =>
        context.Request.Path == "/"
        && (IsForm(context.Request) || FindQuerySignIn(context.Request) is not null)
        && !parser.HasHostBucket(context);

    /// <summary>Handles a request. Client errors become responses and are never thrown.</summary>
    public async Task InvokeAsync(HttpContext context)
    {
        var started = time.GetTimestamp();
        ExpectContinue.Guard(context);
        var exchange = new QueryExchange(_requestIds.Next());
        QueryResponse result;
        try
        {
            result = await HandleAsync(context, exchange, context.RequestAborted);
        }
        catch (QueryException e)
        {
            result = e.Error;
        }
        catch (S3Exception e)
        {
            exchange.Rejection = exchange.Request is null ? e.Error : null;
            exchange.Failure = e.Error;
            result = SignatureErrors.ToQueryError(e.Error);
        }
        catch (Exception e) when (context.RequestAborted.IsCancellationRequested || e is OperationCanceledException)
        {
            Audit(context, exchange, result: null);
            context.Abort();
            return;
        }
        catch (Exception e)
        {
            exchange.Failure = ExceptionErrors.Map(e);
            result = ToQueryError(exchange.Failure);
            if (result.Error is { Status: >= 500 })
            {
                Log.Failed(logger, exchange.RequestId, exchange.Action?.Name, e);
            }
        }

        if (result.Error is not null && exchange.Caller is null && exchange.Action is null)
        {
            exchange.ClaimedKey = await claimedKeys.FindAsync(context, result.Error.Status, exchange.Rejection);
        }

        Audit(context, exchange, result);
        var sent = await WriteAsync(context, exchange, result);
        Observe(context, exchange, result, sent, time.GetElapsedTime(started));
    }

    /// <summary>Writes an error without reading the request.</summary>
    public async Task RejectAsync(HttpContext context, S3Error error) =>
        await WriteAsync(context, new QueryExchange(_requestIds.Next()), ToQueryError(error));

    private async ValueTask<QueryResponse> HandleAsync(
        HttpContext context,
        QueryExchange exchange,
        CancellationToken cancellationToken
    )
    {
        var (incoming, document) = admission.OpenDocument(
            context,
            parser.Parse(context, exchange.RequestId),
            MaxFormBytes
        );
        using var memory = document;
        var body = await ReadBodyAsync(incoming, cancellationToken);
        if (body.AsSpan().Count((byte)'&') >= MaxParameters)
        {
            return QueryErrors.MalformedInput.WithMessage($"The form has more than {MaxParameters} parameters.");
        }

        var form = S3Query.Parse(Encoding.Latin1.GetString(body));
        if (FindQuerySignIn(context.Request) is { } signIn)
        {
            form = new S3Query([
                new("Action", signIn, HasValue: true),
                .. incoming.Query.Parameters,
                .. form.Parameters,
            ]);
        }

        exchange.Form = form;
        exchange.Service = QueryService.FindByVersion(form["Version"]) ?? exchange.Service;
        if (form["Action"] is "AssumeRoleWithSAML")
        {
            // Clients do not sign this action. Report it as unsupported here, before the signature check can reject the request.
            return QueryErrors.NotImplemented.WithMessage(
                "SAML is not supported. Use AssumeRoleWithWebIdentity, or AssumeRole with an access key."
            );
        }

        // Only STS has unsigned actions. If a request for such an action has a signature, the signature is ignored.
        var (service, signer) = IsUnsigned(form["Action"])
            ? (QueryService.Sts, null)
            : await VerifyAsync(incoming, body, cancellationToken);
        exchange.Service = service;
        exchange.Caller = signer?.Credential.Caller;
        var caller = exchange.Caller ?? (Caller)Caller.Anonymous.Instance;
        await document.AssignAsync(caller, cancellationToken);
        if (form["Action"] is not { Length: > 0 } name)
        {
            return QueryErrors.MissingAction;
        }

        if (
            !_actions.TryGetValue((service.Name, name), out var action)
            || form["Version"] is { } version && version != service.Version
        )
        {
            return QueryErrors.InvalidAction.WithMessage(
                $"Could not find operation {LogText(name)} for version {form["Version"] ?? "NO_VERSION_SPECIFIED"}"
            );
        }

        exchange.Action = action;
        using var span = RequestTracing.Start(action.Name, exchange.RequestId, bucket: null);
        var request = exchange.Request = new QueryRequest(form, caller, incoming);
        using var guard = signer is null
            ? null
            : AccessGuard.Enter(
                token => RecheckAsync(signer.Value, form, incoming, action, token),
                roles.CheckFor(request.Caller, incoming, context.Response, Deny)
            );
        var response = await authorizer.AuthorizeAsync(request, action, cancellationToken)
            ?? await ExecuteAsync(request, action, cancellationToken);
        RequestTracing.SetCause(span, response.Error?.Cause);
        return response;
    }

    private async ValueTask<QueryResponse> ExecuteAsync(
        QueryRequest request,
        QueryAction action,
        CancellationToken cancellationToken
    )
    {
        using IDisposable? lease = action.IsListing
            ? await listings.AcquireAsync(new Tenant(request.AccountId), cancellationToken)
            : null;
        if (lease is not null)
        {
            // The listing may have waited in the queue.
            await AccessGuard.CheckAsync(cancellationToken);
        }

        return await (authorizer.IsSelfService(request, action) ? action.SelfService! : action.Handler)(
            request,
            cancellationToken
        );
    }

    private async ValueTask RecheckAsync(
        Signer signer,
        S3Query form,
        IncomingRequest incoming,
        QueryAction action,
        CancellationToken cancellationToken
    )
    {
        var caller = (await verifier.RefreshAsync(signer, cancellationToken)).Credential.Caller;
        if (
            await authorizer.AuthorizeAsync(new QueryRequest(form, caller, incoming), action, cancellationToken) is
            { } denial
        )
        {
            throw new QueryException(
                denial.WithCause($"A permission was revoked while the request was in progress. {denial.Cause}")
            );
        }
    }

    private static QueryException Deny(string message) => new(QueryErrors.AccessDenied.WithMessage(message));

    private static bool IsForm(HttpRequest request) =>
        HttpMethods.IsPost(request.Method)
        && request.ContentType?.StartsWith(FormType, StringComparison.OrdinalIgnoreCase) == true;

    // Rust's object_store and MinIO's SDKs and examples send the parameters of these unsigned actions in the query string.
    private string? FindQuerySignIn(HttpRequest request)
    {
        var isPost = HttpMethods.IsPost(request.Method);
        return request.Query["Action"].ToString() switch
        {
            WebIdentityActions.Name when isPost || HttpMethods.IsGet(request.Method) => WebIdentityActions.Name,
            LdapActions.Name when isPost && parser.Dialect.IsMinio => LdapActions.Name,
            _ => null,
        };
    }

    private bool IsUnsigned(string? action) =>
        action is not null && _actions.TryGetValue((QueryService.Sts.Name, action), out var found) && !found.IsSigned;

    private async ValueTask<(QueryService Service, Signer? Signer)> VerifyAsync(
        IncomingRequest incoming,
        byte[] body,
        CancellationToken cancellationToken
    ) => await verifier.VerifyQueryAsync(incoming, body, cancellationToken);

    private static async ValueTask<byte[]> ReadBodyAsync(IncomingRequest incoming, CancellationToken cancellationToken)
    {
        if (!(incoming.ContentLength > MaxFormBytes))
        {
            using var bytes = new MemoryStream();
            var buffer = new byte[4 * 1024];
            while (bytes.Length <= MaxFormBytes)
            {
                var count = await incoming.Body.ReadAsync(buffer, cancellationToken);
                if (count == 0)
                {
                    return bytes.ToArray();
                }

                await bytes.WriteAsync(buffer.AsMemory(0, count), cancellationToken);
            }
        }

        throw new QueryException(
            QueryErrors.MalformedInput.WithMessage($"The form is longer than {MaxFormBytes} bytes.")
        );
    }

    private async ValueTask<long> WriteAsync(HttpContext context, QueryExchange exchange, QueryResponse result)
    {
        var response = context.Response;
        response.StatusCode = result.Error?.Status ?? StatusCodes.Status200OK;
        response.Headers["x-amzn-RequestId"] = exchange.RequestId;
        response.Headers.CacheControl = "no-store";
        response.ContentType = "text/xml";
        int length;
        using (var document = new S3XmlWriter())
        {
            QueryXml.Write(document, exchange.Service, exchange.Action, result, exchange.RequestId);
            response.ContentLength = length = document.Length;
            document.WriteTo(response.BodyWriter);
        }

        // The result, from which the response was written, stays in memory until the response is sent.
        exchange.Form = S3Query.Empty;
        exchange.Request = null;
        using var unsent = admission.HoldForClient(context, exchange.Caller, 3L * length);
        await response.BodyWriter.FlushAsync(context.RequestAborted);
        return length;
    }

    private void Audit(HttpContext context, QueryExchange exchange, QueryResponse? result)
    {
        // If authentication failed or the signature is missing, exchange.Action was never set. In that case, look up the action by name.
        var action = exchange.Action
            ?? _actions.GetValueOrDefault((exchange.Service.Name, exchange.Form["Action"] ?? ""));
        var record = new AuditRecord(context, exchange.RequestId, exchange.Service.Name)
        {
            Action = action?.Name,
            Status = result is null ? null : result.Error?.Status ?? StatusCodes.Status200OK,
            Error = result?.Error?.Code,
            Cause = result?.Error?.Cause,
            IsFailedSignIn = action is { IsSigned: false } && result?.Error is { Status: < 500 },
        };
        record.SetCaller(exchange.Caller);
        if (exchange.Rejection is { } rejection)
        {
            record.SetRejection(rejection);
        }

        if (action is { IsAudited: true })
        {
            QueryAudit.Describe(record, action, exchange.Form);
            record.Details.AddRange(exchange.Request?.AuditDetails ?? []);
        }

        if (action is { IsAudited: true } || record.IsFailedSignIn)
        {
            audit.Write(record);
        }
    }

    private void Observe(
        HttpContext context,
        QueryExchange exchange,
        QueryResponse result,
        long sent,
        TimeSpan duration
    )
    {
        var summary = new RequestSummary
        {
            RequestId = exchange.RequestId,
            Method = context.Request.Method,
            Operation = exchange.Action?.Name,
            PathTemplate = "/",
            Bucket = null,
            Key = null,
            Status = result.Error?.Status ?? StatusCodes.Status200OK,
            ErrorCode = result.Error?.Code,
            Cause = result.Error?.Cause,
            BytesReceived = context.Request.ContentLength ?? 0,
            BytesSent = sent,
            Duration = duration,
            AccessKey = exchange.Caller?.AccessKey,
            RemoteAddress = context.Connection.RemoteIpAddress?.ToString(),
            UserAgent = context.Request.Headers.UserAgent.ToString(),
            ErrorMessage = result.Error?.Message,
            Failure = exchange.Failure,
            Caller = exchange.Caller,
            ClaimedKey = exchange.ClaimedKey,
            Context = context,
        };
        RequestTracing.SetCause(Activity.Current, summary.Cause);
        foreach (var observer in _observers)
        {
            observer.Completed(summary);
        }
    }

    private static QueryError ToQueryError(S3Error error) =>
        error.Status switch
        {
            403 => QueryErrors.AccessDenied.WithMessage(error.Message).WithCause(error.Cause),
            503 => QueryErrors.ServiceUnavailable,
            >= 500 => QueryErrors.InternalFailure,

            // The body was malformed or timed out.
            _ => QueryErrors.MalformedInput.WithMessage(error.Message),
        };

    private static string LogText(string name) => name.Length > 128 ? name[..128] : name;

    /// <summary>State collected while processing a request.</summary>
    private sealed class QueryExchange(string requestId)
    {
        public string RequestId { get; } = requestId;

        public QueryService Service { get; set; } = QueryService.Iam;

        public QueryAction? Action { get; set; }

        public Caller.Account? Caller { get; set; }

        public S3Query Form { get; set; } = S3Query.Empty;

        /// <summary>The request after authentication.</summary>
        public QueryRequest? Request { get; set; }

        /// <summary>The error, if the request failed before authentication completed.</summary>
        public S3Error? Rejection { get; set; }

        public S3Error? Failure { get; set; }

        public ClaimedKey? ClaimedKey { get; set; }
    }

    private static partial class Log
    {
        [LoggerMessage(5501, LogLevel.Error, "Request {RequestId}: {Action} failed")]
        public static partial void Failed(ILogger logger, string requestId, string? action, Exception exception);
    }
}
