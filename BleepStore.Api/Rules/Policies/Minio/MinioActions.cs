using System.Collections.Frozen;

namespace BleepStore.Api.Rules.Policies.Minio;

/// <summary>
/// Translates a MinIO statement's actions into the AWS actions that cover the same requests. The tables record the observed behavior of a MinIO server.
/// </summary>
internal sealed class MinioActions
{
    private const string PutBucketPolicy = "s3:PutBucketPolicy";

    /// <summary>Maps an AWS action to the action that MinIO checks for the same request, where the two differ.</summary>
    private static readonly FrozenDictionary<string, string> AuthorizedBy = new Dictionary<string, string>(StringComparer.Ordinal)
    {
        ["s3:GetObjectVersion"] = "s3:GetObject",
        ["s3:DeleteObjectVersion"] = "s3:DeleteObject",
        ["s3:GetObjectVersionTagging"] = "s3:GetObjectTagging",
        ["s3:PutObjectVersionTagging"] = "s3:PutObjectTagging",
        ["s3:DeleteObjectVersionTagging"] = "s3:DeleteObjectTagging",
        ["s3:ListBucketVersions"] = "s3:ListBucket",
        ["s3:GetBucketAcl"] = "s3:GetBucketPolicy",
        ["s3:GetBucketLogging"] = "s3:GetBucketPolicy",
        ["s3:GetBucketWebsite"] = "s3:GetBucketPolicy",
        ["s3:GetBucketRequestPayment"] = "s3:GetBucketPolicy",
        ["s3:GetAccelerateConfiguration"] = "s3:GetBucketPolicy",
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>
    /// Actions that can expose data and that MinIO does not have. On MinIO, exposing data requires s3:PutBucketPolicy. A translated
    /// statement therefore allows these actions only if it also allows s3:PutBucketPolicy.
    /// </summary>
    private static readonly FrozenSet<string> Sharing = FrozenSet.ToFrozenSet(
    [
        "s3:PutObjectAcl", "s3:PutObjectVersionAcl", "s3:PutBucketAcl", "s3:PutBucketOwnershipControls", "s3:PutBucketPublicAccessBlock", "s3:PutBucketWebsite",
        "s3:DeleteBucketWebsite", "s3:PutBucketLogging",
    ], StringComparer.Ordinal);

    /// <summary>Actions that are valid in identity policies but not in bucket policies.</summary>
    private static readonly string[] IdentityOnly = ["s3:ListAllMyBuckets", "s3:ListenBucketNotification", "s3:ListenNotification"];

    /// <summary>MinIO actions that need no AWS action of their own.</summary>
    private static readonly string[] WithoutEffect =
        ["s3:HeadBucket", "s3:ForceDeleteBucket", "s3:DeleteBucketCors", "s3:ResetBucketReplicationState", "s3:PutObjectFanOut", .. IdentityOnly];

    private readonly Dictionary<string, ActionTarget> _candidates;
    private readonly HashSet<string> _covered;
    private readonly PolicyPattern[] _patterns;

    public MinioActions(MinioStatement statement, MinioResources resources, bool isBucketPolicy)
    {
        _patterns = statement.IsNotAction ? [] : [.. statement.Actions.Where(IsS3).Select(action => Compile(action == "*" ? "s3:*" : action))];
        _candidates = S3Actions.All.Where(pair => pair.Value != ActionTarget.None)
            .Concat(IdentityOnly.Where(_ => !isBucketPolicy).Select(action => KeyValuePair.Create(action, ActionTarget.Bucket)))
            .Where(pair => resources.Targets.HasFlag(pair.Value))
            .ToDictionary(StringComparer.Ordinal);
        _covered = _candidates.Keys
            .Where(action => statement.IsDeny ? IsDenied(statement, action, _candidates[action]) : IsAllowed(statement, action, resources, isBucketPolicy))
            .ToHashSet(StringComparer.Ordinal);
        var listed = _candidates.Keys.Where(action => statement.IsNotAction ? statement.Matches(action) : _patterns.Any(pattern => Matches(pattern, action))).ToArray();
        Added = [.. _covered.Except(listed, StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        Withheld = [.. listed.Except(_covered, StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        Unknown = [.. _patterns.Where(pattern => !S3Actions.All.Keys.Concat(WithoutEffect).Any(action => Matches(pattern, action))).Select(pattern => pattern.Source)];
    }

    /// <summary>Actions that the statement covers only on MinIO.</summary>
    public IReadOnlyList<string> Added { get; }

    /// <summary>Actions that the statement would cover only on AWS.</summary>
    public IReadOnlyList<string> Withheld { get; }

    /// <summary>Patterns that match no known action.</summary>
    public IReadOnlyList<string> Unknown { get; }

    public static bool IsS3(string action) => action == "*" || action.StartsWith("s3:", StringComparison.OrdinalIgnoreCase);

    public static PolicyPattern Compile(string action) => PolicyPattern.Compile(action, withVariables: false, withWildcards: true, ignoreCase: true);

    /// <summary>
    /// Lists the actions that the statement covers for the given resource types. The list keeps a pattern from the statement, such as
    /// <c>s3:Get*</c>, if all actions that match the pattern belong in the list. The remaining actions are listed by name.
    /// </summary>
    public List<string> Render(ActionTarget targets)
    {
        var remaining = _covered.Where(action => targets.HasFlag(_candidates[action])).ToHashSet(StringComparer.Ordinal);
        var rendered = new List<string>();
        foreach (var pattern in _patterns)
        {
            var matched = _candidates.Keys.Where(action => Matches(pattern, action)).ToArray();
            if (matched.All(action => _covered.Contains(action) && targets.HasFlag(_candidates[action])) && remaining.Overlaps(matched))
            {
                rendered.Add(pattern.Source);
                remaining.ExceptWith(matched);
            }
        }

        rendered.AddRange(remaining.Order(StringComparer.Ordinal));
        return rendered;
    }

    private static bool IsDenied(MinioStatement statement, string action, ActionTarget target)
    {
        if (AuthorizedBy.TryGetValue(action, out var other))
        {
            // A Deny statement can use NotAction to exempt an action such as s3:GetObject or s3:ListBucket. The version-specific form of
            // that action is then exempt too. The exception is s3:DeleteObjectVersion, because MinIO checks separately whether that action
            // is denied.
            return statement.Matches(other) || (statement.Matches(action) && (!statement.IsNotAction || action == "s3:DeleteObjectVersion"));
        }

        return statement.Matches(action)
            || (target == ActionTarget.Bucket && Sharing.Contains(action) && statement.Matches(PutBucketPolicy))
            || (action == "s3:PutBucketCORS" && statement.Matches("s3:DeleteBucketCors"));
    }

    private static bool IsAllowed(MinioStatement statement, string action, MinioResources resources, bool isBucketPolicy)
    {
        if (AuthorizedBy.TryGetValue(action, out var other))
        {
            // A bucket policy can be public. It therefore grants a version-specific action, such as s3:GetObjectVersion, only if the
            // statement lists that action or a pattern that matches it.
            var isListed = statement.Matches(action);
            return (isListed && action == "s3:ListBucketVersions") || (statement.Matches(other) && (isListed || !isBucketPolicy));
        }

        return statement.Matches(action)
            && (!Sharing.Contains(action) || (statement.Matches(PutBucketPolicy) && (resources.CoversWholeBuckets || S3Actions.All[action] == ActionTarget.Bucket)));
    }

    private static bool Matches(PolicyPattern pattern, string action) => pattern.Matches(action, NoConditionKeys.Instance);
}
