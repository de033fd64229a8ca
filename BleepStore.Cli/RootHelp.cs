using System.CommandLine;
using System.Text;

namespace BleepStore.Cli;

/// <summary>The top-level help page, which groups the commands by task.</summary>
internal static class RootHelp
{
    /// <summary>The everyday commands come first.</summary>
    public static readonly (string Title, string[] Commands)[] Groups =
    [
        ("Everyday commands", ["serve", "status", "check", "bucket", "user", "backup", "restore"]),
        ("Configure and diagnose", ["config", "restart", "health", "trace", "events"]),
        ("Control access and encryption", ["group", "policy", "ldap", "key"]),
        ("Manage disks and nodes", ["disk", "cluster", "tier", "storage", "orphans"]),
        ("Replicate and migrate", ["replication", "site", "import", "meta", "server"]),
        ("Tools", ["dev", "completion"]),
    ];

    public static string Describe(Command root)
    {
        var text = new StringBuilder();
        text.AppendLine(root.Description);
        text.AppendLine();
        text.AppendLine("Usage:");
        text.AppendLine("  bleepstore [command] [options]");
        text.AppendLine();
        var width = root.Subcommands.Max(command => command.Name.Length);
        foreach (var (title, names) in Groups)
        {
            var commands = names.Select(name => root.Subcommands.First(command => command.Name == name));
            AppendSection(text, title, width, commands.Select(command => (command.Name, Summarize(command))));
        }

        text.AppendLine("Without a command, bleepstore runs serve. 'bleepstore serve --help' lists its options.");
        text.AppendLine(
            "Add --help to any command for its options, or run 'bleepstore --version' to print the version."
        );
        text.AppendLine();
        return text.ToString();
    }

    private static void AppendSection(StringBuilder text, string title, int width, IEnumerable<(string, string)> rows)
    {
        text.Append(title).AppendLine(":");
        foreach (var (name, description) in rows)
        {
            text.Append("  ").Append(name.PadRight(width + 2)).AppendLine(description);
        }

        text.AppendLine();
    }

    private static string Summarize(Command command) => (command.Description ?? "").Split(". ")[0].TrimEnd('.');
}
