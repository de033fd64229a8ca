using System.Collections.Immutable;
using BleepStore.Common;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The state of an integrity check: scrub (verifies all object data) or fsck (compares metadata with storage).</summary>
internal enum CheckState
{
    Running,
    Done,
    Stopped,
    Failed,
}

/// <summary>The progress and findings of one check. Safe to read while the check runs.</summary>
/// <param name="name"><c>scrub</c> or <c>fsck</c>.</param>
/// <param name="onFinding">An optional callback invoked for each finding.</param>
internal sealed class CheckRun(string name, DateTimeOffset startedAt, Action<Finding>? onFinding = null)
{
    /// <summary>The number of findings kept in memory. Further findings are only counted and passed to the callback.</summary>
    public const int MaxRetainedFindings = 1000;

    private const double MaxUnconfirmedProgress = 0.99;

    private readonly Lock _lock = new();
    private readonly List<Finding> _findings = [];
    private long _records;
    private long _blobs;
    private long _bytes;
    private long _movedBytes;
    private long _skipped;
    private long _damaged;
    private long _repaired;
    private long _orphans;
    private long _unread;
    private long _unlisted;
    private long _expectedBytes;
    private double? _progress;

    public string Name { get; } = name;

    public DateTimeOffset StartedAt { get; } = startedAt;

    /// <summary>The scheduled job that waits for this run, and that would count as stalled without its progress.</summary>
    public JobState? Job { get; set; }

    /// <summary>A description of what the check cannot verify, or null if it can verify everything.</summary>
    public string? Limitation { get; private set; }

    /// <summary>The disks of any node that were offline when the check began or ended.</summary>
    public string[] OfflineDisks { get; set; } = [];

    /// <summary>How many of <see cref="CheckTotals.Damaged"/> are a <see cref="Finding.IsOmission"/>.</summary>
    public long Omissions { get; set; }

    /// <summary>The end time, or null while running.</summary>
    public DateTimeOffset? EndedAt { get; private set; }

    public CheckState State { get; private set; } = CheckState.Running;

    /// <summary>The error message if the check failed.</summary>
    public string? Failure { get; private set; }

    /// <summary>True if the check verified everything except the data in tiers that were unavailable.</summary>
    public bool LacksOnlyTiers { get; set; }

    /// <summary>True if an outage has made the check skip data. It then ends as failed, without a <see cref="Failure"/>.</summary>
    public bool HasGaps { get; set; }

    /// <summary>True if the check failed only because of an outage, which says nothing about the data.</summary>
    public bool IsStorageUnavailable { get; set; }

    /// <summary>True if the check has met an object that the server would decrypt, but had no key for it.</summary>
    public bool LackedKey { get; set; }

    /// <summary>The number of findings of damaged or unreadable data that <see cref="Findings"/> omits.</summary>
    public long UnlistedFindings => Interlocked.Read(ref _unlisted);

    /// <summary>The name of the current phase.</summary>
    public string Phase { get; private set; } = "";

    /// <summary>Why the run cannot advance at the moment, or null if it can.</summary>
    public string? Waiting { get; set; }

    /// <summary>The phase to display.</summary>
    public string Activity => State == CheckState.Running ? Waiting ?? Phase : Phase;

    /// <summary>The bytes to display. While the run lasts, they include those of unfinished transfers.</summary>
    public long BytesSoFar =>
        Math.Max(Interlocked.Read(ref _bytes), State == CheckState.Running ? Interlocked.Read(ref _movedBytes) : 0);

    /// <summary>The estimated progress of the phase from 0 to 1, or null if unknown.</summary>
    public double? Progress =>
        _expectedBytes switch
        {
            _ when State == CheckState.Done => 1,
            <= 0 => _progress,
            var expected when Interlocked.Read(ref _bytes) >= expected => 1,
            var expected => Math.Min(MaxUnconfirmedProgress, (double)BytesSoFar / expected),
        };

    /// <summary>Appends to <see cref="Limitation"/>. Does nothing if <paramref name="text"/> is null.</summary>
    public void AddLimitation(string? text) =>
        Limitation = Limitation is null || text is null ? Limitation ?? text : $"{Limitation}; {text}";

    /// <summary>Sets <see cref="HasGaps"/>, and describes what was skipped.</summary>
    public void AddGap(string text)
    {
        HasGaps = true;
        AddLimitation(text);
    }

    /// <summary>Begins a phase.</summary>
    /// <param name="phase">The name of the phase.</param>
    /// <param name="expectedBytes">The estimated bytes to read, or 0 if progress is not measured in bytes.</param>
    public void Begin(string phase, long expectedBytes = 0)
    {
        Phase = phase;
        _progress = null;
        _expectedBytes = expectedBytes;
        Interlocked.Exchange(ref _movedBytes, Interlocked.Read(ref _bytes));
    }

    /// <summary>Updates the progress of the current phase.</summary>
    /// <param name="done">Units done.</param>
    /// <param name="expected">The estimated total units, or 0 if unknown.</param>
    public void Advance(long done, long expected) =>
        _progress = expected > 0 ? Math.Min(1, (double)done / expected) : null;

    /// <summary>Restarts the counts of work, before a second pass over the same objects. The findings remain.</summary>
    public void ResetCounts()
    {
        Interlocked.Exchange(ref _records, 0);
        Interlocked.Exchange(ref _blobs, 0);
        Interlocked.Exchange(ref _bytes, 0);
    }

    public void CountRecord() => Count(ref _records, 1);

    public void CountBlob() => Count(ref _blobs, 1);

    public void CountBytes(long bytes) => Count(ref _bytes, bytes);

    /// <summary>Counts bytes in transit, which <see cref="CountBytes"/> confirms later. A negative number takes them back.</summary>
    public void CountMovedBytes(long bytes) => Count(ref _movedBytes, bytes);

    /// <summary>Counts an item that could not be verified because of concurrent writes.</summary>
    public void CountSkipped() => Interlocked.Increment(ref _skipped);

    public void Report(Finding finding)
    {
        lock (_lock)
        {
            _damaged += finding.IsCorruption ? 1 : 0;
            _unread += finding.IsOutage ? 1 : 0;
            HasGaps |= finding.IsOutage;
            _repaired += finding.IsRepaired ? 1 : 0;
            _orphans += finding is { Kind: FindingKind.BlobOrphan, IsRepaired: false } ? 1 : 0;
            Omissions += finding.IsOmission ? 1 : 0;
            if (_findings.Count < MaxRetainedFindings)
            {
                _findings.Add(finding);
            }
            else if (finding.IsCorruption || finding.IsOutage)
            {
                _unlisted++;
            }
        }

        onFinding?.Invoke(finding);
    }

    /// <summary>Copies the progress of a check running on a remote server.</summary>
    public void ApplyRemoteStatus(string phase, double? progress, in CheckTotals tally)
    {
        lock (_lock)
        {
            Phase = phase;
            _progress = progress;
            _expectedBytes = 0;
            _records = tally.Records;
            _blobs = tally.Blobs;
            _bytes = tally.BytesRead;
            _skipped = tally.Skipped;
            _damaged = tally.Damaged;
            _repaired = tally.Repaired;
            _orphans = tally.Orphans;
        }
    }

    public void End(CheckState state, DateTimeOffset at, string? failure = null)
    {
        if (state == CheckState.Done && HasGaps)
        {
            AddLimitation(_unread > 0 ? "the unreadable objects were skipped, and do not count as damaged" : null);
            IsStorageUnavailable = true;
            state = CheckState.Failed;
        }

        Failure = failure;
        EndedAt = at;
        State = state;
    }

    /// <summary>Returns the current totals.</summary>
    public CheckTotals GetTotals()
    {
        lock (_lock)
        {
            return new CheckTotals(
                Interlocked.Read(ref _records),
                Interlocked.Read(ref _blobs),
                Interlocked.Read(ref _bytes),
                _damaged,
                _repaired,
                _orphans,
                Interlocked.Read(ref _skipped)
            );
        }
    }

    /// <summary>The first findings, at most <see cref="MaxRetainedFindings"/>.</summary>
    public ImmutableArray<Finding> Findings()
    {
        lock (_lock)
        {
            return [.. _findings];
        }
    }

    private void Count(ref long counter, long amount)
    {
        Interlocked.Add(ref counter, amount);
        Job?.ReportProgress();
    }
}

/// <summary>The totals of a check.</summary>
/// <param name="Records">Objects and parts checked.</param>
/// <param name="Blobs">Blobs and inline bodies (object data stored in the metadata) that were read, in full or in part.</param>
/// <param name="BytesRead">Plaintext bytes verified.</param>
/// <param name="Damaged">Findings of corruption that were not repaired.</param>
/// <param name="Repaired">Findings that were repaired.</param>
/// <param name="Orphans">Unreferenced blobs that remain in storage.</param>
/// <param name="Skipped">Items skipped because of concurrent writes.</param>
internal readonly record struct CheckTotals(
    long Records,
    long Blobs,
    long BytesRead,
    long Damaged,
    long Repaired,
    long Orphans,
    long Skipped
);
