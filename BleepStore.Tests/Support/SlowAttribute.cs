using Xunit.v3;

namespace BleepStore.Tests.Support;

/// <summary>Excludes a long-running in-process test from <c>--quick</c> and the default run. Tests that start a process are excluded automatically.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    private const string Name = "Category";
    private const string Value = "Slow";

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new(Name, Value)];
}
