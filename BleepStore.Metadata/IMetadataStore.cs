using System.Collections.Immutable;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata;

/// <summary>
/// Stores all metadata. Reads use the query methods, and every change is a command. All members are thread-safe. A query never sees a
/// partially applied command. Each command has a sequence number. If <see cref="PublishedSequence"/> is N when a query starts, the query
/// sees every command up to N.
/// </summary>
internal interface IMetadataStore : IAsyncDisposable
{
    /// <summary>The engine name, such as <c>sqlite</c> or <c>memory</c>.</summary>
    string Engine { get; }

    /// <summary>
    /// Whether acknowledged commands survive a restart. If false, the server does not scan the storage for unreferenced blobs.
    /// </summary>
    bool IsDurable { get; }

    /// <summary>
    /// Whether several servers can use the store concurrently. If so, each server sends <see cref="Commands.ReportServer"/> heartbeats.
    /// </summary>
    bool IsShared => false;

    /// <summary>
    /// Whether <see cref="FindVersionAsync(long, string, long, CancellationToken)"/> reads from a single point in time. If not, it can miss
    /// a version that keeps changing between current and noncurrent.
    /// </summary>
    bool FindsVersionsAtomically => !IsShared;

    /// <summary>
    /// A random id that the store receives when it is created. The server uses it to reject a storage backend that belongs to another
    /// store.
    /// </summary>
    string StoreId { get; }

    /// <summary>
    /// The sequence number up to which all commands are visible to queries. Every command that commits later has a higher number. If
    /// several servers share the store, queries can also see commands with higher numbers.
    /// </summary>
    long PublishedSequence { get; }

    /// <summary>
    /// The space available for metadata in bytes, or null if unlimited or unknown. The engine reserves some space so that deletes still
    /// work on a full disk. The value is negative while that reserve is in use.
    /// </summary>
    long? FreeBytes { get; }

    /// <summary>
    /// The maximum size of <see cref="PutObject.InlineBody"/>, or 0 if unsupported. An inline body is object data stored in the metadata
    /// itself.
    /// </summary>
    int MaxInlineBytes { get; }

    /// <summary>The number of segments up to which one command can add or replace a version or part.</summary>
    int MaxSegments => Segment.MaxPerRecord;

    /// <summary>Finds a bucket by name.</summary>
    ValueTask<BucketRecord?> FindBucketAsync(string bucket, CancellationToken cancellationToken);

    /// <summary>Lists buckets in name order.</summary>
    /// <param name="ownerId">The owner account to filter by, or null for all.</param>
    /// <param name="prefix">The name prefix to filter by. May be empty.</param>
    /// <param name="after">The name to start after, or null for the first page.</param>
    /// <param name="limit">The maximum number of results.</param>
    ValueTask<ImmutableArray<BucketRecord>> ListBucketsAsync(
        string? ownerId,
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Returns a bucket's counters, or zeros if it does not exist.</summary>
    ValueTask<BucketCounters> CountAsync(long bucketId, CancellationToken cancellationToken);

    /// <summary>Returns a bucket's usage, or zeros if it does not exist.</summary>
    ValueTask<BucketUsage> GetUsageAsync(long bucketId, CancellationToken cancellationToken);

    /// <summary>Returns the usage of every bucket by bucket id.</summary>
    ValueTask<IReadOnlyDictionary<long, BucketUsage>> ListUsageAsync(CancellationToken cancellationToken);

    /// <summary>Returns the bucket count and the totals across all buckets.</summary>
    ValueTask<StoreCounters> CountAllAsync(CancellationToken cancellationToken);

    /// <summary>Finds a key's current object. Returns null if the key is missing or its latest version is a delete marker.</summary>
    ValueTask<ObjectRecord?> FindObjectAsync(long bucketId, string key, CancellationToken cancellationToken);

    /// <summary>Finds the current object and its inline body in one consistent read.</summary>
    ValueTask<ObjectWithBody?> FindObjectWithBodyAsync(long bucketId, string key, CancellationToken cancellationToken);

    /// <summary>Finds any version or delete marker by version id.</summary>
    ValueTask<ObjectRecord?> FindVersionAsync(
        long bucketId,
        string key,
        string versionId,
        CancellationToken cancellationToken
    );

    /// <summary>Finds a version and its inline body in one consistent read.</summary>
    ValueTask<ObjectWithBody?> FindVersionWithBodyAsync(
        long bucketId,
        string key,
        string versionId,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Finds any version or delete marker by its <see cref="ObjectRecord.Order"/>, the unique timestamp of its write. A
    /// <see cref="BlobOwner"/> identifies a version by this value.
    /// </summary>
    ValueTask<ObjectRecord?> FindVersionAsync(
        long bucketId,
        string key,
        long order,
        CancellationToken cancellationToken
    );

    /// <summary>The newest version of a key, which may be a delete marker; null when it has none.</summary>
    ValueTask<ObjectRecord?> FindLatestVersionAsync(long bucketId, string key, CancellationToken cancellationToken);

    /// <summary>
    /// Lists one page of versions, delete markers and common prefixes. The cost depends on the page size, not its position.
    /// </summary>
    ValueTask<VersionPage> ListVersionsAsync(
        long bucketId,
        VersionListQuery query,
        CancellationToken cancellationToken
    );

    /// <summary>Lists one page of current objects and common prefixes. The cost depends on the page size, not its position.</summary>
    ValueTask<ObjectPage> ListObjectsAsync(long bucketId, ListQuery query, CancellationToken cancellationToken);

    /// <summary>Finds an in-progress upload. Returns null if it is missing, completed or aborted.</summary>
    ValueTask<UploadRecord?> FindUploadAsync(
        long bucketId,
        string key,
        string uploadId,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Finds the result of a completed upload, which is kept so that a retried CompleteMultipartUpload gets the same response.
    /// </summary>
    ValueTask<CompletedUploadRecord?> FindCompletedUploadAsync(string uploadId, CancellationToken cancellationToken);

    /// <summary>One page of open uploads, by key and then upload id.</summary>
    ValueTask<UploadPage> ListUploadsAsync(long bucketId, UploadListQuery query, CancellationToken cancellationToken);

    /// <summary>Lists open uploads in any bucket with no activity after <paramref name="idleSince"/>.</summary>
    ValueTask<ImmutableArray<UploadRecord>> ListIdleUploadsAsync(
        DateTimeOffset idleSince,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Lists parts in part number order.</summary>
    ValueTask<ImmutableArray<PartRecord>> ListPartsAsync(
        string uploadId,
        int after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Finds the manifest chunk that covers byte <paramref name="offset"/> of a multipart object. A manifest is the object's part list,
    /// stored in chunks. Returns null if the offset is past the end of the object.
    /// </summary>
    ValueTask<ManifestChunk?> FindManifestChunkAsync(string uploadId, long offset, CancellationToken cancellationToken);

    /// <summary>Finds a chunk of a completed upload's manifest by its number. Returns null if the number is past the last chunk.</summary>
    ValueTask<ManifestChunk?> FindManifestChunkAsync(string uploadId, int chunk, CancellationToken cancellationToken);

    ValueTask<AccountRecord?> FindAccountAsync(string accountId, CancellationToken cancellationToken);

    ValueTask<AccountRecord?> FindAccountByEmailAsync(string email, CancellationToken cancellationToken);

    ValueTask<CredentialRecord?> FindCredentialAsync(string accessKey, CancellationToken cancellationToken);

    /// <summary>Lists credentials in access key order.</summary>
    ValueTask<ImmutableArray<CredentialRecord>> ListCredentialsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Lists accounts in id order.</summary>
    ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Finds an identity by name, ignoring case.</summary>
    ValueTask<IdentityRecord?> FindIdentityAsync(
        string accountId,
        IdentityKind kind,
        string name,
        CancellationToken cancellationToken
    );

    /// <summary>Lists identities of one kind, ordered by lowercase name.</summary>
    ValueTask<ImmutableArray<IdentityRecord>> ListIdentitiesAsync(
        string accountId,
        IdentityKind kind,
        string? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Lists the store keys in id order. Encryption has three levels: a data key encrypts an object, a store key encrypts data keys, and
    /// the root key encrypts the store keys. Rotating the root key therefore requires a <see cref="RewrapStoreKey"/> command for each store
    /// key.
    /// </summary>
    ValueTask<ImmutableArray<StoreKeyRecord>> ListStoreKeysAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Returns a store property, or null if it is not set. Properties are small values that describe this database, such as the token that
    /// pairs the database with its storage backend. Backups and exports do not include properties. Use <see cref="UpdateProperty"/> to
    /// change one.
    /// </summary>
    ValueTask<string?> FindPropertyAsync(string name, CancellationToken cancellationToken);

    /// <summary>
    /// Lists the store properties whose names start with a prefix, in name order. The returned names do not include the prefix.
    /// </summary>
    /// <param name="after">The name to start after, without the prefix, or null for the first page.</param>
    ValueTask<ImmutableArray<KeyValuePair<string, string>>> ListPropertiesAsync(
        string prefix,
        string? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Returns the lifecycle scan's checkpoint, or null if the last scan finished. See <see cref="SetLifecyclePlace"/>.</summary>
    ValueTask<LifecyclePlace?> FindLifecyclePlaceAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Reads the garbage collection queue up to sequence <paramref name="upTo"/>, oldest first. New rows always have sequence numbers above
    /// <see cref="PublishedSequence"/>. To avoid skipping new rows, keep the cursor (<paramref name="after"/>) at or below that number.
    /// </summary>
    ValueTask<ImmutableArray<GarbageEntry>> ReadGarbageAsync(
        (long Sequence, int Ordinal)? after,
        long upTo,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads pending events, oldest first. A command's events are never split across pages, so a page may exceed <paramref name="limit"/>
    /// by up to 999 events. To read the next page, pass the sequence number of the last event.
    /// </summary>
    ValueTask<ImmutableArray<OutboxEvent>> ReadOutboxAsync(
        long afterSequence,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Counts pending events and dead letters (events that could not be delivered) in constant time.</summary>
    ValueTask<OutboxCounters> CountEventsAsync(CancellationToken cancellationToken);

    /// <summary>Lists dead letters in event order.</summary>
    ValueTask<ImmutableArray<DeadLetter>> ListDeadLettersAsync(
        (long Sequence, int Ordinal)? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Finds the row that records which object version or part uses a blob. The row exists until the blob is garbage collected.
    /// </summary>
    ValueTask<BlobOwner?> FindBlobOwnerAsync(UInt128 blobId, CancellationToken cancellationToken);

    /// <summary>Finds an inline body. Returns null if it was garbage collected.</summary>
    ValueTask<ReadOnlyMemory<byte>?> FindInlineBodyAsync(UInt128 blobId, CancellationToken cancellationToken);

    /// <summary>Lists the blob ids of inline bodies in order, for fsck.</summary>
    ValueTask<ImmutableArray<UInt128>> ListInlineBodiesAsync(
        UInt128? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Lists the rows that map blobs to their objects or parts, in blob id order, for fsck.</summary>
    ValueTask<ImmutableArray<BlobOwner>> ListBlobOwnersAsync(
        UInt128? after,
        int limit,
        CancellationToken cancellationToken
    );

    /// <summary>Lists all recorded startups of a node, oldest first.</summary>
    ValueTask<ImmutableArray<BootRecord>> ListBootsAsync(uint node, CancellationToken cancellationToken);

    /// <summary>
    /// Lists the registered servers with their latest heartbeats. Also returns a sequence number, <c>AsOf</c>. Any server that registers
    /// too late to be in the list is guaranteed to see all commands up to <c>AsOf</c>, because they committed before the list was read.
    /// </summary>
    ValueTask<(long AsOf, ImmutableArray<ServerRecord> Servers)> ListServersAsync(
        CancellationToken cancellationToken
    ) => ValueTask.FromResult((PublishedSequence, ImmutableArray<ServerRecord>.Empty));

    /// <summary>Returns the latest sequence number and a change counter, both covering the writes of all servers.</summary>
    ValueTask<StoreActivity> ReadActivityAsync(CancellationToken cancellationToken) =>
        ValueTask.FromResult(new StoreActivity(PublishedSequence, PublishedSequence));

    /// <summary>Names of all storage backends that hold blobs, according to the metadata.</summary>
    ValueTask<ImmutableArray<string>> ListBackendsAsync(CancellationToken cancellationToken);

    /// <summary>Returns the usage of each storage tier that holds data, by tier name, in constant time.</summary>
    ValueTask<IReadOnlyDictionary<string, TierUsage>> ListTierUsageAsync(CancellationToken cancellationToken);

    /// <summary>Returns the counters of compression, in constant time.</summary>
    ValueTask<CompressionUsage> GetCompressionUsageAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Applies a command in one transaction. On return, the change is visible to queries, and it is durable if <see cref="IsDurable"/> is
    /// true. If this method throws <see cref="OperationCanceledException"/>, the command is never applied. After the commit has started,
    /// cancellation is ignored.
    /// </summary>
    /// <exception cref="MetadataFullException">The store is out of space. The command was not applied.</exception>
    /// <exception cref="MetadataBusyException">The write queue is full. The command was not applied.</exception>
    /// <exception cref="MetadataUnavailableException">
    /// The engine failed. If <see cref="MetadataUnavailableException.OutcomeUnknown"/> is true, the command may have been applied.
    /// Otherwise, it was not applied.
    /// </exception>
    ValueTask<TResult> ExecuteAsync<TResult>(MetadataCommand<TResult> command, CancellationToken cancellationToken);

    /// <summary>Throws if the store cannot currently serve queries and commands.</summary>
    ValueTask CheckHealthAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Compares this server's time with the database's clock, or with the clocks of a majority of the cluster's nodes. Call it before
    /// deleting anything because of its age. A single server compares its clock with a timer, and so detects only jumps.
    /// </summary>
    /// <exception cref="MetadataUnavailableException">
    /// No attempt to read the database's or cluster's time has succeeded since the store was opened.
    /// </exception>
    ValueTask<TimeBounds> CheckTimeAsync(DateTimeOffset now, CancellationToken cancellationToken) =>
        ValueTask.FromResult(new TimeBounds(now, now));

    /// <summary>
    /// Reads the whole database file and verifies its checksums. Does nothing if the engine verifies its data in another way.
    /// </summary>
    /// <exception cref="MetadataUnavailableException">The database is corrupt.</exception>
    ValueTask VerifyAsync(CancellationToken cancellationToken) => ValueTask.CompletedTask;

    /// <summary>True if <see cref="OpenSnapshotAsync"/> works without copying the database.</summary>
    bool HasCheapSnapshots { get; }

    /// <summary>
    /// Opens a read-only point-in-time snapshot for backups. The snapshot's <see cref="PublishedSequence"/> identifies that point in time.
    /// The snapshot does not block writes but may prevent the engine from reclaiming space, so dispose it promptly.
    /// </summary>
    /// <exception cref="NotSupportedException">The engine does not support snapshots.</exception>
    ValueTask<IMetadataStore> OpenSnapshotAsync(CancellationToken cancellationToken);
}

/// <summary>Totals for the whole store.</summary>
/// <param name="Buckets">Buckets.</param>
/// <param name="Objects">Current objects.</param>
/// <param name="Bytes">The logical size of all versions, including noncurrent ones.</param>
internal readonly record struct StoreCounters(long Buckets, long Objects, long Bytes);

/// <summary>The progress of a store's writes.</summary>
/// <param name="LatestSequence">The highest sequence number of any committed command.</param>
/// <param name="Changes">A number that increases with every commit.</param>
internal readonly record struct StoreActivity(long LatestSequence, long Changes);
