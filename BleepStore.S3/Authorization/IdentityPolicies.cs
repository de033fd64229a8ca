using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Loads the policies of users, roles and sessions. Identity records are read from the metadata store's cache for every authorization
/// decision, so changes apply immediately. A compiled policy is reused as long as the metadata store returns the same record object.
/// </summary>
internal sealed class IdentityPolicies(IMetadataStore metadata) : IPrincipalPolicies
{
    private static readonly PolicyDocument DenyAll = PolicyDocument.Parse(
        """{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}""", PolicyKind.Identity);

    private static readonly ImmutableArray<PolicyDocument> AllowAll =
        [PolicyDocument.Parse("""{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}""", PolicyKind.Identity)];

    private readonly ConditionalWeakTable<IdentityRecord, PolicyDocument[]> _compiled = [];
    private readonly ConditionalWeakTable<CallerSession, PolicyDocument[]> _compiledSessions = [];
    private readonly ConditionalWeakTable<string, PolicyDocument> _compiledKeys = [];

    /// <inheritdoc/>
    public async ValueTask<PrincipalPolicies> FindAsync(Caller.Account caller, CancellationToken cancellationToken)
        => new(await FindIdentityPoliciesAsync(caller, cancellationToken), await FindSessionAsync(caller, cancellationToken))
        {
            Key = caller.KeyPolicy is { } policy ? _compiledKeys.GetValue(policy, Compile) : null,
        };

    private async ValueTask<ImmutableArray<PolicyDocument>> FindIdentityPoliciesAsync(Caller.Account caller, CancellationToken cancellationToken)
    {
        var (kind, name) = caller.Session?.Role is { } role ? (IdentityKind.Role, role) : (IdentityKind.User, caller.User);
        if (name is null)
        {
            // The account root is restricted only by session and key policies.
            return caller.Session is null && caller.KeyPolicy is null ? [] : AllowAll;
        }

        // The name may belong to another identity by now.
        if (await metadata.FindIdentityAsync(caller.AccountId, kind, name, cancellationToken) is not { } principal
            || (caller.IdentityId is { } id && id != principal.Id))
        {
            return [];
        }

        var policies = ImmutableArray.CreateBuilder<PolicyDocument>();
        await AddAsync(policies, principal, cancellationToken);
        foreach (var group in principal.Groups)
        {
            if (await metadata.FindIdentityAsync(caller.AccountId, IdentityKind.Group, group, cancellationToken) is { } found)
            {
                if (found.IsDisabled)
                {
                    return [DenyAll];
                }

                await AddAsync(policies, found, cancellationToken);
            }
        }

        return policies.DrainToImmutable();
    }

    private async ValueTask AddAsync(ImmutableArray<PolicyDocument>.Builder policies, IdentityRecord identity, CancellationToken cancellationToken)
    {
        policies.AddRange(_compiled.GetValue(identity, static record => [.. record.InlinePolicies.Values.Select(Compile)]));
        foreach (var arn in identity.AttachedPolicies)
        {
            await AddManagedAsync(policies, identity.AccountId, arn, cancellationToken);
        }
    }

    private async ValueTask AddManagedAsync(
        ImmutableArray<PolicyDocument>.Builder policies, string accountId, string arn, CancellationToken cancellationToken)
    {
        if (ManagedPolicy.FindAwsManaged(arn) is { } common)
        {
            policies.Add(common.Compiled);
        }
        else if (IdentityArn.TryParse(arn) is { } parsed
            && await metadata.FindIdentityAsync(accountId, IdentityKind.Policy, parsed.Name, cancellationToken) is { } policy)
        {
            policies.AddRange(_compiled.GetValue(policy, static record => [Compile(record.Document ?? "")]));
        }
        else
        {
            // The policy was not found. It may have contained a Deny statement, so deny all access.
            policies.Add(DenyAll);
        }
    }

    private async ValueTask<ImmutableArray<PolicyDocument>?> FindSessionAsync(Caller.Account caller, CancellationToken cancellationToken)
    {
        if (caller.Session is not { Policies: { } texts } session)
        {
            return null;
        }

        var policies = ImmutableArray.CreateBuilder<PolicyDocument>();
        policies.AddRange(_compiledSessions.GetValue(session, static found => [.. found.Policies!.Value.Where(IsDocument).Select(Compile)]));
        foreach (var arn in texts.Where(text => !IsDocument(text)))
        {
            await AddManagedAsync(policies, caller.AccountId, arn, cancellationToken);
        }

        return policies.DrainToImmutable();
    }

    // A session policy is either an inline document or an ARN.
    private static bool IsDocument(string text) => !text.StartsWith("arn:", StringComparison.Ordinal);

    // Fail closed if a stored policy no longer parses, because it may have contained a deny.
    private static PolicyDocument Compile(string document)
    {
        try
        {
            return PolicyDocument.Parse(document.TrimStart(), PolicyKind.Identity);
        }
        catch (PolicyException)
        {
            return DenyAll;
        }
    }
}
