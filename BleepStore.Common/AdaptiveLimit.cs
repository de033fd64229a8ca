namespace BleepStore.Common;

/// <summary>
/// Estimates the rate and concurrency that a server accepts (ADR 96). It judges the requests of each second, lowers both limits to what the
/// server took if it rejected too many, and otherwise raises them. All times are on one monotonic clock. Not thread-safe.
/// </summary>
internal sealed class AdaptiveLimit
{
    /// <summary>The limits end after this long without a reduction.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    private const double MinRate = 2;

    // The first rejections arrive before the server has had time to show its rate.
    private const double MinFirstRate = 10;
    private const double ToleratedShare = 0.15;
    private const double OverwhelmingShare = 0.75;
    private const double Reduction = 0.8;
    private const double GrowthStep = 0.05;
    private const int MinSample = 8;
    private const int CutsThatMustHelp = 2;
    private const int SecondsWithoutGrowthAfterPause = 3;

    // A slow download keeps its connection, so concurrency must also grow without completions.
    private const int MaxSecondsAtOneConcurrency = 5;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private Window _window = new(TimeSpan.Zero);
    private int _previousAccepted;
    private TimeSpan _cutAt;
    private int _cuts;
    private int _growths;
    private bool _isSearching;
    private int _completions;
    private int _secondsAtConcurrency;

    /// <summary>Requests per second.</summary>
    public double Rate { get; private set; } = double.PositiveInfinity;

    public int Concurrency { get; private set; } = int.MaxValue;

    public bool IsActive => double.IsFinite(Rate);

    /// <summary>Judges the seconds that have ended. Call it before any other member.</summary>
    public void Advance(TimeSpan now)
    {
        while (now >= _window.End)
        {
            if (IsActive)
            {
                Judge();
            }

            var isAdjacent = now < _window.End + Second;
            _previousAccepted = isAdjacent ? _window.Accepted : 0;
            _window = new Window((IsActive ? _window.End : now) + Second);
        }
    }

    public void OnSent() => _window.Sent++;

    /// <summary>Takes back a request that was not sent after all.</summary>
    public void OnWithdrawn() => _window.Sent--;

    /// <summary>Records that the server has accepted a request while this many others were in flight.</summary>
    public void OnAccepted(int others)
    {
        _window.AcceptedConcurrency = Math.Max(_window.AcceptedConcurrency, others + 1);
        if (_window.IsFirst)
        {
            Concurrency = Math.Max(Concurrency, others + 1);
        }
    }

    public void OnCompleted() => _completions++;

    /// <summary>Records a rejection.</summary>
    /// <param name="others">The other requests that were in flight when the rejected one was sent.</param>
    /// <param name="isGeneral">False if the rejection may concern only one object.</param>
    /// <param name="pauseEnd">Set if the server has asked for a pause.</param>
    public void OnRejected(int others, bool isGeneral, TimeSpan? pauseEnd)
    {
        _window.Rejected++;
        _window.FewestOthers = Math.Min(_window.FewestOthers, others);
        _window.IsGeneral |= isGeneral;
        if (pauseEnd is { } end)
        {
            _window.IsPaused = true;
            _window.End = end;
        }

        if (_window.IsFirst || (!IsActive && _window.IsCongested))
        {
            _window.IsFirst = true;
            _isSearching = true;
            _cuts = 0;
            Lower(Math.Max(MinFirstRate, Math.Max(_previousAccepted, _window.Accepted)));
        }
    }

    private void Judge()
    {
        if (_window.IsFirst)
        {
            OnCut();
        }
        else if (_window.IsPaused)
        {
            Lower(Rate * Reduction);
            OnCut();
        }
        else if (_window.IsCongested && (_cuts < CutsThatMustHelp || _window.Share > OverwhelmingShare))
        {
            // A server without a burst allowance rejects half of the requests at a rate just above its limit.
            var isSlightlyOver = _cuts == 0 && !_isSearching;
            Lower(Math.Max(_window.Accepted, isSlightlyOver ? _window.Sent * Reduction : 0));
            OnCut();
        }
        else if (_window.End - _cutAt >= Lifetime)
        {
            Rate = double.PositiveInfinity;
            Concurrency = int.MaxValue;
        }
        else
        {
            // A share of rejections that two cuts have not removed does not depend on the rate, so it is tolerated.
            var isClean = _window.Rejected == 0 || (!_window.IsCongested && _window.Sent >= MinSample);
            _cuts = isClean ? 0 : _cuts;
            Raise();
        }
    }

    private void Lower(double rate)
    {
        Rate = Math.Max(MinRate, rate);

        // Concurrency did not cause a rejection if the request was alone, or if the server accepted others at that level.
        var allowed = Math.Max(_window.FewestOthers, _window.AcceptedConcurrency);
        Concurrency = _window.FewestOthers == 0 ? int.MaxValue : allowed;
        _completions = 0;
        _secondsAtConcurrency = 0;
    }

    private void OnCut()
    {
        _cutAt = _window.End;
        _cuts++;
        _growths = _window.IsPaused ? -SecondsWithoutGrowthAfterPause : 0;
        _isSearching = _window is { IsFirst: true, IsPaused: false };
    }

    private void Raise()
    {
        if (++_growths <= 0)
        {
            return;
        }

        // A rate that is not used proves nothing, so it grows only to twice the demand.
        var growth = Math.Min(1, _growths * GrowthStep);
        var raised = Rate + Math.Max(0.5, Rate * (_isSearching ? 1 : growth));
        Rate = Math.Max(Rate, Math.Min(raised, 2.0 * _window.Sent));
        _secondsAtConcurrency++;
        if (
            Concurrency != int.MaxValue
            && (_completions >= Concurrency || _secondsAtConcurrency >= MaxSecondsAtOneConcurrency)
        )
        {
            Concurrency = (int)Math.Min(int.MaxValue, Concurrency + Math.Max(1, Concurrency * growth));
            _completions = 0;
            _secondsAtConcurrency = 0;
        }
    }

    private sealed class Window(TimeSpan end)
    {
        public TimeSpan End { get; set; } = end;

        public int Sent { get; set; }

        public int Rejected { get; set; }

        public int FewestOthers { get; set; } = int.MaxValue;

        public int AcceptedConcurrency { get; set; }

        public bool IsGeneral { get; set; }

        public bool IsPaused { get; set; }

        /// <summary>True if the limits began in this window.</summary>
        public bool IsFirst { get; set; }

        // Rejections arrive promptly, so a request that is still in flight counts as accepted.
        public int Accepted => Math.Max(0, Sent - Rejected);

        public double Share => (double)Rejected / Math.Max(1, Sent);

        public bool IsCongested => IsPaused || (IsGeneral && Rejected > 1 && Share > ToleratedShare);
    }
}
