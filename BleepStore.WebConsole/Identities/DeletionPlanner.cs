using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.WebConsole.Identities;

/// <summary>One IAM request.</summary>
internal sealed record IamStep(string Action, params (string Name, string Value)[] Parameters);

/// <summary>
/// Lists the IAM requests that delete an identity, and what would stop them partway. After any of the requests, nobody has more access
/// than before the first, and a new plan finishes the deletion.
/// </summary>
internal sealed class DeletionPlanner(
    IMetadataStore metadata,
    IdentityEditor identities,
    CredentialStore credentials,
    RootAccount root
)
{
    /// <summary>Returns the parameter by which IAM requests name an identity.</summary>
    public static (string Name, string Value) ParameterOf(IdentityRecord identity) =>
        identity.Kind == IdentityKind.Policy
            ? ("PolicyArn", IdentityArn.Of(identity))
            : ($"{identity.Kind}Name", identity.Name);

    /// <summary>Returns why the deletion would fail partway, widen access or not last, or null. Permissions are not checked.</summary>
    public async Task<string?> FindObstacleAsync(
        IdentityRecord identity,
        Caller.Account caller,
        bool isMinio,
        CancellationToken cancellationToken
    )
    {
        if (identity is { Kind: IdentityKind.User, Directory.Suspension: null })
        {
            return "This user comes from the directory, and would return at the next sign-in. Disable the user, or remove it from the directory.";
        }

        if (await GivesAccessToAsync(identity, caller, cancellationToken))
        {
            return "Your own permissions depend on it, so the deletion could stop halfway. Ask another administrator.";
        }

        if (identity.References > 0 && await DeniesAsync(identity, cancellationToken))
        {
            return identity.Kind == IdentityKind.Group
                ? "This group denies access, so deleting it could give its members more. Remove the members first."
                : "This policy denies access, so deleting it could give its holders more. Detach it first.";
        }

        await foreach (var key in identities.EnumerateKeysAsync(identity, cancellationToken))
        {
            if (isMinio && KeyStatus.IsLocked(key, root.AuthorityOf(identity.AccountId)))
            {
                return KeyStatus.DisabledMessage(key);
            }
        }

        return identity
            .AccessKeys.Select(credentials.FindDeletionObstacle)
            .FirstOrDefault(obstacle => obstacle is not null);
    }

    public async Task<List<IamStep>> ListStepsAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var self = ParameterOf(identity);
        var versions = identity.History?.Others ?? [];
        return
        [
            .. identity.AccessKeys.Select(key => new IamStep("DeleteAccessKey", self, ("AccessKeyId", key))),
            .. await ListReleasesAsync(identity, cancellationToken),
            .. identity.Groups.Select(group => new IamStep("RemoveUserFromGroup", self, ("GroupName", group))),
            .. await ListPolicyRemovalsAsync(identity, cancellationToken),
            .. versions.Select(version => new IamStep(
                "DeletePolicyVersion",
                self,
                ("VersionId", IamNames.VersionIdOf(version.Number))
            )),
            new IamStep($"Delete{identity.Kind}", self),
        ];
    }

    /// <summary>Counts the bucket and trust policies of the identity's account that name it.</summary>
    public async Task<int> CountMentionsAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var ofBuckets = metadata
            .EnumerateBucketsAsync(identity.AccountId, prefix: "", after: null, 1000, cancellationToken)
            .Select(bucket => bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName));
        var ofRoles = identities
            .EnumerateAsync(identity.AccountId, IdentityKind.Role, cancellationToken)
            .Select(role => role.Document);
        return await ofBuckets
            .Concat(ofRoles)
            .CountAsync(text => text?.Contains(identity.Id, StringComparison.Ordinal) == true, cancellationToken);
    }

    private static bool HasDeny(string? document) =>
        PolicyCache
            .Compile(document ?? "", PolicyKind.Identity)
            .Statements.Any(statement => statement.Effect == PolicyEffect.Deny);

    private async Task<bool> DeniesAsync(IdentityRecord identity, CancellationToken cancellationToken) =>
        identity.Kind == IdentityKind.Group
            ? await IdentityPolicies.CanDenyAsync(metadata, identity, cancellationToken)
            : HasDeny(identity.Document);

    private async Task<bool> GivesAccessToAsync(
        IdentityRecord identity,
        Caller.Account caller,
        CancellationToken cancellationToken
    )
    {
        var kind = caller.Session?.Role is null ? IdentityKind.User : IdentityKind.Role;
        if (
            (caller.Session?.Role ?? caller.User) is not { } name
            || await identities.FindAsync(caller.AccountId, kind, name, cancellationToken) is not { } own
        )
        {
            return false;
        }

        List<IdentityRecord?> sources = [own];
        foreach (var group in own.Groups)
        {
            sources.Add(await identities.FindAsync(caller.AccountId, IdentityKind.Group, group, cancellationToken));
        }

        var arn = IdentityArn.Of(identity);
        return sources
            .OfType<IdentityRecord>()
            .Any(source => source.Id == identity.Id || source.AttachedPolicies.Contains(arn));
    }

    // Removes a group's members, or detaches a policy from its holders.
    private async Task<List<IamStep>> ListReleasesAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var self = ParameterOf(identity);
        var steps = new List<IamStep>();
        IdentityKind[] kinds =
            identity.References > 0 ? [IdentityKind.User, IdentityKind.Group, IdentityKind.Role] : [];
        foreach (var kind in kinds)
        {
            await foreach (var other in identities.EnumerateAsync(identity.AccountId, kind, cancellationToken))
            {
                if (identity.Kind == IdentityKind.Group && other.Groups.Contains(identity.Name))
                {
                    steps.Add(new IamStep("RemoveUserFromGroup", self, ParameterOf(other)));
                }
                else if (other.AttachedPolicies.Contains(self.Value))
                {
                    steps.Add(new IamStep($"Detach{kind}Policy", self, ParameterOf(other)));
                }
            }
        }

        return steps;
    }

    // A role's sessions work until it is deleted, so its Deny statements go last.
    private async Task<IEnumerable<IamStep>> ListPolicyRemovalsAsync(
        IdentityRecord identity,
        CancellationToken cancellationToken
    )
    {
        var self = ParameterOf(identity);
        var removals = identity
            .InlinePolicies.Select(policy =>
                (
                    Step: new IamStep($"Delete{identity.Kind}Policy", self, ("PolicyName", policy.Key)),
                    Denies: HasDeny(policy.Value)
                )
            )
            .ToList();
        foreach (var arn in identity.AttachedPolicies)
        {
            var policy = await metadata.FindManagedPolicyAsync(identity.AccountId, arn, cancellationToken);
            removals.Add(
                (new IamStep($"Detach{identity.Kind}Policy", self, ("PolicyArn", arn)), HasDeny(policy?.Document))
            );
        }

        return removals.OrderBy(removal => removal.Denies).Select(removal => removal.Step);
    }
}
