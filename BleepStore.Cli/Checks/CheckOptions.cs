using System.CommandLine;
using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Cli.Checks;

/// <summary>What the <c>check</c> command is to do.</summary>
/// <param name="MayRepair">Whether to repair what can be repaired. No repair deletes data.</param>
/// <param name="IsDeep">Whether to read all object data.</param>
/// <param name="Scrub">The settings for reading object data.</param>
internal sealed record CheckPlan(bool MayRepair, bool IsDeep, ScrubSettings Scrub)
{
    public const string Name = "check";

    /// <summary>True if the rate was given. It then overrides a running server's own, even if it is 0.</summary>
    public bool HasRate { get; init; }
}

/// <summary>The options of <c>check</c>.</summary>
internal sealed class CheckOptions
{
    private readonly Option<bool> _repair = new("--repair")
    {
        Description =
            "Correct each bucket's object count and size, and rebuild missing index entries that map stored data to objects. "
            + "Needs a stopped server. Never deletes data",
    };

    private readonly Option<bool> _deep = new("--deep")
    {
        Description =
            "Read all object data (default: only the header and the first and last bytes of each object or part)",
    };

    private readonly Option<string?> _rate = new("--rate")
    {
        Description =
            "Maximum rate at which each node reads all data, in bytes per second, such as 50MiB (default: scrub.rate on a running server, else unlimited)",
        HelpName = "BYTES",
    };

    private readonly Option<bool> _checksums = new("--checksums")
    {
        Description =
            "Also verify each object's MD5 and S3 checksum, to detect data that is intact but belongs to another object",
    };

    private readonly Option<bool> _tiers = new("--tiers")
    {
        Description = "Also read the data in storage tiers. Providers may charge for that",
    };

    public Option[] All => [_deep, _repair, _tiers, _rate, _checksums];

    /// <summary>Parses the options.</summary>
    /// <exception cref="ConfigurationException">The rate is not a valid size, or an option needs <c>--deep</c>.</exception>
    public CheckPlan Read(ParseResult parsed)
    {
        var text = parsed.GetValue(_rate);
        var rate = RateOption.Parse(text);
        var isDeep = parsed.GetValue(_deep);
        if (!isDeep && (text is not null || parsed.GetValue(_checksums)))
        {
            throw new ConfigurationException("--rate and --checksums require --deep.");
        }

        var scrub = new ScrubSettings(rate, parsed.GetValue(_checksums), ReadsTiers: parsed.GetValue(_tiers));
        return new CheckPlan(parsed.GetValue(_repair), isDeep, scrub) { HasRate = text is not null };
    }
}
