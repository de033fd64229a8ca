using System.Collections.Concurrent;
using System.Reflection;
using Xunit.v3;

[assembly: InvariantGuard]

namespace BleepStore.Tests.Support;

/// <summary>
/// Fails a test during which an invariant was violated, in this process or in a server that it started, even if the exception was swallowed.
/// Server threads do not know their test, so the tests that run at the same time fail too. The stack trace shows the cause.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class InvariantGuardAttribute : BeforeAfterTestAttribute
{
    private static readonly ConcurrentQueue<string> Unexpected = new();
    private static readonly ConcurrentDictionary<string, int> CountsAtStart = new();
    private static volatile ConcurrentQueue<string> _violations = Unexpected;

    /// <summary>Runs the tests or a worker, and fails the run if an invariant was violated at any time, such as in a fixture.</summary>
    public static async Task<int> WatchAsync(Func<Task<int>> run)
    {
        Invariant.Violated += violation => _violations.Enqueue(violation.ToString());
        var exitCode = await run();
        foreach (var violation in Unexpected.Distinct().Take(10))
        {
            await Console.Error.WriteLineAsync(violation, CancellationToken.None);
        }

        return exitCode == 0 && !Unexpected.IsEmpty ? 1 : exitCode;
    }

    /// <summary>Inspects a line that another process has written.</summary>
    public static void Inspect(string line)
    {
        if (line.Contains("Invariant violated: ", StringComparison.Ordinal))
        {
            _violations.Enqueue(line);
        }
    }

    /// <summary>Runs code that violates invariants on purpose, and returns the violations.</summary>
    public static async Task<string[]> ExpectAsync(Func<Task> violate)
    {
        // A violation degrades every server of this process.
        TestContext
            .Current.TestCollection.ShouldBeAssignableTo<IXunitTestCollection>()!
            .DisableParallelization.ShouldBeTrue("The test must be in the NonParallel collection.");
        var expected = new ConcurrentQueue<string>();
        _violations = expected;
        try
        {
            await violate();
            return [.. expected];
        }
        finally
        {
            _violations = Unexpected;
        }
    }

    public override void Before(MethodInfo methodUnderTest, IXunitTest test) =>
        CountsAtStart[test.UniqueID] = _violations.Count;

    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        if (CountsAtStart.TryRemove(test.UniqueID, out var count) && _violations.Count > count)
        {
            Assert.Fail(
                $"This test, or one that ran at the same time, broke an invariant.\n{_violations.ElementAt(count)}"
            );
        }
    }
}
