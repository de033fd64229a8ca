using System.Collections.Immutable;
using System.Text;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>An access key with its decrypted secret. <see cref="ToString"/> omits the secret.</summary>
/// <param name="AccountId">The account that the key belongs to.</param>
/// <param name="DisplayName">The account's display name.</param>
/// <param name="IsRoot">True for the server's configured root credentials.</param>
/// <param name="Active">False for a disabled key, which is rejected with the same error as an unknown key.</param>
internal sealed record Credential(
    string AccessKey,
    string Secret,
    string AccountId,
    string DisplayName,
    bool IsRoot,
    bool Active
)
{
    private const int MaxRememberedHostLength = 256;

    private static readonly TimeSpan UseInterval = TimeSpan.FromSeconds(1);

    /// <summary>Whether the key has full access to its account.</summary>
    public bool HasFullAccountAccess { get; init; } = true;

    /// <summary>The account number, or null to derive it from the account ID.</summary>
    public string? AccountNumber { get; init; }

    /// <summary>The caller's ARN; null for the account's root.</summary>
    public string? Arn { get; init; }

    /// <summary>The value of <c>aws:userid</c>, such as <c>AIDA…</c> or <c>AROA…:session</c>. Null for an account root.</summary>
    public string? PrincipalId { get; init; }

    /// <summary>The user name, or null for account roots and role sessions.</summary>
    public string? User { get; init; }

    /// <summary>For a role session, the role's ARN. For a federated session, the ARN of the user who created it. Otherwise, null.</summary>
    public string? IssuerArn { get; init; }

    /// <summary>The unique ID of the user or role that the caller acts as, or null for an account root.</summary>
    public string? IdentityId { get; init; }

    /// <summary>Tags of the user or role, and of the session.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    /// <summary>The session, or null for a long-term key.</summary>
    public CallerSession? Session { get; init; }

    /// <inheritdoc cref="Signatures.Caller.Account.IsRootSession"/>
    public bool IsRootSession { get; init; }

    /// <summary>
    /// The long-term access key: either this key itself or, for temporary credentials, the key that created the session. Null for web
    /// identity sessions.
    /// </summary>
    public SourceKey? SourceKey { get; init; }

    /// <summary>
    /// The policy attached to the long-term key, or null if there is none. A request must be allowed by this policy in addition to the other policies.
    /// </summary>
    public string? KeyPolicy { get; init; }

    /// <summary>True for a long-term key that has an expiration.</summary>
    public bool IsExpiringKey { get; init; }

    /// <summary>For the key of an OpenID Connect user, the IAM user that has the key. Its Deny statements apply, and its grants do not.</summary>
    public string? KeyOwner { get; init; }

    /// <summary>True if the secret of <see cref="SourceKey"/> is a well-known default.</summary>
    public bool HasDefaultSecret { get; init; }

    /// <summary>The caller that this credential authenticates.</summary>
    public Caller.Account Caller =>
        field ??= new Caller.Account(AccountId, DisplayName, AccessKey, IsRoot)
        {
            HasFullAccountAccess = HasFullAccountAccess,
            AccountNumber = AccountNumber!,
            Arn = Arn!,
            PrincipalId = PrincipalId!,
            User = User,
            IssuerArn = IssuerArn,
            IdentityId = IdentityId,
            Tags = Tags,
            Session = Session,
            IsRootSession = IsRootSession,
            SourceKey = SourceKey,
            KeyPolicy = KeyPolicy,
            IsExpiringKey = IsExpiringKey,
            KeyOwner = KeyOwner,
        };

    /// <summary>Receives the uses of the <see cref="SourceKey"/>, or null if they are not tracked.</summary>
    public KeyUsage? Usage { get; init; }

    /// <summary>A recent valid request on this server, or null. It is forgotten when the key changes or leaves the cache.</summary>
    public KeyUse? LastUse { get; private set; }

    /// <summary>Remembers a valid request. Thread-safe. It writes about once per second, so that concurrent requests only read.</summary>
    public void RecordUse(IncomingRequest request, DateTimeOffset now)
    {
        if (LastUse is { } last && now - last.Time < UseInterval)
        {
            return;
        }

        Usage?.Record(SourceKey!.AccessKey, now);
        if (request.Host.Length <= MaxRememberedHostLength)
        {
            LastUse = new KeyUse(now, request.Host, request.RemoteAddress);
        }
    }

    public override string ToString() =>
        new StringBuilder("Credential { AccessKey = ")
            .Append(AccessKey)
            .Append(", Active = ")
            .Append(Active)
            .Append(" }")
            .ToString();
}

/// <summary>Looks up credentials for each signed request. Implementations must be thread-safe and must reflect key changes on the next call.</summary>
internal interface ICredentialLookup
{
    /// <summary>Returns the credential for an access key, or null if it does not exist.</summary>
    ValueTask<Credential?> FindAsync(string accessKey, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the credential that a session token contains. Returns null if the session's principal is no longer valid, or if the access
    /// key that created the session is no longer valid.
    /// </summary>
    /// <exception cref="S3Exception">InvalidToken if the token belongs to another store or access key. ExpiredToken if it has expired.</exception>
    ValueTask<Credential?> FindSessionAsync(string accessKey, string token, CancellationToken cancellationToken) =>
        throw new S3Exception(S3Errors.InvalidToken);

    /// <summary>Explains to operators why a credential was not found or is not active. Returns null if the reason is unknown.</summary>
    /// <param name="token">The session token, or null for a long-term key.</param>
    ValueTask<string?> FindRejectionCauseAsync(string accessKey, string? token, CancellationToken cancellationToken) =>
        ValueTask.FromResult<string?>(null);
}
