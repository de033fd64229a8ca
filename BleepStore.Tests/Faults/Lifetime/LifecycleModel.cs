using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>The lifecycle rules that clients store, and what they do to the model.</summary>
internal static class LifecycleModel
{
    /// <summary>The prefix whose versions and uploads expire after two days.</summary>
    public const string Expiring = "tmp/";

    /// <summary>The prefix whose versions move to the tier after a day, and to the archive after four if they are still current.</summary>
    public const string Cooling = "old/";

    private const string ExpirationRule = $"""
        <Rule><ID>expiring</ID><Status>Enabled</Status><Filter><Prefix>{Expiring}</Prefix></Filter><Expiration><Days>2</Days></Expiration>
        <NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays></NoncurrentVersionExpiration>
        <AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>
        """;

    private const string TransitionRule = $"""
        <Rule><ID>cooling</ID><Status>Enabled</Status><Filter><And><Prefix>{Cooling}</Prefix><ObjectSizeGreaterThan>10</ObjectSizeGreaterThan></And></Filter>
        <Transition><Days>1</Days><StorageClass>STANDARD_IA</StorageClass></Transition><Transition><Days>4</Days><StorageClass>GLACIER</StorageClass></Transition>
        <NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays><StorageClass>STANDARD_IA</StorageClass></NoncurrentVersionTransition></Rule>
        """;

    public static bool Selects(string key) =>
        key.StartsWith(Expiring, StringComparison.Ordinal) || key.StartsWith(Cooling, StringComparison.Ordinal);

    public static DateTimeOffset MidnightAfter(DateTimeOffset time, int days) =>
        new(time.UtcDateTime.Date.AddDays(days + 1));

    public static ModelSetting? Rules(bool expires, bool cools)
    {
        (string Id, string Rule, bool IsUsed)[] all =
        [
            ("expiring", ExpirationRule, expires),
            ("cooling", TransitionRule, cools),
        ];
        var used = Array.FindAll(all, rule => rule.IsUsed);
        return used.Length == 0
            ? null
            : new ModelSetting(
                $"<LifecycleConfiguration>{string.Concat(used.Select(rule => rule.Rule))}</LifecycleConfiguration>",
                [.. used.Select(rule => rule.Id)]
            );
    }

    /// <summary>Applies the actions that are due, and waits until the store has done the same.</summary>
    public static async Task CatchUpAsync(World world)
    {
        foreach (var bucket in world.Model.Buckets.Values)
        {
            var before = bucket.CopyAs(bucket.Name);
            Apply(world, bucket);
            if (before.Versions.SequenceEqual(bucket.Versions) && before.Uploads.Count == bucket.Uploads.Count)
            {
                continue;
            }

            var comparison = new Comparison(world, world.Store);
            await world.Wait.UntilAsync("lifecycle rules do what is due", async () =>
            {
                await world.Store.RunJobsAsync("lifecycle_processing", "transition_survey", "tier_transition");
                return await comparison.FindListingDifferenceAsync(bucket)
                    ?? await comparison.FindUploadDifferenceAsync(bucket);
            });
        }
    }

    private static void Apply(World world, ModelBucket bucket)
    {
        var expires = bucket.HasSetting("lifecycle", "expiring");
        foreach (var key in bucket.Keys.Keys.ToList())
        {
            if (expires && key.StartsWith(Expiring, StringComparison.Ordinal))
            {
                Expire(world, bucket, key);
            }
            else if (bucket.HasSetting("lifecycle", "cooling") && key.StartsWith(Cooling, StringComparison.Ordinal))
            {
                Cool(world, bucket.Keys[key]);
            }
        }

        foreach (var upload in bucket.Uploads.Values.ToList())
        {
            if (
                expires
                && upload.Key.StartsWith(Expiring, StringComparison.Ordinal)
                && IsOlder(world, upload.Result, 2)
            )
            {
                bucket.Uploads.Remove(upload.Id);
            }
        }
    }

    private static bool IsOlder(World world, ModelVersion version, int days) =>
        world.Now >= MidnightAfter(version.Written, days);

    private static void Expire(World world, ModelBucket bucket, string key)
    {
        // A version has been noncurrent since its successor was written.
        var versions = bucket.Keys[key].ToList();
        foreach (var (successor, version) in versions.Zip(versions.Skip(1)))
        {
            if (IsOlder(world, successor, 2) && !version.IsLocked(world.Now))
            {
                bucket.Remove(key, version.Id);
            }
        }

        var newest = versions[0];
        if (IsOlder(world, newest, 2) && !newest.IsMarker)
        {
            Versions.RecordDeletion(world, bucket, key, markerId: null);
        }
        else if (IsOlder(world, newest, 2) && bucket.Keys[key].Count == 1)
        {
            bucket.Remove(key, newest.Id);
        }
    }

    private static void Cool(World world, List<ModelVersion> versions)
    {
        foreach (var (index, version) in versions.Index().Where(entry => entry.Item.Content.Length > 10).ToList())
        {
            if (index == 0 && IsOlder(world, version, 4))
            {
                versions[index] = version with { Class = ModelVersion.Archive };
            }
            else if (version.Class == ModelVersion.Standard && IsOlder(world, versions[Math.Max(0, index - 1)], 1))
            {
                versions[index] = version with { Class = ModelVersion.Infrequent };
            }
        }
    }
}
