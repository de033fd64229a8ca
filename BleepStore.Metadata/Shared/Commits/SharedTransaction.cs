using System.Diagnostics.CodeAnalysis;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Shared.Commits;

/// <summary>
/// The transaction in which commands run on a <see cref="SharedMetadataStore"/>. It makes all changes in memory: in a
/// <see cref="RowBuffer"/>, and in copies of the <see cref="ControlRow"/> and of this process's <see cref="LaneRow"/>. Each operation
/// reports what it accesses to the <see cref="CommandScope"/>. The <see cref="LaneWriter"/> commits or discards the changes.
/// </summary>
/// <param name="caches">The caches to invalidate for changed rows.</param>
/// <param name="isExclusive">True if no other process can use the database.</param>
internal sealed partial class SharedTransaction(
    RowBuffer rows,
    CommandScope scope,
    LaneView view,
    RowCaches caches,
    bool isExclusive
) : IMetadataTransaction
{
    private readonly RecordWriter _writer = new();
    private readonly HashSet<RowKey> _deletedByCommand = [];

    private (LaneRow Lane, ControlRow Control) _before;
    private int _garbage;
    private int _events;
    private long _startSequence;
    private bool _acceptsQueuedBlobs;

    /// <summary>Returns the sequence number up to which the commands of all processes have committed.</summary>
    public required Func<long> Watermark { get; init; }

    public required EvictionFence Fence { get; init; }

    public required CacheBarrier CacheBarrier { get; init; }

    /// <summary>This process's lane row, including the changes made by the commands applied so far.</summary>
    public LaneRow Lane { get; private set; } = new();

    /// <summary>The control row, including the changes made by the commands applied so far.</summary>
    public ControlRow Control { get; private set; } = new() { StoreId = "" };

    public bool HasCommandChanged =>
        rows.CommandChanged || !ReferenceEquals(Lane, _before.Lane) || !ReferenceEquals(Control, _before.Control);

    public bool HasBatchChanged => Lane.Sequence != _startSequence;

    /// <summary>True if the current command wrote a bucket, account, credential or identity, or read a credential or identity.</summary>
    public bool NeedsCacheBarrier { get; private set; }

    /// <inheritdoc/>
    public long Sequence =>
        isExclusive ? Lane.Sequence + 1 : (((Lane.Sequence / LaneRow.MaxLanes) + 1) * LaneRow.MaxLanes) + view.Number;

    /// <inheritdoc/>
    long IMetadataTransaction.PublishedSequence => Watermark();

    /// <summary>
    /// Resets the transaction before a batch is applied. New sequence numbers and version orders (the numbers that sort object versions)
    /// start above all values that were read from the database.
    /// </summary>
    public void BeginPass()
    {
        Lane = view.GetStart().RaiseTo(rows.Stored.Floor.Sequence, rows.Stored.Floor.Order);
        Control = view.Control.Value;
        _startSequence = Lane.Sequence;
        _createdBuckets.Clear();
        _bucketsWithQuota.Clear();
    }

    /// <summary>Starts the next command of the batch.</summary>
    public void BeginCommand()
    {
        rows.BeginCommand();
        scope.Begin();
        _before = (Lane, Control);
        _garbage = 0;
        _events = 0;
        NeedsCacheBarrier = false;
        _acceptsQueuedBlobs = false;
        _deletedByCommand.Clear();
    }

    /// <summary>Ends a command. The sequence advances only if the command wrote something.</summary>
    public void EndCommand()
    {
        if (HasCommandChanged)
        {
            Lane = Lane with { Sequence = Sequence };
        }
    }

    /// <summary>Rolls back the current command.</summary>
    public void UndoCommand()
    {
        rows.UndoCommand();
        (Lane, Control) = _before;
    }

    /// <inheritdoc/>
    public long NextOrder(DateTimeOffset time)
    {
        Lane = Lane with { LastOrder = Math.Max(time.UtcTicks, Lane.LastOrder + 1) };
        return Lane.LastOrder;
    }

    /// <inheritdoc/>
    public ObjectRecord? FindObject(long bucketId, string key)
    {
        scope.UseKey(bucketId, key);
        return rows.TryFind(RowKeys.Object(bucketId, key), out var value)
            ? ObjectRecordEncoding.Decode(value.Value.Span, key)
            : null;
    }

    /// <inheritdoc/>
    public void PutObject(long bucketId, ObjectRecord record)
    {
        scope.UseKey(bucketId, record.Key);
        rows.Put(
            RowKeys.Object(bucketId, record.Key),
            ObjectRecordEncoding.Encode(_writer, record, withKey: false),
            CompanionOf(record)
        );
    }

    /// <inheritdoc/>
    public void DeleteObject(long bucketId, string key)
    {
        scope.UseKey(bucketId, key);
        rows.Delete(RowKeys.Object(bucketId, key));
    }

    /// <inheritdoc/>
    public ObjectRecord? FindVersion(long bucketId, string key, string versionId)
    {
        scope.UseKey(bucketId, key);
        // Version rows are keyed by order (the timestamp that sorts versions). An ID that this store generated contains the order, so try
        // that first. An imported ID can look the same without containing the real order, so fall back to the version ID index.
        return FindAt(VersionIds.FindOrder(versionId))
            ?? FindAt(
                rows.TryFind(RowKeys.VersionOrder(bucketId, key, versionId), out var value)
                    ? SharedRecords.DecodeNumber(value.Value.Span)
                    : null
            );

        ObjectRecord? FindAt(long? order) =>
            order is { } known && FindVersion(bucketId, key, known) is { } version && version.VersionId == versionId
                ? version
                : null;
    }

    /// <inheritdoc/>
    public ObjectRecord? FindVersion(long bucketId, string key, long order)
    {
        scope.UseKey(bucketId, key);
        return rows.TryFind(RowKeys.Version(bucketId, key, order), out var value)
            ? ObjectRecordEncoding.Decode(value.Value.Span, key)
            : null;
    }

    /// <inheritdoc/>
    public ObjectRecord? FindNewestVersion(long bucketId, string key)
    {
        scope.UseKey(bucketId, key);
        var from = RowKeys.OfKey(RowKind.Version, bucketId, key);
        return rows.Scan(from, from.PrefixEnd(), expected: 1)
            .Select(row => ObjectRecordEncoding.Decode(row.Value.Span, key))
            .FirstOrDefault();
    }

    /// <inheritdoc/>
    public int CountNewerVersions(long bucketId, string key, long order, int limit)
    {
        scope.UseKey(bucketId, key);
        return rows.Scan(RowKeys.OfKey(RowKind.Version, bucketId, key), RowKeys.Version(bucketId, key, order), limit)
            .Take(limit)
            .Count();
    }

    /// <inheritdoc/>
    public void PutVersion(long bucketId, ObjectRecord record)
    {
        scope.UseKey(bucketId, record.Key);
        rows.Put(
            RowKeys.Version(bucketId, record.Key, record.Order),
            ObjectRecordEncoding.Encode(_writer, record, withKey: false),
            CompanionOf(record)
        );
        if (VersionIds.FindOrder(record.VersionId) != record.Order)
        {
            rows.Put(RowKeys.VersionOrder(bucketId, record.Key, record.VersionId), SharedRecords.Encode(record.Order));
        }
    }

    /// <inheritdoc/>
    public void DeleteVersion(long bucketId, ObjectRecord record)
    {
        scope.UseKey(bucketId, record.Key);
        rows.Delete(RowKeys.Version(bucketId, record.Key, record.Order));
        if (VersionIds.FindOrder(record.VersionId) != record.Order)
        {
            rows.Delete(RowKeys.VersionOrder(bucketId, record.Key, record.VersionId));
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A blob owner row records which object or part uses a blob. The row has no guard (optimistic lock) of its own. A command that adds
    /// the row uses the guard of that object's key or that part's upload. A command that deletes the row uses
    /// <see cref="Guards.Collector"/>.
    /// </remarks>
    public BlobOwner? FindBlobOwner(UInt128 blobId) =>
        rows.TryFind(RowKeys.BlobOwner(blobId), out var value)
            ? SharedRecords.DecodeOwner(value.Value.Span, blobId)
            : null;

    /// <inheritdoc/>
    public void PutBlobOwner(BlobOwner owner)
    {
        DeleteBlobOwner(owner.BlobId);
        rows.Put(RowKeys.BlobOwner(owner.BlobId), SharedRecords.Encode(_writer, owner));
        this.CountOwner(owner, 1);
    }

    /// <inheritdoc/>
    void IMetadataTransaction.RequireAttachable(UInt128 blobId)
    {
        if (Fence.HasAbandoned(blobId) && !_acceptsQueuedBlobs && FindBlobOwner(blobId) is null)
        {
            throw new MetadataUnavailableException(
                "The upload began before this server was evicted, and must be repeated.",
                outcomeUnknown: false
            );
        }
    }

    /// <inheritdoc/>
    void IMetadataTransaction.AcceptQueuedBlobs() => _acceptsQueuedBlobs = true;

    /// <inheritdoc/>
    public void DeleteBlobOwner(UInt128 blobId)
    {
        if (FindBlobOwner(blobId) is { } owner)
        {
            scope.Use(Guards.Collector);
            rows.Delete(RowKeys.BlobOwner(blobId));
            this.CountOwner(owner, -1);
        }
    }

    /// <inheritdoc/>
    public void PutInlineBody(UInt128 blobId, ReadOnlyMemory<byte> body) =>
        rows.Put(RowKeys.InlineBody(blobId), body.Span);

    /// <inheritdoc/>
    public void DeleteInlineBody(UInt128 blobId) => rows.Delete(RowKeys.InlineBody(blobId));

    /// <inheritdoc/>
    public void AddGarbage(GarbageKind kind, Segment? segment = null, string? uploadId = null, long bucketId = 0)
    {
        var entry = GarbageEntry.Create(Sequence, _garbage++, kind, segment, uploadId, bucketId);
        rows.Put(
            RowKeys.Sequenced(RowKind.Garbage, entry.Sequence, entry.Ordinal),
            GarbageEntryEncoding.Encode(_writer, entry)
        );
    }

    /// <inheritdoc/>
    public void DeleteGarbage(long sequence, int ordinal)
    {
        scope.Use(Guards.Collector);
        rows.Delete(RowKeys.Sequenced(RowKind.Garbage, sequence, ordinal));
    }

    /// <inheritdoc/>
    public void PutLifecyclePlace(LifecyclePlace? place)
    {
        scope.Cover(RowKeys.LifecyclePlace());
        if (place is null)
        {
            rows.Delete(RowKeys.LifecyclePlace());
        }
        else
        {
            rows.Put(RowKeys.LifecyclePlace(), LifecyclePlaceEncoding.Encode(_writer, place));
        }
    }

    /// <inheritdoc/>
    public uint HighestBoot(uint node)
    {
        scope.Use(Guards.Servers);
        var highest = rows.Scan(RowKeys.Boot(node, uint.MaxValue), RowKeys.Boot(node, 0).Next(), expected: 1)
            .Select(row => row.Key)
            .FirstOrDefault();
        return highest.Bytes is null ? 0 : (uint)~RowKeys.NumberOf(highest, index: 1);
    }

    /// <inheritdoc/>
    public void PutBoot(BootRecord boot)
    {
        scope.Use(Guards.Servers);
        rows.Put(RowKeys.Boot(boot.Node, boot.Boot), [boot.Swept ? (byte)1 : (byte)0]);
    }

    /// <inheritdoc/>
    /// <remarks>Reading the list takes no optimistic lock, so that the heartbeats of different servers do not conflict.</remarks>
    public IReadOnlyList<ServerRecord> ListServers() =>
        [
            .. rows.Scan(RowKeys.First(RowKind.Server), RowKeys.End(RowKind.Server))
                .Select(row => ServerRecordEncoding.Decode(row.Value.Span)),
        ];

    /// <inheritdoc/>
    public void PutServer(ServerRecord server)
    {
        ((IMetadataTransaction)this).PutPeer(server);
        SetOwnBoot(server.Boot);
    }

    /// <inheritdoc/>
    void IMetadataTransaction.PutPeer(ServerRecord server)
    {
        if (ListServers().FirstOrDefault(other => other.Boot == server.Boot)?.IsLeader != server.IsLeader)
        {
            scope.Use(Guards.Servers);
        }

        rows.Put(scope.Cover(RowKeys.Server(server.Boot)), ServerRecordEncoding.Encode(_writer, server));
    }

    /// <inheritdoc/>
    public void DeleteServer(uint boot)
    {
        scope.Use(Guards.Servers);
        rows.Delete(scope.Cover(RowKeys.Server(boot)));

        // The control row lists the processes that may commit. If the deleted server is another process, remove it from that list so that
        // its later commits fail. If it is this process, keep it listed until it closes the store, but set its boot number to 0. Other
        // processes then treat it like a command-line tool, not like a server.
        if (Control.FindMember(view.Owner)?.Boot == boot)
        {
            SetOwnBoot(0);
        }

        if (Control.Members.Any(member => member.Boot == boot))
        {
            ChangeControl(Control with { Members = Control.Members.RemoveAll(member => member.Boot == boot) });
        }
    }

    /// <summary>Returns the key of the row that holds a small object's data, if any, so that both rows can be fetched together.</summary>
    public static RowKey? CompanionOf(ObjectRecord record) =>
        record.InlineSegment is { } segment ? RowKeys.InlineBody(segment.BlobId) : null;

    // Reads a row that other servers may have cached, and delays the command's acknowledgment until those caches expire. The delay applies
    // even if the command writes nothing. Such a command may be a retry of a permission change that has just committed, and other servers
    // may still have the old permissions cached.
    private bool TryFindCached(RowKey key, [NotNullWhen(true)] out ReadOnlyMemory<byte>? value)
    {
        NeedsCacheBarrier = true;
        scope.Use(Guards.Control);
        return rows.TryFind(key, out value);
    }

    private void PutCached(RowKey key, ReadOnlySpan<byte> value)
    {
        if (
            !scope.IsAlone
            && !rows.TryFind(key, out _)
            && !_deletedByCommand.Contains(key)
            && MayBeCachedElsewhere(key)
        )
        {
            scope.Postpone();
        }

        TrackCachedWrite(key, value);
        rows.Put(key, value);
    }

    private void DeleteCached(RowKey key)
    {
        if (rows.TryFind(key, out _))
        {
            _deletedByCommand.Add(scope.Cover(key));
        }

        TrackCachedWrite(key, value: []);
        rows.Delete(key);
    }

    // A name must not exist again while another server may still have its deleted row cached, because requests to that server would miss
    // whatever is written under the new row. Every deletion changes the name's guard. An earlier command of this batch has not done so yet.
    private bool MayBeCachedElsewhere(RowKey key) =>
        rows.Stored.Find(key) is not null
        || (
            rows.Stored.FindGuard(Guards.Of(Control.GuardSeed, scope.Cover(key))) is { } guard
            && CacheBarrier.MayBeCached(key, Guards.Decode(guard.Span).Sequence, view.Control.Value)
        );

    private void TrackCachedWrite(RowKey key, ReadOnlySpan<byte> value)
    {
        if (TryFindCached(key, out var before) && !before.Value.Span.SequenceEqual(value))
        {
            ChangeControl(Control with { CacheGeneration = Sequence });
        }
    }

    private void ChangeControl(ControlRow control)
    {
        scope.Use(Guards.Control);
        Control = control;
    }

    private void SetOwnBoot(uint boot)
    {
        if (Control.FindMember(view.Owner) is { } self && self.Boot != boot)
        {
            ChangeControl(Control with { Members = Control.Members.Replace(self, self with { Boot = boot }) });
        }
    }

    /// <inheritdoc/>
    void IMetadataTransaction.AddToBackend(string counter, long change)
    {
        var count = Lane.Backends.GetValueOrDefault(counter) + change;
        Lane = Lane with
        {
            Backends = count == 0 ? Lane.Backends.Remove(counter) : Lane.Backends.SetItem(counter, count),
        };
    }
}
