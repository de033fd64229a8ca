using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Loads the policies of users, roles and sessions. Identity records are read from the metadata store's cache for every authorization
/// decision, so changes apply immediately. If a policy cannot be loaded, the caller is denied everything, because that policy may contain a Deny.
/// </summary>
internal sealed partial class IdentityPolicies(
    IMetadataStore metadata,
    TimeProvider time,
    ILogger<IdentityPolicies> logger
) : IPrincipalPolicies
{
    private static readonly PrincipalPolicies Denied = new([PolicyCache.DenyAll]);

    private static readonly ImmutableArray<PolicyDocument> AllowAll =
    [
        PolicyDocument.Parse(
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}""",
            PolicyKind.Identity
        ) with
        {
            Name = "the account root's implicit policy",
        },
    ];

    private long _warnedMinute;

    /// <inheritdoc/>
    public ValueTask<PrincipalPolicies> FindAsync(Caller.Account caller, CancellationToken cancellationToken) =>
        LoadAsync(new Loader(metadata, caller.AccountId), caller, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<PrincipalPolicies> FindNamedAsync(Caller.Account caller, CancellationToken cancellationToken) =>
        LoadAsync(new Loader(metadata, caller.AccountId) { SetsNames = true }, caller, cancellationToken);

    private async ValueTask<PrincipalPolicies> LoadAsync(
        Loader loader,
        Caller.Account caller,
        CancellationToken cancellationToken
    )
    {
        var key = caller.KeyPolicy is { } text ? loader.Compile(text, "the policy of the access key") : null;
        var identity = await FindIdentityPoliciesAsync(loader, caller, cancellationToken);
        if (caller.KeyOwner is { } owner)
        {
            var asOwner = caller with { Session = null, User = owner, IdentityId = null };
            var denials = (await FindIdentityPoliciesAsync(loader, asOwner, cancellationToken)).ToBuilder();
            RemoveGrants(denials, first: 0);
            identity = identity.AddRange(denials);
        }

        var session = await FindSessionPoliciesAsync(loader, caller, cancellationToken);
        if (loader.Problem is not { } problem)
        {
            return new PrincipalPolicies(identity, session) { Key = key, RecordCount = loader.RecordCount };
        }

        if (loader.SetsNames)
        {
            return new PrincipalPolicies([
                PolicyCache.DenyAll with
                {
                    Name = $"a policy limit: {problem.TrimEnd('.')}",
                },
            ]);
        }

        var minute = time.GetUtcNow().UtcTicks / TimeSpan.TicksPerMinute;
        if (Interlocked.Exchange(ref _warnedMinute, minute) != minute)
        {
            Log.Denied(logger, caller.Arn, caller.AccessKey, problem);
        }

        return Denied with
        {
            RecordCount = loader.RecordCount,
        };
    }

    /// <summary>Returns the policies of a user or role, and those of its groups.</summary>
    public static async Task<ImmutableArray<PolicyDocument>> ListAsync(
        IMetadataStore metadata,
        IdentityRecord identity,
        CancellationToken cancellationToken
    )
    {
        var loader = new Loader(metadata, identity.AccountId);
        var policies = ImmutableArray.CreateBuilder<PolicyDocument>();
        var principal = await loader.FindAsync(identity.Kind, identity.Name, cancellationToken) ?? identity;
        await AddAsync(loader, policies, principal, cancellationToken);
        foreach (var name in principal.Groups)
        {
            if (await loader.FindAsync(IdentityKind.Group, name, cancellationToken) is { } group)
            {
                await AddAsync(loader, policies, group, cancellationToken);
            }
        }

        return policies.DrainToImmutable();
    }

    /// <summary>Returns whether joining a group could take a permission away.</summary>
    public static async Task<bool> CanDenyAsync(
        IMetadataStore metadata,
        IdentityRecord group,
        CancellationToken cancellationToken
    )
    {
        var loader = new Loader(metadata, group.AccountId);
        var policies = ImmutableArray.CreateBuilder<PolicyDocument>();
        if (await loader.FindAsync(IdentityKind.Group, group.Name, cancellationToken) is not { } current)
        {
            return false;
        }

        await AddAsync(loader, policies, current, cancellationToken);
        return current.IsDisabled
            || loader.Problem is not null
            || policies.Any(policy => policy.Statements.Any(statement => statement.Effect == PolicyEffect.Deny));
    }

    private static async ValueTask<ImmutableArray<PolicyDocument>> FindIdentityPoliciesAsync(
        Loader loader,
        Caller.Account caller,
        CancellationToken cancellationToken
    )
    {
        var (kind, name) = caller.Session?.Role is { } role
            ? (IdentityKind.Role, role)
            : (IdentityKind.User, caller.User);
        if (name is null)
        {
            // The account root is restricted only by session and key policies.
            return caller.Session is null && caller.KeyPolicy is null ? [] : AllowAll;
        }

        // The name may belong to another identity by now.
        var principal = await loader.FindAsync(kind, name, cancellationToken);
        if (principal is null || (caller.IdentityId is { } id && id != principal.Id))
        {
            return [];
        }

        var policies = ImmutableArray.CreateBuilder<PolicyDocument>();
        await AddAsync(loader, policies, principal, cancellationToken);
        foreach (var group in principal.Groups)
        {
            if (await loader.FindAsync(IdentityKind.Group, group, cancellationToken) is { } found)
            {
                if (found.IsDisabled)
                {
                    return loader.SetsNames
                        ? [PolicyCache.DenyAll with { Name = $"the disabled group {found.Name}" }]
                        : Denied.Identity;
                }

                var first = policies.Count;
                await AddAsync(loader, policies, found, cancellationToken);
                if (found.Directory?.Suspension == Suspensions.Missing)
                {
                    RemoveGrants(policies, first);
                }
            }
        }

        return policies.DrainToImmutable();
    }

    // A missing directory group keeps its members while a search fails, because it may only be hidden. Its Deny statements still apply.
    private static void RemoveGrants(ImmutableArray<PolicyDocument>.Builder policies, int first)
    {
        for (var index = first; index < policies.Count; index++)
        {
            policies[index] = policies[index] with
            {
                Statements = policies[index].Statements.RemoveAll(statement => statement.Effect == PolicyEffect.Allow),
            };
        }
    }

    private static async ValueTask AddAsync(
        Loader loader,
        ImmutableArray<PolicyDocument>.Builder policies,
        IdentityRecord identity,
        CancellationToken cancellationToken
    )
    {
        var first = policies.Count;
        foreach (var (name, text) in identity.InlinePolicies)
        {
            policies.Add(loader.Compile(text, name));
        }

        foreach (var arn in identity.AttachedPolicies)
        {
            policies.Add(await loader.GetManagedAsync(arn, cancellationToken));
        }

        foreach (var arn in identity.Directory?.DeclaredPolicies ?? [])
        {
            policies.Add(await loader.GetManagedAsync(arn, cancellationToken));
        }

        for (var index = first; loader.SetsNames && index < policies.Count; index++)
        {
            var kind = index - first < identity.InlinePolicies.Count ? "the inline policy " : "";
            var holder = $"{identity.Kind.ToString().ToLowerInvariant()} {identity.Name}";
            policies[index] = policies[index] with { Name = $"{kind}{policies[index].Name} of {holder}" };
        }
    }

    private static async ValueTask<ImmutableArray<PolicyDocument>?> FindSessionPoliciesAsync(
        Loader loader,
        Caller.Account caller,
        CancellationToken cancellationToken
    )
    {
        if (caller.Session?.Policies is not { } texts)
        {
            return null;
        }

        var policies = ImmutableArray.CreateBuilder<PolicyDocument>();
        foreach (var text in texts)
        {
            // A session policy is either an ARN or an inline document.
            policies.Add(
                text.StartsWith("arn:", StringComparison.Ordinal)
                    ? await loader.GetManagedAsync(text, cancellationToken)
                    : loader.Compile(text, "the session policy")
            );
        }

        return policies.DrainToImmutable();
    }

    /// <summary>Reads and compiles the policies for one decision. It loads nothing more after the first problem.</summary>
    private sealed class Loader(IMetadataStore metadata, string accountId)
    {
        private long _bytes;

        public bool SetsNames { get; init; }

        public int RecordCount { get; private set; }

        public string? Problem { get; private set; }

        public async ValueTask<IdentityRecord?> FindAsync(
            IdentityKind kind,
            string name,
            CancellationToken cancellationToken
        )
        {
            var record = Problem is null
                ? await metadata.FindIdentityAsync(accountId, kind, name, cancellationToken)
                : null;
            RecordCount++;
            Count(record is null ? 0 : RecordSizes.Of(record));
            return record;
        }

        public async ValueTask<PolicyDocument> GetManagedAsync(string arn, CancellationToken cancellationToken)
        {
            if (ManagedPolicy.FindAwsManaged(arn) is { } common)
            {
                return NameManaged(common.Compiled, arn);
            }

            // A session can refer to a policy that has since been deleted.
            return
                IdentityArn.TryParse(arn) is { } parsed
                && await FindAsync(IdentityKind.Policy, parsed.Name, cancellationToken) is { } policy
                ? NameManaged(Compile(policy.Document ?? "", arn), arn)
                : NameManaged(PolicyCache.DenyAll, arn);
        }

        public PolicyDocument Compile(string text, string name)
        {
            var policy = Problem is null ? PolicyCache.Shared.Get(text, PolicyKind.Identity) : PolicyCache.DenyAll;
            if (ReferenceEquals(policy, PolicyCache.DenyAll))
            {
                Problem ??=
                    $"{name} is invalid or has more than {PolicyLimits.MaxCharacters} characters. Replace that policy.";
            }

            Count(policy.SizeBytes);
            return SetsNames ? policy with { Name = name } : policy;
        }

        private PolicyDocument NameManaged(PolicyDocument policy, string arn) =>
            SetsNames
                ? policy with
                {
                    Name = $"the {(ReferenceEquals(policy, PolicyCache.DenyAll) ? "deleted" : "managed")} policy {arn}",
                }
                : policy;

        private void Count(long bytes)
        {
            if ((_bytes += bytes) > PolicyLimits.MaxBytesPerCaller)
            {
                Problem ??= "the caller's policies are too large together. Detach or shorten some of them.";
            }
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            5120,
            LogLevel.Warning,
            "Denied all access to {Principal} with access key {AccessKey}: {Problem}"
        )]
        public static partial void Denied(ILogger logger, string principal, string accessKey, string problem);
    }
}
