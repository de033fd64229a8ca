using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Sts;

/// <summary>
/// Implements AssumeRoleWithWebIdentity. The request is unsigned; an OIDC token authenticates the caller. See
/// https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRoleWithWebIdentity.html
/// </summary>
internal sealed partial class WebIdentityActions(
    IMetadataStore metadata,
    AccountDirectory accounts,
    WebIdentityValidator tokens,
    RoleSessions sessions,
    RoleHolders holders,
    StoreRegion region,
    TimeProvider time,
    ILogger<WebIdentityActions> logger
) : IQueryActions
{
    public const string Name = "AssumeRoleWithWebIdentity";

    private const string Assume = "sts:" + Name;

    private static readonly QueryError NotAuthorized = QueryErrors.AccessDenied.WithMessage(
        $"Not authorized to perform {Assume}"
    );

    public IEnumerable<QueryAction> Actions =>
        [new(QueryService.Sts, Name, AssumeAsync) { NeedsPermission = false, IsSigned = false }];

    private async ValueTask<QueryResponse> AssumeAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var arn = request.Get("RoleArn");
        var name = request.GetSessionName("RoleSessionName", StsLimits.MaxSessionName);
        var text = request.Get("WebIdentityToken");
        if (text.Length is < StsLimits.MinTokenCharacters or > StsLimits.MaxTokenCharacters)
        {
            throw QueryRequest.Invalid(
                "WebIdentityToken",
                "...",
                $"Member must have length between {StsLimits.MinTokenCharacters} and {StsLimits.MaxTokenCharacters}"
            );
        }

        if (IdentityArn.TryParse(arn) is not { Type: "role" } parsed)
        {
            return QueryErrors.ValidationError.WithMessage($"{arn} is invalid");
        }

        if (request.Find("ProviderId") is not null)
        {
            return QueryErrors.NotImplemented.WithMessage(
                "ProviderId is not supported. Omit it and use an OpenID Connect ID token."
            );
        }

        try
        {
            var token = WebIdentityToken.Parse(text);
            var accountId = await accounts.FindIdAsync(parsed.Account, cancellationToken);
            var identity = await VerifyAsync(token, accountId, cancellationToken);
            request.AuditDetails.AddRange([("Provider", identity.ProviderName), ("Subject", identity.Subject)]);
            var options = WebIdentityClaims.ReadSessionOptions(token, name) with { Identity = identity };
            if (!options.Permits(arn))
            {
                return QueryErrors.InvalidIdentityToken.WithMessage(
                    "The target role ARN is not present in the roles claim of the identity token"
                );
            }

            var role = await metadata.FindIdentityAsync(accountId!, IdentityKind.Role, parsed.Name, cancellationToken);
            if (role is null || role.Path != parsed.Path)
            {
                return NotAuthorized.WithCause(RoleSessions.DescribeMissing(arn));
            }

            options = options with { ServerRole = await holders.FindAsync(role, cancellationToken) };
            if (FindDistrust(request, role, options) is { } distrust)
            {
                return NotAuthorized.WithCause(distrust);
            }

            return await sessions.CreateAsync(request, role, options, cancellationToken, xml =>
            {
                xml.Element("SubjectFromWebIdentityToken", identity.Subject);
                xml.Element("Audience", identity.Claims["aud"][0]);
                xml.Element("Provider", identity.Provider);
            });
        }
        catch (WebIdentityException e)
        {
            if (e.InnerException is { } cause)
            {
                Log.TokenRejected(logger, LogText.Escape(arn), e.Message, cause);
            }

            return ErrorOf(e.Error).WithMessage(e.Message);
        }
    }

    /// <summary>Verifies a token. Its issuer must be registered as an OIDC provider in the account.</summary>
    /// <exception cref="WebIdentityException">The provider is not registered, or the token is invalid.</exception>
    public async ValueTask<WebIdentity> VerifyAsync(
        WebIdentityToken token,
        string? accountId,
        CancellationToken cancellationToken
    )
    {
        var registration = accountId is null
            ? null
            : await metadata.FindIdentityAsync(
                accountId,
                IdentityKind.OidcProvider,
                OidcNames.NameOf(token.Issuer),
                cancellationToken
            );
        return registration?.Provider?.Url == token.Issuer
            ? await tokens.VerifyAsync(token, registration, cancellationToken)
            : throw new WebIdentityException(
                WebIdentityError.Invalid,
                $"No OpenIDConnect provider found in your account for {token.Issuer}"
            );
    }

    /// <summary>
    /// Returns true if the token and the role's trust policy allow the web identity to assume the role. If the token has session tags or a source
    /// identity, the policy must also allow <c>sts:TagSession</c> or <c>sts:SetSourceIdentity</c>, respectively.
    /// </summary>
    public bool IsTrusted(QueryRequest request, IdentityRecord role, RoleSessionOptions options) =>
        options.Permits(IdentityArn.Of(role)) && FindDistrust(request, role, options) is null;

    private string? FindDistrust(QueryRequest request, IdentityRecord role, RoleSessionOptions options)
    {
        var trust = RoleSessions.FindTrustPolicy(role);
        var caller = new PolicyCaller { FederatedProvider = options.Identity!.Provider };
        request.Target = role;
        var keys = new QueryConditionKeys(request, Assume, IdentityArn.Of(role), region, time.GetUtcNow())
        {
            Token = options,
        };
        var needed = new[]
        {
            Assume,
            options.Tags.IsEmpty ? null : "sts:TagSession",
            options.SourceIdentity is null ? null : "sts:SetSourceIdentity",
        };
        var untrusted = needed
            .OfType<string>()
            .Select(action => new PolicyRequest(action, IdentityArn.Of(role), caller, keys))
            .FirstOrDefault(policyRequest => trust?.Evaluate(policyRequest) != PolicyDecision.Allow);
        if (untrusted is not null)
        {
            return RoleSessions.DescribeDistrust(role, untrusted);
        }

        var assume = new PolicyRequest(Assume, IdentityArn.Of(role), caller, keys);
        if (
            options.ServerRole != ServerRole.None
            && RoleHolders.KeepNamed(trust!).Evaluate(assume) != PolicyDecision.Allow
        )
        {
            return RoleSessions.DescribeUnnamed(role, options.ServerRole);
        }

        var forTokens = trust! with
        {
            Statements = trust.Statements.RemoveAll(statement => !IsForTokens(statement, caller)),
        };
        return forTokens.Evaluate(assume) == PolicyDecision.Allow
            ? null
            : $"The trust policy of role {role.Name} allows {Assume} only through wildcards. Name the provider as a Federated principal.";
    }

    // On AWS, {"AWS": "*"} admits no token. We admit one if the statement names the action, which can have no other purpose.
    private static bool IsForTokens(PolicyStatement statement, PolicyCaller caller)
    {
        var namesProvider =
            statement.Principals is { IsNegated: false } principals
            && principals.Entries.Any(entry => entry.Name == caller.FederatedProvider);
        var namesAction =
            !statement.Actions.IsNegated
            && statement.Actions.Patterns.Any(action =>
                action.Source.Equals(Assume, StringComparison.OrdinalIgnoreCase)
            );
        return namesProvider || namesAction;
    }

    private static QueryError ErrorOf(WebIdentityError error) =>
        error switch
        {
            WebIdentityError.Expired => QueryErrors.ExpiredTokenException,
            WebIdentityError.Unreachable => QueryErrors.IdpCommunicationError,
            WebIdentityError.Rejected => QueryErrors.IdpRejectedClaim,
            _ => QueryErrors.InvalidIdentityToken,
        };

    private static partial class Log
    {
        [LoggerMessage(1511, LogLevel.Warning, "Rejected web identity token for {Role}: {Reason}")]
        public static partial void TokenRejected(ILogger logger, string role, string reason, Exception exception);
    }
}
