using BleepStore.Tests.S3.Fuzz;
using BleepStore.Tests.Transfer.Moves;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Backups, and restores of the whole store and of single buckets.</summary>
internal static class BackupEvents
{
    private const string RestoredBucket = "restored";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task BackUpAsync(World world)
    {
        var isOffline = world.Chance(25);
        await (isOffline ? world.Store.StopAsync() : Task.CompletedTask);
        string[] folders = ["packs", .. BackupDamage.MirroredFolders];
        var before = BackupDamage.List(world, folders);
        await TakeAsync(world, isOffline);
        if (world.Chance(60) || world.Plan.IsTour)
        {
            // The store still has everything that the new files hold, so the next backup can repair them.
            string[] added = [.. BackupDamage.List(world, folders).Except(before, StringComparer.Ordinal)];
            BackupDamage.Apply(world, world.Pick<string>(added));
            await world.Store.ExpectAsync(ExitCodes.DamageFound, "backup", "verify");
            await TakeAsync(world, isOffline);
        }

        await world.Store.RunAsync("backup", "verify");
        await (isOffline ? world.Store.StartAsync() : Task.CompletedTask);
    }

    /// <summary>Loses the store, and continues with the latest backup on new hardware, which may have another layout.</summary>
    public static async Task RestoreAsync(World world)
    {
        var isFresh = world.Backup is null || world.Chance(40) || world.Plan.IsTour;
        await world.FinishSlowUploadAsync();
        await (world.Standby?.PrepareHandOverAsync() ?? Task.CompletedTask);
        var snapshot = isFresh ? await TakeAsync(world) : world.Backup!;
        await world.Client.AwaitEventsAsync();
        await world.Store.DisposeAsync();
        var (successor, model) = await RestoreElsewhereAsync(world, "restored", snapshot);
        AccessSteps.KeepOnly(world, model);
        world.Store = successor;
        world.Model = model;
        world.History.RemoveAll(state => state.Time > snapshot.Time);
        world.Standby?.IsAhead = !isFresh;
        world.Standby?.IsPaused = snapshot.IsPaused;
        await StatusClaims.ClaimAsync(world);
        if (world.Standby is not null && !isFresh)
        {
            // The model cannot say what an old standby holds after it has merged two histories. The snapshot's key for it may also have
            // been revoked, and lifecycle rules wait for a version that cannot be replicated.
            await Standby.CreateAsync(world);
        }

        await LifecycleModel.CatchUpAsync(world);
        if (world.Standby is { } standby && isFresh)
        {
            await standby.VerifyAsync();
        }
    }

    /// <summary>Restores a snapshot with the store's configuration, and starts the result. Returns it with the state that it must have.</summary>
    public static async Task<(Site Site, S3Model Model)> RestoreElsewhereAsync(
        World world,
        string role,
        Snapshot snapshot
    )
    {
        var old = world.Store.Settings;
        var keepsTier = world.Chance(Features.Tier, 50);
        var settings = world.Relocate(old, SuccessorEvents.DrawLayout(world)) with
        {
            BackupTarget = old.BackupTarget,
            EncryptsByDefault = old.EncryptsByDefault,
        };
        var site = world.AddSite(role, keepsTier ? settings with { TierLocation = old.TierLocation } : settings);
        if (snapshot.RootKey is { } key)
        {
            await File.WriteAllBytesAsync(settings.RootKeyFile, key, Token);
        }

        // The loss of one metadata file or manifest costs nothing.
        var files = BackupDamage.List(world, BackupDamage.MirroredFolders);
        var damaged = world.Pick<string>(
            Array.FindAll(files, file => file.Contains(snapshot.Name, StringComparison.Ordinal))
        );
        var content = BackupDamage.Apply(world, damaged);
        await site.RunAsync("restore", settings.BackupTarget, "--snapshot", snapshot.Name);
        await File.WriteAllBytesAsync(damaged, content, Token);
        await site.StartAsync();

        // A restored store without any declared identity assumes that its file is missing, and removes no key. The restore advises this step.
        foreach (var user in settings.Users.Length == 0 ? snapshot.Users : [])
        {
            await site.RunAsync("user", "key", "disable", user.AccessKey);
        }

        var model = snapshot.Model.Copy();
        if (keepsTier)
        {
            world.MayHaveOrphans = true;
            await RecallAsync(world, site, model);
        }

        return (site, model);
    }

    public static async Task RestoreBucketAsync(World world)
    {
        await world.FinishSlowUploadAsync();
        var snapshot = world.Backup is null || world.Plan.IsTour ? await TakeAsync(world) : world.Backup;
        await world.MidwayAsync();
        var saved = snapshot.Model.Buckets;
        ModelBucket[] chosen = world.Plan.IsTour
            ? [saved[BucketRequests.Locked], saved[BucketRequests.Versioned]]
            : [world.Pick<ModelBucket>([.. saved.Values])];
        List<string> restored = [];
        world.Affects = (bucket, _, version) => restored.Contains(bucket.Name) && version is not null;
        foreach (var bucket in chosen)
        {
            if (await TryRestoreBucketAsync(world, snapshot, bucket))
            {
                restored.Add(bucket.Name);
            }
        }
    }

    public static async Task<Snapshot> TakeAsync(World world, bool isOffline = false)
    {
        var store = world.Store;
        var savedKey = world.Chance(50) ? await File.ReadAllBytesAsync(store.Settings.RootKeyFile, Token) : null;
        string[] key = savedKey is null ? ["--with-root-key"] : [];
        string[] url =
            store.Settings.Layout == Layout.SharedDatabase && !isOffline
                ? ["--url", store.Server.AdminEndpoint!.ToString()]
                : [];
        var before = Directory.Exists(store.Settings.BackupTarget)
            ? MovingStore.ListSnapshots(store.Settings.BackupTarget)
            : [];
        await store.RunAsync(["backup", "--keep", "2", .. key, .. url]);

        // The backup also puts back the previous snapshot's manifest, if that was removed.
        var name = MovingStore
            .ListSnapshots(store.Settings.BackupTarget)
            .Except(before, StringComparer.Ordinal)
            .Single(added => added != world.Backup?.Name);
        var isPaused = world.Standby is { IsPaused: true };
        return world.Backup = new Snapshot(
            name,
            world.Model.Copy(),
            world.Now,
            savedKey,
            isPaused,
            store.Settings.Users
        );
    }

    private static async Task<bool> TryRestoreBucketAsync(World world, Snapshot snapshot, ModelBucket saved)
    {
        var bucket = world.Model.Buckets[saved.Name];
        string[] restore =
        [
            "restore",
            world.Store.Settings.BackupTarget,
            "--snapshot",
            snapshot.Name,
            "--bucket",
            saved.Name,
        ];
        if (!world.Model.Buckets.ContainsKey(RestoredBucket) && (world.Chance(40) || world.Plan.IsTour))
        {
            await world.Store.RunAsync([.. restore, "--to-bucket", RestoredBucket]);
            var restored = world.Model.Buckets[RestoredBucket] = saved.CopyAs(RestoredBucket);
            restored.Uploads.Clear();
            restored.Change((_, version) => AsRestored(world, restored, version));
            foreach (var omitted in (string[])["lifecycle", "notification", "replication"])
            {
                restored.Settings.Remove(omitted);
            }

            // The model's policies have only a Deny.
            if (restored.Settings.TryGetValue("policy", out var policy))
            {
                var document = policy.Document.Replace(
                    $":::{saved.Name}/",
                    $":::{RestoredBucket}/",
                    StringComparison.Ordinal
                );
                restored.Settings["policy"] = policy with { Document = document };
            }

            return true;
        }

        // The manual leaves open what becomes of a null version that was replaced while versioning was suspended.
        if (bucket.Versioning.Length > 0 && bucket.Name is not (BucketRequests.Versioned or BucketRequests.Locked))
        {
            return false;
        }

        // The rules would act on each version as it arrives, before its successors are there.
        var rules = bucket.Settings.GetValueOrDefault("lifecycle");
        await BucketRequests.SetAsync(world, bucket, "lifecycle", setting: null);
        await (bucket.Quota is null ? Task.CompletedTask : BucketRequests.SetQuotaAsync(world, bucket, quota: null));
        var overwrites = world.Chance(50);
        await world.Store.RunAsync(overwrites ? [.. restore, "--overwrite"] : restore);
        Merge(world, saved, bucket, overwrites);
        await new Comparison(world, world.Store).CompareObjectsAsync(bucket);
        await BucketRequests.SetAsync(world, bucket, "lifecycle", rules);
        return true;
    }

    /// <summary>Enters what a restore does if the tier's location is in use: the data goes to the primary storage.</summary>
    private static async Task RecallAsync(World world, Site site, S3Model model)
    {
        foreach (var bucket in model.Buckets.Values)
        {
            // Whether a version without a blob changes its class depends on the other versions of that class, and on earlier thresholds.
            var listed = await new Comparison(world, site).ListAsync(bucket);
            bucket.Change(
                (key, version) =>
                    version.Class == ModelVersion.Standard
                    || (version.Content.Length <= 4096 && listed.Contains(ListedVersion.Of(key, version)))
                        ? version
                        : version with
                        {
                            Class = ModelVersion.Standard,
                            RestoredUntil = default,
                        }
            );
            var uploads = await world.Client.RequireAsync(site, new Call("GET", bucket.Name, Query: "uploads"));
            foreach (
                var entry in Comparison
                    .Children(uploads.Xml, "Upload")
                    .Where(entry => Comparison.Text(entry, "StorageClass") == ModelVersion.Standard)
            )
            {
                if (bucket.Uploads.GetValueOrDefault(Comparison.Text(entry, "UploadId")!) is { } upload)
                {
                    upload.Result = upload.Result with { Class = ModelVersion.Standard };
                }
            }
        }
    }

    private static ModelVersion AsRestored(World world, ModelBucket bucket, ModelVersion version) =>
        (version.IsMarker ? version : Versions.Encrypt(world, bucket, version)) with
        {
            RestoredUntil = default,
        };

    /// <summary>Applies the table in the backup reference.</summary>
    private static void Merge(World world, ModelBucket saved, ModelBucket bucket, bool overwrites)
    {
        foreach (var (key, versions) in saved.Keys)
        {
            var wanted = AsRestored(world, bucket, versions[0]);
            if (bucket.Versioning.Length == 0)
            {
                if (bucket.Current(key) is not { } existing || (overwrites && existing.ETag != wanted.ETag))
                {
                    bucket.Add(key, bucket.Current(key) is null ? wanted : wanted with { Written = world.Now });
                }

                continue;
            }

            foreach (var missing in versions.Where(version => bucket.Version(key, version.Id) is null))
            {
                var latest = bucket.Keys.GetValueOrDefault(key)?.MaxBy(version => version.Written);
                var wouldHide = missing.IsMarker && latest is { IsMarker: false } && missing.Written > latest.Written;
                if (!wouldHide)
                {
                    bucket.Add(key, AsRestored(world, bucket, missing));
                }
            }

            bucket.Keys[key].Sort((first, second) => second.Written.CompareTo(first.Written));
            var newest = bucket.Keys[key][0];
            if (!wanted.IsMarker && (newest.IsMarker || (overwrites && newest.ETag != wanted.ETag)))
            {
                var retention = wanted.Retention ?? Versions.DefaultRetention(world, bucket);
                bucket.Add(key, wanted with { Id = world.NewName("?"), Written = world.Now, Retention = retention });
            }
        }
    }
}
