using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>The caller of a policy check.</summary>
/// <param name="Rejection">Why the caller could not even authenticate, or null.</param>
internal sealed record CheckedCaller(Caller Caller, string? Rejection = null)
{
    /// <summary>What the check cannot know about the caller's credentials, or null.</summary>
    public string? Note { get; init; }
}

/// <summary>Finds the caller that a policy check names, as authentication would find it.</summary>
internal sealed class CheckedCallers(
    IMetadataStore metadata,
    ICredentialLookup credentials,
    ExternalUserSettings external,
    TimeProvider time
)
{
    private const string RolePrefix = "role/";
    private const string SessionName = "policy-check";

    private readonly CredentialCauses _causes = new(metadata, external, time);

    /// <summary>Resolves the name of a caller in an account.</summary>
    /// <param name="name">A user name, <c>role/NAME</c>, <c>root</c>, <c>anonymous</c>, <c>*</c> or an access key. A user's name takes precedence.</param>
    /// <exception cref="AdminException">Nothing has that name.</exception>
    public async ValueTask<CheckedCaller> GetAsync(string account, string name, CancellationToken cancellationToken)
    {
        if (await metadata.FindIdentityAsync(account, IdentityKind.User, name, cancellationToken) is { } user)
        {
            return await WithAccountStateAsync(await ForUserAsync(user, cancellationToken));
        }

        if (
            name.StartsWith(RolePrefix, StringComparison.Ordinal)
            && await metadata.FindIdentityAsync(
                account,
                IdentityKind.Role,
                name[RolePrefix.Length..],
                cancellationToken
            )
                is { } role
        )
        {
            return await WithAccountStateAsync(ForRole(role));
        }

        if (AccessKeys.IsAccessKey(name) && await metadata.FindCredentialAsync(name, cancellationToken) is { } key)
        {
            return await ForKeyAsync(key, cancellationToken);
        }

        return name switch
        {
            "anonymous" or "*" => new CheckedCaller(Caller.Anonymous.Instance),
            "root" => await WithAccountStateAsync(
                new(new Caller.Account(account, account, AccessKey: "", IsRoot: false))
            ),
            _ => throw new AdminException(
                AdminResponse.NotFound(
                    $"The account has no user {LogText.Quote(name)}, and no role or permanent access key has that name. "
                        + "Pass a user name, an access key, role/NAME, root or anonymous."
                )
            ),
        };

        async ValueTask<CheckedCaller> WithAccountStateAsync(CheckedCaller found) =>
            await _causes.FindForAccountAsync(account, cancellationToken) is { } cause
                ? found with
                {
                    Rejection = cause,
                }
                : found;
    }

    private static Caller.Account CallerOf(IdentityRecord identity) =>
        new(identity.AccountId, identity.AccountId, AccessKey: "", IsRoot: false)
        {
            HasFullAccountAccess = false,
            Arn = IdentityArn.Of(identity),
            PrincipalId = identity.Id,
            IdentityId = identity.Id,
            Tags = identity.Tags,
        };

    private async ValueTask<CheckedCaller> ForUserAsync(IdentityRecord user, CancellationToken cancellationToken)
    {
        if (await FindRoleKeyAsync(user, cancellationToken) is { } roleKey)
        {
            return await ForKeyAsync(roleKey, cancellationToken) with
            {
                Note =
                    $"The keys of this user act as an OpenID Connect sign-in to a role. This is the result for the key {roleKey.AccessKey}.",
            };
        }

        var checkedCaller = new CheckedCaller(CallerOf(user) with { User = user.Name }, _causes.FindForUser(user));
        foreach (var accessKey in user.AccessKeys)
        {
            if (
                await metadata.FindCredentialAsync(accessKey, cancellationToken) is { } key
                && (key.Policy is not null || !key.Active || key.ExpiresAt <= time.GetUtcNow())
            )
            {
                return checkedCaller with
                {
                    Note =
                        $"The access key {accessKey} is disabled, has expired or has its own policy. Check it by its ID.",
                };
            }
        }

        return checkedCaller;
    }

    // Prefers a key that works, so that an expired one does not hide it.
    private async ValueTask<CredentialRecord?> FindRoleKeyAsync(
        IdentityRecord user,
        CancellationToken cancellationToken
    )
    {
        CredentialRecord? found = null;
        foreach (var accessKey in user.AccessKeys)
        {
            if (await metadata.FindCredentialAsync(accessKey, cancellationToken) is not { RoleSession: not null } key)
            {
                continue;
            }

            found = key;
            if (await credentials.FindAsync(accessKey, cancellationToken) is { Active: true })
            {
                break;
            }
        }

        return found;
    }

    private CheckedCaller ForRole(IdentityRecord role)
    {
        var caller = CallerOf(role);
        var now = time.GetUtcNow();
        var session = caller with
        {
            Arn = IdentityArn.ForSession(caller.AccountNumber, role.Name, SessionName),
            IssuerArn = caller.Arn,
            PrincipalId = $"{role.Id}:{SessionName}",
            Session = new CallerSession(SessionKind.Role, SessionName, now, now)
            {
                Role = role.Name,
                RoleArn = caller.Arn,
            },
        };
        return new CheckedCaller(session)
        {
            Note = "A real session has its own name, and may have session policies, tags and token claims.",
        };
    }

    private async ValueTask<CheckedCaller> ForKeyAsync(CredentialRecord key, CancellationToken cancellationToken)
    {
        var credential = await credentials.FindAsync(key.AccessKey, cancellationToken);
        if (credential is { Active: true })
        {
            return new CheckedCaller(credential.Caller);
        }

        var caller = credential?.Caller
            ?? new Caller.Account(key.AccountId, key.DisplayName, key.AccessKey, IsRoot: false) { Arn = key.AccessKey };
        return new CheckedCaller(
            caller,
            await _causes.FindForKeyAsync(key.AccessKey, cancellationToken) ?? "The access key is not active."
        );
    }
}
