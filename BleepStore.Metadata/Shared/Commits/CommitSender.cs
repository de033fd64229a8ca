using BleepStore.Metadata.Shared.Lanes;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Shared.Commits;

/// <summary>
/// Sends one of this process's commits and determines its outcome, even if responses are lost or requests arrive late. Each commit writes
/// its batch number to the process's <see cref="LaneRow"/>, so that row shows whether the commit was applied.
/// </summary>
internal sealed class CommitSender(
    IRowStore store,
    LaneView view,
    LaneCoordinator lanes,
    TimeProvider timers,
    RestState? rest
)
{
    /// <summary>
    /// Sends the commit and returns true if it was applied. False guarantees that the commit has not been applied and never will be.
    /// </summary>
    /// <param name="batch">The <see cref="LaneRow.Batch"/> that the commit writes.</param>
    /// <exception cref="MetadataUnavailableException">The outcome is unknown.</exception>
    /// <exception cref="IOException">The database did not apply the commit.</exception>
    public async ValueTask<bool> SendAsync(
        RowCommit commit,
        long batch,
        RowStoreRetryPolicy.Attempt attempt,
        CancellationToken cancellationToken
    )
    {
        Invariant.Check(
            batch > view.Own.Value.Batch,
            "A commit must have a new batch number, which reveals its outcome."
        );
        if (RowKeys.ExceedHeartbeat(commit.Changes))
        {
            rest?.WakeForWork();
        }

        for (var isUnknown = false; ; )
        {
            try
            {
                if (await store.TryCommitAsync(commit, cancellationToken))
                {
                    return true;
                }

                return isUnknown && await WasCommittedAsync(batch, cancellationToken);
            }
            catch (RowStoreException e)
            {
                isUnknown |= e.Fault == RowStoreFault.Unknown;
                if (!attempt.ShouldRetry(e))
                {
                    throw RowStoreRetryPolicy.ToPublic(e, isUnknown);
                }
            }

            await Task.Delay(attempt.NextDelay(), timers, cancellationToken);
        }
    }

    // Return false only if it is certain that the commit was not applied. When a write fails, the server deletes the blobs (object data)
    // that it stored for that write. If the commit had in fact been applied, the committed object would lose its data.
    private async ValueTask<bool> WasCommittedAsync(long batch, CancellationToken cancellationToken)
    {
        while (true)
        {
            var lane = LaneRow.Decode(
                (await store.ReadDurableAsync([RowKeys.Lane(view.Number)], cancellationToken))[0].Value
            );
            if (lane.Value.Owner != view.Owner)
            {
                throw new RowStoreException(
                    RowStoreFault.Rejected,
                    "This server lost write access before it could confirm its last commit."
                );
            }

            if (!view.Own.Matches(lane.Stored))
            {
                return lane.Value.Batch == batch;
            }

            // The commit request may still be in flight. The commit is conditional on this process's lane row, so rewrite that row to
            // ensure that the commit cannot succeed later.
            await lanes.RewriteAsync(view.Number, lane, sequence: 0, cancellationToken);
        }
    }
}
