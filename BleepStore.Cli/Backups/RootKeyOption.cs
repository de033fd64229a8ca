using System.CommandLine;
using BleepStore.Configuration;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Cli.Backups;

/// <summary>Defines and reads <c>--root-key</c>, the operator's saved copy of a root key or of a cluster's secret.</summary>
internal sealed class RootKeyOption(string description)
{
    public Option<string?> Option { get; } = new("--root-key") { Description = description, HelpName = "FILE" };

    /// <summary>Returns null if the option is absent.</summary>
    /// <exception cref="ConfigurationException">The file is missing, unreadable, or neither a key nor a cluster's secret.</exception>
    public RootKey? Read(ParseResult parsed) =>
        ReadText(parsed) is { } text ? RootKeySources.ParseSaved(text, Option.Name) : null;

    /// <inheritdoc cref="Read"/>
    public string? ReadText(ParseResult parsed)
    {
        if (parsed.GetValue(Option) is not { } file)
        {
            return null;
        }

        try
        {
            var text = ConfigurationText.Read(file);
            _ = RootKeySources.ParseSaved(text, $"the file {file}");
            return text;
        }
        catch (Exception e)
            when (e is RootKeyException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException($"{Option.Name}: {e.Message}");
        }
    }
}
