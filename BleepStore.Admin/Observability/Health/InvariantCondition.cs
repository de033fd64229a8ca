using BleepStore.Common;

namespace BleepStore.Admin.Observability.Health;

/// <summary>Logs the invariant violations of this process, and degrades the health from the first one until the server restarts.</summary>
internal sealed partial class InvariantCondition : IHealthCondition, IDisposable
{
    // A job or a client can repeat a failed operation many times per second.
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    // Rules are constants, so the number of checks bounds this map.
    private readonly Dictionary<string, long> _loggedAt = new(StringComparer.Ordinal);
    private volatile bool _isViolated;

    /// <summary>Starts to watch for violations.</summary>
    /// <param name="beforeStartup">The value of <see cref="Invariant.Last"/> before the store was opened, when the server had no log yet.</param>
    public InvariantCondition(InvariantException? beforeStartup, TimeProvider time, ILogger<InvariantCondition> logger)
    {
        _time = time;
        _logger = logger;
        Invariant.Violated += Report;
        if (Invariant.Last is { } last && last != beforeStartup)
        {
            Report(last);
        }
    }

    public string Name => "invariants";

    public IEnumerable<StatusFinding> ListFindings() =>
        _isViolated
            ? [StatusKinds.InvariantViolated.Create("The server stopped an operation because of a bug in BleepStore.")]
            : [];

    public void Dispose() => Invariant.Violated -= Report;

    private void Report(InvariantException violation)
    {
        _isViolated = true;
        lock (_lock)
        {
            if (_loggedAt.TryGetValue(violation.Rule, out var at) && _time.GetElapsedTime(at) < LogInterval)
            {
                return;
            }

            _loggedAt[violation.Rule] = _time.GetTimestamp();
        }

        Log.Violated(_logger, violation.Rule, violation);
    }

    private static partial class Log
    {
        [LoggerMessage(
            7800,
            LogLevel.Critical,
            "Invariant violated: {Rule} The operation was stopped. Report this bug"
        )]
        public static partial void Violated(ILogger logger, string rule, Exception exception);
    }
}
