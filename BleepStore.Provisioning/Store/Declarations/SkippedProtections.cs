using System.Text.Json.Nodes;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Stops a startup that would skip a bucket's declared protection (ADR 106). Skipping anything else leaves the bucket stricter than declared.
/// <c>config apply</c> reports every skipped setting in its exit code instead.
/// </summary>
internal static class SkippedProtections
{
    /// <summary>Records an error if a protection is declared for a bucket of another account, which gets only its quota.</summary>
    public static void RejectForeign(
        DeclarationScope scope,
        DeclaredBucket declared,
        BucketRecord bucket,
        DeclarationPlan plan
    )
    {
        if (scope.IsStartup && FindMissing(declared, bucket) is { } setting)
        {
            plan.Errors.Add(
                $"{scope.Describe($"{declared.Entry}.{setting}")}: cannot be applied, because bucket {bucket.Name} belongs to account {bucket.OwnerId}, "
                    + "not to the root account. Remove the setting, or declare the bucket under another name."
            );
        }
    }

    /// <summary>Records an error if a skipped policy has a Deny statement that the stored policy lacks.</summary>
    public static void RejectLostDenies(
        DeclarationScope scope,
        DeclaredBucket declared,
        string policy,
        string? stored,
        string obstacle,
        DeclarationPlan plan
    )
    {
        if (scope.IsStartup && LacksDeny(policy, stored))
        {
            plan.Errors.Add(
                $"{scope.Describe(declared.Entry + ".policy")}: the Deny statements for bucket {declared.Name} cannot be applied: {obstacle.TrimEnd('.')}. "
                    + "Remove the statement that causes this from the policy."
            );
        }
    }

    private static string? FindMissing(DeclaredBucket declared, BucketRecord bucket)
    {
        var documents = declared.Settings.Configurations;
        var policy = documents.GetValueOrDefault(BucketAccess.PolicyName);
        (string Setting, bool IsMissing)[] protections =
        [
            (
                "policy",
                policy is not null
                    && LacksDeny(policy, bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName))
            ),
            ("encryption", Differs(EncryptionConfiguration.Document.Name)),
            ("notifications", Differs(NotificationConfiguration.Document.Name)),
            ("public_access_block", Differs(PublicAccessBlock.Document.Name)),
            ("replication", declared.Replication is not null),
            ("object_lock", declared.Settings.ObjectLock == true && !bucket.ObjectLockEnabled),
        ];
        return Array.Find(protections, protection => protection.IsMissing).Setting;

        bool Differs(string name) =>
            documents.GetValueOrDefault(name) is { } document
            && document != bucket.Configurations.GetValueOrDefault(name);
    }

    private static bool LacksDeny(string policy, string? stored)
    {
        var kept = stored is null ? [] : ListDenies(stored);
        return ListDenies(policy).Exists(deny => !kept.Exists(other => JsonNode.DeepEquals(deny, other)));
    }

    private static List<JsonNode?> ListDenies(string policy)
    {
        var statement = JsonNode.Parse(policy)?["Statement"];
        List<JsonNode?> statements = statement is JsonArray array ? [.. array] : [statement];
        return statements.FindAll(each =>
            "Deny".Equals(each?["Effect"]?.ToString(), StringComparison.OrdinalIgnoreCase)
        );
    }
}
