using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi;

/// <summary>
/// Keeps a caller from reaching a server role that it lacks (ADR 126). It checks metadata commands instead of operations, so that every
/// API follows the same rule, and a new operation cannot forget it.
/// </summary>
internal sealed class ServerRoleGuard(IMetadataStore metadata, ServerRoles roles, RoleHolders holders, RootAccount root)
{
    public const string WarningHeader = "x-bleepstore-warning";

    private const int MaxListedKeys = 20;

    /// <summary>Creates the check for the commands of one request. A grant adds a warning to the response.</summary>
    /// <param name="caller">Null for a request that has the root role.</param>
    /// <param name="response">Null for a request that reports its grants itself.</param>
    /// <param name="reject">Converts a message to the exception of the request's API.</param>
    public CommandCheck CheckFor(
        Caller.Account? caller,
        IncomingRequest incoming,
        HttpResponse? response,
        Func<string, Exception> reject
    )
    {
        var grants = 0;
        return async (command, cancellationToken) =>
        {
            if (await FindEffectAsync(command, cancellationToken) is not { } effect)
            {
                return;
            }

            var problem = await FindGrantProblemAsync(effect, cancellationToken)
                ?? await FindDenialAsync(caller, incoming, effect, cancellationToken);
            if (problem is not null)
            {
                throw reject(problem);
            }

            if (effect.Granted == ServerRole.None)
            {
                return;
            }

            // One request can make many grants at once.
            var isFirstGrant = Interlocked.Increment(ref grants) == 1;
            if (isFirstGrant && response is { HasStarted: false })
            {
                response.Headers[WarningHeader] = await DescribeGrantAsync(effect, cancellationToken);
            }
        };
    }

    private static bool IsOwnKey(Caller.Account caller, Effect effect)
    {
        if (effect.Key is not { } key)
        {
            return false;
        }

        // Such a key belongs to a person at a provider, not to the user who stores it. An edit could pass its role to a lesser session.
        if (key.RoleSession is not null)
        {
            return !effect.EditsKey
                && caller.Session?.Identity is not null
                && caller.AccountId == key.AccountId
                && SelfServiceKeys.OwnerNameOf(caller) == effect.Target.Name;
        }

        // A key policy or a session policy may be what narrows the caller's role, and a new key would have neither.
        return caller is { KeyPolicy: null, Session: null or { Kind: SessionKind.Directory, Policies: null } }
            && caller.IdentityId == effect.Target.Id;
    }

    private async Task<string?> FindGrantProblemAsync(Effect effect, CancellationToken cancellationToken)
    {
        if (effect.Granted == ServerRole.None)
        {
            return null;
        }

        return effect.Target.AccountId == root.Id
            ? await roles.FindObstacleAsync(cancellationToken)
            : "Only the users, groups and roles of the root account can have a server role.";
    }

    private async Task<string?> FindDenialAsync(
        Caller.Account? caller,
        IncomingRequest incoming,
        Effect effect,
        CancellationToken cancellationToken
    )
    {
        if (caller is null || IsOwnKey(caller, effect))
        {
            return null;
        }

        var own = await roles.FindAsync(caller, incoming, action: null, cancellationToken);
        if (own < effect.Granted)
        {
            return $"Only a caller who has {ServerRoles.Describe(effect.Granted)} can grant it.";
        }

        if (own >= ServerRole.Administrator)
        {
            return null;
        }

        var needed = await holders.FindAsync(effect.Target, cancellationToken);
        return own < needed
            ? $"This change affects a holder of {ServerRoles.Describe(needed)}, so only a caller who has that role can make it."
            : null;
    }

    private async Task<string> DescribeGrantAsync(Effect effect, CancellationToken cancellationToken)
    {
        var target = effect.Target;
        var keys = await ListKeysAsync(target, cancellationToken);
        var text =
            $"The {IamConventions.NameOf(target.Kind)} {target.Name} gets {ServerRoles.Describe(effect.Granted)}, "
            + "which shows the object names of every account.";
        if (keys.Count == 0)
        {
            return text;
        }

        var more = keys.Count > MaxListedKeys ? $" and {keys.Count - MaxListedKeys} more" : "";
        return $"{text} So do these existing access keys: {string.Join(", ", keys.Take(MaxListedKeys))}{more}. Delete any that you do not recognize.";
    }

    // A grant to a group reaches its members, and one to a role reaches the users that its trust policy names.
    private async Task<List<string>> ListKeysAsync(IdentityRecord target, CancellationToken cancellationToken)
    {
        if (target.Kind == IdentityKind.User)
        {
            return [.. target.AccessKeys];
        }

        return await metadata
            .EnumerateIdentitiesAsync(target.AccountId, IdentityKind.User, after: null, cancellationToken)
            .Where(IsReached)
            .SelectMany(user => user.AccessKeys.AsEnumerable())
            .ToListAsync(cancellationToken);

        bool IsReached(IdentityRecord user) =>
            target.Kind == IdentityKind.Group
                ? user.Groups.Contains(target.Name)
                : RoleHolders.ListNamed(target.Document ?? "").Any(entry => entry.Name == user.Id);
    }

    private async ValueTask<Effect?> FindEffectAsync(object command, CancellationToken cancellationToken)
    {
        switch (command)
        {
            case CreateIdentity create:
                return new Effect(create.Identity) { Granted = RoleHolders.GrantedTo(create.Identity) };
            case ChangeIdentity { Kind: IdentityKind.Role, Change: SetDocument trust } update
                when await FindAsync(update.AccountId, update.Kind, update.Name) is { Target: var role }:
                return new Effect(role with { Document = trust.Document }) { Granted = RoleHolders.GrantedTo(role) };
            case ChangeIdentity change when await FindAsync(change.AccountId, change.Kind, change.Name) is { } effect:
                return effect with
                {
                    Granted = await FindGrantedAsync(effect.Target, change.Change, cancellationToken),
                };
            case ReviseIdentity revise:
                return await FindRevisionAsync(revise, cancellationToken);
            case RenameIdentity rename:
                return await FindAsync(rename.AccountId, rename.Kind, rename.Name);
            case DeleteIdentity delete:
                return await FindAsync(delete.AccountId, delete.Kind, delete.Name);
            case CreatePolicyVersion version:
                return await FindAsync(version.AccountId, IdentityKind.Policy, version.Name);
            case CreateAccessKey create:
                return await FindOwnerAsync(create.Credential, isEdit: false);
            case PutCredential put:
                return await FindOwnerAsync(put.Credential, isEdit: true);
            case ReplaceAccessKey replace:
                return await FindOwnerAsync(replace.Before, isEdit: true);
            case DeleteCredential delete:
                var deleted = await metadata.FindCredentialAsync(delete.AccessKey, cancellationToken);
                return await FindOwnerAsync(deleted, isEdit: false);
            default:
                return null;
        }

        async Task<Effect?> FindAsync(string account, IdentityKind kind, string name) =>
            await metadata.FindIdentityAsync(account, kind, name, cancellationToken) is { } found
                ? new Effect(found)
                : null;

        async Task<Effect?> FindOwnerAsync(CredentialRecord? key, bool isEdit) =>
            key is { IsAccountRoot: false }
            && await FindAsync(key.AccountId, IdentityKind.User, key.PrincipalId) is { } owner
                ? owner with
                {
                    Key = key,
                    EditsKey = isEdit,
                }
                : null;
    }

    private async Task<Effect?> FindRevisionAsync(ReviseIdentity revise, CancellationToken cancellationToken)
    {
        var before = await metadata.FindIdentityAsync(revise.AccountId, revise.Kind, revise.Name, cancellationToken);
        var after = revise.Revise(before);
        var granted = RoleHolders.GrantedTo(after);
        var gained = granted > RoleHolders.GrantedTo(before) ? granted : ServerRole.None;
        return (before ?? after) is { } target ? new Effect(target) { Granted = gained } : null;
    }

    private async Task<ServerRole> FindGrantedAsync(
        IdentityRecord target,
        IdentityChange change,
        CancellationToken cancellationToken
    )
    {
        var access = change switch
        {
            ChangeAccess several => several,
            AttachPolicy attach => new ChangeAccess { Attach = [(attach.Arn, attach.PolicyName)] },
            JoinGroup join => new ChangeAccess { Join = [join.Group] },
            _ => new ChangeAccess(),
        };
        var role = access.Attach.Select(policy => ManagedPolicy.RoleOf(policy.Arn)).DefaultIfEmpty().Max();
        foreach (var name in access.Join)
        {
            var group = await metadata.FindIdentityAsync(target.AccountId, IdentityKind.Group, name, cancellationToken);
            role = RoleHolders.Highest(role, RoleHolders.GrantedTo(group));
        }

        return role;
    }

    /// <summary>The identity that a command changes, and the role that the command gives it.</summary>
    private sealed record Effect(IdentityRecord Target)
    {
        public ServerRole Granted { get; init; }

        /// <summary>The key that the command creates, edits or deletes, if any.</summary>
        public CredentialRecord? Key { get; init; }

        public bool EditsKey { get; init; }
    }
}
