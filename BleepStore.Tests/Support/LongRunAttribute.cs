namespace BleepStore.Tests.Support;

/// <summary>Marks a class whose tests a release repeats with the longer <see cref="RunLength"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class LongRunAttribute : Attribute;
