using System.Collections.Immutable;
using System.Diagnostics;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Enforces revocation. Every command of a request passes through this store, which applies the request's <see cref="AccessGuard"/> and
/// the <see cref="ReadOnlyMode.Hold"/>. It also creates a tracing span for each query and command, if tracing is enabled.
/// </summary>
/// <param name="check">Can reject the commands of requests.</param>
internal sealed class AccessGuardedMetadataStore(
    IMetadataStore inner,
    ReadOnlyMode? readOnly = null,
    ICommandCheck? check = null
) : IMetadataStore, IBatchReader
{
    public string Engine => inner.Engine;

    public bool IsDurable => inner.IsDurable;

    public bool IsShared => inner.IsShared;

    public bool FindsVersionsAtomically => inner.FindsVersionsAtomically;

    public string StoreId => inner.StoreId;

    public long PublishedSequence => inner.PublishedSequence;

    public long? FreeBytes => inner.FreeBytes;

    public int MaxInlineBytes => inner.MaxInlineBytes;

    public int MaxSegments => inner.MaxSegments;

    public bool HasCheapSnapshots => inner.HasCheapSnapshots;

    public ValueTask<(long AsOf, ImmutableArray<ServerRecord> Servers)> ListServersAsync(
        CancellationToken cancellationToken
    ) => inner.ListServersAsync(cancellationToken);

    public ValueTask<StoreActivity> ReadActivityAsync(CancellationToken cancellationToken) =>
        inner.ReadActivityAsync(cancellationToken);

    public ValueTask<IMetadataStore> OpenSnapshotAsync(CancellationToken cancellationToken) =>
        inner.OpenSnapshotAsync(cancellationToken);

    public ValueTask<BucketRecord?> FindBucketAsync(string bucket, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindBucket"), inner.FindBucketAsync(bucket, cancellationToken));

    public ValueTask<ImmutableArray<BucketRecord>> ListBucketsAsync(
        string? ownerId,
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("ListBuckets"),
            inner.ListBucketsAsync(ownerId, prefix, after, limit, cancellationToken)
        );

    public ValueTask<BucketCounters> CountAsync(long bucketId, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("Count"), inner.CountAsync(bucketId, cancellationToken));

    public ValueTask<BucketUsage> GetUsageAsync(long bucketId, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("GetUsage"), inner.GetUsageAsync(bucketId, cancellationToken));

    public ValueTask<IReadOnlyDictionary<long, BucketUsage>> ListUsageAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("ListUsage"), inner.ListUsageAsync(cancellationToken));

    public ValueTask<StoreCounters> CountAllAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("CountAll"), inner.CountAllAsync(cancellationToken));

    public ValueTask<ObjectRecord?> FindObjectAsync(long bucketId, string key, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindObject"), inner.FindObjectAsync(bucketId, key, cancellationToken));

    public ValueTask<ObjectWithBody?> FindObjectWithBodyAsync(
        long bucketId,
        string key,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("FindObjectWithBody"),
            inner.FindObjectWithBodyAsync(bucketId, key, cancellationToken)
        );

    public ValueTask<ObjectRecord?> FindVersionAsync(
        long bucketId,
        string key,
        string versionId,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("FindVersion"), inner.FindVersionAsync(bucketId, key, versionId, cancellationToken));

    public ValueTask<ObjectWithBody?> FindVersionWithBodyAsync(
        long bucketId,
        string key,
        string versionId,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("FindVersionWithBody"),
            inner.FindVersionWithBodyAsync(bucketId, key, versionId, cancellationToken)
        );

    public ValueTask<ObjectRecord?> FindVersionAsync(
        long bucketId,
        string key,
        long order,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("FindVersion"), inner.FindVersionAsync(bucketId, key, order, cancellationToken));

    public ValueTask<ObjectRecord?> FindLatestVersionAsync(
        long bucketId,
        string key,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("FindLatestVersion"), inner.FindLatestVersionAsync(bucketId, key, cancellationToken));

    public ValueTask<VersionPage> ListVersionsAsync(
        long bucketId,
        VersionListQuery query,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListVersions"), inner.ListVersionsAsync(bucketId, query, cancellationToken));

    public ValueTask<ObjectPage> ListObjectsAsync(
        long bucketId,
        ListQuery query,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListObjects"), inner.ListObjectsAsync(bucketId, query, cancellationToken));

    public ValueTask<UploadRecord?> FindUploadAsync(
        long bucketId,
        string key,
        string uploadId,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("FindUpload"), inner.FindUploadAsync(bucketId, key, uploadId, cancellationToken));

    public ValueTask<CompletedUploadRecord?> FindCompletedUploadAsync(
        string uploadId,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("FindCompletedUpload"), inner.FindCompletedUploadAsync(uploadId, cancellationToken));

    public ValueTask<UploadPage> ListUploadsAsync(
        long bucketId,
        UploadListQuery query,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListUploads"), inner.ListUploadsAsync(bucketId, query, cancellationToken));

    public ValueTask<ImmutableArray<UploadRecord>> ListIdleUploadsAsync(
        DateTimeOffset idleSince,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListIdleUploads"), inner.ListIdleUploadsAsync(idleSince, limit, cancellationToken));

    public ValueTask<ImmutableArray<PartRecord>> ListPartsAsync(
        string uploadId,
        int after,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListParts"), inner.ListPartsAsync(uploadId, after, limit, cancellationToken));

    public ValueTask<ManifestChunk?> FindManifestChunkAsync(
        string uploadId,
        long offset,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("FindManifestChunk"),
            inner.FindManifestChunkAsync(uploadId, offset, cancellationToken)
        );

    public ValueTask<ManifestChunk?> FindManifestChunkAsync(
        string uploadId,
        int chunk,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("FindManifestChunk"),
            inner.FindManifestChunkAsync(uploadId, chunk, cancellationToken)
        );

    public ValueTask<AccountRecord?> FindAccountAsync(string accountId, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindAccount"), inner.FindAccountAsync(accountId, cancellationToken));

    public ValueTask<AccountRecord?> FindAccountByEmailAsync(string email, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindAccountByEmail"), inner.FindAccountByEmailAsync(email, cancellationToken));

    public ValueTask<CredentialRecord?> FindCredentialAsync(string accessKey, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindCredential"), inner.FindCredentialAsync(accessKey, cancellationToken));

    public ValueTask<RecordBatch<BucketRecord>> ReadBucketsAsync(
        string? ownerId,
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("ListBuckets"),
            inner.Batches().ReadBucketsAsync(ownerId, prefix, after, limit, cancellationToken)
        );

    public ValueTask<RecordBatch<CredentialRecord>> ReadCredentialsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("ListCredentials"),
            inner.Batches().ReadCredentialsAsync(after, limit, cancellationToken)
        );

    public ValueTask<RecordBatch<IdentityRecord>> ReadIdentitiesAsync(
        string accountId,
        IdentityKind kind,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("ListIdentities"),
            inner.Batches().ReadIdentitiesAsync(accountId, kind, after, limit, cancellationToken)
        );

    public ValueTask<ImmutableArray<CredentialRecord>> ListCredentialsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListCredentials"), inner.ListCredentialsAsync(after, limit, cancellationToken));

    public ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListAccounts"), inner.ListAccountsAsync(after, limit, cancellationToken));

    public ValueTask<ImmutableArray<StoreKeyRecord>> ListStoreKeysAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("ListStoreKeys"), inner.ListStoreKeysAsync(cancellationToken));

    public ValueTask<string?> FindPropertyAsync(string name, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindProperty"), inner.FindPropertyAsync(name, cancellationToken));

    public ValueTask<ImmutableArray<KeyValuePair<string, string>>> ListPropertiesAsync(
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(Start("ListProperties"), inner.ListPropertiesAsync(prefix, after, limit, cancellationToken));

    public ValueTask<LifecyclePlace?> FindLifecyclePlaceAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindLifecyclePlace"), inner.FindLifecyclePlaceAsync(cancellationToken));

    public ValueTask<IdentityRecord?> FindIdentityAsync(
        string accountId,
        IdentityKind kind,
        string name,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("FindIdentity"), inner.FindIdentityAsync(accountId, kind, name, cancellationToken));

    public ValueTask<ImmutableArray<IdentityRecord>> ListIdentitiesAsync(
        string accountId,
        IdentityKind kind,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        StoreSpan.EndAsync(
            Start("ListIdentities"),
            inner.ListIdentitiesAsync(accountId, kind, after, limit, cancellationToken)
        );

    public ValueTask<ImmutableArray<GarbageEntry>> ReadGarbageAsync(
        (long Sequence, int Ordinal)? after,
        long upTo,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ReadGarbage"), inner.ReadGarbageAsync(after, upTo, limit, cancellationToken));

    public ValueTask<ImmutableArray<OutboxEvent>> ReadOutboxAsync(
        long afterSequence,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ReadOutbox"), inner.ReadOutboxAsync(afterSequence, limit, cancellationToken));

    public ValueTask<OutboxCounters> CountEventsAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("CountEvents"), inner.CountEventsAsync(cancellationToken));

    public ValueTask<ImmutableArray<DeadLetter>> ListDeadLettersAsync(
        (long Sequence, int Ordinal)? after,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListDeadLetters"), inner.ListDeadLettersAsync(after, limit, cancellationToken));

    public ValueTask<BlobOwner?> FindBlobOwnerAsync(UInt128 blobId, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindBlobOwner"), inner.FindBlobOwnerAsync(blobId, cancellationToken));

    public ValueTask<ReadOnlyMemory<byte>?> FindInlineBodyAsync(UInt128 blobId, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("FindInlineBody"), inner.FindInlineBodyAsync(blobId, cancellationToken));

    public ValueTask<ImmutableArray<UInt128>> ListInlineBodiesAsync(
        UInt128? after,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListInlineBodies"), inner.ListInlineBodiesAsync(after, limit, cancellationToken));

    public ValueTask<ImmutableArray<BlobOwner>> ListBlobOwnersAsync(
        UInt128? after,
        int limit,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start("ListBlobOwners"), inner.ListBlobOwnersAsync(after, limit, cancellationToken));

    public ValueTask<ImmutableArray<BootRecord>> ListBootsAsync(uint node, CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("ListBoots"), inner.ListBootsAsync(node, cancellationToken));

    public ValueTask<ImmutableArray<string>> ListBackendsAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("ListBackends"), inner.ListBackendsAsync(cancellationToken));

    public ValueTask<IReadOnlyDictionary<string, TierUsage>> ListTierUsageAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("ListTierUsage"), inner.ListTierUsageAsync(cancellationToken));

    public ValueTask<CompressionUsage> GetCompressionUsageAsync(CancellationToken cancellationToken) =>
        StoreSpan.EndAsync(Start("GetCompressionUsage"), inner.GetCompressionUsageAsync(cancellationToken));

    public ValueTask<TResult> ExecuteAsync<TResult>(
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    )
    {
        if (readOnly is { Hold.IsCompleted: false } && AccessGuard.IsActive)
        {
            throw new S3Exception(readOnly.Rejection);
        }

        return check is not null && check.Covers(command) && AccessGuard.IsActive
            ? ExecuteCheckedAsync(check, command, cancellationToken)
            : ExecuteGuardedAsync(command, cancellationToken);
    }

    public ValueTask<TimeBounds> CheckTimeAsync(DateTimeOffset now, CancellationToken cancellationToken) =>
        inner.CheckTimeAsync(now, cancellationToken);

    public ValueTask VerifyAsync(CancellationToken cancellationToken) => inner.VerifyAsync(cancellationToken);

    public ValueTask CheckHealthAsync(CancellationToken cancellationToken) => inner.CheckHealthAsync(cancellationToken);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private static Activity? Start(string query) => StoreSpan.StartMetadata(query);

    private async ValueTask<TResult> ExecuteCheckedAsync<TResult>(
        ICommandCheck required,
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    )
    {
        await required.CheckAsync(command, cancellationToken);
        return await ExecuteGuardedAsync(command, cancellationToken);
    }

    private ValueTask<TResult> ExecuteGuardedAsync<TResult>(
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    ) => StoreSpan.EndAsync(Start(command.GetType().Name), AccessGuard.ExecuteAsync(inner, command, cancellationToken));
}
