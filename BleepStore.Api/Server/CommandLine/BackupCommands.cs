using System.CommandLine;
using BleepStore.Api.Maintenance.Backups;
using BleepStore.Api.Maintenance.Backups.Targets;
using BleepStore.Api.Server.Configuration;

namespace BleepStore.Api.Server.CommandLine;

/// <summary>What the command line of a backup, its relatives or a restore asks for.</summary>
/// <param name="Target">A folder or <c>s3://bucket/prefix</c>.</param>
/// <param name="File">The configuration file; null for the default one.</param>
/// <param name="Flags">Keys that flags set, by path.</param>
/// <param name="Url">URL of the admin API; null for that of the configuration.</param>
/// <param name="IsJson">True for one JSON object a line.</param>
/// <param name="Settings">What a backup is asked for.</param>
/// <param name="Access">Who asks an S3 server.</param>
internal sealed record BackupArguments(
    string Target,
    string? File,
    IReadOnlyDictionary<string, SourcedValue> Flags,
    string? Url,
    bool IsJson,
    BackupSettings Settings,
    Func<S3Access> Access);

/// <summary>The commands <c>backup …</c> and <c>restore</c>.</summary>
internal sealed class BackupCommands(CommandBuilder cli)
{
    private readonly Option<string?> _config = new("--config") { Description = "YAML configuration file (default: ./bleepstore.yaml if present)", HelpName = "FILE" };
    private readonly Option<string?> _data = new("--data") { Description = "Folder of the store, with metadata and objects below it (data, default ./data)", HelpName = "DIR" };
    private readonly Option<string?> _url = new("--url") { Description = "URL of the admin API of a running server (default: of the configuration)", HelpName = "URL" };
    private readonly Option<bool> _json = new("--json") { Description = "One JSON object a line on standard output" };
    private readonly Option<int?> _keep = new("--keep") { Description = "How many snapshots to keep; older ones are removed (default: all)", HelpName = "N" };
    private readonly Option<bool> _withRootKey = new("--with-root-key") { Description = "Put the root key into the snapshot: whoever reads it then reads all secrets" };
    private readonly Option<string?> _rate = new("--rate") { Description = "Bytes a second to read at most, such as 50MiB (default: no bound)", HelpName = "BYTES" };
    private readonly Option<string?> _endpoint = new("--endpoint-url") { Description = "URL of the S3 server (default: as the AWS CLI finds it)", HelpName = "URL" };
    private readonly Option<string?> _region = new("--region") { Description = "Its region", HelpName = "REGION" };
    private readonly Option<bool> _repair = new("--repair") { Description = "Let the next backup copy anew what is damaged" };
    private readonly Option<string?> _snapshot = new("--snapshot") { Description = "Name of a snapshot, its beginning, or a time: the latest by then (default: the latest)", HelpName = "NAME" };

    /// <summary>Both.</summary>
    public IEnumerable<Command> All => [Backup(), Restore()];

    private Command Backup()
    {
        var command = WithTarget(
            "backup",
            "Backs up a store, running or not, to a folder or an S3 server; what is there already is not copied again.",
            isOptional: true,
            [_keep, _withRootKey, _rate, _endpoint, _region, _json, _url, _config, _data],
            (arguments, _, token) => BackupCommand.RunAsync(arguments, cli.Environment, cli.Output, cli.Errors, token));
        command.Subcommands.Add(WithTarget(
            "list",
            "Lists the snapshots of a backup.",
            isOptional: false,
            [_endpoint, _region, _json],
            (arguments, _, token) => BackupCommand.ListAsync(arguments, cli.Output, cli.Errors, token)));
        command.Subcommands.Add(WithTarget(
            "verify",
            "Reads all of a backup and reports what could not be restored.",
            isOptional: false,
            [_repair, _endpoint, _region, _json],
            (arguments, parsed, token) => BackupCommand.VerifyAsync(arguments, parsed.GetValue(_repair), cli.Output, cli.Errors, token)));
        command.Subcommands.Add(WithTarget(
            "prune",
            "Removes all but the latest snapshots, and what they alone needed.",
            isOptional: false,
            [_keep, _endpoint, _region],
            (arguments, _, token) => BackupCommand.PruneAsync(arguments, cli.Output, token)));
        return command;
    }

    private Command Restore() => WithTarget(
        "restore",
        "Restores a snapshot into the empty place that the configuration names.",
        isOptional: false,
        [_snapshot, _endpoint, _region, _json, _config, _data],
        (arguments, parsed, token) => RestoreCommand.RunAsync(arguments, parsed.GetValue(_snapshot), cli.Environment, cli.Output, cli.Errors, token));

    private Command WithTarget(string verb, string description, bool isOptional, Option[] options, Func<BackupArguments, ParseResult, CancellationToken, Task<int>> run)
    {
        // With subcommands the parser would ask for it there, too.
        var target = new Argument<string?>("TARGET")
        {
            Description = "A folder, or s3://BUCKET/PREFIX",
            Arity = isOptional ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        };
        return cli.Create(verb, description, [target, .. options], async (parsed, cancellationToken) =>
        {
            var name = parsed.GetValue(target) ?? throw new ConfigurationException("TARGET: where should the backup go? Name a folder or s3://BUCKET/PREFIX.");
            try
            {
                return await run(Read(name, parsed), parsed, cancellationToken);
            }
            catch (BackupTargetException e)
            {
                throw new Server.Hosting.StartException(ExitCodes.Failure, e.Message, e);
            }
        });
    }

    private BackupArguments Read(string target, ParseResult parsed)
    {
        var rate = 0L;
        if (Find(parsed, _rate) is { } text && !ByteSizes.TryParse(text, out rate))
        {
            throw new ConfigurationException($"--rate = {text}: must be a number of bytes a second such as 52428800, 50MiB or 100MB.");
        }

        var keep = Find(parsed, _keep);
        if (keep < 1)
        {
            throw new ConfigurationException($"--keep = {keep}: must be at least 1.");
        }

        var (endpoint, region) = (Find(parsed, _endpoint), Find(parsed, _region));
        return new BackupArguments(
            target,
            Find(parsed, _config),
            Find(parsed, _data) is { } data ? new Dictionary<string, SourcedValue> { ["data"] = new(data, _data.Name) } : new Dictionary<string, SourcedValue>(),
            Find(parsed, _url),
            Find(parsed, _json),
            new BackupSettings(keep, Find(parsed, _withRootKey), rate),
            () => S3Access.Read(endpoint, region, cli.Environment));
    }

    private static T? Find<T>(ParseResult parsed, Option<T> option) => parsed.GetResult(option) is null ? default : parsed.GetValue(option);
}
