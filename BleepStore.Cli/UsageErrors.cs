using System.CommandLine;
using System.CommandLine.Parsing;
using BleepStore.Configuration.Reading;

namespace BleepStore.Cli;

/// <summary>Finds the first mistake in a command line, and suggests the command or option that the user probably meant.</summary>
internal static class UsageErrors
{
    // Verbs from other tools, and the names that they stand for here.
    private static readonly (string Typed, string Meant)[] Synonyms =
    [
        ("ls", "list"),
        ("add", "create"),
        ("make", "create"),
        ("mb", "create"),
        ("rm", "delete"),
        ("rb", "delete"),
        ("remove", "delete"),
        ("delete", "remove"),
        ("get", "show"),
        ("info", "show"),
        ("status", "show"),
        ("start", "serve"),
        ("run", "serve"),
        ("fsck", "check"),
        ("scrub", "check --deep"),
        ("help", "--help"),
        ("version", "--version"),
    ];

    // Words that users try as subcommands of a command that takes a directory.
    private static readonly string[] Guesses =
    [
        "cancel",
        "check",
        "create",
        "delete",
        "disable",
        "enable",
        "get",
        "help",
        "history",
        "info",
        "init",
        "list",
        "ls",
        "now",
        "progress",
        "reload",
        "remove",
        "restart",
        "restore",
        "rm",
        "run",
        "schedule",
        "show",
        "start",
        "stat",
        "state",
        "status",
        "stop",
        "version",
    ];

    // Subcommands of other backup tools. They are ordinary names for a data directory.
    private static readonly string[] BackupGuesses =
    [
        "abort",
        "clean",
        "cleanup",
        "forget",
        "gc",
        "log",
        "logs",
        "pause",
        "purge",
        "repair",
        "resume",
        "snapshots",
        "stats",
        "validate",
    ];

    /// <summary>Returns a one-line message, or null if the command can run.</summary>
    public static string? Find(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (parsed.Errors.Count == 0 && parsed.Action != command.Action)
        {
            // The user asked for --help or --version.
            return null;
        }

        var path = string.Join(' ', Path(parsed.CommandResult));
        var error = FindUnknownName(parsed, path)
            ?? (
                command.Action is null
                    ? $"{path["bleepstore ".Length..]} needs a command. {ListCommands(command)}"
                    : null
            )
            ?? (
                parsed.Errors is [var first, ..]
                    ? Describe(first)
                    : FindIgnoredInput(parsed) ?? FindGuessedCommand(parsed)
            );
        return error is null ? null : $"{error} (see {path} --help)";
    }

    // The parser's message for a missing argument names only the command, and it lists allowed values on lines with tabs.
    private static string Describe(ParseError error) =>
        error.SymbolResult is ArgumentResult { Tokens.Count: 0, Parent: CommandResult, Argument: var argument }
            ? $"missing argument {argument.Name}."
            : error.Message.Replace("\n\t", " ", StringComparison.Ordinal);

    private static string? FindUnknownName(ParseResult parsed, string path)
    {
        var command = parsed.CommandResult.Command;
        var options = command
            .Options.Where(option => !option.Hidden)
            .Select(option => option.Name)
            .Append("--help")
            .ToArray();
        var positional = parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(argument => argument.Tokens)
            .ToArray();

        // The parser takes an unknown option for a positional argument, so "user create --hepl" would create a user. A value that really
        // begins with two hyphens must follow "--".
        var words = parsed
            .Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .Select(token =>
                (
                    token.Value,
                    IsUnmatched: parsed.UnmatchedTokens.Contains(token.Value, StringComparer.Ordinal),
                    Token: token
                )
            )
            .Where(word => word.IsUnmatched || positional.Contains(word.Token));
        foreach (var (index, (word, isUnmatched, _)) in words.Index())
        {
            // The value may be a secret, so only the name is shown.
            var name = word.Split('=')[0];
            if (
                word is ['-', _, ..]
                && (
                    isUnmatched
                    || word[1] == '-'
                    || parsed.Errors.Count > 0
                    || NearestName.Find(name, options) is not null
                )
            )
            {
                return IsOptionOfSubcommand(command, name)
                    ? $"{name} must come after the command's full name."
                    : $"unknown option {name}{Format(Suggest(name, options))}";
            }

            // A positional argument counts as a mistyped command here only if parsing failed. FindGuessedCommand checks the others.
            var intended = Suggest(
                word,
                [
                    .. command.Subcommands.Select(subcommand => subcommand.Name),
                    "--help",
                    .. options.Intersect(["--version"]),
                ]
            );
            if (
                index == 0
                && command.Subcommands.Count > 0
                && (isUnmatched || (intended is not null && parsed.UnmatchedTokens.Count > 0))
            )
            {
                var isRoot = parsed.CommandResult.Parent is null;
                intended ??= isRoot && word.AsSpan().ContainsAny('/', '\\') ? $"serve {word}" : null;
                return $"unknown command {$"{path} {word}"["bleepstore ".Length..]}{Format(intended)} {ListCommands(command)}";
            }
        }

        return null;
    }

    // The parser accepts a parent command's options and arguments before a subcommand, as in "import --dry-run iam FILE". The subcommand
    // sees them only if both commands share the same option object.
    private static string? FindIgnoredInput(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        for (
            var parent = parsed.CommandResult.Parent as CommandResult;
            parent is not null;
            parent = parent.Parent as CommandResult
        )
        {
            var ignored = parent.Children.Select(child =>
                child switch
                {
                    OptionResult { Implicit: false, Option: var option } when !command.Options.Contains(option) =>
                        option.Name,
                    ArgumentResult { Tokens: [var first, ..] } => $"'{first.Value}'",
                    _ => null,
                }
            );
            if (ignored.OfType<string>().FirstOrDefault() is { } name)
            {
                return $"{name} cannot be used before '{command.Name}'. Put options and arguments after the command";
            }
        }

        return null;
    }

    // "backup lsit" and "serve stop" would otherwise create a directory of that name and fill it.
    private static string? FindGuessedCommand(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var names = parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .Where(argument => argument.Argument.Name is "TARGET" or "DIR")
            .SelectMany(argument => argument.Tokens)
            .Select(token => token.Value);
        foreach (var name in names.Where(name => name.All(char.IsAsciiLetter) && !System.IO.Path.Exists(name)))
        {
            var intended = NearestName.Find(
                name.ToLowerInvariant(),
                command.Subcommands.Select(subcommand => subcommand.Name)
            );
            if (
                intended is not null
                || Guesses
                    .Concat(command.Name == "backup" ? BackupGuesses : [])
                    .Contains(name, StringComparer.OrdinalIgnoreCase)
            )
            {
                return $"'{name}' looks like a command{Format(intended)} To use a new directory of that name, write ./{name}";
            }
        }

        return null;
    }

    private static bool IsOptionOfSubcommand(Command command, string name) =>
        command.Options.Any(option => option.Name == name)
        || (command.Action is null && command.Subcommands.Any(subcommand => IsOptionOfSubcommand(subcommand, name)));

    private static string? Suggest(string input, string[] names)
    {
        var word = input.ToLowerInvariant();
        var stem = word.TrimStart('-');

        // An incomplete name, such as --bytes for --max-bytes, is resolved only if it is unambiguous.
        return Synonyms
            .Where(synonym => synonym.Typed == word)
            .Select(synonym => synonym.Meant)
            .FirstOrDefault(meant => names.Contains(meant.Split(' ')[0], StringComparer.Ordinal))
            ?? NearestName.Find(word, names)
            ?? (
                stem.Length >= 3
                && Array.FindAll(names, name => name.Contains(stem, StringComparison.Ordinal)) is [var only]
                    ? only
                    : null
            );
    }

    private static string Format(string? suggestion) => suggestion is null ? "." : $"; did you mean {suggestion}?";

    private static string ListCommands(Command command) =>
        $"Available commands: {string.Join(", ", command.Subcommands.Select(subcommand => subcommand.Name))}";

    private static IEnumerable<string> Path(SymbolResult? result) =>
        result is CommandResult command
            ? [.. Path(command.Parent), command.Parent is null ? "bleepstore" : command.Command.Name]
            : [];
}
