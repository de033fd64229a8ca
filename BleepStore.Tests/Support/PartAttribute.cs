namespace BleepStore.Tests.Support;

/// <summary>
/// Moves tests out of <see cref="Parts.Core"/>. If both a class and its method have a part, the one that <see cref="Parts"/> lists later applies.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class PartAttribute(Parts part) : Attribute
{
    public Parts Part { get; } = part;
}
