using System.Collections.Immutable;
using System.Globalization;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Authentication.Signatures;
using static BleepStore.S3.Rules.Policies.KeyOrigin;

namespace BleepStore.S3.Rules.Policies;

/// <summary>The rows of <see cref="ConditionKeys"/> that every API supplies, each with the code that reads its value.</summary>
internal static class GlobalKeys
{
    public const string LoggingService = "logging.s3.amazonaws.com";

    private const string AnonymousId = "anonymous";

    public static ImmutableArray<ConditionKey> Rows { get; } =
    [
        // The request: https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_condition-keys.html
        Global("aws:CurrentTime", Request, "The server's time", keys => Format(keys.Now)),
        Global("aws:EpochTime", Request, "The server's time in seconds", keys =>
            keys.Now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture)
        ),
        Global("aws:Referer", Request, "The `Referer` header", keys => keys.Request?.Header("Referer")),
        Global("aws:UserAgent", Request, "The `User-Agent` header", keys => keys.Request?.Header("User-Agent")),
        Global("aws:SecureTransport", Request, "Whether the client uses HTTPS", keys =>
            Format(keys.Request?.IsTls ?? true)
        ),
        Global("aws:SourceIp", Request, "The client's address", keys => keys.Request?.RemoteAddress?.ToString()) with
        {
            Limit = PublicLimit.Network,
        },
        Global("aws:RequestedRegion", Store, "`server.region`", keys => keys.Region.Name),
        Global("aws:ViaAWSService", Store, "`false`", _ => "false"),
        Global("aws:ViaAWSMCPService", Store, "`false`", _ => "false"),
        // The caller.
        Global(
            "aws:PrincipalAccount",
            Store,
            "The caller's account number, or that of a token's provider",
            FindPrincipalAccount
        ) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Global("aws:PrincipalArn", Store, "The caller's ARN. For a role session, the role's ARN", keys =>
            keys.Account?.Session?.RoleArn ?? keys.Account?.Arn
        ) with
        {
            Limit = PublicLimit.FixedAccount,
        },
        Global(
            "aws:PrincipalType",
            Store,
            "`Account`, `User`, `AssumedRole`, `FederatedUser` or `Anonymous`",
            FindPrincipalType
        ),
        new("aws:PrincipalTag/", KeyScope.Global, Store, "A tag of the session, user or role")
        {
            Read = (keys, tag) => ConditionKeyResolver.ValuesOf(keys.Account?.Tags ?? [], tag),
        },
        Global("aws:userid", Store, "The caller's unique ID, or `anonymous`", FindUserId) with
        {
            Limit = PublicLimit.FixedPrincipal,
            AnonymousValue = AnonymousId,
        },
        Global("aws:username", Store, "The user's name", keys => keys.Account?.User),
        Global("aws:FederatedProvider", Store, "The ARN of the OpenID Connect provider", keys =>
            keys.Identity?.Provider
        ),
        Global("aws:MultiFactorAuthPresent", Store, "`false` for temporary credentials", FindMfaPresence),
        Global("aws:RoleSessionName", Store, "The name of a role session", FindRoleSessionName),
        Global("aws:SourceIdentity", Store, "The session's source identity", keys =>
            keys.Account?.Session?.SourceIdentity
        ),
        Global("aws:TokenIssueTime", Store, "When the session began", FindIssueTime),
        // The delivery of access logs, which is the only service principal.
        Global("aws:PrincipalIsAWSService", Store, "`true` only for the delivery of access logs", keys =>
            Format(keys.LoggedBucket is not null)
        ),
        Global(
            "aws:PrincipalServiceName",
            Store,
            "`logging.s3.amazonaws.com` for the delivery of access logs",
            FindService
        ),
        Global(
            "aws:PrincipalServiceNamesList",
            Store,
            "`logging.s3.amazonaws.com` for the delivery of access logs",
            FindService
        ),
        Global(
            "aws:SourceAccount",
            Store,
            "The account of the bucket whose access log is delivered",
            FindSourceAccount
        ) with
        {
            Limit = PublicLimit.FixedValue,
        },
        Global("aws:SourceArn", Store, "The ARN of the bucket whose access log is delivered", FindSourceArn) with
        {
            Limit = PublicLimit.FixedArn,
        },
        // The resource.
        Global(
            "aws:ResourceAccount",
            Store,
            "The account that owns the resource. Without a resource, the caller's account",
            keys => keys.ResourceAccount
        ),
        new("aws:ResourceTag/", KeyScope.Global, Store, "A tag of the bucket, user, role, managed policy or provider")
        {
            Read = (keys, tag) => ConditionKeyResolver.ValuesOf(keys.ResourceTags, tag),
        },
    ];

    private static ConditionKey Global(
        string name,
        KeyOrigin origin,
        string description,
        Func<ConditionKeyResolver, string?> read
    ) => new(name, KeyScope.Global, origin, description) { Read = (keys, _) => ConditionKeyResolver.Of(read(keys)) };

    // AWS gives anonymous callers the value "anonymous". Stored policies recognize them by the absence of this key, so it stays absent.
    private static string? FindPrincipalAccount(ConditionKeyResolver keys) =>
        keys.Account?.AccountNumber
        ?? (keys.Identity is { } token ? OidcNames.TryParseArn(token.Provider)?.Account : null);

    private static string? FindPrincipalType(ConditionKeyResolver keys) =>
        keys.Sender switch
        {
            Caller.Account { Session.Kind: SessionKind.Role } => "AssumedRole",
            Caller.Account { Session.Kind: SessionKind.Federated } => "FederatedUser",
            Caller.Account { HasFullAccountAccess: true } => "Account",
            Caller.Account => "User",
            Caller.Anonymous => "Anonymous",
            _ => null,
        };

    private static string? FindUserId(ConditionKeyResolver keys) =>
        keys.Sender is Caller.Anonymous ? AnonymousId : keys.Account?.PrincipalId;

    private static string? FindMfaPresence(ConditionKeyResolver keys) => keys.Account?.Session is null ? null : "false";

    private static string? FindRoleSessionName(ConditionKeyResolver keys) =>
        keys.Account?.Session is { Kind: SessionKind.Role } session ? session.Name : null;

    private static string? FindIssueTime(ConditionKeyResolver keys) =>
        keys.Account?.Session is { } session ? Format(session.IssuedAt) : null;

    private static string? FindService(ConditionKeyResolver keys) => keys.LoggedBucket is null ? null : LoggingService;

    private static string? FindSourceAccount(ConditionKeyResolver keys) =>
        keys.LoggedBucket is { } bucket ? AccountNumber.Of(bucket.OwnerId) : null;

    private static string? FindSourceArn(ConditionKeyResolver keys) =>
        keys.LoggedBucket is { } bucket ? BucketPolicyRules.Arn(bucket.Name, key: null) : null;

    private static string Format(bool value) => value ? "true" : "false";

    private static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
