using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Describes the settings of a snapshot's bucket that do not apply after a restore, apart from the <see cref="AccessLimits"/>.</summary>
internal static class MissingSettings
{
    public static IEnumerable<string> Describe(BucketRecord source, BucketRecord bucket, bool isNew)
    {
        var lacks = $"Warning: bucket {bucket.Name} lacks the";
        if (LacksEncryption(source, bucket))
        {
            yield return $"{lacks} default encryption that it has in the snapshot. Encrypted objects stay so, but plain objects and new uploads do not get it.";
        }

        if (source.DefaultRetention is { } retention && IsWeaker(bucket.DefaultRetention, retention))
        {
            yield return $"{lacks} default retention that it has in the snapshot. Restored objects keep their locks, but new uploads do not get it.";
        }

        // The message about a new bucket lists what it lacks.
        foreach (
            var name in (string[])
                [BucketQuota.Configuration, ReplicationPlan.Configuration, LoggingConfiguration.Document.Name]
        )
        {
            if (!isNew && Lacks(name))
            {
                yield return $"{lacks} {name} setting that it has in the snapshot.";
            }
        }

        if (isNew && ReplicationPlan.Of(bucket) is not null)
        {
            yield return $"Warning: the replication of bucket {bucket.Name} is paused, because the destination may have newer data. "
                + $"To start it, run 'bleepstore replication resume {bucket.Name}'.";
        }

        var lifecycle = LifecycleConfiguration.Document.Name;
        if (bucket.Configurations.ContainsKey(lifecycle))
        {
            yield return $"Bucket {bucket.Name} has lifecycle rules. Restored objects keep their age and may expire immediately.";
        }
        else if (Lacks(lifecycle))
        {
            // The snapshot may hold the only copy of the rules.
            yield return $"The lifecycle rules in the snapshot are not restored. They are: {FormatRules(source)}";
        }

        bool Lacks(string name) => source.Configurations.ContainsKey(name) && !bucket.Configurations.ContainsKey(name);
    }

    private static bool LacksEncryption(BucketRecord source, BucketRecord bucket)
    {
        var before = EncryptionConfiguration.Document.Find(source);
        var now = EncryptionConfiguration.Document.Find(bucket);
        return before?.Algorithm == EncryptionConfiguration.Kms
            ? (before.Algorithm, before.KeyId) != (now?.Algorithm, now?.KeyId)
            : before is not null && now is null;
    }

    private static bool IsWeaker(DefaultRetention? now, DefaultRetention before) =>
        now is null || now.Mode < before.Mode || DaysOf(now) < DaysOf(before);

    private static int DaysOf(DefaultRetention retention) => retention.Days + (365 * retention.Years);

    private static string FormatRules(BucketRecord source)
    {
        var rules = LifecycleConfiguration.Document.Find(source)!;
        var xml = LifecycleConfiguration.Document.FormatForClients(rules);
        return rules.ArchivesSmallObjects
            ? $"{xml} ({LifecycleConfiguration.MinimumSizeHeader}: {rules.MinimumSize})"
            : xml;
    }
}
