using System.Security;
using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>What clients do with objects.</summary>
internal static class ObjectRequests
{
    public static Task PutAsync(World world)
    {
        var bucket = world.PickBucket();
        return PutAsync(world, bucket, Versions.PickKey(world), Versions.Draw(world, bucket));
    }

    public static async Task PutAsync(World world, ModelBucket bucket, string key, ModelVersion version)
    {
        var call = Versions.Describe(
            new Call("PUT", bucket.Name, key) { Body = version.Content, Caller = AccessSteps.PickCaller(world) },
            version
        );
        if (
            await world.Client.ChangeAsync(call, Versions.PredictWrite(bucket, key, version.Content.Length)) is
            { } response
        )
        {
            Versions.Record(
                world,
                call,
                response,
                Versions.Encrypt(world, bucket, version),
                FuzzWorld.Md5(version.Content)
            );
        }
    }

    public static async Task CopyAsync(World world)
    {
        var from = world.PickBucket();
        var bucket = world.PickBucket();
        if (Versions.TryPick(world, from, version => IsCopyable(world, version), out var key, out var source))
        {
            await CopyAsync(world, (from, key, source), bucket, Versions.PickKey(world), Versions.Draw(world, bucket));
        }
    }

    /// <summary>Copies a version. The request asks for the properties of <paramref name="wanted"/>.</summary>
    public static async Task CopyAsync(
        World world,
        (ModelBucket Bucket, string Key, ModelVersion Version) source,
        ModelBucket bucket,
        string key,
        ModelVersion wanted
    )
    {
        var original = source.Version;
        var copy = wanted with { Content = original.Content, Checksum = null, IsCopy = true };
        var call = FromSource(new Call("PUT", bucket.Name, key), source);
        if (world.Chance(50) || (source.Bucket == bucket && source.Key == key))
        {
            call = Versions
                .Describe(call, copy)
                .With("x-amz-metadata-directive", "REPLACE")
                .With("x-amz-tagging-directive", "REPLACE");
        }
        else
        {
            call = Versions.Describe(call, copy with { Tags = [] });
            copy = copy with
            {
                ContentType = original.ContentType,
                Colour = original.Colour,
                Headers = original.Headers,
                Tags = original.Tags,
            };
        }

        copy = Versions.Encrypt(world, bucket, copy);
        if (copy.Encryption == ModelEncryption.None && original.Encryption != ModelEncryption.None)
        {
            copy = copy with { Encryption = ModelEncryption.S3 };
        }

        if (
            await world.Client.ChangeAsync(call, Versions.PredictWrite(bucket, key, copy.Content.Length)) is
            { } response
        )
        {
            Versions.Record(world, call, response, copy, FuzzWorld.Md5(copy.Content));
        }
    }

    /// <summary>Large versions are not copied, because every check reads them all.</summary>
    public static bool IsCopyable(World world, ModelVersion version) =>
        !version.IsMarker
        && version.Content.Length < UploadRequests.MinPartBytes
        && (version.Class != ModelVersion.Archive || version.RestoredUntil > world.Now);

    public static Call FromSource(Call call, (ModelBucket Bucket, string Key, ModelVersion Version) source) =>
        (call with { UsesTier = call.UsesTier || source.Version.Class != ModelVersion.Standard })
            .With(
                "x-amz-copy-source",
                $"/{source.Bucket.Name}/{FuzzWorld.Escape(source.Key)}?versionId={source.Version.Id}"
            )
            .With(Versions.KeyHeaders(source.Version, "x-amz-copy-source-"));

    public static async Task GetAsync(World world)
    {
        var bucket = world.PickBucket();
        if (Versions.TryPick(world, bucket, version => !version.IsMarker, out var key, out var found))
        {
            await new Comparison(world, world.Store).CompareVersionAsync(bucket, key, found);
        }
    }

    public static Task DeleteAsync(World world) => DeleteAsync(world, world.PickBucket(), Versions.PickKey(world));

    public static async Task DeleteAsync(World world, ModelBucket bucket, string key)
    {
        var call = new Call("DELETE", bucket.Name, key);
        if (await world.Client.ChangeAsync(call) is { } response)
        {
            if (bucket.Versioning.Length > 0 || bucket.Keys.ContainsKey(key))
            {
                world.Client.ExpectEvent(call, response);
            }

            Versions.RecordDeletion(world, bucket, key, response.Header("x-amz-version-id"));
        }
    }

    public static async Task DeleteBatchAsync(World world)
    {
        var bucket = world.PickBucket();
        var keys = Enumerable
            .Range(0, 3)
            .Select(_ => Versions.PickKey(world))
            .Distinct(StringComparer.Ordinal)
            .ToList();
        var entries = string.Concat(keys.Select(key => $"<Object><Key>{SecurityElement.Escape(key)}</Key></Object>"));
        var call = new Call("POST", bucket.Name, Query: "delete").WithBody($"<Delete>{entries}</Delete>");
        if (await world.Client.ChangeAsync(call) is not { } response)
        {
            return;
        }

        var deleted = Comparison.Children(response.Xml, "Deleted").ToList();
        BrokenClaimException.Require(deleted.Count == keys.Count, "a batch deletes every key", response.Text);
        if (bucket.Versioning.Length > 0 || keys.Exists(bucket.Keys.ContainsKey))
        {
            world.Client.ExpectEvent(call, response);
        }

        foreach (var entry in deleted)
        {
            Versions.RecordDeletion(
                world,
                bucket,
                Comparison.Text(entry, "Key")!,
                Comparison.Text(entry, "DeleteMarkerVersionId")
            );
        }
    }

    public static async Task DeleteVersionAsync(World world)
    {
        var bucket = world.PickBucket();
        if (!Versions.TryPick(world, bucket, _ => true, out var key, out var version))
        {
            return;
        }

        // An older version can be due for a lifecycle action once it is current, and a replica stays if it is still locked.
        var awaitsReplica = bucket.HasObjectLock && Standby.Replicates(bucket, key);
        if (world.IsMidway && (awaitsReplica || LifecycleModel.Selects(key)))
        {
            return;
        }

        await (awaitsReplica ? world.Standby!.AwaitAsync() : Task.CompletedTask);
        await DeleteVersionAsync(world, bucket, key, version);
    }

    public static async Task DeleteVersionAsync(World world, ModelBucket bucket, string key, ModelVersion version)
    {
        var call = new Call("DELETE", bucket.Name, key, $"versionId={version.Id}");
        if (
            await world.Client.ChangeAsync(call, version.IsLocked(world.Now) ? "403 AccessDenied" : Client.Success) is
            { } response
        )
        {
            bucket.Remove(key, version.Id);
            world.Client.ExpectEvent(call, response);
        }
    }

    public static Task TagAsync(World world)
    {
        var tags = world.Chance(80) ? Versions.DrawTags(world) : new(StringComparer.Ordinal);
        var set = string.Concat(tags.Select(tag => $"<Tag><Key>{tag.Key}</Key><Value>{tag.Value}</Value></Tag>"));
        return ChangeAsync(world, world.PickBucket(), "tagging", (call, version) =>
            (call.WithBody($"<Tagging><TagSet>{set}</TagSet></Tagging>"), version with { Tags = tags })
        );
    }

    public static Task SetAclAsync(World world) =>
        ChangeAsync(world, world.PickBucket(), "acl", (call, version) =>
            (
                call.With("x-amz-acl", version.IsPublic ? "private" : "public-read"),
                version with
                {
                    IsPublic = !version.IsPublic,
                }
            )
        );

    public static Task HoldAsync(World world) =>
        ChangeAsync(world, world.Model.Buckets[BucketRequests.Locked], "legal-hold", ToggleHold);

    public static Task ReleaseAsync(World world, ModelBucket bucket, string key, ModelVersion version) =>
        ChangeAsync(world, bucket, key, version, "legal-hold", ToggleHold);

    /// <summary>Starts or extends a retention period. Its mode stays, because only some changes of the mode are allowed.</summary>
    public static Task RetainAsync(World world) =>
        ChangeAsync(world, world.Model.Buckets[BucketRequests.Locked], "retention", (call, version) =>
        {
            var drawn = Versions.DrawRetention(world);
            var retention = new ModelRetention(
                version.Retention?.Mode ?? drawn.Mode,
                LifecycleModel.MidnightAfter(world.Now, 2).AddMinutes(-30)
            );
            var document =
                $"<Retention><Mode>{retention.Mode}</Mode><RetainUntilDate>{Versions.Format(retention.Until)}</RetainUntilDate></Retention>";
            return (call.WithBody(document), version with { Retention = retention });
        });

    private static (Call Call, ModelVersion Changed) ToggleHold(Call call, ModelVersion version) =>
        (
            call.WithBody($"<LegalHold><Status>{(version.HasLegalHold ? "OFF" : "ON")}</Status></LegalHold>"),
            version with
            {
                HasLegalHold = !version.HasLegalHold,
            }
        );

    private static Task ChangeAsync(
        World world,
        ModelBucket bucket,
        string subresource,
        Func<Call, ModelVersion, (Call Call, ModelVersion Changed)> change
    ) =>
        Versions.TryPick(world, bucket, version => !version.IsMarker, out var key, out var found)
            ? ChangeAsync(world, bucket, key, found, subresource, change)
            : Task.CompletedTask;

    private static async Task ChangeAsync(
        World world,
        ModelBucket bucket,
        string key,
        ModelVersion version,
        string subresource,
        Func<Call, ModelVersion, (Call Call, ModelVersion Changed)> change
    )
    {
        var (call, changed) = change(
            new Call("PUT", bucket.Name, key, $"{subresource}&versionId={version.Id}"),
            version
        );
        if (await world.Client.ChangeAsync(call) is not null)
        {
            bucket.Replace(key, version, changed);
        }
    }
}
