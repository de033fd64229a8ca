using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using BleepStore.Cli;
using BleepStore.Cli.Backups;
using BleepStore.Cli.Buckets;
using BleepStore.Cli.Checks;
using BleepStore.Cli.Clustering;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Migration;
using BleepStore.Cli.Monitoring;
using BleepStore.Cli.Printing;
using BleepStore.Cli.Replication;
using BleepStore.Cli.Security;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Api.CommandLine;

/// <summary>Parses the <c>bleepstore</c> command line and runs the selected command.</summary>
internal static class CommandLineApp
{
    // When the server is started with "dotnet run", the project file passes this option as the first argument. Its value is the repository
    // root.
    private const string CheckoutOption = "--checkout";

    /// <summary>Runs the command and returns its exit code.</summary>
    /// <param name="readAnswer">Reads a line from the terminal. Null if the command does not run in a terminal.</param>
    public static async Task<int> RunAsync(
        string[] arguments,
        IReadOnlyDictionary<string, string> environment,
        TextWriter output,
        TextWriter errors,
        Func<string?>? readAnswer = null,
        TimeProvider? time = null
    ) => await RunUntilStoppedAsync(arguments, environment, output, errors, readAnswer, CancellationToken.None, time);

    /// <inheritdoc cref="RunAsync"/>
    /// <param name="stop">Has the same effect as SIGTERM.</param>
    public static async Task<int> RunUntilStoppedAsync(
        string[] arguments,
        IReadOnlyDictionary<string, string> environment,
        TextWriter output,
        TextWriter errors,
        Func<string?>? readAnswer,
        CancellationToken stop,
        TimeProvider? time = null
    )
    {
        if (arguments is [CheckoutOption, var checkout, .. var others])
        {
            arguments = others;
            environment = new Dictionary<string, string>(environment, StringComparer.Ordinal)
            {
                [DataDirectory.CheckoutVariable] = checkout,
            };
        }

        await using var safeOutput = new TerminalWriter(output);
        await using var safeErrors = new TerminalWriter(errors);
        var cli = new CommandBuilder(environment, safeOutput, safeErrors, readAnswer)
        {
            Time = time ?? TimeProvider.System,
            PrintsToTerminal = readAnswer is not null || (output == Console.Out && !Console.IsOutputRedirected),
        };
        var root = BuildRoot(cli);
        var parsed = root.Parse(ServerCommand.Normalize(arguments));
        if (UsageErrors.Find(parsed) is { } error)
        {
            await safeErrors.WriteLineAsync("bleepstore: " + error, CancellationToken.None);
            return ExitCodes.Usage;
        }

        safeOutput.Format = CommandConventions.FindFormat(parsed);
        if (CommandConventions.FindWarning(parsed) is { } warning)
        {
            await safeErrors.WriteLineAsync("bleepstore: warning: " + warning, CancellationToken.None);
        }

        var configuration = new InvocationConfiguration
        {
            Output = safeOutput,
            Error = safeErrors,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null,
        };
        return await parsed.InvokeAsync(configuration, stop);
    }

    /// <summary>Builds the command tree. <c>docs/reference/cli.md</c> is generated from it.</summary>
    public static RootCommand BuildRoot(CommandBuilder cli)
    {
        var options = new ServeOptions();
        var root = new RootCommand("BleepStore: an S3-compatible object store.");
        cli.Bind(root, options.All, ServeAsync);
        var serve = cli.Create(
            "serve",
            "Run the server until SIGTERM or Ctrl-C (the default command).",
            options.All,
            ServeAsync
        );
        options.AddDirectoryArgument(serve);
        Command[] commands =
        [
            serve,
            new ServerCommand(cli).Create(),
            new StatusCommand(cli).Create(),
            new TraceCommand(cli).Create(),
            new RestartCommand(cli).Create(),
            new ConfigCommand(cli).Create(),
            new CheckCommands(cli).Create(),
            .. new AdminCommands(cli).All,
            new PolicyCommands(cli).Create(),
            new LdapCommands(cli).Create(),
            new ClusterCommands(cli).Create(),
            new DiskCommands(cli).Create(),
            .. new BackupCommands(cli).All,
            .. new StorageCommands(cli).All,
            new TierCommands(cli).Create(),
            new BucketCommands(cli).Create(),
            new ReplicationCommands(cli).Create(),
            new SiteCommands(cli).Create(),
            new HealthCommand(cli).Create(),
            new MetaCommands(cli).Create(),
            new ImportIamCommand(cli).AddTo(new ImportCommand(cli).Create()),
            new DevCommand(cli).Create(),
            CompletionCommand.Create(cli, root),
        ];
        foreach (var command in commands)
        {
            root.Subcommands.Add(command);
            CommandConventions.Apply(command);
        }

        foreach (var option in root.Options)
        {
            if (option is VersionOption version)
            {
                version.Action = new PrintVersion();
            }
            else if (option is HelpOption { Action: HelpAction help } helpOption)
            {
                helpOption.Action = new PrintHelp(help);
            }
        }

        return root;

        Task<int> ServeAsync(ParseResult parsed, CancellationToken cancellationToken) =>
            ServeCommand.RunAsync(options.Read(parsed, cli.Environment), cli.Output, cli.Errors, cancellationToken);
    }

    /// <summary>Prints name and version.</summary>
    private sealed class PrintVersion : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            parseResult.InvocationConfiguration.Output.WriteLine($"bleepstore {BuildInformation.Version}");
            return ExitCodes.Success;
        }
    }

    /// <summary>Adds examples to the help text, and the exit codes to the top-level page.</summary>
    private sealed class PrintHelp(HelpAction inner) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            var command = parseResult.CommandResult.Command;
            var output = parseResult.InvocationConfiguration.Output;
            if (command is RootCommand)
            {
                output.Write(RootHelp.Describe(command));
                output.Write(CommandExamples.Describe(command));
                output.WriteLine(ExitCodes.Help);
                return ExitCodes.Success;
            }

            var result = inner.Invoke(parseResult);
            output.Write(CommandExamples.Describe(command));
            output.WriteLine(
                "Any configuration key can be set with an environment variable, such as BLEEPSTORE__SERVER__PORT=9000 for server.port."
            );
            return result;
        }
    }
}
