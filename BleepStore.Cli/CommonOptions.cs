using System.CommandLine;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Cli;

/// <summary>The <c>--config</c> and <c>--data</c> options shared by commands.</summary>
internal sealed class CommonOptions
{
    private readonly Option<string?> _config = new("--config")
    {
        Description = "YAML configuration file (default: ./bleepstore.yaml if present)",
        HelpName = "FILE",
    };

    private readonly Option<string?> _data = new("--data")
    {
        Description = "Data directory for metadata and objects (setting: data; default: ./data)",
        HelpName = "DIR",
    };

    private readonly Argument<string[]> _folders = new("DIR")
    {
        Description =
            "One directory is the data directory (same as --data). "
            + "Several directories are used as disks for object data (setting: storage.disks)",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public IEnumerable<Option> All => [_config, _data];

    /// <summary>Adds the positional <c>DIR</c> argument, which takes either one data directory or several disk directories.</summary>
    public void AddDirectoryArgument(Command command)
    {
        command.Arguments.Add(_folders);
        command.Validators.Add(result =>
        {
            // Without this check, the parser would treat an unknown option as a directory name.
            if (Array.Find(result.GetValue(_folders) ?? [], folder => folder.StartsWith('-')) is { } unknown)
            {
                result.AddError($"Unrecognized command or argument '{unknown}'.");
            }
            else if (result.GetValue(_folders) is [var folder] && result.GetValue(_data) is { } data && folder != data)
            {
                result.AddError($"The data directory is specified twice: {folder} and --data {data}.");
            }
        });
    }

    /// <summary>Returns the configuration file, or null for the default.</summary>
    public string? GetConfigFile(ParseResult parsed) => parsed.GetValue(_config);

    /// <summary>Returns the configuration overrides from flags, keyed by setting path, such as <c>data</c>.</summary>
    public Dictionary<string, SourcedValue> GetOverrides(ParseResult parsed)
    {
        var flags = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        var folders = parsed.GetValue(_folders) ?? [];
        if ((parsed.GetValue(_data) ?? (folders is [var folder] ? folder : null)) is { } data)
        {
            flags["data"] = new(data, "--data");
        }

        foreach (var (index, disk) in (folders.Length > 1 ? folders : []).Index())
        {
            flags[$"storage:disks:{index}"] = new(disk, _folders.Name);
        }

        return flags;
    }

    /// <summary>Loads the configuration and prints any warnings to standard error.</summary>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static BleepStoreOptions Load(
        string? file,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyDictionary<string, SourcedValue> flags,
        TextWriter errors
    )
    {
        var options = ConfigurationLoader.Load(file, environment, flags);
        foreach (var warning in options.Warnings)
        {
            errors.WriteLine(SystemdJournal.AsWarning("bleepstore: warning: " + warning));
        }

        return options;
    }
}
