using BleepStore.Metadata;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Authorization.Explanations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi;

/// <summary>Authorizes IAM and STS actions. The account root has full access; users and roles are limited by their policies.</summary>
internal sealed class QueryAuthorizer(
    IMetadataStore metadata,
    IPrincipalPolicies policies,
    NamedDenials denials,
    SelfServiceKeys ownKeys,
    StoreRegion region,
    TimeProvider time
)
{
    /// <summary>Returns whether <see cref="QueryAction.SelfService"/> handles a request.</summary>
    public bool IsSelfService(QueryRequest request, QueryAction action) =>
        action.SelfService is not null && !request.Has(action.Parameter) && ownKeys.Covers(request.Caller);

    /// <summary>Returns an error if the action is denied, or null if it is allowed.</summary>
    public async ValueTask<QueryError?> AuthorizeAsync(
        QueryRequest request,
        QueryAction action,
        CancellationToken cancellationToken
    )
    {
        if (!action.NeedsPermission)
        {
            return null;
        }

        if (
            action.Service == QueryService.Iam
            && request.Caller.Session is { Kind: SessionKind.Own or SessionKind.Federated }
        )
        {
            // Sessions from GetSessionToken and GetFederationToken cannot call IAM, because they could escalate their privileges by
            // creating a user.
            return QueryErrors.InvalidClientTokenId.WithCause(
                "Sessions from GetSessionToken and GetFederationToken cannot call IAM."
            );
        }

        var name = $"{action.Service.Name}:{action.Name}";
        var (resource, target) = await QueryResource.GetAsync(metadata, request, action, cancellationToken);
        request.Target = target;
        foreach (var equivalent in Capability.ListAdminActions(name))
        {
            if (await FindNamedDenialAsync(request, equivalent, "*", cancellationToken) is { } cause)
            {
                var message =
                    $"User: {request.Caller.Arn} is not authorized to perform: {name} because a policy denies {equivalent}";
                return QueryErrors.AccessDenied.WithMessage(message).WithCause(cause);
            }
        }

        if (
            IsSelfService(request, action)
            && await EvaluateAsync(request, name, resource, cancellationToken) != PolicyDecision.Deny
        )
        {
            return await FindKeyOwnerDenialAsync(request, name, cancellationToken);
        }

        if (await CheckPermissionAsync(request, name, resource, cancellationToken) is { } rejection)
        {
            return rejection;
        }

        if (action.TagAction is { } tagging && request.Members("Tags").Any())
        {
            var taggingError = await CheckPermissionAsync(
                request,
                $"{action.Service.Name}:{tagging}",
                resource,
                cancellationToken
            );
            if (taggingError is not null)
            {
                return taggingError;
            }
        }

        return FindRenamedArn(request, action) is { } renamed && renamed != resource
            ? await CheckPermissionAsync(request, name, renamed, cancellationToken)
            : null;
    }

    /// <summary>Returns an error if the caller's policies do not allow an action, and otherwise null.</summary>
    public async ValueTask<QueryError?> CheckPermissionAsync(
        QueryRequest request,
        string action,
        string resource,
        CancellationToken cancellationToken
    )
    {
        if (await IsAllowedAsync(request, action, resource, cancellationToken))
        {
            return null;
        }

        var explanation = await ExplainDenialAsync(request, action, resource, cancellationToken);
        var message =
            $"User: {request.Caller.Arn} is not authorized to perform: {action} on resource: {resource} {explanation.Context}";
        return QueryErrors
            .AccessDenied.WithMessage(LogText.EscapeControls(message.TrimEnd()))
            .WithCause(explanation.Cause);
    }

    /// <inheritdoc cref="NamedDenials.FindAsync"/>
    public ValueTask<string?> FindNamedDenialAsync(
        QueryRequest request,
        string action,
        string resource,
        CancellationToken cancellationToken
    ) =>
        denials.FindAsync(
            request.Caller,
            CreatePolicyRequest(request, action, resource),
            covers: null,
            cancellationToken
        );

    /// <summary>Explains why the caller's own policies did not allow an action.</summary>
    public async ValueTask<Explanation> ExplainDenialAsync(
        QueryRequest request,
        string action,
        string resource,
        CancellationToken cancellationToken
    )
    {
        var named = await policies.FindNamedAsync(request.Caller, cancellationToken);
        var policyRequest = CreatePolicyRequest(request, action, resource);
        return named.Decide(policyRequest) == PolicyDecision.Deny && policyRequest.Evaluation.Budget.IsExhausted
            ? Explanation.TooComplex
            : PrincipalExplanations.FindRestriction(named, policyRequest)
                ?? PrincipalExplanations.NotGranted(named, policyRequest);
    }

    // An OpenID Connect user calls as a role session, but its keys belong to an IAM user.
    private async ValueTask<QueryError?> FindKeyOwnerDenialAsync(
        QueryRequest request,
        string action,
        CancellationToken cancellationToken
    )
    {
        if (request.Caller.Session?.Identity is null)
        {
            return null;
        }

        request.Target = await ownKeys.FindOwnerAsync(request.Caller, cancellationToken);
        var owner = SelfServiceKeys.OidcOwnerArnOf(request.Caller);
        return await EvaluateAsync(request, action, owner, cancellationToken) == PolicyDecision.Deny
            ? await CheckPermissionAsync(request, action, owner, cancellationToken)
            : null;
    }

    // Returns the ARN that the user or group would have after the requested rename or path change. The caller needs permission for both the
    // old and the new ARN.
    private static string? FindRenamedArn(QueryRequest request, QueryAction action)
    {
        if (
            request.Caller.HasFullAccountAccess
            || action is not { NewName: { } parameter, Kind: { } kind }
            || request.Find(action.Parameter) is not { } name
        )
        {
            return null;
        }

        var current = request.Target;
        return IdentityArn.Of(
            request.Caller.AccountNumber,
            kind,
            request.Find("NewPath") ?? current?.Path ?? "/",
            request.Find(parameter) ?? current?.Name ?? name
        );
    }

    /// <summary>Checks whether the caller's identity policies allow an action.</summary>
    public async ValueTask<bool> IsAllowedAsync(
        QueryRequest request,
        string action,
        string resource,
        CancellationToken cancellationToken
    ) => await EvaluateAsync(request, action, resource, cancellationToken) == PolicyDecision.Allow;

    /// <summary>Evaluates the caller's identity policies for an action.</summary>
    public async ValueTask<PolicyDecision> EvaluateAsync(
        QueryRequest request,
        string action,
        string resource,
        CancellationToken cancellationToken
    ) =>
        request.Caller.HasFullAccountAccess
            ? PolicyDecision.Allow
            : (await policies.FindAsync(request.Caller, cancellationToken)).Decide(
                CreatePolicyRequest(request, action, resource)
            );

    /// <summary>Builds the policy evaluation input for a request.</summary>
    public PolicyRequest CreatePolicyRequest(QueryRequest request, string action, string resource) =>
        new(
            action,
            resource,
            PolicyCallers.Of(request.Caller),
            new QueryConditionKeys(request, action, resource, region, time.GetUtcNow())
        );
}
