using System.CommandLine;
using BleepStore.Configuration;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Cli.Backups;

/// <summary>Defines and reads <c>--root-key</c>, the operator's saved copy of a root key.</summary>
internal sealed class RootKeyOption(string description)
{
    public Option<string?> Option { get; } = new("--root-key") { Description = description, HelpName = "FILE" };

    /// <summary>Returns null if the option is absent.</summary>
    /// <exception cref="ConfigurationException">The file is missing, unreadable or not a key.</exception>
    public RootKey? Read(ParseResult parsed)
    {
        try
        {
            return parsed.GetValue(Option) is { } file
                ? RootKeyFile.Read(file) ?? throw new RootKeyException("The file does not exist.")
                : null;
        }
        catch (Exception e) when (e is RootKeyException or ArgumentException)
        {
            throw new ConfigurationException($"{Option.Name}: {e.Message}");
        }
    }
}
