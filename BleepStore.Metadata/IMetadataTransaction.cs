using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata;

/// <summary>
/// The row operations that an engine provides to commands. Only one thread uses a transaction, and the transaction sees its own writes. A
/// command that rejects a request must not write anything.
/// </summary>
internal interface IMetadataTransaction
{
    /// <summary>The current command's sequence number. If the command writes nothing, the next command reuses the number.</summary>
    long Sequence { get; }

    /// <summary>A sequence number up to which every command is visible to this transaction.</summary>
    internal long PublishedSequence => Sequence - 1;

    /// <summary>
    /// Returns the next order value. An order is a unique, increasing timestamp that is used to sort writes. The result is
    /// <paramref name="time"/> in ticks or the previous order plus one, whichever is greater.
    /// </summary>
    long NextOrder(DateTimeOffset time);

    /// <summary>Allocates a unique bucket id.</summary>
    long NextBucketId();

    BucketRecord? FindBucket(string name);

    /// <summary>Inserts or replaces by name; a new bucket starts with zero counters.</summary>
    void PutBucket(BucketRecord bucket);

    void DeleteBucket(BucketRecord bucket);

    /// <summary>True when the bucket has an object, a version or a delete marker.</summary>
    bool HasObjects(long bucketId);

    /// <summary>Adjusts a bucket's count of current objects and the total size of all its versions.</summary>
    void AddToCounters(long bucketId, long objects, long bytes);

    /// <summary>Returns a bucket's counters, including the changes made in this transaction.</summary>
    internal BucketUsage GetUsage(long bucketId);

    /// <summary>Finds a bucket's counters of noncurrent versions and uploads. Returns null if counting has not started.</summary>
    internal UsageCounters? FindUsageCounters(long bucketId);

    /// <summary>Replaces an existing bucket's counters of noncurrent versions and uploads. A null value deletes the counters.</summary>
    internal void PutUsageCounters(long bucketId, UsageCounters? counters);

    /// <summary>
    /// Adjusts a bucket's counters of noncurrent versions and uploads. The counters are initialized by a scan of the bucket, and
    /// <paramref name="isCovered"/> returns whether the scan has passed the changed row. If it has not, this method does nothing, because
    /// the scan will count the row later.
    /// </summary>
    internal void AddToUsageCounters(long bucketId, UsageCounters change, Func<UsageCounters, bool> isCovered)
    {
        if (FindUsageCounters(bucketId) is { } counters && isCovered(counters))
        {
            // A negative sum means that a server running an earlier release added rows without counting them. Delete the counters so that
            // the bucket is recounted.
            PutUsageCounters(
                bucketId,
                counters.Plus(change) is { NoncurrentVersions: >= 0, Uploads: >= 0, UploadBytes: >= 0 } sum ? sum : null
            );
        }
    }

    /// <summary>Lists the noncurrent versions and delete markers that follow the given one, by key and then newest first.</summary>
    internal IReadOnlyList<ObjectRecord> ListVersions(long bucketId, string afterKey, long afterOrder, int limit);

    /// <summary>Lists the open uploads that follow the given one, by key and then upload id.</summary>
    internal IReadOnlyList<UploadRecord> ListUploads(long bucketId, string afterKey, string afterUploadId, int limit);

    /// <summary>Finds a key's current object, which is never a delete marker.</summary>
    ObjectRecord? FindObject(long bucketId, string key);

    void PutObject(long bucketId, ObjectRecord record);

    void DeleteObject(long bucketId, string key);

    /// <summary>Finds a noncurrent version or delete marker by version id. Does not search the current object.</summary>
    ObjectRecord? FindVersion(long bucketId, string key, string versionId);

    /// <summary>Finds a noncurrent version or delete marker by its <see cref="ObjectRecord.Order"/>.</summary>
    ObjectRecord? FindVersion(long bucketId, string key, long order);

    /// <summary>The newest noncurrent version or delete marker of a key.</summary>
    ObjectRecord? FindNewestVersion(long bucketId, string key);

    /// <summary>
    /// Counts a key's noncurrent versions and delete markers that are newer than <paramref name="order"/>, up to <paramref name="limit"/>.
    /// </summary>
    int CountNewerVersions(long bucketId, string key, long order, int limit);

    /// <summary>
    /// Inserts a noncurrent version or delete marker, or replaces the one with the same order. Does not update the usage counters; see
    /// <see cref="Commands.UsageSteps"/>.
    /// </summary>
    void PutVersion(long bucketId, ObjectRecord record);

    void DeleteVersion(long bucketId, ObjectRecord record);

    UploadRecord? FindUpload(long bucketId, string key, string uploadId);

    /// <summary>
    /// Inserts an open upload. Until a part arrives, the upload's last activity time is <see cref="UploadRecord.InitiatedAt"/>.
    /// </summary>
    void PutUpload(UploadRecord upload);

    void DeleteUpload(UploadRecord upload);

    PartRecord? FindPart(string uploadId, int partNumber);

    /// <summary>Lists parts in part number order.</summary>
    IEnumerable<PartRecord> ListParts(string uploadId, int after);

    /// <summary>Inserts or replaces a part, and sets the upload's last activity time to the part's modification time.</summary>
    void PutPart(long bucketId, string key, PartRecord part);

    void DeletePart(string uploadId, int partNumber);

    void PutManifestChunk(ManifestChunk chunk);

    void DeleteManifest(string uploadId);

    CompletedUploadRecord? FindCompletedUpload(string uploadId);

    void PutCompletedUpload(CompletedUploadRecord completed);

    /// <summary>Deletes up to <paramref name="limit"/> completed upload results older than <paramref name="before"/>.</summary>
    void ForgetCompletedUploads(DateTimeOffset before, int limit);

    RememberedOperation? FindOperation(ReadOnlyMemory<byte> id);

    void PutOperation(RememberedOperation operation);

    /// <summary>
    /// Deletes up to <paramref name="limit"/> idempotency records whose timestamp (order) is below <paramref name="before"/>.
    /// </summary>
    void ForgetOperations(long before, int limit);

    /// <summary>
    /// Deletes expired idempotency records and expired results of completed uploads, up to <paramref name="limit"/> of each kind. Returns
    /// the number deleted of whichever kind had more. Needed only if the engine does not delete expired records during writes.
    /// </summary>
    internal int ForgetResults(long operationsBefore, DateTimeOffset uploadsBefore, int limit) => 0;

    /// <summary>Lists idempotency records by ascending timestamp (order), starting at <paramref name="from"/>.</summary>
    IReadOnlyList<RememberedOperation> ListOperations(long from, int limit);

    /// <summary>Open uploads of a bucket, at most <paramref name="limit"/>.</summary>
    IReadOnlyList<UploadRecord> ListUploads(long bucketId, int limit);

    BlobOwner? FindBlobOwner(UInt128 blobId);

    void PutBlobOwner(BlobOwner owner);

    void DeleteBlobOwner(UInt128 blobId);

    /// <summary>Adjusts one of the <see cref="BackendCounters"/>. Adding or deleting an owner row already does so.</summary>
    internal void AddToBackend(string counter, long change);

    /// <summary>Stores an inline body (object data kept in the metadata) under its blob id.</summary>
    void PutInlineBody(UInt128 blobId, ReadOnlyMemory<byte> body);

    /// <summary>Deletes an inline body if it exists.</summary>
    void DeleteInlineBody(UInt128 blobId);

    /// <summary>
    /// Queues data for garbage collection. The new row's key is this command's sequence number and an ordinal. The ordinal distinguishes
    /// the rows that one command adds.
    /// </summary>
    void AddGarbage(GarbageKind kind, Segment? segment = null, string? uploadId = null, long bucketId = 0);

    void DeleteGarbage(long sequence, int ordinal);

    /// <summary>
    /// Adds an event to the outbox (the queue of undelivered events), keyed by this command's sequence number and the next ordinal.
    /// </summary>
    void AddEvent(EventIntent intent, string bucket, string key, long order, string versionId, long size, string eTag);

    void DeleteEvent(long sequence, int ordinal);

    /// <summary>Deletes events, ignoring any that do not exist.</summary>
    void DeleteEvents(ImmutableArray<(long Sequence, int Ordinal)> events)
    {
        foreach (var (sequence, ordinal) in events)
        {
            DeleteEvent(sequence, ordinal);
        }
    }

    /// <summary>Finds a pending event.</summary>
    OutboxEvent? FindEvent(long sequence, int ordinal);

    /// <summary>Reinserts an event at its original outbox position.</summary>
    void PutEvent(OutboxEvent row);

    /// <summary>Finds a dead letter (an event that could not be delivered) by its original outbox position.</summary>
    DeadLetter? FindDeadLetter(long sequence, int ordinal);

    void PutDeadLetter(DeadLetter letter);

    void DeleteDeadLetter(long sequence, int ordinal);

    AccountRecord? FindAccount(string accountId);

    void PutAccount(AccountRecord account);

    CredentialRecord? FindCredential(string accessKey);

    void PutCredential(CredentialRecord credential);

    void DeleteCredential(string accessKey);

    /// <summary>Finds an identity by name, ignoring case.</summary>
    IdentityRecord? FindIdentity(string accountId, IdentityKind kind, string name);

    /// <summary>Lists identities of one kind by lowercase name. The caller may modify identities while iterating.</summary>
    IReadOnlyList<IdentityRecord> ListIdentities(string accountId, IdentityKind kind);

    int CountIdentities(string accountId, IdentityKind kind);

    /// <summary>Inserts or replaces by account, kind and name.</summary>
    void PutIdentity(IdentityRecord identity);

    void DeleteIdentity(string accountId, IdentityKind kind, string name);

    /// <summary>Finds a store key, which encrypts the data keys of objects. The returned key is encrypted with the root key.</summary>
    ReadOnlyMemory<byte>? FindStoreKey(int id);

    /// <summary>Inserts a store key, or replaces the one with the same id.</summary>
    void PutStoreKey(int id, ReadOnlyMemory<byte> wrappedKey);

    /// <summary>Returns a store property (a small named value that describes this database), or null if it is not set.</summary>
    string? FindProperty(string name);

    /// <summary>Sets a store property. A null value deletes it.</summary>
    void PutProperty(string name, string? value);

    /// <summary>Sets a store property whose name no concurrent command uses, which needs no protection against conflicts.</summary>
    internal void AddProperty(string name, string value) => PutProperty(name, value);

    /// <summary>
    /// Deletes a store property that no command needs any more. If a concurrent command writes the property, the property may still exist
    /// afterward.
    /// </summary>
    internal void DiscardProperty(string name) => PutProperty(name, value: null);

    /// <summary>
    /// Returns the disk pool's epoch, or 0 if none is stored. The epoch is a counter that increases with each pool change that can require
    /// moving blobs to other disks.
    /// </summary>
    internal long GetPoolEpoch() => PoolRows.DecodeEpoch(FindProperty(PoolRows.Epoch));

    /// <summary>
    /// Sets the disk pool's epoch. After this change commits, a command that read the old epoch can no longer commit.
    /// </summary>
    internal void SetPoolEpoch(long epoch) => PutProperty(PoolRows.Epoch, epoch.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the <see cref="PoolRows.OpenDisks"/> row, or null.</summary>
    internal string? FindOpenDisks() => FindProperty(PoolRows.OpenDisks);

    /// <summary>Sets the <see cref="PoolRows.OpenDisks"/> row. After this change commits, a command that read the old row can no longer commit.</summary>
    internal void SetOpenDisks(string? value) => PutProperty(PoolRows.OpenDisks, value);

    /// <summary>Returns the shard index's mark for a blob, or null. After a change of the mark, a command that read the old one cannot commit.</summary>
    internal string? FindIndexMark(UInt128 blobId) => FindProperty(PoolIndexRows.MarkName(blobId));

    /// <summary>Changes the store id. <see cref="IMetadataStore.StoreId"/> returns the new id after the store is reopened.</summary>
    internal void SetStoreId(string storeId) =>
        throw new NotSupportedException("This metadata engine cannot change its store id.");

    /// <summary>Saves the lifecycle checkpoint, or deletes it if null.</summary>
    void PutLifecyclePlace(LifecyclePlace? place);

    /// <summary>Lists the registered servers. Empty unless the store is shared.</summary>
    IReadOnlyList<ServerRecord> ListServers() => [];

    /// <summary>Inserts or replaces a server's record, keyed by the boot number that the server received at startup.</summary>
    void PutServer(ServerRecord server) { }

    /// <summary>Replaces the record of another server.</summary>
    internal void PutPeer(ServerRecord server) { }

    void DeleteServer(uint boot) { }

    /// <summary>
    /// Throws if this server wrote an unreferenced blob before it was evicted. Other servers may have deleted that blob as an orphan.
    /// </summary>
    /// <exception cref="MetadataUnavailableException">The blob must not be referenced.</exception>
    internal void RequireAttachable(UInt128 blobId) { }

    /// <summary>
    /// Exempts the current command from <see cref="RequireAttachable"/>. The blobs of queued writes are safe, because the queue is drained
    /// before any blob is declared an orphan.
    /// </summary>
    internal void AcceptQueuedBlobs() { }

    uint HighestBoot(uint node);

    void PutBoot(BootRecord boot);
}

/// <summary>An idempotency record that lets a retried conditional write return its original result.</summary>
/// <param name="Id">A hash of the access key, operation, bucket id, object key and SDK invocation id.</param>
/// <param name="Fingerprint">
/// A hash of the request's payload digest and conditions. A request with the same id but a different hash is not a retry. For a write that
/// is queued but has not run yet, this field holds the serialized command instead.
/// </param>
/// <param name="Order">The unique timestamp that the store assigned to the write.</param>
/// <param name="Outcome">The original result.</param>
internal sealed record RememberedOperation(
    ReadOnlyMemory<byte> Id,
    ReadOnlyMemory<byte> Fingerprint,
    long Order,
    Commands.WriteOutcome Outcome
);
