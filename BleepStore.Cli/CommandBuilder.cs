using System.CommandLine;
using System.CommandLine.Parsing;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli;

/// <summary>Creates CLI commands with the shared options and error handling. Each action returns the process exit code.</summary>
internal sealed class CommandBuilder(
    IReadOnlyDictionary<string, string> environment,
    TextWriter output,
    TextWriter errors,
    Func<string?>? readAnswer = null
)
{
    private readonly CommonOptions _common = new();
    private string? _defaultServer;

    public Option<string?> AdminUrl { get; } =
        new("--url") { Description = "Admin API URL (default: the server on this host)", HelpName = "URL" };

    public IReadOnlyDictionary<string, string> Environment => environment;

    /// <summary>The clock for the times that commands sign and store, and for their polls.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    public TextWriter Output => output;

    public TextWriter Errors => errors;

    /// <summary>True if the command runs in a terminal.</summary>
    public bool IsInteractive => readAnswer is not null;

    /// <summary>True if the output goes to a terminal, even if the input does not come from one.</summary>
    public bool PrintsToTerminal { get; init; }

    /// <summary>Prints a warning if <c>AWS_CA_BUNDLE</c> names an unusable file.</summary>
    public void WarnAboutCaBundle()
    {
        if (CaBundle.Read(environment, isServer: false).FindProblem() is { } problem)
        {
            errors.WriteLine($"bleepstore: warning: {LogText.EscapeControls(problem)}");
        }
    }

    /// <summary>Creates a command that takes only the given arguments and options.</summary>
    public Command Create(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, CancellationToken, Task<int>> action
    )
    {
        var command = new Command(name, description);
        Bind(command, symbols, action);
        return command;
    }

    /// <summary>Creates a command that loads the configuration. Adds <c>--config</c> and <c>--data</c>.</summary>
    public Command CreateConfigured(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, BleepStoreOptions, CancellationToken, Task<int>> action
    ) =>
        Create(name, description, [.. symbols, .. _common.All], (parsed, cancellationToken) =>
            action(
                parsed,
                CommonOptions.Load(_common.GetConfigFile(parsed), environment, _common.GetOverrides(parsed), errors),
                cancellationToken
            )
        );

    /// <summary>Creates a command that writes to the files of a stopped store, and so must run as their owner.</summary>
    public Command CreateOffline(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, BleepStoreOptions, CancellationToken, Task<int>> action
    ) => CreateConfigured(name, description, symbols, async (parsed, options, cancellationToken) =>
        {
            await FileOwners.RequireForCommandAsync(options, cancellationToken);
            return await action(parsed, options, cancellationToken);
        });

    /// <summary>Creates a command that talks to a running server. Adds <paramref name="url"/>, <c>--config</c> and <c>--data</c>.</summary>
    public Command CreateConnected(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Option<string?> url,
        Func<ParseResult, ServerTarget, CancellationToken, Task<int>> action
    ) => CreateSearching(name, description, symbols, url, async (parsed, cancellationToken) =>
        {
            var target = await FindTargetAsync(parsed, url, errors, cancellationToken);
            return await action(parsed, target, cancellationToken);
        });

    /// <summary>Creates a command like <see cref="CreateConnected"/> whose action finds the server itself, which may not run yet.</summary>
    public Command CreateSearching(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Option<string?> url,
        Func<ParseResult, CancellationToken, Task<int>> action
    ) => Create(name, description, [.. symbols, url, .. _common.All], action);

    /// <summary>Finds the server of a command that <see cref="CreateSearching"/> has created. A restarted server must be found again.</summary>
    public async Task<ServerTarget> FindTargetAsync(
        ParseResult parsed,
        Option<string?> url,
        TextWriter warnings,
        CancellationToken cancellationToken
    )
    {
        var target = await ServerTarget.FindAsync(
            _common.GetConfigFile(parsed),
            _common.GetOverrides(parsed),
            parsed.GetValue(url),
            environment,
            warnings,
            cancellationToken,
            new HostServers(parsed, environment)
        );
        if (target.Local is { IsDefault: true, Record: var server } && HostServers.Describe(server) != _defaultServer)
        {
            _defaultServer = HostServers.Describe(server);
            await errors.WriteLineAsync(
                $"bleepstore: note: Using this host's server at {_defaultServer}.",
                CancellationToken.None
            );
        }

        return target;
    }

    /// <summary>Creates a command that calls the admin API of a running server. Adds <c>--url</c>, <c>--config</c> and <c>--data</c>.</summary>
    public Command CreateAdmin(
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, AdminClient, CancellationToken, Task<int>> action
    ) => CreateConnected(name, description, symbols, AdminUrl, async (parsed, target, cancellationToken) =>
        {
            using var client = await target.ConnectAsync(cancellationToken);
            client.Warnings = errors;
            return await action(parsed, client, cancellationToken);
        });

    /// <summary>Adds arguments, options and an action to an existing command.</summary>
    public void Bind(
        Command command,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, CancellationToken, Task<int>> action
    )
    {
        foreach (var symbol in symbols)
        {
            if (symbol is Argument argument)
            {
                command.Arguments.Add(argument);
            }
            else
            {
                command.Options.Add((Option)symbol);
            }
        }

        command.SetAction(
            (parsed, cancellationToken) =>
                CommandGuard.RunAsync(
                    errors,
                    () => action(parsed, cancellationToken),
                    error => ListHints(parsed, error)
                )
        );
    }

    /// <summary>Asks a yes-or-no question in a terminal. Outside a terminal, returns true without asking, so that scripts never block.</summary>
    public async Task<bool> ConfirmAsync(string question)
    {
        if (readAnswer is null)
        {
            return true;
        }

        await errors.WriteAsync($"{question} [y/N] ");
        return readAnswer()?.Trim().ToUpperInvariant() is "Y" or "YES";
    }

    /// <summary>Asks for a line that the terminal must not show. Requires <see cref="IsInteractive"/>.</summary>
    public string? AskSecret(string question)
    {
        errors.Write(question);
        errors.Flush();
        var answer = errors is TerminalWriter { IsStandardError: true } ? HiddenInput.ReadLine() : readAnswer!();
        errors.WriteLine();
        return answer;
    }

    /// <summary>Prints a command's result, unless it is empty, and returns the success exit code.</summary>
    public async Task<int> PrintAsync(string result)
    {
        if (result.Length > 0)
        {
            await output.WriteLineAsync(result.TrimEnd());
        }

        return ExitCodes.Success;
    }

    // Selecting a server does not correct an invalid argument.
    private IEnumerable<string> ListHints(ParseResult parsed, Exception error)
    {
        var hasArguments = parsed.Tokens.Any(token => token.Type == TokenType.Argument);
        return _defaultServer is not null || (error is ConfigurationException && hasArguments)
            ? []
            : new HostServers(parsed, environment).ListHints();
    }
}
