using System.Collections.Immutable;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>The identity that sent a verified request.</summary>
internal abstract record Caller
{
    private Caller() { }

    /// <summary>A caller with no credentials.</summary>
    public sealed record Anonymous : Caller
    {
        public static readonly Anonymous Instance = new();

        private Anonymous() { }
    }

    /// <summary>A caller with a valid signature.</summary>
    /// <param name="AccountId">The caller's account, which owns the resources that the caller creates.</param>
    /// <param name="DisplayName">The account's display name.</param>
    /// <param name="AccessKey">The access key that signed the request.</param>
    /// <param name="IsRoot">True for the server's configured root credentials.</param>
    public sealed record Account(string AccountId, string DisplayName, string AccessKey, bool IsRoot) : Caller
    {
        /// <summary>
        /// True if the caller has full access to its account. False if the caller has only the permissions that policies grant.
        /// </summary>
        public bool HasFullAccountAccess { get; init; } = true;

        /// <summary>The 12-digit account number used in ARNs.</summary>
        public string AccountNumber
        {
            get => field ?? Authentication.Identities.AccountNumber.Of(AccountId);
            init;
        }

        /// <summary>The ARN of the account root, user or session.</summary>
        public string Arn
        {
            get => field ?? IdentityArn.ForRoot(AccountNumber);
            init;
        }

        /// <summary>
        /// The principal's unique ID: the account number for an account root, <c>AIDA…</c> for a user, or <c>AROA…:session</c> for a role
        /// session.
        /// </summary>
        public string PrincipalId
        {
            get => field ?? AccountNumber;
            init;
        }

        /// <summary>The user name, or null for account roots and role sessions.</summary>
        public string? User { get; init; }

        /// <summary>
        /// For a role session, the role's ARN. For a federated session, the ARN of the user who created it. Policies that name this ARN
        /// also apply to the session.
        /// </summary>
        public string? IssuerArn { get; init; }

        /// <summary>The unique ID of the user or role that the caller acts as, or null for an account root.</summary>
        public string? IdentityId { get; init; }

        /// <summary>The session, or null for long-term credentials.</summary>
        public CallerSession? Session { get; init; }

        /// <summary>True for temporary credentials that the server's root credentials have requested for themselves, without a session policy.</summary>
        public bool IsRootSession { get; init; }

        /// <summary>
        /// The long-term access key that signed the request. For temporary credentials, this is the key that created the session. Null for
        /// web identity sessions.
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

        /// <summary>Values for <c>aws:PrincipalTag</c>. Session tags override user or role tags.</summary>
        public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

        /// <summary>
        /// Returns true if the caller signed with an expiring access key that belongs to <paramref name="user"/>. Such a caller must not
        /// create or edit that user's keys. Otherwise, the caller could keep access after the expiring key stops working.
        /// </summary>
        /// <param name="user">A user in the caller's account, or null for the account root.</param>
        public bool IsExpiringKeyOf(string? user) =>
            IsExpiringKey && string.Equals(User, user, StringComparison.OrdinalIgnoreCase);

        // Compare only the identifying fields; the others are derived from them.
        public bool Equals(Account? other) =>
            other is not null
            && (AccountId, DisplayName, AccessKey, IsRoot, HasFullAccountAccess, Session)
                == (
                    other.AccountId,
                    other.DisplayName,
                    other.AccessKey,
                    other.IsRoot,
                    other.HasFullAccountAccess,
                    other.Session
                );

        public override int GetHashCode() => HashCode.Combine(AccountId, AccessKey);
    }
}
