using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Xunit.v3;

[assembly: LongDeadlines]

namespace BleepStore.Tests.Support;

/// <summary>Lengthens the product's <see cref="Deadlines"/> in functional tests. Clusters, fault runs and tests of timeouts keep the real ones.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class LongDeadlinesAttribute : BeforeAfterTestAttribute
{
    private const int Factor = 10;

    private static readonly Parts[] FunctionalParts =
    [
        Parts.Core,
        Parts.Slow,
        Parts.Processes,
        Parts.Services,
        Parts.Clients,
        Parts.Smoke,
        Parts.Lengthy,
        Parts.Matrix,
        Parts.Integrations,
    ];

    private static readonly ConcurrentDictionary<MemberInfo, int> Factors = new();
    private static readonly ConcurrentDictionary<string, int> Running = new();

    [ModuleInitializer]
    public static void Install() => Deadlines.GetFactor = GetFactor;

    /// <summary>Returns the factor that a test class or method allows.</summary>
    public static int FactorOf(MemberInfo member) =>
        Factors.GetOrAdd(member, static key => IsFunctional(key) ? Factor : 1);

    public override void Before(MethodInfo methodUnderTest, IXunitTest test) => Running[test.UniqueID] = GetFactor();

    public override void After(MethodInfo methodUnderTest, IXunitTest test) => Running.TryRemove(test.UniqueID, out _);

    private static int GetFactor() =>
        TestContext.Current switch
        {
            { TestClass: IXunitTestClass type, TestMethod: IXunitTestMethod method } => Math.Min(
                FactorOf(type.Class),
                FactorOf(method.Method)
            ),
            { TestClass: IXunitTestClass type } => FactorOf(type.Class),
            // A server's request threads do not know their test. The lowest factor in use never delays a test of a timeout.
            _ => Running.Select(test => test.Value).DefaultIfEmpty(1).Min(),
        };

    private static bool IsFunctional(MemberInfo member) =>
        !member.IsDefined(typeof(RealDeadlinesAttribute))
        && FunctionalParts.Contains(member.GetCustomAttribute<PartAttribute>()?.Part ?? Parts.Core)
        && (member as Type)?.Namespace?.Contains(".Faults", StringComparison.Ordinal) != true;
}
