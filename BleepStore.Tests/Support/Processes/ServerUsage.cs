using System.Collections.Concurrent;

namespace BleepStore.Tests.Support.Processes;

/// <summary>Counts the server processes that each test class starts and their CPU time, and enforces a run's budget of starts.</summary>
internal sealed class ServerUsage
{
    /// <summary>A start costs about 1.5 CPU seconds before the test has done anything, so starts decide how long the default run takes.</summary>
    public const int DefaultRunBudget = 60;

    private readonly ConcurrentDictionary<string, Totals> _classes = new(StringComparer.Ordinal);
    private int _starts;

    /// <summary>The usage of this test run.</summary>
    public static ServerUsage Shared { get; } = new();

    /// <summary>The highest allowed number of starts, or null for no limit.</summary>
    public int? Budget { get; set; }

    public int Starts => Volatile.Read(ref _starts);

    public Totals Of(string testClass) => _classes.GetValueOrDefault(testClass);

    /// <summary>Counts a start that is about to happen.</summary>
    /// <exception cref="InvalidOperationException">The start would exceed the budget.</exception>
    public void AddStart(string testClass)
    {
        Add(testClass, starts: 1, TimeSpan.Zero);
        if (Interlocked.Increment(ref _starts) > Budget)
        {
            var users = _classes
                .OrderByDescending(entry => entry.Value.Starts)
                .Select(entry => $"{entry.Key} {entry.Value.Starts}");
            throw new InvalidOperationException(
                $"The default run may start at most {Budget} servers. Use TestServer, or move a test out of the smoke part. Starts: {string.Join(", ", users)}."
            );
        }
    }

    public void AddCpuTime(string testClass, TimeSpan time) => Add(testClass, starts: 0, time);

    private void Add(string testClass, int starts, TimeSpan time) =>
        _classes.AddOrUpdate(testClass, new Totals(starts, time), (_, totals) =>
            new Totals(totals.Starts + starts, totals.CpuTime + time)
        );

    internal readonly record struct Totals(int Starts, TimeSpan CpuTime);
}
