using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Rules.Copies;

/// <summary>What lets everyone perform an action.</summary>
[Flags]
internal enum PublicThrough
{
    None = 0,
    Policy = 1,

    /// <summary>A grant to all users.</summary>
    Acl = 2,

    /// <summary>A grant to all authenticated users, which keeps anonymous clients out.</summary>
    AuthenticatedAcl = 4,
}

/// <summary>
/// Predicts what the public can do in a bucket. The caller is anonymous, uses HTTPS from an unknown address, and meets every condition of a
/// public statement that a request can meet, such as a referrer. Thread-safe.
/// </summary>
internal sealed class PublicAccess
{
    private const string TagKey = "s3:existingobjecttag/";

    private static readonly string[] ListActions = ["s3:ListBucket", "s3:ListBucketVersions"];
    private static readonly string[] WriteActions = ["s3:PutObject", "s3:DeleteObject", "s3:DeleteObjectVersion"];

    private readonly Dictionary<string, string> _values;
    private readonly BucketRecord _bucket;
    private readonly PolicyDocument _policy;
    private readonly bool _honorsAcls;
    private readonly bool _areAclsDisabled;
    private readonly bool _rejectsAnonymous;

    /// <summary>Compiles a bucket's rules.</summary>
    /// <param name="accountId">The account that conditions see as the bucket's owner.</param>
    public PublicAccess(AccessScope scope, string accountId, DateTimeOffset now)
        : this(scope, accountId, now, Assume) { }

    private PublicAccess(
        AccessScope scope,
        string accountId,
        DateTimeOffset now,
        Func<PolicyStatement, PolicyStatement?> adapt
    )
    {
        var access = scope.Access;
        var statements = (access.Policy?.Statements ?? []).Where(statement =>
            statement.Effect == PolicyEffect.Deny || (!access.Block.RestrictPublicBuckets && IsPublic(statement))
        );
        _bucket = scope.Bucket;
        _policy = new PolicyDocument(Id: null, [.. statements.Select(adapt).OfType<PolicyStatement>()]);
        _values = ListValues(scope.Bucket, AccountNumber.Of(accountId), now);
        _honorsAcls = scope.HonorsPublicAcls;
        _areAclsDisabled = access.AreAclsDisabled;
        _rejectsAnonymous = RequestPayment.Document.Find(_bucket)?.Payer == RequestPayment.Requester;
    }

    /// <summary>The keys or key prefixes that public statements name, up to their first wildcard.</summary>
    public IEnumerable<string> PublicPrefixes =>
        _policy
            .Statements.Where(statement => statement.Effect == PolicyEffect.Allow)
            .SelectMany(statement =>
                statement.Resources is { IsNegated: false } resources
                    ? resources.Patterns.Select(pattern => pattern.Source.Split('*', '?', '$')[0])
                    : [""]
            )
            .Select(literal => literal.Split('/', 2).ElementAtOrDefault(1) ?? "")
            .Distinct(StringComparer.Ordinal);

    /// <summary>Predicts only what every anonymous request can do, whatever its address and headers are.</summary>
    public static PublicAccess Unconditional(AccessScope scope, bool usesTls, DateTimeOffset now)
    {
        return new PublicAccess(scope, scope.Bucket.OwnerId, now, Adapt);

        PolicyStatement? Adapt(PolicyStatement statement)
        {
            var known = statement with { Conditions = [.. statement.Conditions.Where(IsKnown)] };
            var isKept = statement.Effect == PolicyEffect.Deny || statement.Conditions.All(IsKnown);
            return isKept ? known : null;
        }

        bool IsKnown(PolicyCondition condition) =>
            IsBeyondCaller(condition)
            || condition.Key.StartsWith("aws:principal", StringComparison.Ordinal)
            || (usesTls && condition.Key is "aws:securetransport" or "s3:tlsversion");
    }

    /// <summary>Returns true if a statement alone would make a bucket policy public.</summary>
    public static bool IsPublic(PolicyStatement statement) =>
        PublicPolicy.IsPublic(new PolicyDocument(Id: null, [statement]));

    /// <summary>Returns whether a listing can show a key to everyone.</summary>
    public bool CanList(string key)
    {
        string[] prefixes = ["", key[..(key.LastIndexOf('/') + 1)], key];
        var decisions = ListActions.SelectMany(
            _ => prefixes,
            (action, prefix) => Evaluate(action, key: null, [], prefix)
        );
        return IsOpen(decisions, AclPermission.Read);
    }

    /// <summary>Returns what lets everyone list the whole bucket.</summary>
    public PublicThrough FindListing() =>
        Combine(
            Evaluate("s3:ListBucket", key: null, [], prefix: ""),
            isGrantable: true,
            FindGrants(_bucket.Acl, AclPermission.Read)
        );

    /// <summary>Returns whether everyone can overwrite or delete an object.</summary>
    public bool CanChange(string key) =>
        IsOpen(WriteActions.Select(action => Evaluate(action, key, [])), AclPermission.Write);

    /// <summary>Returns what lets everyone read a version.</summary>
    public PublicThrough Find(ObjectRecord version, bool isCurrent)
    {
        // A bucket policy cannot grant an object that another account owns.
        var isGrantable = _areAclsDisabled || version.Acl.OwnerId == _bucket.OwnerId;
        var grants = FindGrants(version.Acl, AclPermission.Read);
        var byId = Combine(Evaluate("s3:GetObjectVersion", version.Key, version.Tags), isGrantable, grants);
        var byKey = Combine(Evaluate("s3:GetObject", version.Key, version.Tags), isGrantable, grants);
        var isVersioned = _bucket.Versioning != VersioningState.Unversioned;
        return (isCurrent ? byKey : PublicThrough.None) | (isVersioned || !isCurrent ? byId : PublicThrough.None);
    }

    private static PolicyStatement Assume(PolicyStatement statement) =>
        statement.Effect == PolicyEffect.Deny
            ? statement
            : statement with
            {
                Conditions = [.. statement.Conditions.Where(IsBeyondCaller)],
            };

    private static Dictionary<string, string> ListValues(BucketRecord bucket, string account, DateTimeOffset now)
    {
        var values = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase)
        {
            ["aws:principaltype"] = "Anonymous",
            ["aws:userid"] = "anonymous",
            ["aws:securetransport"] = "true",
            ["s3:tlsversion"] = "1.3",
            ["aws:resourceaccount"] = account,
            ["s3:resourceaccount"] = account,
            ["aws:currenttime"] = now.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z",
            ["aws:epochtime"] = now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
        };
        foreach (var (name, value) in BucketTagging.Document.Find(bucket)?.Tags ?? [])
        {
            values["aws:resourcetag/" + name] = value;
            values["s3:buckettag/" + name] = value;
        }

        return values;
    }

    private static bool IsBeyondCaller(PolicyCondition condition) =>
        condition.Key.Split('/')[0]
            is "aws:principaltype"
                or "aws:principaltag"
                or "aws:username"
                or "aws:userid"
                or "aws:currenttime"
                or "aws:epochtime"
                or "aws:resourceaccount"
                or "aws:resourcetag"
                or "s3:resourceaccount"
                or "s3:buckettag"
                or "s3:existingobjecttag"
                or "s3:prefix";

    private PublicThrough FindGrants(AccessControlList acl, AclPermission permission)
    {
        if (!_honorsAcls)
        {
            return PublicThrough.None;
        }

        if (HasGrant(AclRules.AllUsers))
        {
            return PublicThrough.Acl;
        }

        return HasGrant(AclRules.AuthenticatedUsers) ? PublicThrough.AuthenticatedAcl : PublicThrough.None;

        bool HasGrant(string group) =>
            acl.Grants.Contains(new AclGrant(GranteeKind.Group, group, permission))
            || acl.Grants.Contains(new AclGrant(GranteeKind.Group, group, AclPermission.FullControl));
    }

    private bool IsOpen(IEnumerable<PolicyDecision> decisions, AclPermission permission)
    {
        var grants = FindGrants(_bucket.Acl, permission);
        return decisions.Any(decision => Combine(decision, isGrantable: true, grants) != PublicThrough.None);
    }

    private PublicThrough Combine(PolicyDecision decision, bool isGrantable, PublicThrough grants)
    {
        if (_rejectsAnonymous || decision == PolicyDecision.Deny)
        {
            return PublicThrough.None;
        }

        return decision == PolicyDecision.Allow && isGrantable ? grants | PublicThrough.Policy : grants;
    }

    private PolicyDecision Evaluate(
        string action,
        string? key,
        ImmutableArray<KeyValuePair<string, string>> tags,
        string? prefix = null
    ) =>
        _policy.Statements.IsEmpty
            ? PolicyDecision.None
            : _policy.Evaluate(
                new PolicyRequest(
                    action,
                    BucketPolicyRules.Arn(_bucket.Name, key),
                    PolicyCaller.Anonymous,
                    new AnonymousKeys(_values, tags, prefix)
                )
            );

    private sealed class AnonymousKeys(
        Dictionary<string, string> values,
        ImmutableArray<KeyValuePair<string, string>> tags,
        string? prefix
    ) : IConditionKeys
    {
        public ImmutableArray<string> Find(string key) =>
            key switch
            {
                "s3:prefix" when prefix is not null => [prefix],
                _ when values.TryGetValue(key, out var value) => [value],
                _ when key.StartsWith(TagKey, StringComparison.Ordinal) => ConditionKeyResolver.ValuesOf(
                    tags,
                    key[TagKey.Length..]
                ),
                _ => [],
            };
    }
}
