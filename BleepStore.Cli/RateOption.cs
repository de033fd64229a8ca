using System.CommandLine;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;

namespace BleepStore.Cli;

/// <summary>The <c>--rate</c> option of the commands that transfer data.</summary>
internal static class RateOption
{
    public static Option<string?> Create() =>
        new("--rate")
        {
            Description = "Maximum bytes to transfer per second, such as 50MiB (default: unlimited)",
            HelpName = "BYTES",
        };

    /// <summary>Returns the bytes per second, or 0 for no limit.</summary>
    /// <exception cref="ConfigurationException">The value is not a size.</exception>
    public static long Parse(string? text) =>
        ByteSizes.TryParse(text ?? "0", out var rate)
            ? rate
            : throw new ConfigurationException(
                $"--rate = {text}: must be a number of bytes per second, such as 52428800, 50MiB or 100MB."
            );
}
