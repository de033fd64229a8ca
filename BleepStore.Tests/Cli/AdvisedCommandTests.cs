using BleepStore.Api.CommandLine;
using BleepStore.Cli;
using BleepStore.Cli.Monitoring;

namespace BleepStore.Tests.Cli;

/// <summary>The commands that a status advises select the server that it came from.</summary>
public sealed class AdvisedCommandTests
{
    private readonly Dictionary<string, string> _variables = [];

    [Theory]
    [InlineData("status", "Run 'bleepstore key protect'.", "Run 'bleepstore key protect'.")]
    [InlineData(
        "status --config \"my file\"",
        "The disk's 'bleepstore check --deep' lists, and 'bleepstore backup /b'.",
        "The disk's 'bleepstore check --deep --config 'my file'' lists, and 'bleepstore backup /b --config 'my file''."
    )]
    [InlineData(
        "status --data d",
        @"Run 'bleepstore disk add '/ann'\''s disk''.",
        @"Run 'bleepstore disk add '/ann'\''s disk' --data d'."
    )]
    [InlineData(
        "status --url http://a:1 --config c",
        "'bleepstore backup list'",
        "'bleepstore backup list --config c'"
    )]
    public void A_command_repeats_the_selecting_options_that_it_accepts(
        string status,
        string advice,
        string expected
    ) => Complete(status, advice).ShouldBe(expected);

    [Theory]
    [InlineData("/usr/local/bin/bleepstore status", "root", "'sudo bleepstore backup'")]
    [InlineData("/usr/local/bin/bleepstore status", "svc", "'sudo -u svc bleepstore backup'")]
    [InlineData("/bin/bash", "root", "'bleepstore backup'")]
    public void A_command_needs_sudo_if_the_status_did(string sudoCommand, string user, string expected)
    {
        _variables["SUDO_COMMAND"] = sudoCommand;
        _variables["USER"] = user;

        Complete("status", "'bleepstore backup'").ShouldBe(expected);
    }

    [Theory]
    [InlineData("--url http://a:1")]
    [InlineData("--config c --data d")]
    public void The_command_of_every_kind_accepts_the_selection(string selection)
    {
        // A conversion is confirmed in the database, and not through a server.
        StatusKind[] exempt = selection.StartsWith("--url", StringComparison.Ordinal)
            ? [StatusKinds.ConversionUnconfirmed]
            : [];
        foreach (var kind in StatusKinds.All.Except(exempt).Where(kind => kind.Action.Command is not null))
        {
            var action = kind.Create("", "first", "second").Action;
            var command = $"{string.Join(' ', action.Command!)} {selection}";

            Complete($"status {selection}", action.Text).ShouldContain($"'bleepstore {command}'");
            Parse(command).Errors.ShouldBeEmpty(command);
        }
    }

    [Fact]
    public void A_command_in_a_message_is_never_wrapped()
    {
        const string Command = "'bleepstore disk add '/mnt/new disk''.";
        for (var length = 40; length < 100; length++)
        {
            var text = $"{new string('x', length)} the disk's  fix: {Command} More text";

            var lines = StatusLayout.Wrap(text).ToList();

            lines.ShouldContain(line => line.Contains(Command, StringComparison.Ordinal));
            string.Concat(lines)
                .Replace(" ", "", StringComparison.Ordinal)
                .ShouldBe(text.Replace(" ", "", StringComparison.Ordinal));
        }
    }

    private System.CommandLine.ParseResult Parse(string line) =>
        CommandLineApp.BuildRoot(new CommandBuilder(_variables, TextWriter.Null, TextWriter.Null)).Parse(line);

    private string Complete(string status, string advice) =>
        new AdvisedCommands(Parse(status), _variables, defaultServer: null).Complete(advice);
}
