using System.Collections.Concurrent;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>
/// Resolves access keys and session tokens. The key and identity records are read from the metadata store on every request, so changes to
/// keys, users and roles apply immediately. Decrypted secrets are cached until their records change.
/// </summary>
internal sealed class StoreCredentialLookup(
    IMetadataStore metadata,
    RootKey rootKey,
    SessionTokens tokens,
    FallbackRootSecret fallback,
    ExternalUserSettings external,
    AccountNames names,
    KeyUsage usage,
    TimeProvider time
) : ICredentialLookup
{
    private const int MaxCachedCredentials = 10_000;

    // The limit for sessions is lower, because each session token is several kilobytes.
    private const int MaxCachedSessions = 2000;

    // Each entry keeps its key's policy and its user's or role's record in memory.
    private const long MaxCachedBytes = 16 << 20;

    private readonly ConcurrentDictionary<string, CachedCredential> _credentialCache = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, CachedSession> _sessionCache = new(StringComparer.Ordinal);
    private long _addedBytes;

    /// <summary>
    /// Returns the context (associated data) for encrypting a secret key. It binds the encrypted secret to its access key.
    /// </summary>
    public static string ContextOf(string accessKey) => "credential/" + accessKey;

    public async ValueTask<Credential?> FindAsync(string accessKey, CancellationToken cancellationToken)
    {
        var record = await metadata.FindCredentialAsync(accessKey, cancellationToken);
        if (record is null || (record.ExpiresAt is { } expiry && expiry <= time.GetUtcNow()))
        {
            _credentialCache.TryRemove(accessKey, out _);
            return null;
        }

        var user = record.IsAccountRoot
            ? null
            : await metadata.FindIdentityAsync(
                record.AccountId,
                IdentityKind.User,
                record.PrincipalId,
                cancellationToken
            );
        var isAdmitted = record.Active && (user is null || external.Admits(user, time));
        var isActive = isAdmitted && await IsOnAsync(record.AccountId, cancellationToken);
        if (record.RoleSession is not null)
        {
            var disabled = await metadata.FindDisabledGroupAsync(
                record.AccountId,
                record.PrincipalId,
                cancellationToken
            );
            return isActive && disabled is null ? await FindRoleKeyAsync(record, cancellationToken) : null;
        }

        if (
            _credentialCache.TryGetValue(accessKey, out var cached)
            && IsSame(cached.Record, record)
            && IsSame(cached.User, user)
            && cached.Credential.Active == isActive
        )
        {
            return cached.Credential;
        }

        var secret = Encoding.UTF8.GetString(rootKey.Unwrap(record.WrappedSecret.Span, ContextOf(accessKey)));
        var displayName = record.IsAccountRoot
            ? record.DisplayName
            : (await metadata.FindAccountAsync(record.AccountId, cancellationToken))?.DisplayName ?? record.AccountId;
        var tracked = record.IsStoreRoot ? null : usage;
        var credential = new Credential(accessKey, secret, record.AccountId, displayName, record.IsStoreRoot, isActive)
        {
            HasFullAccountAccess = record.IsAccountRoot && record.Policy is null,
            KeyPolicy = record.Policy,
            IsExpiringKey = record.ExpiresAt is not null,
            AccountNumber = AccountNumber.Of(record.AccountId),
            Arn = user is null ? GetFallbackArn(record) : IdentityArn.Of(user),
            PrincipalId = user?.Id,
            IdentityId = user?.Id,
            User = record.IsAccountRoot ? null : user?.Name ?? record.PrincipalId,
            Tags = user?.Tags ?? [],
            SourceKey = SourceKey.Create(accessKey, secret, record.CreatedAt),
            Usage = tracked,
            HasDefaultSecret = secret == AccessKeys.DefaultSecret || (record.IsStoreRoot && secret == fallback.Value),
        };
        Reserve(record.Policy, user);
        AddToCache(_credentialCache, MaxCachedCredentials, accessKey, new CachedCredential(record, user, credential));
        return credential;
    }

    public async ValueTask<Credential?> FindSessionAsync(
        string accessKey,
        string token,
        CancellationToken cancellationToken
    )
    {
        _sessionCache.TryGetValue(token, out var cached);
        var grant = cached?.Grant ?? tokens.TryOpen(token);
        if (grant is null || grant.AccessKey != accessKey)
        {
            var cause = grant is null
                ? "The server cannot read the session token. Possible causes: it is incomplete or altered; or it comes from another store or from AWS."
                : $"The session token belongs to another access key, {LogText.Quote(grant.AccessKey)}.";
            throw new S3Exception(S3Errors.InvalidToken.WithCause($"{cause} A permanent access key needs no token."));
        }

        if (grant.Session.ExpiresAt <= time.GetUtcNow())
        {
            _sessionCache.TryRemove(token, out _);
            throw new S3Exception(
                S3Errors.ExpiredToken.WithCause(
                    $"The session expired at {RequestTime.ToExtended(grant.Session.ExpiresAt)}."
                )
            );
        }

        var parent = grant.ParentAccessKey is null ? null : await FindAsync(grant.ParentAccessKey, cancellationToken);
        var isParentUnchanged =
            parent is { Active: true, SourceKey: { } source } && source.Issued(grant.Session, grant.ParentFingerprint);
        if (grant.ParentAccessKey is not null && !isParentUnchanged)
        {
            return null;
        }

        if (grant.Session.DirectoryUser is { } origin)
        {
            var person = await metadata.FindIdentityAsync(
                origin.AccountId,
                IdentityKind.User,
                origin.Name,
                cancellationToken
            );
            if (person is null || person.Id != origin.Id || !external.Admits(person, time))
            {
                return null;
            }
        }

        if (
            !await IsOnAsync(grant.AccountId, cancellationToken)
            || await metadata.FindDisabledGroupAsync(grant, cancellationToken) is not null
        )
        {
            return null;
        }

        var principal =
            grant.PrincipalKind == IdentityKind.AccountRoot
                ? null
                : await metadata.FindIdentityAsync(
                    grant.AccountId,
                    grant.PrincipalKind,
                    grant.Principal,
                    cancellationToken
                );
        if ((principal?.Id ?? "") != grant.PrincipalId)
        {
            return null;
        }

        if (
            cached is not null
            && IsSame(cached.Principal, principal)
            && cached.Credential.KeyPolicy == parent?.KeyPolicy
        )
        {
            return cached.Credential;
        }

        var account = await metadata.FindAccountAsync(grant.AccountId, cancellationToken);
        var credential = CredentialOf(grant, parent, principal, account?.DisplayName ?? grant.AccountId);
        Reserve(credential.KeyPolicy, principal);
        AddToCache(_sessionCache, MaxCachedSessions, token, new CachedSession(grant, principal, credential));
        return credential;
    }

    public ValueTask<string?> FindRejectionCauseAsync(
        string accessKey,
        string? token,
        CancellationToken cancellationToken
    )
    {
        var causes = new CredentialCauses(metadata, external, time);
        return token is not null && tokens.TryOpen(token) is { } grant
            ? causes.FindForSessionAsync(grant, cancellationToken)
            : causes.FindForKeyAsync(accessKey, cancellationToken);
    }

    // The root account cannot be turned off, so its requests need no lookup.
    private async ValueTask<bool> IsOnAsync(string accountId, CancellationToken cancellationToken) =>
        accountId == names.RootId || !await metadata.IsAccountDisabledAsync(accountId, cancellationToken);

    // The key of an OpenID Connect user acts as a role session, and ends with the role or the provider.
    private async ValueTask<Credential?> FindRoleKeyAsync(CredentialRecord record, CancellationToken cancellationToken)
    {
        var cached =
            _credentialCache.TryGetValue(record.AccessKey, out var entry) && IsSame(entry.Record, record)
                ? entry
                : null;
        var grant = cached?.Grant ?? SessionTokens.ParseDescription(record.RoleSession!);
        var role = await metadata.FindIdentityAsync(
            grant.AccountId,
            IdentityKind.Role,
            grant.Principal,
            cancellationToken
        );
        if (role?.Id != grant.PrincipalId || grant.Session.ExpiresAt <= time.GetUtcNow())
        {
            return null;
        }

        var provider = grant.Session.Identity!.ProviderName;
        if (
            await metadata.FindIdentityAsync(grant.AccountId, IdentityKind.OidcProvider, provider, cancellationToken)
            is null
        )
        {
            return null;
        }

        if (cached is not null && IsSame(cached.User, role))
        {
            return cached.Credential;
        }

        var secret = Encoding.UTF8.GetString(rootKey.Unwrap(record.WrappedSecret.Span, ContextOf(record.AccessKey)));
        var account = await metadata.FindAccountAsync(grant.AccountId, cancellationToken);
        var credential = CredentialOf(
            grant with
            {
                Secret = secret,
            },
            parent: null,
            role,
            account?.DisplayName ?? grant.AccountId
        ) with
        {
            KeyPolicy = record.Policy,
            IsExpiringKey = true,
            KeyOwner = record.PrincipalId,
            Usage = usage,
            SourceKey = SourceKey.Create(record.AccessKey, secret, record.CreatedAt),
        };
        Reserve(record.RoleSession + record.Policy, role);
        AddToCache(
            _credentialCache,
            MaxCachedCredentials,
            record.AccessKey,
            new CachedCredential(record, role, credential, grant)
        );
        return credential;
    }

    private static Credential CredentialOf(
        SessionGrant grant,
        Credential? parent,
        IdentityRecord? principal,
        string displayName
    )
    {
        var session = grant.Session;
        var number = AccountNumber.Of(grant.AccountId);
        var userName = grant.PrincipalKind == IdentityKind.User ? grant.Principal : null;
        var issuerArn =
            principal is null || session.Kind is SessionKind.Own or SessionKind.Directory
                ? null
                : IdentityArn.Of(principal);
        return new Credential(grant.AccessKey, grant.Secret, grant.AccountId, displayName, IsRoot: false, Active: true)
        {
            HasFullAccountAccess =
                grant.PrincipalKind == IdentityKind.AccountRoot
                && session.Policies is null
                && parent?.KeyPolicy is null,
            IsRootSession = parent is { IsRoot: true } && session is { Kind: SessionKind.Own, Policies: null },
            KeyPolicy = parent?.KeyPolicy,
            AccountNumber = number,
            Arn = session.Kind switch
            {
                SessionKind.Role => IdentityArn.ForSession(number, grant.Principal, session.Name),
                SessionKind.Federated => IdentityArn.ForFederatedUser(number, session.Name),
                _ => principal is null ? IdentityArn.ForRoot(number) : IdentityArn.Of(principal),
            },
            PrincipalId = session.Kind switch
            {
                SessionKind.Role => $"{grant.PrincipalId}:{session.Name}",
                SessionKind.Federated => $"{number}:{session.Name}",
                _ => principal?.Id,
            },
            User = userName,
            IdentityId = principal?.Id,
            IssuerArn = issuerArn,
            Tags =
            [
                .. session.Tags,
                .. (principal?.Tags ?? []).Where(tag =>
                    !session.Tags.Any(sessionTag => sessionTag.Key.Equals(tag.Key, StringComparison.OrdinalIgnoreCase))
                ),
            ],
            Session = session,
            SourceKey = parent?.SourceKey,
            Usage = parent?.Usage,
            HasDefaultSecret = parent is { HasDefaultSecret: true },
        };
    }

    // Builds the user's ARN from the access key record alone. This is needed during an upgrade, when the user record may not exist yet.
    private static string? GetFallbackArn(CredentialRecord record) =>
        record.IsAccountRoot
            ? null
            : IdentityArn.Of(AccountNumber.Of(record.AccountId), IdentityKind.User, "/", record.PrincipalId);

    private void Reserve(string? keyPolicy, IdentityRecord? identity)
    {
        var size = RecordSizes.Of(keyPolicy) + (identity is null ? 0 : RecordSizes.Of(identity));
        if (Interlocked.Add(ref _addedBytes, size) > MaxCachedBytes)
        {
            Interlocked.Exchange(ref _addedBytes, size);
            _credentialCache.Clear();
            _sessionCache.Clear();
        }
    }

    private static void AddToCache<T>(ConcurrentDictionary<string, T> cache, int limit, string key, T value)
    {
        if (cache.Count >= limit)
        {
            cache.Clear();
        }

        cache[key] = value;
    }

    private static bool IsSame(CredentialRecord cached, CredentialRecord record) =>
        ReferenceEquals(cached, record)
        || (
            cached.WrappedSecret.Span.SequenceEqual(record.WrappedSecret.Span)
            && cached with { WrappedSecret = default } == record with { WrappedSecret = default }
        );

    private static bool IsSame(IdentityRecord? cached, IdentityRecord? record) =>
        ReferenceEquals(cached, record)
        || (
            cached is not null
            && record is not null
            && cached.Tags == record.Tags
            && (cached.Id, cached.Path, cached.Name, cached.IsDisabled)
                == (record.Id, record.Path, record.Name, record.IsDisabled)
        );

    private sealed record CachedCredential(
        CredentialRecord Record,
        IdentityRecord? User,
        Credential Credential,
        SessionGrant? Grant = null
    );

    private sealed record CachedSession(SessionGrant Grant, IdentityRecord? Principal, Credential Credential);
}

/// <summary>The well-known root secret that the <c>server</c> command uses if no keys are configured. The value is null in all other cases.</summary>
internal sealed record FallbackRootSecret(string? Value);
