using BleepStore.Configuration;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>
/// Authenticates admin API requests. A request must come from a local command, carry the admin bearer token, or have a SigV4 Authorization
/// header signed by root or by the holder of a server role. The client is not told what is wrong with its credentials.
/// </summary>
internal sealed class AdminAuthenticator(
    VerifiedRequest.Verifier verifier,
    ServerRoles roles,
    BleepStoreOptions options
)
{
    private const string BearerScheme = "Bearer ";
    private const string SignatureScheme = "AWS4-HMAC-SHA256 ";

    /// <summary>
    /// Authenticates a request. Returns null if the caller is not an administrator. Otherwise, returns the payload mode, which says how to
    /// verify the body against the signature, and a check that the credential is still valid.
    /// </summary>
    /// <param name="route">The requested route, or null if there is none.</param>
    /// <param name="record">Receives the caller, or the reason that authentication failed.</param>
    /// <exception cref="AdminException">A header required for signing is missing, or the request is signed for another region.</exception>
    public async ValueTask<Administrator?> AuthenticateAsync(
        IncomingRequest request,
        AdminRoute? route,
        AuditRecord record,
        CancellationToken cancellationToken
    )
    {
        if (request.IsLocalCommand)
        {
            record.Principal = "local command";

            // The credential ends with the process.
            return new Administrator(new PayloadMode.Unsigned(), _ => ValueTask.CompletedTask);
        }

        if (request.Headers.Authorization is not [{ } authorization])
        {
            return null;
        }

        if (
            authorization.StartsWith(BearerScheme, StringComparison.OrdinalIgnoreCase)
            && IsToken(authorization[BearerScheme.Length..])
        )
        {
            record.Principal = "admin token";

            return new Administrator(new PayloadMode.Unsigned(), _ =>
                IsToken(authorization[BearerScheme.Length..])
                    ? ValueTask.CompletedTask
                    : throw new S3Exception(S3Errors.AccessDenied)
            );
        }

        // Presigned URLs are rejected because they would give admin access to anyone with the URL.
        var signed = authorization.StartsWith(SignatureScheme, StringComparison.Ordinal)
            ? await VerifyAsync(request, route, record, cancellationToken)
            : null;
        record.IsFailedSignIn = record.Principal is null;
        if (signed is null)
        {
            record.Cause ??= authorization.StartsWith(BearerScheme, StringComparison.OrdinalIgnoreCase)
                ? "The bearer token is not this server's server.admin_token."
                : "The admin API accepts only the admin token, the root credentials and the holders of a server role.";
        }

        return signed;
    }

    /// <summary>Returns true if an admin token is configured and the value matches it.</summary>
    public bool IsToken(string sent) => options.Server.AcceptedToken.Verify(sent);

    private async ValueTask<Administrator?> AuthorizeAsync(
        VerifiedRequest verified,
        AdminRoute? route,
        CancellationToken cancellationToken
    )
    {
        var role = await FindRoleAsync(verified, route, cancellationToken);
        return role == ServerRole.None ? null : new Administrator(verified.Payload, RecheckAsync) { Role = role };

        async ValueTask RecheckAsync(CancellationToken token)
        {
            if (await FindRoleAsync(await verifier.RefreshAsync(verified, token), route, token) < route?.Role)
            {
                throw new S3Exception(S3Errors.AccessDenied);
            }
        }
    }

    private async ValueTask<ServerRole> FindRoleAsync(
        VerifiedRequest verified,
        AdminRoute? route,
        CancellationToken cancellationToken
    ) =>
        verified.Caller switch
        {
            Caller.Account { IsRootSession: true } when route is { AcceptsRootSession: true } => ServerRole.Root,
            Caller.Account caller => await roles.FindAsync(caller, verified.Incoming, route?.Action, cancellationToken),
            _ => ServerRole.None,
        };

    private async ValueTask<Administrator?> VerifyAsync(
        IncomingRequest request,
        AdminRoute? route,
        AuditRecord record,
        CancellationToken cancellationToken
    )
    {
        // Older curl versions omit x-amz-content-sha256. The error can safely name this header, because that reveals nothing about the
        // credentials.
        if (!request.Headers.ContainsKey(PayloadDeclaration.HeaderName))
        {
            throw new AdminException(
                AdminResponse.BadRequest($"Missing required header for this request: {PayloadDeclaration.HeaderName}")
            );
        }

        try
        {
            var verified = await verifier.VerifyAsync(request, cancellationToken);
            record.SetCaller(verified.Caller);
            return verified.IsPresigned ? null : await AuthorizeAsync(verified, route, cancellationToken);
        }
        catch (S3Exception e)
        {
            record.SetRejection(e.Error);

            // The region is checked before the credentials, and the S3 port reveals it too.
            if (e.Error.Details.Any(detail => detail.Key == "Region"))
            {
                record.IsFailedSignIn = true;
                throw new AdminException(
                    AdminResponse.Error(
                        StatusCodes.Status403Forbidden,
                        "AccessDenied",
                        $"The request is signed for the wrong region. This server's region (server.region) is {options.Server.Region}."
                    )
                );
            }

            return null;
        }
    }
}

/// <summary>The result of authenticating an admin request.</summary>
/// <param name="Recheck">Throws if the credential has changed, or has lost the role that the route needs.</param>
internal sealed record Administrator(PayloadMode Payload, Recheck Recheck)
{
    public ServerRole Role { get; init; } = ServerRole.Root;
}
