using System.Text.Json.Nodes;

namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// Defines what a read or write key may do, for the CLI, the console and declarations (ADR 10). No key can delete a version, share an object
/// or change a lock.
/// </summary>
internal static class BucketKeyPolicy
{
    private static readonly Actions Reading = new(
        ["s3:HeadBucket", "s3:GetBucketLocation", "s3:GetBucketVersioning", "s3:GetBucketObjectLockConfiguration"],
        ["s3:ListBucket", "s3:ListBucketVersions"],
        [
            "s3:GetObject",
            "s3:GetObjectVersion",
            "s3:GetObjectAcl",
            "s3:GetObjectVersionAcl",
            "s3:GetObjectAttributes",
            "s3:GetObjectVersionAttributes",
            "s3:GetObjectRetention",
            "s3:GetObjectLegalHold",
            "s3:GetObjectTagging",
            "s3:GetObjectVersionTagging",
        ]
    );

    // rclone calls CreateBucket before it uploads. The tags of old versions stay read-only, because a lifecycle rule can delete by tag.
    private static readonly Actions Writing = new(
        [.. Reading.Bucket, "s3:CreateBucket"],
        [.. Reading.Listing, "s3:ListBucketMultipartUploads"],
        [
            .. Reading.Objects,
            "s3:PutObject",
            "s3:PutObjectTagging",
            "s3:DeleteObjectTagging",
            "s3:RestoreObject",
            "s3:DeleteObject",
            "s3:AbortMultipartUpload",
            "s3:ListMultipartUploadParts",
        ]
    );

    /// <summary>What an owner's key adds to a write key. Through a lifecycle rule, it can delete versions.</summary>
    private static readonly string[] Owning =
    [
        "s3:GetLifecycleConfiguration",
        "s3:PutLifecycleConfiguration",
        "s3:GetBucketCORS",
        "s3:PutBucketCORS",
        "s3:GetBucketTagging",
        "s3:PutBucketTagging",
    ];

    /// <summary>The canned ACLs that grant nothing to anyone but the owners of the object and its bucket.</summary>
    public static IReadOnlyList<string> PrivateAcls { get; } =
    ["private", "bucket-owner-read", "bucket-owner-full-control"];

    /// <summary>Returns the statements that grant access to buckets.</summary>
    /// <param name="prefix">The folder to which access is limited, with its wildcards escaped, or an empty string.</param>
    public static IEnumerable<JsonObject> CreateStatements(IEnumerable<string> buckets, bool writes, string prefix = "")
    {
        var actions = writes ? Writing : Reading;
        string[] arns = [.. buckets.Select(name => $"arn:aws:s3:::{name}")];
        string[] objects = [.. arns.Select(arn => $"{arn}/{prefix}*")];
        yield return Allow(actions.Bucket, arns);

        var listing = Allow(actions.Listing, arns);
        yield return prefix.Length == 0 ? listing : When(listing, "StringLike", "s3:prefix", prefix + "*");
        yield return Allow(actions.Objects, objects);
        if (writes)
        {
            yield return When(
                Allow(["s3:PutObjectAcl"], objects),
                "StringEquals",
                "s3:x-amz-acl",
                ToArray(PrivateAcls)
            );
        }
    }

    /// <summary>Returns the statement that makes a write key the owner of a bucket.</summary>
    public static JsonObject CreateOwnerStatement(string bucket) => Allow(Owning, [$"arn:aws:s3:::{bucket}"]);

    /// <summary>Returns the lists as JSON, from which the console builds its policies.</summary>
    public static string FormatLists() =>
        new JsonObject
        {
            ["read"] = Reading.ToJson(),
            ["write"] = Writing.ToJson(),
            ["owner"] = ToArray(Owning),
            ["privateAcls"] = ToArray(PrivateAcls),
        }.ToJsonString();

    private static JsonObject Allow(string[] actions, string[] resources) =>
        new()
        {
            ["Effect"] = "Allow",
            ["Action"] = ToArray(actions),
            ["Resource"] = resources is [var only] ? JsonValue.Create(only) : ToArray(resources),
        };

    private static JsonObject When(JsonObject statement, string comparison, string key, JsonNode value)
    {
        statement["Condition"] = new JsonObject { [comparison] = new JsonObject { [key] = value } };
        return statement;
    }

    private static JsonArray ToArray(IEnumerable<string> values) =>
        new([.. values.Select(value => JsonValue.Create(value))]);

    private sealed record Actions(string[] Bucket, string[] Listing, string[] Objects)
    {
        public JsonObject ToJson() =>
            new()
            {
                ["bucket"] = ToArray(Bucket),
                ["listing"] = ToArray(Listing),
                ["files"] = ToArray(Objects),
            };
    }
}
