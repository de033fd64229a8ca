namespace BleepStore.Tests.Support;

/// <summary>Marks tests that wait for one of the product's <see cref="Deadlines"/> to expire, and so need its real length.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class RealDeadlinesAttribute : Attribute;
