using System.Diagnostics.CodeAnalysis;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;

namespace BleepStore.Cluster.Log;

/// <summary>A row store in which every node keeps a full local replica, synchronized through a shared commit log.</summary>
internal sealed class ReplicatedRowStore : IRowStore
{
    // Batches are small because every etcd member keeps several thousand recent commits in memory.
    private const int BytesPerBatch = 128 << 10;
    private const int BytesPerCommit = 8 << 20;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private readonly ICommitLog _log;
    private readonly LogTrimming? _trimming;
    private readonly Lock _writing = new();
    private readonly RecordWriter _writer = new();
    private long _committed;
    private bool _isDisposed;

    private ReplicatedRowStore(ICommitLog log, RowCopy copy, LogTrimming? trimming) => (_log, Copy, _trimming) = (log, copy, trimming);

    /// <summary>The local replica.</summary>
    public RowCopy Copy { get; }

    /// <inheritdoc/>
    public string Name => "etcd";

    /// <inheritdoc/>
    public RowLimits Limits { get; } = new(RowsPerCommit: 10_000, BytesPerCommit, BytesPerCommit, InlineBytes: 64 << 10) { RowsPerPart = 2000, BytesPerBatch = BytesPerBatch };

    /// <inheritdoc/>
    public bool HasSnapshots => true;

    /// <inheritdoc/>
    public bool HasLastingSnapshots => true;

    /// <inheritdoc/>
    public bool TellsOfCommits => true;

    /// <inheritdoc/>
    /// <remarks>Includes every commit made by this process.</remarks>
    public IRowReader OwnCopy => new RowsSince(this, () => Volatile.Read(ref _committed));

    /// <summary>Opens the store and starts following the log. The store takes ownership of the log.</summary>
    /// <param name="directory">The directory of the local replica.</param>
    /// <param name="mostCommits">The number of commits to retain for an unavailable node. Null for a CLI command, which may run alongside the server.</param>
    /// <param name="say">Receives replication errors.</param>
    [SuppressMessage("Reliability", "CA2000", Justification = "The store owns them.")]
    public static ReplicatedRowStore Open(ICommitLog log, IOtherCopies others, string directory, int? mostCommits, TimeProvider time, Action<string> say)
    {
        var copy = RowCopy.Start(log, others, directory, isServer: mostCommits is not null, time, say);
        return new ReplicatedRowStore(log, copy, mostCommits is { } most ? LogTrimming.Start(log, copy, others, most, time) : null);
    }

    /// <inheritdoc/>
    public async ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken)
    {
        var head = await _log.FindHeadAsync(cancellationToken);
        return head is null && Copy.HasRows
            ? throw new RowStoreException(RowStoreFault.Unavailable, "The cluster log is empty, but this node has metadata. See bleepstore cluster recover.")
            : head;
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, bool withCompanions, CancellationToken cancellationToken)
        => await _log.FindHeadAsync(cancellationToken) is { } head ? await Copy.View.ReadAsync(keys, head.Version, cancellationToken) : new FoundRow[keys.Count];

    /// <inheritdoc/>
    public async ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken)
        => await _log.FindHeadAsync(cancellationToken) is { } head ? await (await Copy.View.ReachAsync(head.Version, cancellationToken)).ScanAsync(from, to, limit, cancellationToken) : new RowPage([], HasMore: false);

    /// <inheritdoc/>
    public ValueTask<HeadRow?> WaitForHeadAsync(long version, TimeSpan patience, CancellationToken cancellationToken) => Copy.View.WaitForHeadAsync(version, patience, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask PrepareAsync(CancellationToken cancellationToken)
    {
        while (Copy.View.File is null)
        {
            await Task.Delay(Look, cancellationToken);
        }
    }

    /// <inheritdoc/>
    [SuppressMessage("Reliability", "CA2000", Justification = "The reader holds no resources.")]
    public ValueTask<IRowReader> ReadSinceAsync(long headVersion, CancellationToken cancellationToken) => ValueTask.FromResult<IRowReader>(new RowsSince(this, () => headVersion));

    /// <inheritdoc/>
    public async ValueTask<IRowReader> OpenSnapshotAsync(CancellationToken cancellationToken)
    {
        var head = await _log.FindHeadAsync(cancellationToken) ?? throw new RowStoreException(RowStoreFault.Refused, "The cluster has no metadata yet.");
        return await (await Copy.View.ReachAsync(head.Version, cancellationToken)).OpenSnapshotAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<long?> TryCommitAsync(RowCommit commit, CancellationToken cancellationToken)
    {
        byte[] record;
        lock (_writing)
        {
            record = RowRecord.Encode(_writer, commit.Head.Span, commit.Changes);
        }

        var position = await _log.TryAppendAsync(commit.ExpectedVersion, commit.Head, record, cancellationToken);
        if (position is { } committed)
        {
            Volatile.Write(ref _committed, committed);
        }

        return position;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        if (_trimming is not null)
        {
            await _trimming.DisposeAsync();
        }

        await Copy.DisposeAsync();
        _log.Dispose();
    }

    /// <summary>Reads the local replica once it has reached a minimum log position.</summary>
    private sealed class RowsSince(ReplicatedRowStore store, Func<long> position) : IRowReader
    {
        public bool IsNear => true;

        public async ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) => await (await store.Copy.View.ReachAsync(position(), cancellationToken)).ReadHeadAsync(cancellationToken);

        public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, bool withCompanions, CancellationToken cancellationToken)
            => store.Copy.View.ReadAsync(keys, position(), cancellationToken);

        public async ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken)
            => await (await store.Copy.View.ReachAsync(Math.Max(position(), store.Copy.View.Arrived), cancellationToken)).ScanAsync(from, to, limit, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
