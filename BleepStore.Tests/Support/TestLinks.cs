namespace BleepStore.Tests.Support;

/// <summary>Skips a test on a system that lacks the kind of link that it needs.</summary>
internal static class TestLinks
{
    public static void RequireHardLinks() =>
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server links copies only on Linux.");

    public static void RequireSymbolicLinks() =>
        Assert.SkipWhen(
            OperatingSystem.IsWindows(),
            "Creating symbolic links requires elevated privileges on Windows."
        );
}
