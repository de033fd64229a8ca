using BleepStore.Common;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Cli.Checks;

/// <summary>Combines the passes of a check, which may run on several nodes, into one summary and one exit code. Thread-safe.</summary>
internal sealed class CheckResult(CheckPlan plan, CheckReport report)
{
    private const int MaxRememberedFindings = 100_000;

    private readonly Lock _lock = new();
    private readonly List<CheckRun> _passes = [];
    private readonly List<string> _gaps = [];
    private readonly HashSet<Finding> _shown = [];
    private long _repeatedDamage;

    public CheckReport Report => report;

    /// <summary>Prints a finding, unless another pass has already reported it.</summary>
    public void Show(Finding finding)
    {
        lock (_lock)
        {
            if (_shown.Contains(finding))
            {
                _repeatedDamage += finding.IsCorruption ? 1 : 0;
                return;
            }

            if (plan.IsDeep && _shown.Count < MaxRememberedFindings)
            {
                _shown.Add(finding);
            }
        }

        report.Show(finding);
    }

    /// <summary>Adds a pass that has ended.</summary>
    public void Add(CheckRun pass)
    {
        lock (_lock)
        {
            _passes.Add(pass);
        }
    }

    /// <summary>Records something that no pass has verified.</summary>
    public void AddGap(string text)
    {
        lock (_lock)
        {
            _gaps.Add(text);
        }
    }

    /// <summary>Prints the summary, and returns the exit code.</summary>
    /// <param name="isInterrupted">True if a signal may have kept a pass from starting.</param>
    public int Finish(bool isInterrupted)
    {
        var whole = Combine(isInterrupted);
        report.ShowSummary(whole);
        if (_passes.Exists(HasDamage))
        {
            return ExitCodes.DamageFound;
        }

        return whole.State switch
        {
            CheckState.Done => ExitCodes.Success,
            CheckState.Stopped => ExitCodes.Interrupted,
            _ => ExitCodes.Failure,
        };
    }

    // An outage says nothing about the data, so it is no damage.
    private static bool HasDamage(CheckRun run) =>
        run.GetTotals().Damaged > 0
        || run is { State: CheckState.Failed, LacksOnlyTiers: false, IsStorageUnavailable: false };

    private CheckRun Combine(bool isInterrupted)
    {
        var totals = _passes.ConvertAll(pass => pass.GetTotals());
        var sum = new CheckTotals(
            totals.Select(total => total.Records).DefaultIfEmpty().Max(),
            totals.Select(total => total.Blobs).DefaultIfEmpty().Max(),
            totals.Sum(total => total.BytesRead),
            totals.Sum(total => total.Damaged) - _repeatedDamage,
            totals.Sum(total => total.Repaired),
            totals.Sum(total => total.Orphans),
            totals.Sum(total => total.Skipped)
        );
        var now = TimeProvider.System.GetUtcNow();
        var whole = new CheckRun(CheckPlan.Name, now);
        whole.ApplyRemoteStatus(phase: "", progress: null, sum);
        foreach (var gap in _gaps.Concat(Collect(pass => pass.Limitation)).Distinct(StringComparer.Ordinal))
        {
            whole.AddLimitation(gap);
        }

        whole.AddLimitation(CheckVerdict.DescribeSkipped(sum.Skipped));
        var failures = Collect(pass => pass.Failure).Distinct(StringComparer.Ordinal).ToList();
        var state = CheckState.Done;
        if (isInterrupted || _passes.Exists(pass => pass.State == CheckState.Stopped))
        {
            state = CheckState.Stopped;
        }
        else if (whole.Limitation is not null || _passes.Exists(pass => pass.State != CheckState.Done))
        {
            state = CheckState.Failed;
        }

        whole.End(state, now, failures.Count == 0 ? null : string.Join(' ', failures));
        return whole;
    }

    // A pass on another node is named after that node.
    private IEnumerable<string> Collect(Func<CheckRun, string?> read) =>
        _passes
            .Where(pass => read(pass) is not null)
            .Select(pass => pass.Name == CheckPlan.Name ? read(pass)! : $"{pass.Name}: {read(pass)}");
}
