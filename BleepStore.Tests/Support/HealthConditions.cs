namespace BleepStore.Tests.Support;

/// <summary>Reaches the default members of <see cref="IHealthCondition"/> through a concrete condition.</summary>
internal static class HealthConditions
{
    public static string? FindProblem(this IHealthCondition condition) => condition.FindProblem();
}
