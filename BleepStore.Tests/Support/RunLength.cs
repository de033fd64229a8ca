using System.Globalization;

namespace BleepStore.Tests.Support;

/// <summary>Chooses how often a fault or model test repeats. Mark its class with <see cref="LongRunAttribute"/>, so that a release runs the full number.</summary>
internal static class RunLength
{
    public static bool IsRelease { get; } = Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_LENGTH") == "release";

    /// <summary>Returns the number for this run, unless the environment variable named <paramref name="variable"/> overrides it.</summary>
    public static int Of(int usual, int release, string? variable = null) =>
        variable is not null
        && int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out var given)
            ? given
        : IsRelease ? release
        : usual;
}
