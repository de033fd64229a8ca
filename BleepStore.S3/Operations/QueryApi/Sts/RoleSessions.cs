using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.QueryApi.Sts;

/// <summary>Options for a new role session.</summary>
/// <param name="Name">The session name.</param>
/// <param name="Tags">The session tags.</param>
/// <param name="SourceIdentity">The source identity, or null if unspecified.</param>
internal sealed record RoleSessionOptions(
    string Name,
    ImmutableArray<KeyValuePair<string, string>> Tags,
    string? SourceIdentity
)
{
    /// <summary>The maximum session duration. The role's MaxSessionDuration also applies.</summary>
    public int MaxSeconds { get; init; } = StsLimits.MaxRoleSeconds;

    /// <summary>The verified web identity, or null if the caller used an access key.</summary>
    public WebIdentity? Identity { get; init; }

    /// <inheritdoc cref="CallerSession.ServerRole"/>
    public ServerRole ServerRole { get; init; }

    /// <summary>The keys of the tags that chained sessions inherit.</summary>
    public ImmutableArray<string> TransitiveKeys { get; init; } = [];

    /// <summary>The ARNs of the only roles that the web identity may assume, or null if its token has no roles claim.</summary>
    public ImmutableArray<string>? AuthorizedRoles { get; init; }

    /// <summary>The value of <c>sts:RoleAuthorizedByIdp</c>. A trust policy is evaluated only for a role that <see cref="Permits"/> accepts.</summary>
    public bool IsAuthorizedByIdp => AuthorizedRoles is not null;

    /// <summary>Returns false if the token lists its roles, and omits this one.</summary>
    public bool Permits(string roleArn) => AuthorizedRoles is not { } roles || roles.Contains(roleArn);
}

/// <summary>Creates role sessions for callers that are already authorized to assume the role.</summary>
internal sealed class RoleSessions(IMetadataStore metadata, SessionIssuer issuer)
{
    /// <summary>Creates a session and returns its credentials.</summary>
    /// <param name="request">The request, which supplies the duration and session policies.</param>
    /// <param name="writeExtraElements">Writes additional response elements.</param>
    public async ValueTask<QueryResponse> CreateAsync(
        QueryRequest request,
        IdentityRecord role,
        RoleSessionOptions options,
        CancellationToken cancellationToken,
        Action<S3XmlWriter>? writeExtraElements = null
    )
    {
        var seconds = request.FindNumber("DurationSeconds", StsLimits.MinSeconds, StsLimits.MaxRoleSeconds);
        if (seconds > role.MaxSessionSeconds)
        {
            return QueryErrors.ValidationError.WithMessage(
                "The requested DurationSeconds exceeds the MaxSessionDuration set for this role."
            );
        }

        if (seconds > options.MaxSeconds)
        {
            return QueryErrors.ValidationError.WithMessage(
                "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining."
            );
        }

        var policies = await request.FindSessionPoliciesAsync(metadata, role.AccountId, cancellationToken);
        var size = SessionRequest.PackedSize(policies, options.Tags);
        var session = issuer.Begin(SessionKind.Role, options.Name, seconds ?? StsLimits.DefaultRoleSeconds) with
        {
            Role = role.Name,
            RoleArn = IdentityArn.Of(role),
            Policies = policies,
            Tags = options.Tags,
            TransitiveKeys = options.TransitiveKeys,
            SourceIdentity = options.SourceIdentity,
            ServerRole = options.ServerRole,
            Identity = options.Identity?.ForSession(),
            DirectoryUser = (request.Sender as Caller.Account)?.Session?.DirectoryUser,
        };
        var grant = SessionIssuer.Issue(role.AccountId, role, session, (request.Sender as Caller.Account)?.SourceKey);
        request.AuditDetails.Add(("NewAccessKey", grant.AccessKey));
        return QueryResponse.FromXml(xml =>
        {
            issuer.Write(xml, grant);
            xml.Start("AssumedRoleUser");
            xml.Element("AssumedRoleId", $"{role.Id}:{options.Name}");
            xml.Element("Arn", IdentityArn.ForSession(AccountNumber.Of(role.AccountId), role.Name, options.Name));
            xml.End();
            if (policies is not null || !options.Tags.IsEmpty)
            {
                xml.Element("PackedPolicySize", size);
            }

            xml.Optional("SourceIdentity", options.SourceIdentity);
            writeExtraElements?.Invoke(xml);
        });
    }

    /// <summary>The operator's cause for a caller whom the trust policy of a server role's holder allows, but does not name.</summary>
    public static string DescribeUnnamed(IdentityRecord role, ServerRole held) =>
        $"The role {role.Name} leads to {ServerRoles.Describe(held)}, so its trust policy must name the user, role or provider.";

    /// <summary>The operator's cause for a role ARN that names no role.</summary>
    public static string DescribeMissing(string arn) => $"The role {LogText.Quote(arn)} does not exist.";

    /// <summary>The operator's cause for a request that the role's trust policy did not allow.</summary>
    public static string DescribeDistrust(IdentityRecord role, PolicyRequest request)
    {
        if (ParseTrustPolicy(role) is not { } trust)
        {
            return $"The trust policy of role {role.Name} is invalid.";
        }

        if (
            OpenTrust.Find(trust).FirstOrDefault(flaw => flaw.Statement.Match(request) != PrincipalMatch.None) is
            { } open
        )
        {
            return $"In the trust policy of role {role.Name}, {open.Description}.";
        }

        PolicyDocument[] named = [trust with { Name = $"the trust policy of role {role.Name}" }];
        var finder = new StatementFinder(request);
        return finder.FindMatch(named, PolicyEffect.Deny)
            ?? $"The trust policy of role {role.Name} does not allow {request.Action}.{finder.DescribeNearMisses(named)}";
    }

    /// <summary>Returns the effective trust policy of a role, or null if the policy is invalid, in which case the role cannot be assumed.</summary>
    public static PolicyDocument? FindTrustPolicy(IdentityRecord role) =>
        ParseTrustPolicy(role) is { } trust ? OpenTrust.Without(trust) : null;

    private static PolicyDocument? ParseTrustPolicy(IdentityRecord role)
    {
        try
        {
            return PolicyDocument.ParseStored(role.Document ?? "", PolicyKind.Trust);
        }
        catch (PolicyException)
        {
            return null;
        }
    }
}
