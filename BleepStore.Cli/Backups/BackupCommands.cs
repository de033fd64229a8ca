using System.CommandLine;
using BleepStore.Transfer.Backups;

namespace BleepStore.Cli.Backups;

/// <summary>Defines the <c>backup</c> and <c>restore</c> commands.</summary>
internal sealed class BackupCommands(CommandBuilder cli)
{
    private readonly TargetOptions _shared = new(cli);
    private readonly RootKeyOption _rootKey = new(
        "Saved root key or cluster secret to test; fails unless it opens the latest snapshot"
    );
    private readonly Option<bool> _repair = new("--repair")
    {
        Description = "Fail if the damage cannot be recorded in the target for the next backup to repair",
    };
    private readonly Option<bool> _mergeTimelines = new("--merge-timelines")
    {
        Description =
            "Apply --keep across all timelines. "
            + "Cloning, restoring or moving a store starts a new timeline of snapshots. By default, --keep applies to each timeline separately",
    };

    public IEnumerable<Command> All => [Backup(), new RestoreOptions(cli, _shared).CreateCommand()];

    private Command Backup()
    {
        var command = _shared.CreateCommand(
            "backup",
            "Back up all data incrementally to a folder or S3 bucket. The server can be running or stopped.",
            [
                _shared.Keep,
                _shared.WithRootKey,
                _shared.AllowUnmounted,
                _shared.Rate,
                .. _shared.S3,
                _shared.Json,
                _shared.Url,
                _shared.Config,
                _shared.Data,
            ],
            (arguments, _, token) => BackupCommand.RunAsync(arguments, cli.Environment, cli.Output, cli.Errors, token)
        );
        command.Subcommands.Add(new BackupStatusCommand(cli).Create());
        command.Subcommands.Add(
            _shared.CreateCommand(
                "list",
                "List the snapshots in a backup target.",
                [.. _shared.S3, _shared.Json, _shared.Config],
                (arguments, _, token) => BackupCommand.ListAsync(arguments, cli.Output, cli.Errors, token)
            )
        );
        command.Subcommands.Add(
            _shared.CreateCommand(
                "verify",
                "Read every snapshot and report what cannot be restored.",
                [_repair, _rootKey.Option, .. _shared.S3, _shared.Json, _shared.Config],
                (arguments, parsed, token) =>
                    BackupCommand.VerifyAsync(
                        arguments,
                        parsed.GetValue(_repair),
                        CreateKeyCheck(arguments, parsed),
                        cli.Output,
                        cli.Errors,
                        token
                    )
            )
        );
        command.Subcommands.Add(new RehearsalCommand(cli, _shared).Create());
        command.Subcommands.Add(
            _shared.CreateCommand(
                "prune",
                "Remove old snapshots and any data that no remaining snapshot uses.",
                [_shared.Keep, _shared.DryRun, _mergeTimelines, .. _shared.S3, _shared.Json, _shared.Config],
                (arguments, parsed, token) =>
                    BackupCommand.PruneAsync(
                        arguments,
                        parsed.GetValue(_mergeTimelines),
                        parsed.GetValue(_shared.DryRun),
                        cli.Output,
                        cli.Errors,
                        token
                    )
            )
        );
        foreach (var subcommand in new EncryptedTargetCommands(cli, _shared).All)
        {
            command.Subcommands.Add(subcommand);
        }

        return command;
    }

    private SavedKeyCheck CreateKeyCheck(BackupArguments arguments, ParseResult parsed)
    {
        var host = new HostKeys(arguments, cli.Environment);
        return new SavedKeyCheck(_rootKey.Read(parsed), host.Locate, manifest =>
            host.For(manifest).Encryption.ToSettings()
        )
        {
            ReadKey = host.Read,
            RootSecret = host.RootSecret,
        };
    }
}
