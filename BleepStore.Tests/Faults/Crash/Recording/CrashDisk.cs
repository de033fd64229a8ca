using System.Text;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Faults.Crash.Recording;

/// <summary>Opens a data directory as the next start would after a power loss, and verifies it against the acknowledged requests.</summary>
internal sealed class CrashDisk(string directory, History history, long moment)
{
    /// <summary>True to delete the database before the check, and restore it from the pool. The placed root key is not on the drives.</summary>
    public bool LosesMetadata { get; init; }

    /// <summary>Two levels deep and without sibling directories, whose syncs could hide a missing one.</summary>
    public static string MetadataPath(string data) => Path.Combine(data, "store", "metadata", "metadata.db");

    public static string RootKeyPath(string data) => Path.Combine(data, "keys", "root.key");

    public static string StoragePath(string data) => Path.Combine(data, "objects");

    /// <summary>Opens the store, runs the sweep and garbage collection to completion, and throws if the result contradicts the history.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        var options = new TestServerOptions { DataDirectory = directory };
        options
            .Set("metadata.sqlite.path", MetadataPath(directory))
            .Set("encryption.root_key_file", RootKeyPath(directory));
        if (history.HasPool)
        {
            options.Set("storage.disks", string.Join(',', PoolRecording.DisksOf(directory)));
        }

        if (LosesMetadata && history.BucketAnswered <= moment)
        {
            await RestoreMetadataAsync(options, cancellationToken);
        }

        await using (
            var store = await StoreOpener.OpenAsync(
                options.Load(ownedDirectory: null),
                options.ToEnvironment(),
                cancellationToken
            )
        )
        {
            await StoreAudit.CheckAsync(store, cancellationToken);
            await CheckSecretsAsync(store, cancellationToken);
            await CheckObjectsAsync(store, cancellationToken);
            foreach (var (bucket, allowed) in history.VersionsAt(moment))
            {
                await CheckVersionsAsync(store, bucket, allowed, cancellationToken);
            }

            if (history.HasPool)
            {
                await PoolRecording.CheckShardsAsync(store, cancellationToken);
            }
        }

        foreach (var root in history.HasPool ? PoolRecording.DisksOf(directory) : [StoragePath(directory)])
        {
            StoreAudit.NothingIsTemporary(root);
        }
    }

    private async Task RestoreMetadataAsync(TestServerOptions options, CancellationToken cancellationToken)
    {
        Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(MetadataPath(directory))!), File.Delete);

        // List the disk that was added later as well, because the metadata records the paths of the recording.
        var disks = Directory
            .GetDirectories(Path.GetDirectoryName(MetadataPath(directory))!)
            .Where(disk => File.Exists(Path.Join(disk, DiskIdentity.FileName)));
        var loaded = options.Load(ownedDirectory: null);
        var recovery = new MetadataRecovery(
            loaded with
            {
                Storage = loaded.Storage with { Disks = [.. disks] },
            },
            options.ToEnvironment(),
            _ => { }
        );
        (await recovery.RunAsync(cancellationToken)).IsComplete.ShouldBeTrue();
    }

    /// <summary>Verifies that every wrapped secret can be unwrapped, and that none needs a previous root key after startup.</summary>
    private async Task CheckSecretsAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        foreach (var told in history.Secrets.Where(secret => secret.Answered <= moment))
        {
            var row = (await store.Metadata.FindCredentialAsync(told.AccessKey, cancellationToken)).ShouldNotBeNull(
                $"the acknowledged key {told.AccessKey} must exist"
            );
            var secret = store.RootKey.Unwrap(row.WrappedSecret.Span, StoreCredentialLookup.ContextOf(told.AccessKey));
            Encoding.UTF8.GetString(secret).ShouldBe(told.Secret, told.AccessKey);
            store
                .RootKey.IsWrappedByCurrentKey(row.WrappedSecret.Span)
                .ShouldBeTrue($"the current root key must wrap {told.AccessKey}");
        }

        var storeKeys = await store.Metadata.ListStoreKeysAsync(cancellationToken);
        (history.StoreKeyAnswered <= moment && storeKeys.IsEmpty).ShouldBeFalse("a store key that was used must exist");
        foreach (var row in storeKeys)
        {
            store.RootKey.Unwrap(row.WrappedKey.Span, StoreKeys.ContextOf(row.Id)).Length.ShouldBe(DataKey.SizeBytes);
            store
                .RootKey.IsWrappedByCurrentKey(row.WrappedKey.Span)
                .ShouldBeTrue($"the current root key must wrap store key {row.Id}");
        }

        var path = RootKeyPath(directory);
        (File.Exists(path), RootKeyFile.IsRotating(path), RootKeyFile.HasPrevious(path)).ShouldBe((true, false, false));
    }

    private async Task CheckObjectsAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        var bucket = await store.Metadata.FindBucketAsync(CrashClient.Bucket, cancellationToken);
        if (bucket is null)
        {
            (history.BucketAnswered <= moment).ShouldBeFalse("the bucket was acknowledged and is absent");
            return;
        }

        var allowed = history.AllowedAt(moment);
        var page = await store.Metadata.ListObjectsAsync(
            bucket.BucketId,
            new ListQuery("", "", After: null, 1000),
            cancellationToken
        );
        page.NextAfter.ShouldBeNull();
        var listed = page.Objects.ToDictionary(record => record.Key, StringComparer.Ordinal);
        foreach (var key in allowed.Keys.Union(listed.Keys))
        {
            var record = await store.Metadata.FindObjectAsync(bucket.BucketId, key, cancellationToken);
            listed.GetValueOrDefault(key)?.ETag.ShouldBe(record?.ETag, $"the listing of {key} must match the object");
            var content = record is null ? null : await ReadAsync(store, record, cancellationToken);
            var permitted = allowed.GetValueOrDefault(key) ?? [null];
            if (!permitted.Contains(content))
            {
                throw new InvalidOperationException(
                    $"{key} holds {content ?? "nothing"}; it may hold {string.Join(", or ", permitted.Select(some => some ?? "nothing"))}."
                );
            }
        }

        var counters = await store.Metadata.CountAsync(bucket.BucketId, cancellationToken);
        counters.ShouldBe(new BucketCounters(listed.Count, listed.Values.Sum(record => record.Size)));
        await CheckUploadsAsync(store, bucket.BucketId, cancellationToken);
        await CheckEventsAsync(store, listed.Values, cancellationToken);
    }

    /// <summary>No events were delivered, so every surviving change must have its event.</summary>
    private static async Task CheckEventsAsync(
        OpenedStore store,
        IEnumerable<ObjectRecord> objects,
        CancellationToken cancellationToken
    )
    {
        var told = new HashSet<(string Key, long Order)>();
        for (
            var after = 0L;
            await store.Metadata.ReadOutboxAsync(after, 1000, cancellationToken) is { IsEmpty: false } page;
            after = page[^1].Sequence
        )
        {
            told.UnionWith(page.Where(row => row.Bucket == CrashClient.Bucket).Select(row => (row.Key, row.Order)));
        }

        objects
            .Select(record => (record.Key, record.Order))
            .Except(told)
            .ShouldBeEmpty("each object must have an event");
    }

    private async Task CheckUploadsAsync(OpenedStore store, long bucketId, CancellationToken cancellationToken)
    {
        var reader = new ObjectReader(store.Metadata, store.Storage);
        foreach (var (upload, parts) in history.UploadsAt(moment))
        {
            (
                await store.Metadata.FindUploadAsync(bucketId, upload.Key, upload.UploadId, cancellationToken)
            ).ShouldNotBeNull($"upload {upload.UploadId} was acknowledged and is absent");
            var stored = await store.Metadata.ListPartsAsync(upload.UploadId, after: 0, limit: 1000, cancellationToken);
            foreach (var part in parts)
            {
                var record = stored.FirstOrDefault(some => some.PartNumber == part.Number)
                    ?? throw new InvalidOperationException(
                        $"Part {part.Number} of upload {upload.UploadId} was acknowledged and is absent."
                    );
                await using var content = await reader.OpenSegmentAsync(
                    record.Segments.Single(),
                    0,
                    record.Size,
                    dataKey: null,
                    cancellationToken
                );
                (await History.ContentOfAsync(record.Size, content, cancellationToken)).ShouldBe(
                    part.Content,
                    $"part {part.Number} of upload {upload.UploadId}"
                );
            }
        }
    }

    private static async Task CheckVersionsAsync(
        OpenedStore store,
        string name,
        List<BucketVersions?> allowed,
        CancellationToken cancellationToken
    )
    {
        BucketVersions? actual = null;
        if (await store.Metadata.FindBucketAsync(name, cancellationToken) is { } bucket)
        {
            var page = await store.Metadata.ListVersionsAsync(
                bucket.BucketId,
                new VersionListQuery("", "", null, null, 1000),
                cancellationToken
            );
            page.IsTruncated.ShouldBeFalse();
            var versions = new List<KnownVersion>();
            foreach (var (record, _) in page.Versions)
            {
                var content = record.IsDeleteMarker ? null : await ReadAsync(store, record, cancellationToken);
                versions.Add(
                    new KnownVersion(
                        record.Key,
                        record.VersionId,
                        content,
                        record.Tags.Select(tag => tag.Value).SingleOrDefault(),
                        record.Lock
                    )
                );
            }

            actual = new BucketVersions(bucket.Versioning, versions);
            await VersionRules.CheckAsync(store.Metadata, bucket.BucketId, cancellationToken);
        }

        if (!allowed.Exists(state => state is null ? actual is null : state.IsAs(actual)))
        {
            throw new InvalidOperationException(
                $"Bucket {name} is {actual?.ToString() ?? "absent"}\nand may be {string.Join("\nor ", allowed.Select(state => state?.ToString() ?? "absent"))}"
            );
        }
    }

    private static async Task<string> ReadAsync(
        OpenedStore store,
        ObjectRecord record,
        CancellationToken cancellationToken
    )
    {
        await using var content = await new ObjectReader(store.Metadata, store.Storage).OpenAsync(
            record,
            0,
            record.Size,
            dataKey: null,
            cancellationToken
        );
        return await History.ContentOfAsync(record.Size, content, cancellationToken);
    }
}
