using BleepStore.Metadata.Engines;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Records;
using SQLitePCL;

namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// The write transaction for a batch of commands. Bucket counters and the meta row (store-wide counters) are buffered and written once per
/// batch. Only the <see cref="SqliteCommitter"/> thread uses this class. For each batch, that thread calls <see cref="Begin"/>, applies the
/// commands, calls <see cref="Flush"/>, and then commits or rolls back.
/// </summary>
internal sealed partial class SqliteTransaction : IMetadataTransaction
{
    private const int BucketCacheLimit = 1000;

    private readonly SqliteDatabase _database;
    private readonly SqliteQueries _queries;
    private readonly SqliteRows _rows;
    private readonly RowCaches _caches;
    private readonly HotObjects _objects;
    private readonly RecordWriter _writer = new();
    private readonly Dictionary<string, BucketRecord> _buckets = [];
    private readonly Dictionary<long, BucketCounters> _counters = [];
    private readonly Dictionary<string, long> _backends = [];
    private SqliteMeta _committed;
    private SqliteMeta _meta;
    private int _garbage;
    private int _events;
    private bool _commandWrote;
    private bool _batchWrote;

    public SqliteTransaction(SqliteDatabase database, RowCaches caches, HotObjects objects)
    {
        _caches = caches;
        _objects = objects;
        _database = database;
        _queries = new SqliteQueries(database);
        _rows = new SqliteRows(database);
        _committed = _rows.ReadMeta();
        _meta = _committed;
    }

    /// <summary>The sequence number of the last committed command.</summary>
    public long CommittedSequence => _committed.Sequence;

    /// <summary>True if the WAL or the main file may still hold an inline body that was deleted.</summary>
    public bool HasDeletedContent { get; set; }

    /// <inheritdoc/>
    public long Sequence => _meta.Sequence + 1;

    public void Begin()
    {
        Invariant.Check(_meta == _committed, "A batch must not inherit the sequence numbers of an unfinished batch.");
        _rows.Begin.Run();
        _batchWrote = false;
    }

    /// <summary>Starts the next command of the batch.</summary>
    public void BeginCommand()
    {
        Invariant.Check(_database.InTransaction, "A command must run in a transaction.");
        _garbage = 0;
        _events = 0;
        _commandWrote = false;
    }

    /// <summary>Ends a command. The sequence number advances only if the command wrote something.</summary>
    public void EndCommand()
    {
        if (_commandWrote)
        {
            _meta = _meta with { Sequence = _meta.Sequence + 1 };
            _batchWrote = true;
        }
    }

    /// <summary>Writes the buffered counters and the meta row.</summary>
    public void Flush()
    {
        foreach (var (bucketId, delta) in _counters)
        {
            _rows.AddToCounters.Bind(delta.Objects).Bind(delta.Bytes).Bind(bucketId).Run();
        }

        FlushUsage();
        foreach (var (backend, delta) in _backends)
        {
            _rows.AddToBackend.Bind(backend).Bind(delta).Run();
        }

        if (_batchWrote)
        {
            _rows
                .PutMeta.Bind(_meta.Sequence)
                .Bind(_meta.LastOrder)
                .Bind(_meta.LastBucketId)
                .Bind(_meta.Events)
                .Bind(_meta.DeadLetters)
                .Run();
        }
    }

    public void Commit()
    {
        Invariant.Check(
            _batchWrote ? _meta.Sequence > _committed.Sequence : _meta == _committed,
            "A batch that changes the store must store a higher sequence number."
        );
        Invariant.Check(_meta.LastOrder >= _committed.LastOrder, "The order of versions must never decrease.");
        Invariant.Check(_meta.LastBucketId >= _committed.LastBucketId, "A bucket ID must never be reused.");
        _objects.Commit(_rows.Commit);
        _caches.InvalidateChanged();
        _committed = _meta;
        _counters.Clear();
        _backends.Clear();
    }

    /// <summary>Rolls back the batch. Safe to call if SQLite has already rolled back.</summary>
    public void Rollback()
    {
        _meta = _committed;
        _objects.Rollback();
        _buckets.Clear();
        _counters.Clear();
        _usage.Clear();
        _changedUsage.Clear();
        _backends.Clear();
        _database.ResetStatements();
        if (_database.InTransaction)
        {
            _rows.Rollback.Run();
        }
    }

    /// <inheritdoc/>
    public long NextOrder(DateTimeOffset time)
    {
        _commandWrote = true;
        _meta = _meta with { LastOrder = Math.Max(time.UtcTicks, _meta.LastOrder + 1) };
        return _meta.LastOrder;
    }

    /// <inheritdoc/>
    public long NextBucketId()
    {
        _commandWrote = true;
        _meta = _meta with { LastBucketId = _meta.LastBucketId + 1 };
        return _meta.LastBucketId;
    }

    /// <inheritdoc/>
    public BucketRecord? FindBucket(string name)
    {
        if (_buckets.TryGetValue(name, out var caches))
        {
            return caches;
        }

        var bucket = _queries.FindBucket(name);
        if (bucket is not null)
        {
            CacheBucket(bucket);
        }

        return bucket;
    }

    /// <inheritdoc/>
    public void PutBucket(BucketRecord bucket)
    {
        this.TrackCompression(FindBucket(bucket.Name), bucket);
        Write(
            _rows
                .PutBucket.Bind(bucket.Name)
                .Bind(bucket.BucketId)
                .Bind(bucket.OwnerId)
                .Bind(BucketRecordEncoding.Encode(_writer, bucket))
        );
        Write(_rows.PutCounters.Bind(bucket.BucketId));
        _caches.Buckets.MarkChanged(bucket.Name);
        CacheBucket(bucket);
    }

    /// <inheritdoc/>
    public void DeleteBucket(BucketRecord bucket)
    {
        this.TrackCompression(bucket, after: null);
        _buckets.Remove(bucket.Name);
        _counters.Remove(bucket.BucketId);
        PutUsageCounters(bucket.BucketId, counters: null);
        Write(_rows.DeleteBucket.Bind(bucket.Name));
        Write(_rows.DeleteCounters.Bind(bucket.BucketId));
        _caches.Buckets.MarkChanged(bucket.Name);
    }

    /// <inheritdoc/>
    public bool HasObjects(long bucketId) => _queries.HasObjects(bucketId);

    /// <inheritdoc/>
    public void AddToCounters(long bucketId, long objects, long bytes)
    {
        _commandWrote = true;
        var delta = _counters.GetValueOrDefault(bucketId);
        _counters[bucketId] = new BucketCounters(delta.Objects + objects, delta.Bytes + bytes);
    }

    /// <inheritdoc/>
    public ObjectRecord? FindObject(long bucketId, string key) => _queries.FindObject(bucketId, key);

    /// <inheritdoc/>
    public void PutObject(long bucketId, ObjectRecord record)
    {
        Write(
            _rows
                .PutObject.Bind(bucketId)
                .BindKey(record.Key)
                .Bind(ObjectRecordEncoding.Encode(_writer, record, withKey: false))
        );
        _objects.MarkChanged(bucketId, record.Key);
    }

    /// <inheritdoc/>
    public void DeleteObject(long bucketId, string key)
    {
        Write(_rows.DeleteObject.Bind(bucketId).BindKey(key));
        _objects.MarkChanged(bucketId, key);
    }

    /// <inheritdoc/>
    public ObjectRecord? FindVersion(long bucketId, string key, string versionId) =>
        _queries.Versions.Find(bucketId, key, versionId);

    /// <inheritdoc/>
    public ObjectRecord? FindVersion(long bucketId, string key, long order) =>
        _queries.Versions.Find(bucketId, key, order);

    /// <inheritdoc/>
    public ObjectRecord? FindNewestVersion(long bucketId, string key) => _queries.Versions.FindNewest(bucketId, key);

    /// <inheritdoc/>
    public int CountNewerVersions(long bucketId, string key, long order, int limit) =>
        _queries.Versions.CountNewer(bucketId, key, order, limit);

    /// <inheritdoc/>
    public void PutVersion(long bucketId, ObjectRecord record) =>
        Write(
            _rows
                .PutVersion.Bind(bucketId)
                .BindKey(record.Key)
                .Bind(record.Order)
                .Bind(record.VersionId)
                .Bind(record.IsNull ? 1 : 0)
                .Bind(ObjectRecordEncoding.Encode(_writer, record, withKey: false))
        );

    /// <inheritdoc/>
    public void DeleteVersion(long bucketId, ObjectRecord record) =>
        Write(_rows.DeleteVersion.Bind(bucketId).BindKey(record.Key).Bind(record.Order));

    /// <inheritdoc/>
    public UploadRecord? FindUpload(long bucketId, string key, string uploadId) =>
        _queries.FindUpload(bucketId, key, uploadId);

    /// <inheritdoc/>
    public void PutUpload(UploadRecord upload) =>
        Write(
            _rows
                .PutUpload.Bind(upload.BucketId)
                .BindKey(upload.Key)
                .Bind(upload.UploadId)
                .Bind(upload.InitiatedAt.UtcTicks)
                .Bind(UploadRecordEncoding.Encode(_writer, upload))
        );

    /// <inheritdoc/>
    public void DeleteUpload(UploadRecord upload) =>
        Write(_rows.DeleteUpload.Bind(upload.BucketId).BindKey(upload.Key).Bind(upload.UploadId));

    /// <inheritdoc/>
    public PartRecord? FindPart(string uploadId, int partNumber) => _queries.FindPart(uploadId, partNumber);

    /// <inheritdoc/>
    public IEnumerable<PartRecord> ListParts(string uploadId, int after) =>
        _queries.ListParts(uploadId, after, int.MaxValue);

    /// <inheritdoc/>
    public void PutPart(long bucketId, string key, PartRecord part)
    {
        Write(_rows.PutPart.Bind(part.UploadId).Bind(part.PartNumber).Bind(PartRecordEncoding.Encode(_writer, part)));
        Write(_rows.TouchUpload.Bind(part.LastModified.UtcTicks).Bind(bucketId).BindKey(key).Bind(part.UploadId));
    }

    /// <inheritdoc/>
    public void DeletePart(string uploadId, int partNumber) => Write(_rows.DeletePart.Bind(uploadId).Bind(partNumber));

    /// <inheritdoc/>
    public void PutManifestChunk(ManifestChunk chunk) =>
        Write(
            _rows
                .PutChunk.Bind(chunk.UploadId)
                .Bind(chunk.Chunk)
                .Bind(chunk.Offset)
                .Bind(ManifestChunkEncoding.Encode(_writer, chunk))
        );

    /// <inheritdoc/>
    public void DeleteManifest(string uploadId) => Write(_rows.DeleteManifest.Bind(uploadId));

    /// <inheritdoc/>
    public CompletedUploadRecord? FindCompletedUpload(string uploadId) => _queries.FindCompletedUpload(uploadId);

    /// <inheritdoc/>
    public void PutCompletedUpload(CompletedUploadRecord completed) =>
        Write(
            _rows
                .PutCompleted.Bind(completed.UploadId)
                .Bind(completed.CompletedAt.UtcTicks)
                .Bind(CompletedUploadRecordEncoding.Encode(_writer, completed))
        );

    /// <inheritdoc/>
    public void ForgetCompletedUploads(DateTimeOffset before, int limit) =>
        Write(_rows.DeleteExpiredCompleted.Bind(before.UtcTicks).Bind(limit));

    /// <inheritdoc/>
    public RememberedOperation? FindOperation(ReadOnlyMemory<byte> id) =>
        _rows
            .FindOperation.Bind(id.Span)
            .First(row => new RememberedOperation(
                id,
                row.Bytes(0).ToArray(),
                row.Int64(1),
                WriteOutcomeEncoding.Decode(row.Bytes(2))
            ));

    /// <inheritdoc/>
    public void PutOperation(RememberedOperation operation) =>
        Write(
            _rows
                .PutOperation.Bind(operation.Id.Span)
                .Bind(operation.Order)
                .Bind(operation.Fingerprint.Span)
                .Bind(WriteOutcomeEncoding.Encode(_writer, operation.Outcome))
        );

    /// <inheritdoc/>
    public void ForgetOperations(long before, int limit) =>
        Write(_rows.DeleteExpiredOperations.Bind(before).Bind(limit));

    /// <inheritdoc/>
    public IReadOnlyList<RememberedOperation> ListOperations(long from, int limit) =>
        _rows
            .ListOperations.Bind(from)
            .All(limit, row => new RememberedOperation(
                row.Bytes(0).ToArray(),
                row.Bytes(1).ToArray(),
                row.Int64(2),
                WriteOutcomeEncoding.Decode(row.Bytes(3))
            ));

    /// <inheritdoc/>
    public IReadOnlyList<UploadRecord> ListUploads(long bucketId, int limit) =>
        ListUploads(bucketId, afterKey: "", afterUploadId: "", limit);

    /// <inheritdoc/>
    public BlobOwner? FindBlobOwner(UInt128 blobId) => _queries.FindBlobOwner(blobId);

    /// <inheritdoc/>
    public void PutBlobOwner(BlobOwner owner)
    {
        Insert(owner);
        if (raw.sqlite3_changes(_database.Handle) == 0)
        {
            // The blob already has an owner row, which records the object or part that uses it. Blob ids are unique, so this happens only
            // when a command is replayed. Replace the row.
            DeleteBlobOwner(owner.BlobId);
            Insert(owner);
        }

        this.CountOwner(owner, 1);
    }

    /// <inheritdoc/>
    public void DeleteBlobOwner(UInt128 blobId)
    {
        if (FindBlobOwner(blobId) is { } owner)
        {
            Write(_rows.DeleteOwner.BindId(blobId));
            this.CountOwner(owner, -1);
        }
    }

    /// <inheritdoc/>
    public void PutInlineBody(UInt128 blobId, ReadOnlyMemory<byte> body) =>
        Write(_rows.PutInline.BindId(blobId).Bind(body.Span));

    /// <inheritdoc/>
    public void DeleteInlineBody(UInt128 blobId)
    {
        Write(_rows.DeleteInline.BindId(blobId));
        HasDeletedContent = true;
    }

    /// <inheritdoc/>
    public void AddGarbage(GarbageKind kind, Segment? segment = null, string? uploadId = null, long bucketId = 0)
    {
        var entry = GarbageEntry.Create(Sequence, _garbage++, kind, segment, uploadId, bucketId);
        Write(
            _rows.AddGarbage.Bind(entry.Sequence).Bind(entry.Ordinal).Bind(GarbageEntryEncoding.Encode(_writer, entry))
        );
    }

    /// <inheritdoc/>
    public void DeleteGarbage(long sequence, int ordinal) => Write(_rows.DeleteGarbage.Bind(sequence).Bind(ordinal));

    /// <inheritdoc/>
    public AccountRecord? FindAccount(string accountId) => _queries.FindAccount(accountId);

    /// <inheritdoc/>
    public void PutAccount(AccountRecord account)
    {
        Write(
            _rows.PutAccount.Bind(account.Id).Bind(account.Email).Bind(AccountRecordEncoding.Encode(_writer, account))
        );
        _caches.Accounts.MarkChanged(account.Id);
    }

    /// <inheritdoc/>
    public CredentialRecord? FindCredential(string accessKey) => _queries.FindCredential(accessKey);

    /// <inheritdoc/>
    public void PutCredential(CredentialRecord credential)
    {
        Write(
            _rows.PutCredential.Bind(credential.AccessKey).Bind(CredentialRecordEncoding.Encode(_writer, credential))
        );
        _caches.Credentials.MarkChanged(credential.AccessKey);
    }

    /// <inheritdoc/>
    public void DeleteCredential(string accessKey)
    {
        Write(_rows.DeleteCredential.Bind(accessKey));
        _caches.Credentials.MarkChanged(accessKey);
    }

    /// <inheritdoc/>
    public uint HighestBoot(uint node) => _rows.HighestBoot.Bind(node).First(row => (uint)row.Int64(0));

    /// <inheritdoc/>
    public void PutBoot(BootRecord boot) =>
        Write(_rows.PutBoot.Bind(boot.Node).Bind(boot.Boot).Bind(boot.Swept ? 1 : 0));

    private void Write(SqliteStatement statement)
    {
        _commandWrote = true;
        statement.Run();
    }

    private void Insert(BlobOwner owner)
    {
        var row = _rows.PutOwner.BindId(owner.BlobId).Bind(owner.BucketId);
        _ = owner.Key is null ? row.Bind((string?)null) : row.BindKey(owner.Key);
        Write(row.Bind(owner.Order).Bind(owner.UploadId).Bind(owner.PartNumber).Bind(BackendColumn.Format(owner)));
    }

    /// <inheritdoc/>
    void IMetadataTransaction.AddToBackend(string counter, long change)
    {
        _commandWrote = true;
        _backends[counter] = _backends.GetValueOrDefault(counter) + change;
    }

    private void CacheBucket(BucketRecord bucket)
    {
        if (_buckets.Count >= BucketCacheLimit)
        {
            _buckets.Clear();
        }

        _buckets[bucket.Name] = bucket;
    }
}
