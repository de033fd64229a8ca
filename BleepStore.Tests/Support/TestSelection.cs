using System.Reflection;
using System.Text.Json;
using Xunit.v3;

namespace BleepStore.Tests.Support;

/// <summary>Finds the part of a test, and fails a test that does more than its part allows.</summary>
internal static class TestSelection
{
    /// <summary>The name under which a release repeats the classes marked <see cref="LongRunAttribute"/>.</summary>
    public const string LongRuns = "long-runs";

    /// <summary>The part to which <c>test.sh</c> has limited this process, if any.</summary>
    public static string? RunningPart { get; } = Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_PART");

    public static string NameOf(Parts part) => JsonNamingPolicy.KebabCaseLower.ConvertName(part.ToString());

    public static Parts PartOf(Type type, MethodInfo? test)
    {
        var ofClass = type.GetCustomAttribute<PartAttribute>()?.Part ?? Parts.Core;
        var ofMethod = test?.GetCustomAttribute<PartAttribute>()?.Part ?? Parts.Core;
        return ofMethod > ofClass ? ofMethod : ofClass;
    }

    public static bool IsIn(string name, Type type, MethodInfo test) =>
        name == LongRuns
            ? type.IsDefined(typeof(LongRunAttribute)) && PartOf(type, test) < Parts.Matrix
            : name == NameOf(PartOf(type, test));

    /// <summary>These parts run one class at a time, except for the smoke tests, of which only one starts a cluster.</summary>
    public static bool AllowsClusters(Parts part) =>
        part is Parts.Cluster or Parts.Smoke or Parts.Upgrades or Parts.LongClusterFaults or Parts.LongClusters;

    /// <summary>Fails the current test if its part must run with only the SDK.</summary>
    public static void RequireProcessPart() =>
        Require(part => part > Parts.Slow, "needs another program", Parts.Processes);

    /// <summary>Fails the current test if its part could run two clusters at once.</summary>
    public static void RequireClusterPart() => Require(AllowsClusters, "starts a cluster", Parts.Cluster);

    private static void Require(Func<Parts, bool> isAllowed, string action, Parts suggestion)
    {
        // Worker processes and assembly fixtures have no test class.
        if (TestContext.Current.TestClass is not IXunitTestClass testClass)
        {
            return;
        }

        var part = PartOf(testClass.Class, (TestContext.Current.TestMethod as IXunitTestMethod)?.Method);
        if (!isAllowed(part))
        {
            throw new InvalidOperationException(
                $"This test {action}, which the {NameOf(part)} part does not allow. Give it a part such as [Part(Parts.{suggestion})]."
            );
        }
    }
}
