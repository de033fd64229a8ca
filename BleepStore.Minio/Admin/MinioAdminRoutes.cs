using System.Collections.Frozen;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio.Admin;

/// <summary>Authenticates and routes the requests of <c>mc admin</c>, then writes the response.</summary>
internal sealed partial class MinioAdminRoutes(
    S3RequestParser parser,
    VerifiedRequest.Verifier verifier,
    AdminAuthorizer authorizer,
    ServerRoleGuard roles,
    PayloadCipher cipher,
    RequestAdmission admission,
    ListingLimiter listings,
    ReadOnlyMode readOnly,
    IEnumerable<IAdminOperations> groups,
    AuditLog audit,
    ILogger<MinioAdminRoutes> logger
) : IMinioRoutes
{
    private readonly FrozenDictionary<(string Method, string Name), AdminOperation> _operations = groups
        .SelectMany(group => group.Operations)
        .ToFrozenDictionary(operation => (operation.Method, operation.Name));

    public string Prefix => "/minio/admin/";

    public async Task HandleAsync(HttpContext context)
    {
        var requestId = Convert.ToHexString(RandomNumberGenerator.GetBytes(8));
        var record = new AuditRecord(context, requestId, "minio-admin");
        int status;
        byte[] body;
        AdminCall? call = null;
        BufferedDocument? document = null;
        try
        {
            (var incoming, document) = admission.OpenDocument(
                context,
                parser.Parse(context, requestId),
                AdminCall.MaxBodyBytes
            );
            using var memory = document;
            (status, body, call) = await ExecuteAsync(context, incoming, document, record, context.RequestAborted);
        }
        catch (MinioAdminException e)
        {
            status = e.Status;
            body = ToError(e.Code, e.Message, requestId);
            record.Error = e.Code;
            record.Cause = e.Status == StatusCodes.Status403Forbidden ? e.Message : null;
        }
        catch (LdapException e)
        {
            // mc would retry a 503 for a long time before it shows the reason.
            const string code = "XMinioAdminLDAPUnavailable";
            status = StatusCodes.Status424FailedDependency;
            body = ToError(code, e.Message, requestId);
            record.Error = code;
        }
        catch (Exception e) when (context.RequestAborted.IsCancellationRequested || e is OperationCanceledException)
        {
            Audit(record, context);
            context.Abort();
            return;
        }
        catch (Exception e)
        {
            var error = ExceptionErrors.Map(e);
            if (error.Status >= 500 && error != RequestAdmission.NoMemory)
            {
                Log.Failed(logger, requestId, error.Code, e);
            }

            if (record.Principal is null)
            {
                record.SetRejection(error);
            }

            status = error.Status;
            body = ToError(error.Code, error.Message, requestId);
            record.Error = error.Code;
        }

        record.Status = status;
        Audit(record, context);
        var response = context.Response;
        response.StatusCode = status;
        response.Headers["x-amz-request-id"] = requestId;
        response.Headers.CacheControl = "no-store";
        response.Headers.XContentTypeOptions = "nosniff";
        if (call is { Write: { } write })
        {
            await write(context, token => call.RecheckAsync(verifier, token));
        }
        else if (body.Length > 0 && !HttpMethods.IsHead(context.Request.Method))
        {
            response.ContentType = "application/json";
            response.ContentLength = body.Length;
            using var unsent = admission.HoldForClient(context, document?.Caller, 2L * body.Length);
            await response.BodyWriter.WriteAsync(body, context.RequestAborted);
        }
    }

    private static byte[] ToError(string code, string message, string requestId) =>
        Encoding.UTF8.GetBytes(
            new JsonObject
            {
                ["Code"] = code,
                ["Message"] = LogText.Escape(message),
                ["RequestId"] = requestId,
            }.ToJsonString()
        );

    private static string DescribeUnsupported(string method, string path)
    {
        if (path.EndsWith("/service", StringComparison.Ordinal))
        {
            // Success would make mc report a restart that did not happen.
            return "mc admin service is not supported by BleepStore, and the server was not restarted. Changes made with mc apply immediately, "
                + "so remove this command from your script. To load a changed configuration file, restart the service or container.";
        }

        if (path.Contains("/idp-config/ldap", StringComparison.Ordinal))
        {
            return "The directory is configured at startup. Set auth.ldap or the MINIO_IDENTITY_LDAP_ variables, and check it with 'bleepstore ldap status'.";
        }

        return path.Split('/') is ["kms", ..] or [_, "kms", ..]
            ? KmsRoutes.Unsupported
            : $"The MinIO admin call {method} {path} is not supported by BleepStore. "
                + "It supports mc quota, mc replicate, mc ilm tier, mc idp ldap and mc admin info, trace, user, group, policy and accesskey. "
                + "For other tasks, see 'bleepstore --help'.";
    }

    private void Audit(AuditRecord record, HttpContext context)
    {
        if (record.IsFailedSignIn || (record.Action is not null && !HttpMethods.IsGet(context.Request.Method)))
        {
            audit.Write(record);
        }
    }

    private async Task<(int Status, byte[] Body, AdminCall Call)> ExecuteAsync(
        HttpContext context,
        IncomingRequest incoming,
        BufferedDocument document,
        AuditRecord record,
        CancellationToken cancellationToken
    )
    {
        var path = incoming.RawPath.StartsWith(KmsRoutes.Path, StringComparison.Ordinal)
            ? "kms/"
            : incoming.RawPath[Prefix.Length..];
        var operation = path.Split('/', 2) is ["v3" or "v4", var name]
            ? _operations.GetValueOrDefault((incoming.Method, TierOperations.ToOperationName(name)))
            : null;
        record.Action = operation?.Name;
        var (verified, signer) = await AuthenticateAsync(incoming, cancellationToken);
        record.SetCaller(verified.Caller);
        document.Caller = verified.Caller;
        record.Resource = operation?.Parameter is { } parameter ? incoming.Query[parameter] : null;
        record.Details.Add(("status", incoming.Query["status"]));
        if (operation is null)
        {
            throw AdminErrors.NotSupported(DescribeUnsupported(incoming.Method, path));
        }

        var call = new AdminCall(verified, signer, cipher, record);
        using var guard = AccessGuard.Enter(
            token => call.RecheckAsync(verifier, token),
            roles.CheckFor(call.Caller, incoming, context.Response, AdminErrors.AccessDenied)
        );
        if (operation.Action is { } action)
        {
            await authorizer.RequireAsync(call, action, cancellationToken);
        }

        if (readOnly.Rejects(operation.Method))
        {
            throw new S3Exception(readOnly.Rejection);
        }

        var caller = call.Caller;
        var secret = signer.Credential.Secret;

        // A call that changes nothing derives its key last, so that a denied call costs no derivation.
        var encrypt = operation is { IsEncrypted: true, Method: not "GET" }
            ? await cipher.CreateEncryptorAsync(Client.Of(caller), secret, cancellationToken)
            : null;
        var body = await RunAsync(operation, call, cancellationToken);
        if (operation.IsEncrypted && encrypt is null)
        {
            using var unsent = admission.HoldForClient(context, caller, body.Length);
            encrypt = await cipher.CreateEncryptorAsync(Client.Of(caller), secret, cancellationToken);
        }

        return (operation.Status, encrypt is null ? body : encrypt(body), call);
    }

    private async Task<byte[]> RunAsync(AdminOperation operation, AdminCall call, CancellationToken cancellationToken)
    {
        using IDisposable? lease = operation.IsListing
            ? await listings.AcquireAsync(new Tenant(call.Account), cancellationToken)
            : null;

        // The call may have waited in a queue.
        await AccessGuard.CheckAsync(cancellationToken);
        var result = await operation.Handler(call, cancellationToken);
        return Encoding.UTF8.GetBytes(
            result is JsonArray lines && operation.IsJsonLines
                ? string.Concat(lines.Select(line => line!.ToJsonString() + "\n"))
                : result?.ToJsonString() ?? ""
        );
    }

    private async Task<(VerifiedRequest Request, Signer Signer)> AuthenticateAsync(
        IncomingRequest incoming,
        CancellationToken cancellationToken
    )
    {
        // Require Signature Version 4 in the Authorization header. A presigned URL would give admin access to anyone who has the URL.
        // Signature Version 2 does not sign the query parameters.
        if (
            incoming.Header("Authorization")?.StartsWith(SignatureV4.Algorithm, StringComparison.Ordinal) != true
            || await verifier.VerifyAsync(incoming, cancellationToken)
                is not { IsPresigned: false, Signer: { } signer } verified
        )
        {
            throw AdminErrors.AccessDenied("Sign the request with Signature Version 4 in the Authorization header.");
        }

        return (verified, signer);
    }

    private static partial class Log
    {
        [LoggerMessage(4300, LogLevel.Error, "MinIO admin request {RequestId} failed with {Code}")]
        public static partial void Failed(ILogger logger, string requestId, string code, Exception exception);
    }
}

/// <summary>Registers the MinIO admin API.</summary>
internal static class MinioAdminRegistration
{
    public static IServiceCollection AddMinioAdmin(this IServiceCollection services)
    {
        services.AddSingleton<PayloadCipher>();
        services.AddSingleton<AdminAuthorizer>();
        services.AddSingleton<PolicyCatalog>();
        services.AddSingleton<ServiceAccounts>();
        services.AddSingleton<IAdminOperations, ServerOperations>();
        services.AddSingleton<IAdminOperations, TraceOperations>();
        services.AddSingleton<IAdminOperations, QuotaOperations>();
        services.AddSingleton<IAdminOperations, TierOperations>();
        services.AddSingleton<IAdminOperations, UserOperations>();
        services.AddSingleton<IAdminOperations, GroupOperations>();
        services.AddSingleton<IAdminOperations, PolicyOperations>();
        services.AddSingleton<IAdminOperations, AttachmentOperations>();
        services.AddSingleton<ServiceAccountOperations>();
        services.AddSingleton<ServiceAccountQueries>();
        services.AddSingleton<IAdminOperations>(provider => provider.GetRequiredService<ServiceAccountOperations>());
        services.AddSingleton<IAdminOperations>(provider => provider.GetRequiredService<ServiceAccountQueries>());
        services.AddSingleton<IAdminOperations, LdapPolicyOperations>();
        services.AddSingleton<IAdminOperations, LdapKeyOperations>();
        services.AddSingleton<MinioAdminRoutes>();
        services.AddSingleton<IMinioRoutes>(provider => provider.GetRequiredService<MinioAdminRoutes>());
        services.AddSingleton<IMinioRoutes, KmsRoutes>();
        return services;
    }
}
