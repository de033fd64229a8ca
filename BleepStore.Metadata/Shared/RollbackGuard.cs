using System.Collections.Immutable;
using BleepStore.Metadata.Shared.Commits;
using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Detects that the database has lost commits that this process has already seen, for example after a failover to a lagging standby. From
/// then on, this class fails every request. The process must restart, because the database will reissue sequence numbers, bucket IDs and
/// boot numbers (one per server start). Much of this process's in-memory state assumes that those numbers are unique: cursors, caches,
/// requests in flight, and the registrations that protect active reads from garbage collection.
/// </summary>
/// <param name="fatal">Called once when a rollback is detected.</param>
internal sealed class RollbackGuard(IRowStore inner, Action<string> fatal) : IRowStore, IReferenceClock
{
    // The newest known value of the control row and of each lane (the row that records one process's commits).
    private ImmutableDictionary<RowKey, ReadOnlyMemory<byte>> _known = ImmutableDictionary<
        RowKey,
        ReadOnlyMemory<byte>
    >.Empty;
    private string? _failure;
    private long _requests;

    public string Name => inner.Name;

    public RowLimits Limits => inner.Limits;

    public bool IsLocal => inner.IsLocal;

    public bool IsExclusive => inner.IsExclusive;

    public bool HasSnapshots => inner.HasSnapshots;

    public bool HasLongLivedSnapshots => inner.HasLongLivedSnapshots;

    public bool HasAtomicReads => inner.HasAtomicReads;

    public int ConcurrentReads => inner.ConcurrentReads;

    public bool PrefersFullBatches => inner.PrefersFullBatches;

    public IRowReader? LocalReplica => inner.LocalReplica;

    /// <summary>The number of requests that have passed through this guard.</summary>
    public long Requests => Interlocked.Read(ref _requests);

    /// <summary>
    /// Adds rollback detection to an external database. A cluster node does not need it, because the node verifies its replica against the
    /// cluster log instead.
    /// </summary>
    public static IRowStore Wrap(IRowStore store, Action<string> fatal) =>
        store.IsExclusive || store.LocalReplica is not null ? store : new RollbackGuard(store, fatal);

    public ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
        BeginRequest().ReadHeadAsync(cancellationToken);

    public ValueTask<bool> TryReplaceHeadAsync(
        long expectedVersion,
        ReadOnlyMemory<byte> head,
        CancellationToken cancellationToken
    ) => BeginRequest().TryReplaceHeadAsync(expectedVersion, head, cancellationToken);

    // Compare the result with what was known before the read started. Responses can arrive out of order: a later request may return a newer
    // row while this read is still in flight. This read's older row must not be mistaken for a rollback.
    public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        bool withCompanions,
        CancellationToken cancellationToken
    ) =>
        keys.Any(IsTracked)
            ? VerifyAsync(
                Volatile.Read(ref _known),
                keys,
                BeginRequest().ReadAsync(keys, withCompanions, cancellationToken),
                cancellationToken
            )
            : BeginRequest().ReadAsync(keys, withCompanions, cancellationToken);

    public ValueTask<IReadOnlyList<FoundRow>> ReadDurableAsync(
        IReadOnlyList<RowKey> keys,
        CancellationToken cancellationToken
    ) =>
        VerifyAsync(
            Volatile.Read(ref _known),
            keys,
            BeginRequest().ReadDurableAsync(keys, cancellationToken),
            cancellationToken
        );

    public async ValueTask<bool> TryCommitAsync(RowCommit commit, CancellationToken cancellationToken)
    {
        var store = BeginRequest();
        var known = Volatile.Read(ref _known);
        if (
            commit.Conditions.Any(condition =>
                known.TryGetValue(condition.Key, out var newest)
                && VersionOf(condition.Key, newest) > VersionOf(condition.Key, condition.Expected)
            )
        )
        {
            // The commit expects an outdated version, so report a conflict without sending it.
            // Such a commit could succeed only if the database was rolled back, and its success would hide the rollback.
            return false;
        }

        if (!await store.TryCommitAsync(commit, cancellationToken))
        {
            return false;
        }

        foreach (var (key, change) in commit.Changes.Where(change => IsTracked(change.Key)))
        {
            Remember(key, change.Value!.Value);
        }

        return true;
    }

    public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
        BeginRequest().ScanAsync(from, to, limit, cancellationToken);

    public ValueTask<IReadOnlyList<RowPage>> ScanManyAsync(
        IReadOnlyList<RowRange> ranges,
        CancellationToken cancellationToken
    ) => BeginRequest().ScanManyAsync(ranges, cancellationToken);

    public ValueTask PrepareAsync(CancellationToken cancellationToken) =>
        BeginRequest().PrepareAsync(cancellationToken);

    public ValueTask<string> ReadIdentityAsync(CancellationToken cancellationToken) =>
        BeginRequest().ReadIdentityAsync(cancellationToken);

    /// <inheritdoc/>
    public ValueTask<DateTimeOffset?> ReadTimeAsync(CancellationToken cancellationToken) =>
        (BeginRequest() as IReferenceClock)?.ReadTimeAsync(cancellationToken) ?? default;

    public ValueTask<IRowReader> OpenSnapshotAsync(CancellationToken cancellationToken) =>
        BeginRequest().OpenSnapshotAsync(cancellationToken);

    public ValueTask VerifyAsync(CancellationToken cancellationToken) => inner.VerifyAsync(cancellationToken);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private static bool IsTracked(RowKey key) => (RowKind)key.Bytes[0] is RowKind.Control or RowKind.Lane;

    private static long VersionOf(RowKey key, ReadOnlyMemory<byte>? value) => ProgressOf(key, value).Version;

    private static (long Version, long Commits) ProgressOf(RowKey key, ReadOnlyMemory<byte>? value)
    {
        if (value is { } stored && (RowKind)key.Bytes[0] == RowKind.Control)
        {
            var control = ControlRow.Decode(stored).Value;
            return (control.Version, control.Joins);
        }

        var lane = LaneRow.Decode(value).Value;
        return (lane.Version, lane.Batch);
    }

    // A higher version alone does not rule out a rollback, because other processes may have rewritten the row after the rollback. Also
    // check that the lane's count of commits has not decreased. For the control row, check the count of processes that have joined the
    // store instead.
    private static bool CanFollow(RowKey key, ReadOnlyMemory<byte> known, ReadOnlyMemory<byte>? found)
    {
        var before = ProgressOf(key, known);
        var after = ProgressOf(key, found);
        return after.Version > before.Version && after.Commits >= before.Commits;
    }

    private async ValueTask<IReadOnlyList<FoundRow>> VerifyAsync(
        ImmutableDictionary<RowKey, ReadOnlyMemory<byte>> known,
        IReadOnlyList<RowKey> keys,
        ValueTask<IReadOnlyList<FoundRow>> reading,
        CancellationToken cancellationToken
    )
    {
        var found = await reading;
        for (var i = 0; i < keys.Count; i++)
        {
            var key = keys[i];
            var value = found[i].Value;
            if (IsTracked(key) && known.TryGetValue(key, out var before))
            {
                if (RowCommitBuilder.AreEqual(before, value))
                {
                    continue;
                }

                if (!CanFollow(key, before, value))
                {
                    var isDeleted = value is null && await inner.ReadHeadAsync(cancellationToken) is null;
                    throw new RowStoreException(
                        RowStoreFault.Rejected,
                        isDeleted ? StoreState.MissingStore : Fail() + "."
                    );
                }
            }

            if (IsTracked(key) && value is { } current)
            {
                Remember(key, current);
            }
        }

        return found;
    }

    private IRowStore BeginRequest()
    {
        Interlocked.Increment(ref _requests);
        return Volatile.Read(ref _failure) is { } failure
            ? throw new RowStoreException(RowStoreFault.Rejected, failure + ".")
            : inner;
    }

    private string Fail()
    {
        var failure =
            $"The {Name} database went back in time: it no longer contains a commit that this server has seen. "
            + "A failover or restore has lost recent writes. "
            + "Restart this server, then run 'bleepstore storage status' and 'bleepstore check'";
        if (Interlocked.CompareExchange(ref _failure, failure, null) is null)
        {
            fatal(failure);
        }

        return failure;
    }

    private void Remember(RowKey key, ReadOnlyMemory<byte> value) =>
        ImmutableInterlocked.AddOrUpdate(ref _known, key, value, (_, known) =>
            VersionOf(key, value) > VersionOf(key, known) ? value : known
        );
}
