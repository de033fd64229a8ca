using System.CommandLine;
using System.Text.RegularExpressions;
using BleepStore.Admin.Local;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Monitoring;

/// <summary>Completes the commands that a status quotes, so that they reach the same server when they are pasted into the same shell.</summary>
/// <param name="parsed">The command that read the status.</param>
/// <param name="defaultServer">The host's only server, if that command selected none (ADR 69).</param>
internal sealed partial class AdvisedCommands(
    ParseResult parsed,
    IReadOnlyDictionary<string, string> environment,
    RuntimeRecord? defaultServer
)
{
    /// <summary>Matches a command in quotation marks. Its arguments can be quoted as <see cref="ShellText"/> does.</summary>
    public const string Pattern = @"'bleepstore (?<arguments>(?> '[^']*'(?:\\''[^']*')*|[^'\n])+)'";

    private static readonly string[] SelectingOptions = ["--url", "--config", "--data"];

    /// <summary>Returns the text with each of its commands completed.</summary>
    public string Complete(string text)
    {
        var selectors = defaultServer is null ? ListGivenOptions() : HostServers.ListSelectors(defaultServer);
        var directory = selectors.Count == 0 ? defaultServer?.WorkingDirectory : null;
        var prefix = FindSudo() + (directory is null ? "" : $"env -C {Quote(directory)} ");
        return QuotedCommand()
            .Replace(text, match =>
            {
                var arguments = match.Groups["arguments"].Value;
                var command = FindCommand(arguments);
                var options = selectors
                    .Where(selector => command.Options.Any(option => option.Name == selector.Name))
                    .Select(selector => $" {selector.Name} {Quote(selector.Value)}");
                return $"'{prefix}bleepstore {arguments}{string.Concat(options)}'";
            });
    }

    private static string Quote(string value) => TerminalText.Escape(ShellText.Quote(value));

    [GeneratedRegex(Pattern, RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex QuotedCommand();

    private List<(string Name, string Value)> ListGivenOptions() =>
        [
            .. SelectingOptions
                .Where(name => parsed.GetValue<string?>(name) is not null)
                .Select(name => (name, parsed.GetValue<string>(name)!)),
        ];

    // A shell that sudo has started has these variables too, but its commands need no prefix.
    private string FindSudo()
    {
        var program = environment.GetValueOrDefault("SUDO_COMMAND", "").Split(' ')[0];
        if (Path.GetFileName(program) != "bleepstore")
        {
            return "";
        }

        var user = environment.GetValueOrDefault("USER", "root");
        return user == "root" ? "sudo " : $"sudo -u {Quote(user)} ";
    }

    private Command FindCommand(string arguments)
    {
        var command = parsed.RootCommandResult.Command;
        foreach (var word in arguments.Split(' '))
        {
            if (
                command.Subcommands.FirstOrDefault(child => child.Name == word || child.Aliases.Contains(word))
                is not { } next
            )
            {
                break;
            }

            command = next;
        }

        return command;
    }
}
