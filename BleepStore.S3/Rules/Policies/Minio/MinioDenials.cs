using System.Collections.Immutable;

namespace BleepStore.S3.Rules.Policies.Minio;

/// <summary>
/// The rules for a bucket policy's Deny of an action that only MinIO has. Only a translated policy can name such an action. Its <c>Id</c> says
/// that it has AWS's meaning, so that a client can edit and save it without a second translation.
/// </summary>
internal static class MinioDenials
{
    public const string PolicyId = "TranslatedFromMinIO";

    public static readonly ImmutableArray<string> Actions =
    [
        "s3:ForceDeleteBucket",
        "s3:ListenBucketNotification",
        "s3:ListenNotification",
    ];

    /// <summary>Returns true if a pattern matches one of <see cref="Actions"/>, and none of AWS's.</summary>
    public static bool IsMinioOnly(PolicyPattern action) =>
        Actions.Any(action.MatchesName) && S3Actions.TargetsOf(action) is null;

    /// <summary>Rejects such an action anywhere but in a Deny of a translated policy.</summary>
    /// <exception cref="PolicyException">The policy is invalid, as on AWS.</exception>
    public static void Check(PolicyDocument policy)
    {
        foreach (var (index, statement) in policy.Statements.Index())
        {
            var isPermitted =
                policy.Id == PolicyId && statement is { Effect: PolicyEffect.Deny, Actions.IsNegated: false };
            if (!isPermitted && statement.Actions.Patterns.FirstOrDefault(IsMinioOnly) is { } action)
            {
                throw new PolicyException("Policy has invalid action")
                {
                    Place = new PolicyPlace(index, action.Source),
                };
            }
        }
    }
}
