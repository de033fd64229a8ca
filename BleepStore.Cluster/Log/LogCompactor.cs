using System.Collections.Immutable;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Compacts the commit log by discarding the commits that all nodes have stored durably. If a lagging node makes the log grow too large,
/// commits are discarded as soon as a quorum has stored them. The lagging node later receives a full snapshot.
/// </summary>
internal sealed class LogCompactor : IAsyncDisposable
{
    // One eighth of the etcd storage quota.
    private const long MaxLogBytes = 1L << 30;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private readonly ICommitLog _log;
    private readonly MetadataReplica _replica;
    private readonly IPeerReplicas _peers;
    private readonly int _maxCommits;
    private readonly CancellationTokenSource _shutdown = new();
    private readonly Task _running;
    private long _compacted;
    private long _retainedFrom;

    private LogCompactor(ICommitLog log, MetadataReplica replica, IPeerReplicas others, int maxCommits, JobRunner jobs)
    {
        _log = log;
        _replica = replica;
        _peers = others;
        _maxCommits = maxCommits;
        _running = jobs.RunAsync(
            Job.Every("log_compaction", Interval, CompactAsync) with
            {
                InitialDelay = Interval,
                MayRest = true,
            },
            _shutdown.Token
        );
    }

    /// <summary>Starts compacting in the background.</summary>
    /// <param name="maxCommits">The maximum number of commits to retain for an unavailable node.</param>
    public static LogCompactor Start(
        ICommitLog log,
        MetadataReplica replica,
        IPeerReplicas others,
        int maxCommits,
        JobRunner jobs
    ) => new(log, replica, others, maxCommits, jobs);

    /// <summary>Returns the position up to which the log can be compacted.</summary>
    /// <param name="own">The last position that is durable on this node.</param>
    /// <param name="isOverLimit">True if the log is too large to wait for every node.</param>
    public static long GetCompactionPoint(long own, ImmutableArray<ReplicaProgress> others, bool isOverLimit)
    {
        if (!isOverLimit)
        {
            return others.Select(other => other.Synced).Append(own).Min();
        }

        // Use the position that a majority has reached, so that every future quorum includes a node with the data.
        var voters = others
            .Where(other => other.IsVoter)
            .Select(other => other.Synced)
            .Append(own)
            .OrderDescending()
            .ToArray();
        return voters[voters.Length / 2];
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        await _running;
        _shutdown.Dispose();
    }

    private async Task CompactAsync(CancellationToken cancellationToken)
    {
        var own = _replica.Synced;
        if (_replica.Sync() == own && own <= _compacted)
        {
            // Skip polling the peers while the cluster is idle.
            return;
        }

        own = _replica.Synced;
        // The difference between two positions approximates the number of commits between them. Commits from before this process started
        // are not counted.
        _retainedFrom = _retainedFrom == 0 ? own : Math.Max(_retainedFrom, _compacted);
        var isOverLimit = own - _retainedFrom > _maxCommits || await _log.GetSizeAsync(cancellationToken) > MaxLogBytes;
        var end = GetCompactionPoint(own, await _peers.GetProgressAsync(cancellationToken), isOverLimit);
        Invariant.Check(isOverLimit || end <= own, "The log must keep the commits that this node has not synced.");
        if (end > _compacted)
        {
            await _log.CompactAsync(end, cancellationToken);
            _compacted = end;
        }
    }
}
