using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>Explains to operators why a credential was rejected. The client gets the same error in each case.</summary>
internal sealed class CredentialCauses(IMetadataStore metadata, ExternalUserSettings external, TimeProvider time)
{
    /// <summary>Returns why an access key does not work, or null if nothing is wrong with it.</summary>
    public async ValueTask<string?> FindForKeyAsync(string accessKey, CancellationToken cancellationToken)
    {
        if (await metadata.FindCredentialAsync(accessKey, cancellationToken) is not { } key)
        {
            var hint = accessKey.StartsWith("ASIA", StringComparison.Ordinal)
                ? " A temporary key needs its session token."
                : "";
            return $"The access key {LogText.Quote(AccessKeys.Mask(accessKey))} does not exist.{hint}";
        }

        if (await FindForAccountAsync(key.AccountId, cancellationToken) is { } accountCause)
        {
            return accountCause;
        }

        var name = $"The access key {LogText.Quote(accessKey)}";
        if (key.ExpiresAt is { } expiry && expiry <= time.GetUtcNow())
        {
            return $"{name} expired at {RequestTime.ToExtended(expiry)}.";
        }

        var user = key.IsAccountRoot
            ? null
            : await metadata.FindIdentityAsync(key.AccountId, IdentityKind.User, key.PrincipalId, cancellationToken);
        if (user is not null && FindForUser(user) is { } cause)
        {
            return cause;
        }

        if (!key.Active)
        {
            return $"{name} is disabled.";
        }

        if (key.RoleSession is null)
        {
            return null;
        }

        return await metadata.FindDisabledGroupAsync(key.AccountId, key.PrincipalId, cancellationToken) is { } group
            ? $"{name} belongs to a member of the disabled group {LogText.Quote(group)}."
            : $"{name} belongs to an OpenID Connect sign-in that has ended, or whose role or provider was deleted.";
    }

    /// <summary>Returns why a session that has not expired was rejected.</summary>
    public async ValueTask<string?> FindForSessionAsync(SessionGrant grant, CancellationToken cancellationToken)
    {
        if (await FindForAccountAsync(grant.AccountId, cancellationToken) is { } accountCause)
        {
            return accountCause;
        }

        if (await metadata.FindDisabledGroupAsync(grant, cancellationToken) is { } group)
        {
            return $"The session ended with its user's access, because the group {LogText.Quote(group)} is disabled.";
        }

        if (grant.ParentAccessKey is { } parent && await FindForKeyAsync(parent, cancellationToken) is { } keyCause)
        {
            return $"The session ended with the access key that created it. {keyCause}";
        }

        if (grant.Session.DirectoryUser is { } origin)
        {
            var person = await metadata.FindIdentityAsync(
                origin.AccountId,
                IdentityKind.User,
                origin.Name,
                cancellationToken
            );
            if (
                (
                    person?.Id == origin.Id
                        ? FindForUser(person)
                        : $"The user {LogText.Quote(origin.Name)} was deleted."
                ) is
                { } userCause
            )
            {
                return $"The session ended with its directory user. {userCause}";
            }
        }

        var isReplaced =
            grant.PrincipalKind != IdentityKind.AccountRoot
            && (
                await metadata.FindIdentityAsync(
                    grant.AccountId,
                    grant.PrincipalKind,
                    grant.Principal,
                    cancellationToken
                )
            )?.Id != grant.PrincipalId;
        return isReplaced
            ? $"The session's user or role {LogText.Quote(grant.Principal)} was deleted or renamed."
            : "The access key that created the session has been replaced, or that key or its user was disabled until just now.";
    }

    /// <summary>Returns why none of an account's credentials work, or null if the account is on.</summary>
    public async ValueTask<string?> FindForAccountAsync(string accountId, CancellationToken cancellationToken) =>
        await metadata.IsAccountDisabledAsync(accountId, cancellationToken)
            ? $"The account {LogText.Quote(accountId)} is turned off."
            : null;

    /// <summary>Returns why none of a user's credentials work, or null if the user is active.</summary>
    public string? FindForUser(IdentityRecord user)
    {
        var name = LogText.Quote(user.Name);
        if (external.Admits(user, time))
        {
            return null;
        }

        if (user.IsDisabled)
        {
            return $"The user {name} is disabled.";
        }

        if (user.Directory?.Suspension is { } suspension)
        {
            return $"The directory user {name} is suspended: {LogText.Quote(suspension)}.";
        }

        return DescribeUnconfirmed(name);
    }

    private string DescribeUnconfirmed(string name) =>
        external.Ldap is null
            ? $"The user {name} comes from a directory, but this server has no auth.ldap settings."
            : $"The directory has not confirmed the user {name} recently. Run 'bleepstore ldap status'.";
}
