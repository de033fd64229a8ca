using System.Collections.Immutable;

namespace BleepStore.Cluster.Log;

/// <summary>
/// Compacts the log up to the position that is durable on all nodes. If a node lags too far, a quorum is enough, and that node later receives a full
/// snapshot.
/// </summary>
internal sealed class LogTrimming : IAsyncDisposable
{
    // One eighth of the etcd storage quota.
    private const long MostBytes = 1L << 30;
    private static readonly TimeSpan Usual = TimeSpan.FromSeconds(3);

    private readonly ICommitLog _log;
    private readonly RowCopy _copy;
    private readonly IOtherCopies _others;
    private readonly int _mostCommits;
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _running;
    private long _forgotten;
    private long _keptSince;

    private LogTrimming(ICommitLog log, RowCopy copy, IOtherCopies others, int mostCommits, TimeProvider time)
    {
        (_log, _copy, _others, _mostCommits) = (log, copy, others, mostCommits);
        _running = Task.Run(() => RunAsync(time), CancellationToken.None);
    }

    /// <summary>Starts compacting in the background.</summary>
    /// <param name="mostCommits">The maximum number of commits to retain for an unavailable node.</param>
    public static LogTrimming Start(ICommitLog log, RowCopy copy, IOtherCopies others, int mostCommits, TimeProvider time) => new(log, copy, others, mostCommits, time);

    /// <summary>Returns the position up to which the log can be compacted.</summary>
    /// <param name="own">The last position that is durable on this node.</param>
    /// <param name="isLong">True if the log is too large to wait for every node.</param>
    public static long FindEnd(long own, ImmutableArray<OtherCopy> others, bool isLong)
    {
        if (!isLong)
        {
            return others.Select(other => other.Synced).Append(own).Min();
        }

        // Use the position that a majority has reached, so that every future quorum includes a node with the data.
        var voters = others.Where(other => other.IsVoter).Select(other => other.Synced).Append(own).OrderDescending().ToArray();
        return voters[voters.Length / 2];
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _running;
        _ended.Dispose();
    }

    private async Task RunAsync(TimeProvider time)
    {
        while (!_ended.IsCancellationRequested)
        {
            await Task.Delay(Usual, time, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                await TrimAsync(_ended.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException or UnauthorizedAccessException)
            {
                // Retried at the next interval.
            }
        }
    }

    private async Task TrimAsync(CancellationToken cancellationToken)
    {
        var own = _copy.Synced;
        if (_copy.Sync() == own && own <= _forgotten)
        {
            // Skip polling the peers while the cluster is idle.
            return;
        }

        own = _copy.Synced;
        // Positions approximate commit counts. Commits from before this process started are not counted.
        _keptSince = _keptSince == 0 ? own : Math.Max(_keptSince, _forgotten);
        var isLong = own - _keptSince > _mostCommits || await _log.MeasureAsync(cancellationToken) > MostBytes;
        var end = FindEnd(own, await _others.FindAsync(cancellationToken), isLong);
        if (end > _forgotten)
        {
            await _log.ForgetAsync(end, cancellationToken);
            _forgotten = end;
        }
    }
}
