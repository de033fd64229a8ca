using System.Collections.Immutable;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Dispatch;

/// <summary>
/// Turns the queued events that no target will take into dead letters. Those of a missing target are its backlog, to which
/// <see cref="DispatchSettings.OnFull"/> applies (ADR 19). Only <see cref="Rewind"/> and <see cref="FullTargets"/> are thread-safe.
/// </summary>
/// <param name="configured">The names of the targets that exist.</param>
/// <param name="findReason">Returns why no target takes an event, or null if one does.</param>
internal sealed class MissingTargetSweeper(
    DispatchContext context,
    ImmutableArray<string> configured,
    Func<OutboxEvent, string?> findReason
)
{
    /// <summary>The number of missing targets that have a backlog of their own. Any bucket's owner can make up names.</summary>
    public const int MaxTargets = 100;

    /// <summary>The name of the backlog that all further missing targets share.</summary>
    public const string OtherTargets = "*";

    private const int PageSize = 1000;

    private long _position;
    private bool _isRewound;

    // The store counts only all dead letters together. The backlogs are null until the limit is within reach.
    private Dictionary<string, Backlog>? _backlogs;
    private long _totalLetters;

    /// <summary>The missing targets for which writes must be rejected. <see cref="OtherTargets"/> stands for all missing targets.</summary>
    public ImmutableArray<string> FullTargets { get; private set; } = [];

    private long Limit => context.Settings.MaxPending;

    /// <summary>Starts again from the oldest event, after dead letters were requeued or deleted.</summary>
    public void Rewind() => Volatile.Write(ref _isRewound, true);

    /// <summary>Handles the next page of the outbox. Returns whether more pages may follow.</summary>
    /// <param name="counters">The current sizes of the queues.</param>
    public async Task<bool> SweepAsync(OutboxCounters counters, CancellationToken cancellationToken)
    {
        // If a command fails, its outcome is unknown, so the next call counts again.
        var backlogs = _backlogs;
        _backlogs = null;
        if (Interlocked.Exchange(ref _isRewound, false))
        {
            _position = 0;
            backlogs = null;
        }

        // Another server, or a request that failed, can remove dead letters without a rewind.
        if (counters.DeadLetters < _totalLetters)
        {
            backlogs = null;
        }

        _totalLetters = counters.DeadLetters;
        var page =
            counters.Events == 0 ? [] : await context.Metadata.ReadOutboxAsync(_position, PageSize, cancellationToken);
        await SetAsideAsync(page, backlogs, cancellationToken);
        _position = page.IsEmpty ? _position : page[^1].Sequence;
        if (_totalLetters >= Limit && context.Settings.OnFull != FullOutbox.DeadLetter)
        {
            backlogs ??= await CountAsync(cancellationToken);
        }

        var full = (backlogs ?? []).Where(entry => entry.Value.Letters >= Limit).Select(entry => entry.Key);
        if (context.Settings.OnFull == FullOutbox.Block)
        {
            FullTargets = [.. full];
        }
        else if (backlogs is not null)
        {
            foreach (var target in full.ToList())
            {
                await DropOldestAsync(backlogs, target, cancellationToken);
            }
        }

        _backlogs = backlogs;
        return page.Length >= PageSize;
    }

    private static string TargetOf(DeadLetter letter) => EventRoute.Parse(letter.Event.Target).Target;

    private async Task SetAsideAsync(
        ImmutableArray<OutboxEvent> page,
        Dictionary<string, Backlog>? backlogs,
        CancellationToken cancellationToken
    )
    {
        var now = context.Time.GetUtcNow();
        var letters = page.Select(row =>
            findReason(row) is { } reason ? new DeadLetter(row, reason, Attempts: 0, now) : null
        );
        foreach (var ofTarget in letters.OfType<DeadLetter>().GroupBy(TargetOf, StringComparer.Ordinal))
        {
            var command = new GiveUpEvents { Time = now, Letters = [.. ofTarget] };
            var moved = await context.Metadata.ExecuteAsync(command, cancellationToken);
            _totalLetters += moved;
            Count(backlogs, ofTarget.Key, moved);
            context.Observer.Unroutable(ofTarget.Key, ofTarget.First().Reason, discarded: 0);
        }
    }

    private async Task DropOldestAsync(
        Dictionary<string, Backlog> backlogs,
        string name,
        CancellationToken cancellationToken
    )
    {
        var backlog = backlogs[name];
        while (backlog.Letters > Limit)
        {
            JobState.Current?.ReportProgress();
            var page = await context.Metadata.ListDeadLettersAsync(backlog.DroppedUpTo, PageSize, cancellationToken);
            if (page.IsEmpty)
            {
                // The count is outdated, because an operator has removed dead letters meanwhile.
                Rewind();
                return;
            }

            var excess = (int)Math.Min(backlog.Letters - Limit, PageSize);
            var oldest = page.Where(letter => FindBacklog(backlogs, TargetOf(letter)) == backlog).Take(excess).ToList();
            var command = new TakeDeadLetters
            {
                Time = context.Time.GetUtcNow(),
                Letters = [.. oldest.Select(letter => letter.Event.Place)],
                SendsAgain = false,
            };
            var dropped = await context.Metadata.ExecuteAsync(command, cancellationToken);
            _totalLetters -= dropped;
            backlog.Letters -= oldest.Count;
            backlog.DroppedUpTo = (oldest.Count == excess ? oldest[^1] : page[^1]).Event.Place;
            context.Observer.Unroutable(name, "The backlog of the missing target is full.", dropped);
        }
    }

    /// <summary>Returns null for a target that is configured.</summary>
    private Backlog? FindBacklog(Dictionary<string, Backlog> backlogs, string target)
    {
        if (configured.Contains(target))
        {
            return null;
        }

        var name = backlogs.Count < MaxTargets || backlogs.ContainsKey(target) ? target : OtherTargets;
        if (!backlogs.TryGetValue(name, out var backlog))
        {
            backlog = new Backlog();
            backlogs[name] = backlog;
        }

        return backlog;
    }

    private void Count(Dictionary<string, Backlog>? backlogs, string target, int letters)
    {
        if (backlogs is not null && FindBacklog(backlogs, target) is { } backlog)
        {
            backlog.Letters += letters;
        }
    }

    private async Task<Dictionary<string, Backlog>> CountAsync(CancellationToken cancellationToken)
    {
        var backlogs = new Dictionary<string, Backlog>(StringComparer.Ordinal);
        (long Sequence, int Ordinal)? after = null;
        while (await context.Metadata.ListDeadLettersAsync(after, PageSize, cancellationToken) is [.., var last] page)
        {
            JobState.Current?.ReportProgress();
            foreach (var letter in page)
            {
                Count(backlogs, TargetOf(letter), letters: 1);
            }

            after = last.Event.Place;
        }

        return backlogs;
    }

    private sealed class Backlog
    {
        public long Letters { get; set; }

        /// <summary>The position up to which the backlog is known to have no dead letters.</summary>
        public (long Sequence, int Ordinal)? DroppedUpTo { get; set; }
    }
}
