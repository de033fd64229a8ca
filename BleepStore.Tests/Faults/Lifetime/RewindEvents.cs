using System.Globalization;
using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Returns a versioned bucket to an earlier time, often after a client has deleted everything in it.</summary>
internal static class RewindEvents
{
    /// <summary>Remembers the current state as one that a rewind can return to.</summary>
    public static void Remember(World world) => world.History.Add((world.Now, world.Model.Copy()));

    public static async Task RewindAsync(World world)
    {
        await world.FinishSlowUploadAsync();
        Remember(world);
        var (time, past) = world.Plan.IsTour
            ? world.History[^1]
            : world.History[world.Random.Next(world.History.Count)];
        var candidates = world
            .Model.Buckets.Values.Where(bucket =>
                bucket.Versioning == "Enabled" && past.Buckets.ContainsKey(bucket.Name)
            )
            .ToList();
        var chosen = world.Plan.IsTour ? candidates : [world.Pick<ModelBucket>(candidates)];
        var prefix = world.Plan.IsTour ? "" : world.Pick("", "", "doc/", "doc/a", LifecycleModel.Cooling);
        world.Affects = (bucket, key, version) =>
            key.StartsWith(prefix, StringComparison.Ordinal)
            && chosen.Exists(each => each.Name == bucket.Name)
            && version is not null
            && past.Buckets[bucket.Name].Keys.GetValueOrDefault(key)?[0].Id == version.Id;
        await world.MidwayAsync();
        foreach (var bucket in chosen)
        {
            var isRansom = world.Chance(50) || world.Plan.IsTour;
            foreach (var key in bucket.Keys.Keys.Where(key => isRansom && bucket.Current(key) is not null).ToList())
            {
                await ObjectRequests.DeleteAsync(world, bucket, key);
            }

            if (!world.Plan.IsTour && !bucket.HasObjectLock && world.Chance(40))
            {
                await DestroyEarlierVersionAsync(world, bucket, past.Buckets[bucket.Name]);
            }

            await RewindAsync(world, bucket, prefix, time, past.Buckets[bucket.Name]);
        }
    }

    /// <summary>Permanently deletes a version that the rewind would restore.</summary>
    private static async Task DestroyEarlierVersionAsync(World world, ModelBucket bucket, ModelBucket past)
    {
        var candidates = bucket
            .Versions.Where(entry => past.Current(entry.Key)?.Id == entry.Version.Id)
            .Where(entry => !LifecycleModel.Selects(entry.Key))
            .ToList();
        if (candidates.Count > 0)
        {
            var (key, version) = candidates[world.Random.Next(candidates.Count)];
            await ObjectRequests.DeleteVersionAsync(world, bucket, key, version);
        }
    }

    private static async Task RewindAsync(
        World world,
        ModelBucket bucket,
        string prefix,
        DateTimeOffset time,
        ModelBucket past
    )
    {
        string[] rewind =
        [
            "bucket",
            "rewind",
            $"{bucket.Name}/{prefix}",
            "--to",
            time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture),
            "--delete-uncertain",
        ];
        var plan = await world.Store.TryAsync([.. rewind, "--dry-run"]);
        var result = await world.Store.TryAsync(rewind);
        BrokenClaimException.Require(result.ExitCode is 0 or 1, "a rewind runs", result.Output);
        var listed = await new Comparison(world, world.Store).ListAsync(bucket);
        var planned = plan.Output.Split('\n').Count(line => line.Split(' ')[0] is "restore" or "delete");
        BrokenClaimException.Require(
            result.ExitCode != 0 || planned == listed.Count - bucket.Versions.Count(),
            "a dry run lists the changes",
            plan.Output
        );
        foreach (var key in bucket.Keys.Keys.Where(IsSelected).ToList())
        {
            var target = bucket.Keys[key].Find(version => version.Written <= time) is { IsMarker: false } found
                ? found
                : null;
            var current = bucket.Current(key);
            var isChanged = listed.Count(entry => entry.Key == key) > bucket.Keys[key].Count;
            var maySkip =
                result.ExitCode == 1
                && target is not null
                && (target.Encryption == ModelEncryption.Customer || bucket.Quota is not null);
            BrokenClaimException.Require(
                isChanged ? current != target : maySkip || LooksTheSame(current, target),
                "a rewind changes exactly the keys that differ",
                $"{key}:\n{result.Output}"
            );
            if (isChanged && target is null)
            {
                Versions.RecordDeletion(world, bucket, key, markerId: null);
            }
            else if (isChanged)
            {
                var retention = Versions.DefaultRetention(world, bucket);
                bucket.Add(
                    key,
                    target! with
                    {
                        Id = world.NewName("?"),
                        Written = world.Now,
                        Retention = retention,
                        HasLegalHold = false,
                        RestoredUntil = default,
                        IsCopy = true,
                    }
                );
            }
        }

        // A second run must change nothing.
        await (world.Chance(50) ? world.Store.TryAsync(rewind) : Task.CompletedTask);
        BrokenClaimException.RequireNone(
            await new Comparison(world, world.Store).FindListingDifferenceAsync(bucket),
            "a rewind restores the earlier versions"
        );

        // Deletions without versioning leave no record.
        foreach (
            var key in past.Keys.Keys.Where(key =>
                IsSelected(key) && result.ExitCode == 0 && bucket.Name != BucketRequests.Plain
            )
        )
        {
            BrokenClaimException.Require(
                bucket.Current(key)?.ETag == past.Current(key)?.ETag,
                "a rewind that exits 0 has restored every key",
                $"{key}:\n{result.Output}"
            );
        }

        bool IsSelected(string key) => key.StartsWith(prefix, StringComparison.Ordinal);
    }

    private static bool LooksTheSame(ModelVersion? first, ModelVersion? second) =>
        first is null || second is null
            ? first == second
            : (first.ETag, first.ContentType, first.Colour, first.IsPublic, first.Encryption)
                == (second.ETag, second.ContentType, second.Colour, second.IsPublic, second.Encryption)
                && first.Headers.SequenceEqual(second.Headers)
                && first.Tags.SequenceEqual(second.Tags);
}
