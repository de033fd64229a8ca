using System.CommandLine;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;

namespace BleepStore.Cli.Backups;

/// <summary>Defines and reads the options that give a target's password. None takes the password itself, which other users could see.</summary>
internal sealed class PasswordOptions(CommandBuilder cli)
{
    private readonly Option<string?> _file = new("--password-file")
    {
        Description = "File with the password of an encrypted target (default: backup.password)",
        HelpName = "FILE",
    };
    private readonly Option<bool> _ask = new("--ask-password")
    {
        Description = "Ask for the password of an encrypted target",
    };
    private readonly Option<bool> _none = new("--no-password")
    {
        Description = "Use an unencrypted target although a password is configured",
    };

    public Option[] All => [_file, _ask, _none];

    /// <summary>Returns the password, an empty string for <c>--no-password</c>, or null if the settings decide.</summary>
    /// <param name="isNew">True if the password may encrypt a new target, where a typing error would go unnoticed.</param>
    public string? Read(ParseResult parsed, bool isNew)
    {
        if (
            Array.FindAll(All, option => parsed.GetResult(option) is { Implicit: false }) is [var first, var second, ..]
        )
        {
            throw new ConfigurationException($"{first.Name} cannot be combined with {second.Name}.");
        }

        if (parsed.GetValue(_file) is { } file)
        {
            return ReadFile(_file, file);
        }

        if (parsed.GetValue(_ask))
        {
            return isNew ? AskTwice("Password") : Ask("Password");
        }

        return parsed.GetValue(_none) ? "" : null;
    }

    /// <summary>Returns the password that the environment sets, for a command that has no usable configuration.</summary>
    /// <exception cref="ConfigurationException">A variable is empty, or its file is unusable.</exception>
    public string? ReadVariable()
    {
        var variables = cli
            .Environment.Where(variable => IsPassword(EnvironmentSettings.FindPath(variable.Key)))
            .ToList();
        if (variables.Count > 0 && variables.TrueForAll(variable => variable.Value.Length == 0))
        {
            throw new ConfigurationException($"{variables[0].Key} is empty. Set the password, or remove the variable.");
        }

        return variables.Count == 0
            ? null
            : ConfigurationLoader.Load(EnvironmentSettings.Read(variables.ToDictionary())).Backup.Password;

        static bool IsPassword(string? path) =>
            path?.Replace(':', '.') is BackupSection.PasswordKey or BackupSection.PasswordKey + SecretFile.Suffix;
    }

    public static string ReadFile(Option option, string path)
    {
        var (password, error) = SecretFile.Read(option.Name, path);
        return password ?? throw new ConfigurationException($"{option.Name}: {error}");
    }

    public string AskTwice(string question)
    {
        var password = Ask(question);
        return password == Ask($"{question} again")
            ? password
            : throw new ConfigurationException("The passwords differ. Nothing was changed.");
    }

    public string Ask(string question)
    {
        if (!cli.IsInteractive)
        {
            throw new ConfigurationException("A password can be typed only in a terminal. Pass it in a file instead.");
        }

        var answer = cli.AskSecret($"{question}: ");
        return string.IsNullOrWhiteSpace(answer) ? throw new ConfigurationException("The password is empty.") : answer;
    }
}
