using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>What clients and operators do with buckets.</summary>
internal static class BucketRequests
{
    /// <summary>Starts without versioning, which clients may later enable and suspend.</summary>
    public const string Plain = "plain";

    /// <summary>Has versioning, and null versions from before that.</summary>
    public const string Versioned = "history";

    public const string Locked = "vault";

    public static IReadOnlyList<string> Subresources { get; } =
    ["cors", "encryption", "lifecycle", "notification", "object-lock", "policy", "replication", "tagging", "website"];

    public static async Task CreateAllAsync(World world)
    {
        await CreateAsync(world, Plain);
        var versioned = await CreateAsync(world, Versioned);
        await ObjectRequests.PutAsync(world, versioned, "doc/null", Versions.Plain(Versions.DrawContent(world)));
        await ObjectRequests.PutAsync(world, versioned, Versions.PickKey(world), Versions.Draw(world, versioned));
        if (world.Plan.IsTour)
        {
            await ObjectRequests.PutAsync(
                world,
                versioned,
                "doc/null-cold",
                Versions.Plain(new byte[5000]) with
                {
                    Class = ModelVersion.Infrequent,
                }
            );
        }

        await SetVersioningAsync(world, versioned, "Enabled");
        if (world.Has(Features.Locks))
        {
            await CreateAsync(world, Locked);
        }
    }

    public static async Task<ModelBucket> CreateAsync(World world, string name)
    {
        var bucket = new ModelBucket(name, "")
        {
            HasObjectLock = name == Locked,
            Versioning = name == Locked ? "Enabled" : "",
        };
        await CreateAtAsync(world, world.Store, bucket);
        world.Model.Buckets[name] = bucket;
        if (bucket.HasObjectLock)
        {
            bucket.Settings["object-lock"] = LockSetting(hasDefault: false);
        }

        if (world.Has(Features.Notifications))
        {
            var document = $"""
                <NotificationConfiguration><QueueConfiguration><Id>all</Id><Queue>arn:aws:sqs:us-east-1:000000000000:{SiteSettings.Sink}</Queue>
                <Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event></QueueConfiguration></NotificationConfiguration>
                """;
            await SetAsync(
                world,
                bucket,
                "notification",
                new ModelSetting(document, SiteSettings.Sink, "s3:ObjectRemoved:*")
            );
        }

        if (world.Has(Features.Lifecycle))
        {
            await SetAsync(world, bucket, "lifecycle", LifecycleModel.Rules(expires: true, world.Has(Features.Tier)));
        }

        return bucket;
    }

    /// <summary>Creates an empty bucket with the same versioning and Object Lock.</summary>
    public static async Task CreateAtAsync(World world, Site site, ModelBucket bucket)
    {
        var call = new Call("PUT", bucket.Name);
        await world.Client.RequireAsync(
            site,
            bucket.HasObjectLock ? call.With("x-amz-bucket-object-lock-enabled", "true") : call
        );
        if (bucket.Versioning.Length > 0 && !bucket.HasObjectLock)
        {
            await world.Client.RequireAsync(site, VersioningCall(bucket, bucket.Versioning));
        }
    }

    /// <summary>Stores a configuration document, or deletes it if <paramref name="setting"/> is null.</summary>
    public static async Task SetAsync(World world, ModelBucket bucket, string subresource, ModelSetting? setting)
    {
        await world.Client.ChangeAsync(
            new Call(setting is null ? "DELETE" : "PUT", bucket.Name, Query: subresource).WithBody(
                setting?.Document ?? ""
            )
        );
        bucket.Settings.Remove(subresource);
        if (setting is not null)
        {
            bucket.Settings[subresource] = setting;
        }
    }

    public static Task ChangeSettingAsync(World world)
    {
        var bucket = world.PickBucket();
        var subresource = world.Pick("cors", "policy", "tagging", "website", "encryption", "object-lock");
        if (subresource == "object-lock")
        {
            return bucket.HasObjectLock
                ? SetAsync(world, bucket, subresource, LockSetting(world.Chance(70)))
                : Task.CompletedTask;
        }

        var isRemoved = world.Chance(25) || (subresource == "encryption" && !world.Has(Features.Encryption));
        return SetAsync(world, bucket, subresource, isRemoved ? null : Draw(world, bucket, subresource));
    }

    public static Task ChangeVersioningAsync(World world)
    {
        var bucket = world.Model.Buckets[Plain];
        return SetVersioningAsync(world, bucket, bucket.Versioning == "Enabled" ? "Suspended" : "Enabled");
    }

    public static Task ChangeLifecycleAsync(World world) =>
        SetAsync(
            world,
            world.PickBucket(),
            "lifecycle",
            LifecycleModel.Rules(world.Chance(80), world.Chance(Features.Tier, 90))
        );

    /// <summary>Sets limits close to the usage, so that some of the next writes exceed them.</summary>
    public static Task ChangeQuotaAsync(World world)
    {
        var bucket = world.PickBucket();
        var quota = world.Pick<ModelQuota?>(
            null,
            new(bucket.UsedBytes + world.Random.Next(100_000), null),
            new(null, bucket.UsedObjects + world.Random.Next(6))
        );
        return SetQuotaAsync(world, bucket, quota);
    }

    public static Task SetQuotaAsync(World world, ModelBucket bucket, ModelQuota? quota)
    {
        bucket.Quota = quota;
        return quota is null
            ? world.Store.RunAsync("bucket", "quota", "clear", bucket.Name)
            : world.Store.RunAsync(
                "bucket",
                "quota",
                "set",
                bucket.Name,
                "--max-bytes",
                Format(quota.MaxBytes),
                "--max-objects",
                Format(quota.MaxObjects)
            );

        static string Format(long? limit) => limit is null ? "none" : $"{limit}";
    }

    public static ModelSetting Draw(World world, ModelBucket bucket, string subresource)
    {
        if (subresource == "encryption")
        {
            return EncryptionSetting(world.Pick("AES256", "aws:kms"));
        }

        var value = $"value{world.Random.Next(1000, 10_000)}";
        var document = subresource switch
        {
            "cors" =>
                $"<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>https://{value}.example.com</AllowedOrigin></CORSRule></CORSConfiguration>",
            "tagging" => $"<Tagging><TagSet><Tag><Key>team</Key><Value>{value}</Value></Tag></TagSet></Tagging>",
            "website" =>
                $"<WebsiteConfiguration><IndexDocument><Suffix>{value}.html</Suffix></IndexDocument></WebsiteConfiguration>",
            _ =>
                $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::{{bucket.Name}}/{{value}}/*"}]}""",
        };
        return new ModelSetting(document, value);
    }

    public static ModelSetting EncryptionSetting(string algorithm) =>
        new(
            $"""
            <ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>{algorithm}</SSEAlgorithm>
            </ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>
            """,
            algorithm
        );

    private static ModelSetting LockSetting(bool hasDefault)
    {
        const string start = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>";
        const string rule = "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule>";
        const string end = "</ObjectLockConfiguration>";
        return hasDefault
            ? new ModelSetting(start + rule + end, "GOVERNANCE")
            : new ModelSetting(start + end, "</ObjectLockEnabled>" + end);
    }

    private static Call VersioningCall(ModelBucket bucket, string status) =>
        new Call("PUT", bucket.Name, Query: "versioning").WithBody(
            $"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
        );

    private static async Task SetVersioningAsync(World world, ModelBucket bucket, string status)
    {
        await world.Client.ChangeAsync(VersioningCall(bucket, status));
        bucket.Versioning = status;
    }
}
