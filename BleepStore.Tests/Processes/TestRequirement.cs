namespace BleepStore.Tests.Processes;

/// <summary>Handles missing test dependencies.</summary>
internal static class TestRequirement
{
    public static bool IsContinuousIntegration { get; } =
        string.Equals(Environment.GetEnvironmentVariable("CI"), "true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Skips the current test, or fails it if <c>CI=true</c>.</summary>
    public static void Missing(string reason)
    {
        if (IsContinuousIntegration)
            Assert.Fail($"{reason} Missing dependencies fail the test when CI=true.");
        Assert.Skip(reason);
    }
}
