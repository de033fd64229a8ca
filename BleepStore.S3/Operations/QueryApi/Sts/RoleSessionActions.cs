using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Sts;

/// <summary>AssumeRole: https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRole.html</summary>
internal sealed class RoleSessionActions(
    IMetadataStore metadata,
    AccountDirectory accounts,
    QueryAuthorizer authorizer,
    RoleHolders holders,
    ServerRoles roles,
    RoleSessions sessions
) : IRoleSessionActions
{
    private const string AssumeRole = "sts:AssumeRole";
    private const string TagSession = "sts:TagSession";
    private const string SetSourceIdentity = "sts:SetSourceIdentity";

    public IEnumerable<QueryAction> Actions =>
        [new(QueryService.Sts, "AssumeRole", AssumeAsync) { NeedsPermission = false }];

    private async ValueTask<QueryResponse> AssumeAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var arn = request.Get("RoleArn");
        var name = request.GetSessionName("RoleSessionName", StsLimits.MaxSessionName);
        if (IdentityArn.TryParse(arn) is not { Type: "role" } parsed)
        {
            return QueryErrors.ValidationError.WithMessage($"{arn} is invalid");
        }

        if (request.Find("ExternalId") is { Length: < 2 or > StsLimits.MaxExternalId })
        {
            throw QueryRequest.Invalid(
                "ExternalId",
                "...",
                $"Member must have length between 2 and {StsLimits.MaxExternalId}"
            );
        }

        // Inherited tags need sts:TagSession too, because they override the role's own tags.
        var (tags, transitiveKeys) = SessionTags.Read(request);
        var sourceIdentity = request.FindName("SourceIdentity", StsLimits.MaxSessionName)
            ?? request.Caller.Session?.SourceIdentity;
        if (request.Caller.Session?.SourceIdentity is { } inherited && inherited != sourceIdentity)
        {
            return QueryErrors.AccessDenied.WithMessage(
                "The source identity of a session cannot be changed after it is set."
            );
        }

        var role = await accounts.FindIdAsync(parsed.Account, cancellationToken) is { } accountId
            ? await metadata.FindIdentityAsync(accountId, IdentityKind.Role, parsed.Name, cancellationToken)
            : null;

        // A missing role gets the same error as a denied request, so that unauthorized callers cannot learn whether the role exists.
        var needed = new[]
        {
            AssumeRole,
            tags.IsEmpty ? null : TagSession,
            request.Find("SourceIdentity") is null ? null : SetSourceIdentity,
        };
        foreach (var action in needed.OfType<string>())
        {
            var cause =
                role is null || role.Path != parsed.Path
                    ? RoleSessions.DescribeMissing(arn)
                    : await FindDenialAsync(request, role, action, cancellationToken);
            if (cause is not null)
            {
                var message = $"User: {request.Caller.Arn} is not authorized to perform: {action} on resource: {arn}";
                return QueryErrors.AccessDenied.WithMessage(message).WithCause(cause);
            }
        }

        var held = await holders.FindAsync(role!, cancellationToken);
        if (held != ServerRole.None && !await MayReachAsync(request, role!, held, cancellationToken))
        {
            var message = $"User: {request.Caller.Arn} is not authorized to perform: {AssumeRole} on resource: {arn}";
            return QueryErrors.AccessDenied.WithMessage(message).WithCause(RoleSessions.DescribeUnnamed(role!, held));
        }

        var isChained = request.Caller.Session is { Kind: SessionKind.Role };
        var options = new RoleSessionOptions(name, tags, sourceIdentity)
        {
            TransitiveKeys = transitiveKeys,
            ServerRole = held,
            MaxSeconds = isChained ? StsLimits.MaxChainedSeconds : StsLimits.MaxRoleSeconds,
        };
        return await sessions.CreateAsync(request, role!, options, cancellationToken);
    }

    private async ValueTask<bool> MayReachAsync(
        QueryRequest request,
        IdentityRecord role,
        ServerRole held,
        CancellationToken cancellationToken
    )
    {
        if (await roles.FindAsync(request.Caller, request.Incoming, action: null, cancellationToken) >= held)
        {
            return true;
        }

        // Anyone may have started this session before its role was named.
        if (request.Caller.Session is { Kind: SessionKind.Role } session && session.ServerRole < held)
        {
            return false;
        }

        var policyRequest = authorizer.CreatePolicyRequest(request, AssumeRole, IdentityArn.Of(role));
        return RoleHolders.KeepNamed(RoleSessions.FindTrustPolicy(role)!).Evaluate(policyRequest)
            == PolicyDecision.Allow;
    }

    // Normally, both the role's trust policy and the caller's policies must allow the action. The trust policy alone is sufficient if it
    // names the caller directly, the caller is in the role's account, and the caller has no session policies. An explicit deny always wins.
    private async ValueTask<string?> FindDenialAsync(
        QueryRequest request,
        IdentityRecord role,
        string action,
        CancellationToken cancellationToken
    )
    {
        request.Target = role;
        var resource = IdentityArn.Of(role);
        var policyRequest = authorizer.CreatePolicyRequest(request, action, resource);
        var trust = RoleSessions.FindTrustPolicy(role)?.Evaluate(policyRequest) ?? PolicyDecision.Deny;
        if (trust is PolicyDecision.Deny or PolicyDecision.None)
        {
            return RoleSessions.DescribeDistrust(role, policyRequest);
        }

        if (request.Caller.Session is { Kind: SessionKind.Federated })
        {
            return "A session from GetFederationToken cannot assume a role.";
        }

        var identityDecision = await authorizer.EvaluateAsync(request, action, resource, cancellationToken);
        var isTrustSufficient =
            trust == PolicyDecision.Allow
            && role.AccountId == request.AccountId
            && request.Caller.Session?.Policies is null;
        return
            identityDecision == PolicyDecision.Allow || (identityDecision != PolicyDecision.Deny && isTrustSufficient)
            ? null
            : (await authorizer.ExplainDenialAsync(request, action, resource, cancellationToken)).Cause;
    }
}

/// <summary>The STS actions that assume a role with AWS credentials. An adapter can wrap the default implementation.</summary>
internal interface IRoleSessionActions : IQueryActions;
