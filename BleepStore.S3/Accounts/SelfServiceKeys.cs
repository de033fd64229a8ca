using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Accounts;

/// <summary>
/// The rules for the expiring keys that directory and OpenID Connect users create for themselves. An OpenID Connect user's keys are kept under
/// an IAM user without policies, where administrators can find and disable them. Each of them acts as the role session that created it.
/// </summary>
internal sealed class SelfServiceKeys(
    IMetadataStore metadata,
    IdentityEditor identities,
    ExternalUserSettings settings,
    RootAccount root,
    TimeProvider time
)
{
    public const int MaxKeys = 20;

    private const string OidcPath = "/oidc/";

    // Stolen browser storage must not be enough to create a key that outlives the session.
    private static readonly TimeSpan MaxSignInAge = TimeSpan.FromMinutes(5);

    /// <summary>Returns the name of the user that has the keys of a caller that <see cref="Covers"/> accepts.</summary>
    public static string OwnerNameOf(Caller.Account caller) =>
        caller.Session?.Identity is { } identity
            ? "oidc-"
                + Convert.ToHexStringLower(
                    SHA256.HashData(Encoding.UTF8.GetBytes($"{identity.ProviderName}\n{identity.Subject}"))
                )[..32]
            : caller.User!;

    /// <summary>Returns the ARN of the user that has, or will have, the keys of an OpenID Connect user.</summary>
    public static string OidcOwnerArnOf(Caller.Account caller) =>
        IdentityArn.Of(caller.AccountNumber, IdentityKind.User, OidcPath, OwnerNameOf(caller));

    /// <summary>Returns whether the caller may manage its own keys without a policy that allows it.</summary>
    public bool Covers(Caller.Account caller) => LifetimeOf(caller) > TimeSpan.Zero;

    /// <summary>Returns the latest expiration that the caller can give a key.</summary>
    public DateTimeOffset LatestExpiryOf(Caller.Account caller) => ExpiryAfter(LifetimeOf(caller));

    public DateTimeOffset ExpiryAfter(TimeSpan lifetime) =>
        DateTimeOffset.FromUnixTimeSeconds((time.GetUtcNow() + lifetime).ToUnixTimeSeconds());

    /// <summary>Returns why the caller cannot give itself a key with this expiration, or null.</summary>
    public string? FindProblem(Caller.Account caller, DateTimeOffset? expiry)
    {
        if (!Covers(caller))
        {
            return "Your own keys need a directory session without a session policy, and the operator must set auth.ldap.key_lifetime.";
        }

        if (time.GetUtcNow() - caller.Session!.IssuedAt > MaxSignInAge)
        {
            return "Sign in again. Creating or changing a key needs a sign-in within five minutes.";
        }

        if (expiry is null || expiry > LatestExpiryOf(caller).AddMinutes(1))
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"The key must expire by {LatestExpiryOf(caller).UtcDateTime:u}."
            );
        }

        return null;
    }

    /// <summary>Returns the user that has the caller's keys, or null if there is none.</summary>
    public async Task<IdentityRecord?> FindOwnerAsync(Caller.Account caller, CancellationToken cancellationToken) =>
        await identities.FindAsync(caller.AccountId, IdentityKind.User, OwnerNameOf(caller), cancellationToken)
            is { } owner
        && (
            caller.Session!.Identity is null
                ? owner.Id == caller.IdentityId
                : owner is { Path: OidcPath, Directory: null }
        )
            ? owner
            : null;

    /// <summary>Returns the user for a new key, or why the caller cannot have one.</summary>
    public async Task<(IdentityRecord? Owner, string? Problem)> PrepareOwnerAsync(
        Caller.Account caller,
        CancellationToken cancellationToken
    )
    {
        if (caller.Session!.Identity is { } identity && await FindOwnerAsync(caller, cancellationToken) is null)
        {
            var user = IdentityEditor.NewRecord(caller.AccountId, IdentityKind.User, OwnerNameOf(caller));
            await identities.CreateAsync(
                user with
                {
                    Path = OidcPath,
                    Description = $"Keys of {identity.Subject} at {identity.ProviderName}",
                },
                int.MaxValue,
                cancellationToken
            );
        }

        return await FindOwnerAsync(caller, cancellationToken) is { IsDisabled: false } owner
            ? (owner, null)
            : (null, $"An administrator has disabled or replaced the user {OwnerNameOf(caller)}, which has your keys.");
    }

    /// <summary>Stores a key that <see cref="FindProblem"/> has accepted. At the limit, the owner's expired keys are deleted first.</summary>
    public async Task<IdentityStatus> CreateAsync(
        Caller.Account caller,
        IdentityRecord owner,
        CredentialRecord key,
        CancellationToken cancellationToken
    )
    {
        var now = time.GetUtcNow();
        if (owner.AccessKeys.Length >= MaxKeys)
        {
            await foreach (
                var old in identities.EnumerateKeysAsync(owner, cancellationToken).Where(old => old.ExpiresAt <= now)
            )
            {
                await metadata.ExecuteAsync(
                    new DeleteCredential { Time = now, AccessKey = old.AccessKey },
                    cancellationToken
                );
            }
        }

        if (caller.Session is { Identity: not null } session)
        {
            var grant = new SessionGrant(
                key.AccessKey,
                Secret: "",
                caller.AccountId,
                session with
                {
                    ExpiresAt = key.ExpiresAt!.Value,
                }
            )
            {
                PrincipalKind = IdentityKind.Role,
                Principal = session.Role!,
                PrincipalId = caller.IdentityId!,
            };
            key = key with { RoleSession = SessionTokens.Describe(grant) };
        }

        return await metadata.ExecuteAsync(
            new CreateAccessKey
            {
                Time = now,
                Credential = key,
                Limit = MaxKeys,
            },
            cancellationToken
        );
    }

    // A session policy would be lost, and a session that comes from a key would let keys renew themselves.
    private TimeSpan LifetimeOf(Caller.Account caller) =>
        caller switch
        {
            { Session: { Kind: SessionKind.Directory, Policies: null } } => settings.Ldap?.KeyLifetime ?? TimeSpan.Zero,
            { SourceKey: null, Session: { Identity: not null, Policies: null } session }
                when settings.OidcKeyRoles.Any(role =>
                    role == session.RoleArn
                    || (caller.AccountId == root.Id && role.Equals(session.Role, StringComparison.OrdinalIgnoreCase))
                ) => settings.OidcKeyLifetime,
            _ => TimeSpan.Zero,
        };
}
