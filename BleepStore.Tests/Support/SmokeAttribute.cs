using Xunit.v3;

namespace BleepStore.Tests.Support;

/// <summary>
/// Adds a test that needs a process to the default run, which has one journey through each kind of dependency. The programs that it needs
/// belong in the first lists of <c>dependencies.sh</c>. On a class, it does not apply to methods marked <see cref="SlowAttribute"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SmokeAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Category", "Smoke")];
}
