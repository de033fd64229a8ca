using System.CommandLine;
using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Cli.Checks;

/// <summary>What a <c>check</c>, <c>fsck</c> or <c>scrub</c> command is to do.</summary>
/// <param name="Name">The command's name.</param>
/// <param name="MayRepair">Whether to repair what can be repaired. No repair deletes data.</param>
/// <param name="IsDeep">Whether to read all object data.</param>
/// <param name="Scrub">The settings for reading object data.</param>
internal sealed record CheckPlan(string Name, bool MayRepair, bool IsDeep, ScrubSettings Scrub)
{
    public const string Check = "check";
    public const string FsckName = "fsck";
    public const string ScrubName = "scrub";

    /// <summary>True if the check must cover the whole store to succeed. The older commands cover less, and keep their exit codes.</summary>
    public bool IsComplete => Name == Check;

    /// <summary>True if the rate was given. It then overrides a running server's own, even if it is 0.</summary>
    public bool HasRate { get; init; }

    /// <summary>Whether to compare the metadata with the object data.</summary>
    public bool ComparesMetadata => Name != ScrubName;
}

/// <summary>The options of <c>check</c>. Each of its older spellings takes some of them.</summary>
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

    public Option[] List(string command) =>
        command switch
        {
            CheckPlan.FsckName => [_repair, _deep, _tiers],
            CheckPlan.ScrubName => [_rate, _checksums, _tiers],
            _ => [_deep, _repair, _tiers, _rate, _checksums],
        };

    /// <summary>Parses the options of the named command.</summary>
    /// <exception cref="ConfigurationException">The rate is not a valid size, or an option needs <c>--deep</c>.</exception>
    public CheckPlan Read(string command, ParseResult parsed)
    {
        var text = parsed.GetValue(_rate);
        var rate = RateOption.Parse(text);
        var isDeep = command == CheckPlan.ScrubName || parsed.GetValue(_deep);
        if (!isDeep && (text is not null || parsed.GetValue(_checksums)))
        {
            throw new ConfigurationException("--rate and --checksums require --deep.");
        }

        var scrub = new ScrubSettings(rate, parsed.GetValue(_checksums), ReadsTiers: parsed.GetValue(_tiers));
        return new CheckPlan(command, parsed.GetValue(_repair), isDeep, scrub) { HasRate = text is not null };
    }
}
