using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Protocol;
using BleepStore.WebConsole.Identities;
using BleepStore.WebConsole.SignIn;

namespace BleepStore.WebConsole;

/// <summary>
/// Serves the web console's endpoints for ZIP downloads, permission queries, bucket summaries, file marks and OpenID Connect sign-in.
/// Requests for the first four are signed like S3 requests and run with the signer's permissions.
/// </summary>
internal sealed partial class ConsoleApi(
    ConsoleAddresses addresses,
    S3RequestParser parser,
    VerifiedRequest.Verifier verifier,
    ConsoleArchive archive,
    ConsolePermissions permissions,
    BucketSummaries summaries,
    FileMarks marks,
    IdentityPermissions identities,
    OidcSignIn oidc,
    AuditLog audit,
    ILogger<ConsoleApi> logger
)
{
    public const string PermissionsPath = ConsolePages.Path + "rights";

    public const string BucketsPath = ConsolePages.Path + "bucket-summaries";

    public const string MarksPath = ConsolePages.Path + "file-marks";

    public const string IdentityPath = ConsolePages.Path + "identity-rights";
    private const string ArchivePath = ConsolePages.Path + "archive";

    private readonly RequestIds _requestIds = new();

    /// <summary>Returns true if the request is for one of these endpoints.</summary>
    public bool CanHandle(HttpContext context) =>
        addresses.IsEnabled
        && (
            (context.Request.Method, context.Request.Path.Value)
                is
                    ("POST", ArchivePath or MarksPath)
                    or
                    ("GET", PermissionsPath or BucketsPath or IdentityPath)
            || oidc.CanHandle(context)
        );

    /// <summary>
    /// Handles the request. If an error occurs after the response has started, the connection is aborted, so that a truncated download does
    /// not look complete.
    /// </summary>
    public async Task HandleAsync(HttpContext context)
    {
        var requestId = _requestIds.Next();
        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        try
        {
            if (oidc.CanHandle(context))
            {
                await oidc.HandleAsync(context, requestId);
                return;
            }

            var request = await VerifyAsync(context, requestId);
            if (request.Caller is not Caller.Account)
            {
                throw new S3Exception(S3Errors.AccessDenied);
            }

            var bucket = request.Query["bucket"];
            await (
                context.Request.Path.Value switch
                {
                    ArchivePath => archive.WriteAsync(context, request, bucket ?? ""),
                    BucketsPath => summaries.WriteAsync(context, request),
                    IdentityPath => identities.WriteAsync(context, request),
                    MarksPath => marks.WriteAsync(context, request, bucket ?? ""),
                    _ => permissions.WriteAsync(context, request, bucket),
                }
            );
        }
        catch (S3Exception e) when (!context.Response.HasStarted)
        {
            context.Response.Headers.ContentDisposition = default;
            context.Response.StatusCode = e.Error.Status;
            context.Response.Headers["x-amz-error-code"] = e.Error.Code;
            context.Response.ContentType = "text/plain; charset=utf-8";
            await context.Response.WriteAsync(e.Error.Message, context.RequestAborted);
        }
        catch (Exception e)
        {
            if (!context.RequestAborted.IsCancellationRequested)
            {
                Log.ResponseAborted(logger, requestId, e);
            }

            context.Abort();
        }
    }

    private async ValueTask<VerifiedRequest> VerifyAsync(HttpContext context, string requestId)
    {
        try
        {
            return await verifier.VerifyAsync(parser.Parse(context, requestId), context.RequestAborted);
        }
        catch (S3Exception e)
        {
            var record = new AuditRecord(context, requestId, "console")
            {
                Action = $"{context.Request.Method} {context.Request.Path}",
                Status = e.Error.Status,
                Error = e.Error.Code,
            };
            record.SetRejection(e.Error);
            if (record.IsFailedSignIn)
            {
                audit.Write(record);
            }

            throw;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1421, LogLevel.Error, "Console request {RequestId} failed; the response was aborted")]
        public static partial void ResponseAborted(ILogger logger, string requestId, Exception exception);
    }
}
