using System.Diagnostics.CodeAnalysis;
using BleepStore.Metadata;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using Microsoft.Extensions.Logging;

namespace BleepStore.Cluster.Log;

/// <summary>
/// A key-value store for metadata rows. Every node keeps a full local replica and updates it from a shared commit log. Each commit is
/// appended together with its conditions (expected row values), and each replica applies the commit only if the conditions hold. Commits
/// from different nodes therefore do not wait for each other.
/// </summary>
internal sealed class ReplicatedRowStore : IRowStore, IReferenceClock
{
    // Batches are small because every etcd member keeps several thousand recent commits in memory.
    private const int BytesPerBatch = 128 << 10;
    private const int BytesPerCommit = 8 << 20;

    private const string LogChangedMessage =
        "The cluster log does not match this node's metadata; etcd was recreated or restored from a backup. See 'bleepstore cluster recover'.";

    // The number of times to wait for a commit's outcome. A timeout triggers a reconnect to the log, so the next attempt is likely to
    // succeed.
    private const int OutcomeAttempts = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ICommitLog _log;
    private readonly IReferenceClock? _clock;
    private readonly PeerPositions? _positions;
    private readonly LogCompactor? _compactor;
    private readonly ReplicaScrubber? _scrubber;
    private readonly Lock _writing = new();
    private readonly RecordWriter _writer = new();
    private long _appended;
    private volatile bool _hasActivePeers;
    private bool _isDisposed;

    private ReplicatedRowStore(
        ICommitLog log,
        IPeerReplicas peers,
        MetadataReplica replica,
        TimeProvider time,
        LogCompactor? compactor,
        ReplicaScrubber? scrubber
    )
    {
        _log = log;
        _clock = peers as IReferenceClock;
        _positions = peers.Positions;
        Replica = replica;
        _compactor = compactor;
        _scrubber = scrubber;
        ReadIndex = new ReadIndex(replica.View, _positions, ReadLogAsync, time);
    }

    /// <summary>The local replica.</summary>
    public MetadataReplica Replica { get; }

    public ReadIndex ReadIndex { get; }

    /// <inheritdoc/>
    public string Name => "etcd";

    /// <inheritdoc/>
    public RowLimits Limits { get; } =
        new(RowsPerCommit: 10_000, BytesPerCommit, BytesPerCommit, InlineBytes: 64 << 10)
        {
            RowsPerPart = 2000,
            BytesPerBatch = BytesPerBatch,
        };

    /// <inheritdoc/>
    public bool HasSnapshots => true;

    /// <inheritdoc/>
    public bool HasLongLivedSnapshots => true;

    /// <inheritdoc/>
    /// <remarks>
    /// Reads are batched, and each batch costs one round of messages regardless of its size. Sending two batches at once would only
    /// split the same reads across two rounds.
    /// </remarks>
    public int ConcurrentReads => 1;

    /// <inheritdoc/>
    public bool PrefersFullBatches => _hasActivePeers;

    /// <inheritdoc/>
    public IRowReader LocalReplica => new LocalRows(this);

    /// <summary>The highest log position that this process has written or has been able to read.</summary>
    private long KnownPosition => Math.Max(Volatile.Read(ref _appended), Replica.View.HighestPosition);

    /// <summary>Opens the store and starts following the log. The store takes ownership of the log.</summary>
    /// <param name="directory">The directory of the local replica.</param>
    /// <param name="maxCommits">
    /// The number of commits to keep in the log so that an unavailable node can catch up. Null for a CLI command, which may run alongside
    /// the server.
    /// </param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The store owns them.")]
    public static ReplicatedRowStore Open(
        ICommitLog log,
        IPeerReplicas others,
        string directory,
        int? maxCommits,
        TimeProvider time,
        ILogger logger,
        JobRunner? jobs = null
    )
    {
        jobs ??= new JobRunner(time);
        var replica = MetadataReplica.Start(log, others, directory, isServer: maxCommits is not null, jobs, logger);
        return maxCommits is { } limit
            ? new ReplicatedRowStore(
                log,
                others,
                replica,
                time,
                LogCompactor.Start(log, replica, others, limit, jobs),
                new ReplicaScrubber(replica.View, jobs)
            )
            : new ReplicatedRowStore(log, others, replica, time, compactor: null, scrubber: null);
    }

    /// <inheritdoc/>
    public ValueTask<DateTimeOffset?> ReadTimeAsync(CancellationToken cancellationToken) =>
        _clock?.ReadTimeAsync(cancellationToken) ?? default;

    /// <inheritdoc/>
    public async ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken)
    {
        if (Replica.IsCorrupt)
        {
            throw new RowStoreException(
                RowStoreFault.Unavailable,
                "This node's metadata is corrupt. The node will serve requests again after it has copied the metadata from another node."
            );
        }

        var head = await ReadIndex.ReadHeadAsync(cancellationToken);
        if (Replica.View.Received is { } received && received.Position == head?.Version)
        {
            // Prefer the copy of the head row (the store's ID and format) that arrived with the commit, because that copy has been verified
            // against a checksum.
            return head with { Value = received.Head };
        }

        return head is null && Replica.HasRows
            ? throw new RowStoreException(
                RowStoreFault.Unavailable,
                "The cluster log is empty, but this node has metadata. See 'bleepstore cluster recover'."
            )
            : head;
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        bool withCompanions,
        CancellationToken cancellationToken
    ) =>
        await ReadIndex.FindAsync(cancellationToken) is { } position
            ? await Replica.View.ReadAsync(keys, position, cancellationToken)
            : new FoundRow[keys.Count];

    /// <inheritdoc/>
    public async ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
        await ReadIndex.FindAsync(cancellationToken) is { } position
            ? await (await Replica.View.WaitForFileAsync(position, cancellationToken)).ScanAsync(
                from,
                to,
                limit,
                cancellationToken
            )
            : new RowPage([], HasMore: false);

    /// <inheritdoc/>
    public async ValueTask PrepareAsync(CancellationToken cancellationToken)
    {
        while (Replica.View.File is null)
        {
            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<IRowReader> OpenSnapshotAsync(CancellationToken cancellationToken)
    {
        var position = await ReadIndex.FindAsync(cancellationToken)
            ?? throw new RowStoreException(RowStoreFault.Rejected, "The cluster has no metadata yet.");
        return await (await Replica.View.WaitForFileAsync(position, cancellationToken)).OpenSnapshotAsync(
            cancellationToken
        );
    }

    /// <inheritdoc/>
    /// <remarks>Verifies this node's replica. A corrupt one is then replaced, as after any other read.</remarks>
    public async ValueTask VerifyAsync(CancellationToken cancellationToken)
    {
        try
        {
            var file = await Replica.View.WaitForFileAsync(position: 0, cancellationToken);
            await using var snapshot = await file.OpenSnapshotAsync(cancellationToken);
            await snapshot.VerifyAsync(cancellationToken);
        }
        catch (RowStoreException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new MetadataUnavailableException(
                $"{e.Message.TrimEnd('.')}. A running node replaces a corrupt replica with another node's, so check again afterward.",
                outcomeUnknown: false,
                e
            );
        }
    }

    /// <inheritdoc/>
    public async ValueTask<bool> TryReplaceHeadAsync(
        long expectedVersion,
        ReadOnlyMemory<byte> head,
        CancellationToken cancellationToken
    )
    {
        if (
            await _log.TryStartEpochAsync(expectedVersion, Encode(CommitRecord.StartEpoch(head)), cancellationToken)
            is not { } position
        )
        {
            return false;
        }

        OnAppended(position);
        return true;
    }

    /// <inheritdoc/>
    public async ValueTask<bool> TryCommitAsync(RowCommit commit, CancellationToken cancellationToken)
    {
        var known = await Replica.View.WaitForAsync(KnownPosition, cancellationToken);
        var record = new CommitRecord(known.Head, known.Epoch)
        {
            Conditions = commit.Conditions,
            Changes = commit.Changes,
        };
        if (await _log.TryAppendAsync(known.Position, Encode(record), cancellationToken) is { } position)
        {
            OnAppended(position);
            return await WaitForOutcomeAsync(position, known.Epoch, cancellationToken);
        }

        // The log rejected the append. The log may have a new epoch (a random ID that each commit must match), for example after a
        // migration. If the replica reaches a new epoch by following the log, report a conflict so that the caller retries. Otherwise, the
        // log no longer matches this node's metadata.
        var head = await ReadIndex.ReadHeadAsync(cancellationToken);
        return head is null || (await Replica.View.WaitForAsync(head.Version, cancellationToken)).Epoch == known.Epoch
            ? throw new RowStoreException(RowStoreFault.Unavailable, LogChangedMessage)
            : false;
    }

    /// <summary>Copies the last known member list to the <see cref="Roster"/> if they differ. After a failure, the next call retries.</summary>
    public async Task UpdateRosterAsync(CancellationToken cancellationToken)
    {
        if (
            _positions?.Members is not { } members
            || Replica.View is not { File: not null, Received: { Epoch: not 0 } received }
            || Replica.View.Roster?.Members == members
        )
        {
            return;
        }

        try
        {
            await TryCommitAsync(
                (await Roster.ReadAsync(LocalReplica, cancellationToken)).Replace(received.Epoch, members),
                cancellationToken
            );
        }
        catch (RowStoreException)
        {
            // Reads use etcd while the roster differs from the member list.
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        if (_compactor is not null)
        {
            await _compactor.DisposeAsync();
        }

        if (_scrubber is not null)
        {
            await _scrubber.DisposeAsync();
        }

        await Replica.DisposeAsync();
        _log.Dispose();
    }

    private NewEntry Encode(CommitRecord record)
    {
        lock (_writing)
        {
            return new NewEntry(record with { NeedsFlush = Replica.IsBorrowed }, _writer);
        }
    }

    private void OnAppended(long position)
    {
        lock (_writing)
        {
            _hasActivePeers = position > _appended + 1;
            Volatile.Write(ref _appended, Math.Max(_appended, position));
        }
    }

    /// <summary>Reads the log's latest position and head row. Fails if the log has lost commits that this node has seen.</summary>
    private async ValueTask<HeadRow?> ReadLogAsync(CancellationToken cancellationToken)
    {
        var known = KnownPosition;
        var head = await _log.FindHeadAsync(cancellationToken);
        if ((head?.Version ?? 0) < known)
        {
            Replica.Reconnect();
            throw new RowStoreException(RowStoreFault.Unavailable, LogChangedMessage);
        }

        return head;
    }

    /// <summary>Waits until the local replica has processed an appended commit, and returns whether it was accepted.</summary>
    private async ValueTask<bool> WaitForOutcomeAsync(long position, long epoch, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var reached = await Replica.View.WaitForAsync(position, cancellationToken);
                return (reached.Epoch == epoch ? reached.WasAccepted(position) : null)
                    ?? throw new RowStoreException(
                        RowStoreFault.Unknown,
                        "This node's metadata replica no longer records whether the commit was applied."
                    );
            }
            catch (RowStoreException e) when (e.Fault != RowStoreFault.Unknown)
            {
                if (attempt == OutcomeAttempts || e.IsCutOff)
                {
                    throw new RowStoreException(RowStoreFault.Unknown, e.Message, e) { IsCutOff = e.IsCutOff };
                }
            }
        }
    }

    /// <summary>Reads the local replica without a request to the log.</summary>
    private sealed class LocalRows(ReplicatedRowStore store) : IRowReader
    {
        public bool IsLocal => true;

        // This position includes every commit whose outcome this process knows. Do not wait for commits with an unknown outcome, because
        // local reads would then block after a loss of quorum.
        private long Position => store.Replica.View.HighestPosition;

        public async ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
            await store.Replica.View.WaitForAsync(Position, cancellationToken) is { Position: > 0 } reached
                ? new HeadRow(reached.Position, reached.Head)
                : null;

        public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
            IReadOnlyList<RowKey> keys,
            bool withCompanions,
            CancellationToken cancellationToken
        ) => store.Replica.View.ReadAsync(keys, Position, cancellationToken);

        public async ValueTask<RowPage> ScanAsync(
            RowKey from,
            RowKey to,
            int limit,
            CancellationToken cancellationToken
        ) =>
            await (await store.Replica.View.WaitForFileAsync(Position, cancellationToken)).ScanAsync(
                from,
                to,
                limit,
                cancellationToken
            );

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
