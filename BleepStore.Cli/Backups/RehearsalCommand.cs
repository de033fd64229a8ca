using System.CommandLine;
using BleepStore.Cli.Checks;
using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>The <c>backup test</c> command, which selects a snapshot and its keys for a <see cref="RestoreRehearsal"/>.</summary>
internal sealed class RehearsalCommand(CommandBuilder cli, TargetOptions shared)
{
    private readonly Option<string?> _snapshot = new("--snapshot")
    {
        Description = "Snapshot to test: its name, the start of its name, or a point in time (default: the latest)",
        HelpName = "NAME",
    };
    private readonly Option<string?> _directory = new("--dir")
    {
        Description =
            "Directory in which to create the temporary folder, which needs space for all objects (default: TMPDIR)",
        HelpName = "DIR",
    };
    private readonly RootKeyOption _rootKey = new("Saved root key or cluster secret of the snapshot");

    public Command Create() =>
        shared.CreateCommand(
            "test",
            "Restore a snapshot into a temporary folder, read every object, and remove the folder.",
            [_snapshot, _directory, _rootKey.Option, shared.Rate, .. shared.S3, shared.Json, shared.Config],
            RunAsync
        );

    private static async Task<RootKey?> FindRootKeyAsync(
        BackupRepository repository,
        BackupKeys keys,
        RootKey? saved,
        HostKeys host,
        CheckRun run,
        CancellationToken cancellationToken
    )
    {
        var options = host.For(keys.Manifest);
        if (keys.Protected.Root is { } root)
        {
            return saved is null
                ? await keys.Protected.OpenRootKeyAsync(
                    options.Encryption.RootKeyService,
                    keys.Manifest.StoreId,
                    cancellationToken
                )
                : throw new BackupTargetException(
                    $"{root.Service} protects the root key. Omit --root-key, and configure encryption.root_key_service."
                );
        }

        if (keys.LocalRootKeyId is not { } id)
        {
            return null;
        }

        var key = saved ?? await new CarriedKeys(repository).FindAsync(id, options.Auth.SecretKey, cancellationToken);
        if (key is null && host.Locate(id) is { } place)
        {
            key = host.Read(place);
            run.AddLimitation($"root key {id} came from {place}, and a restore on another host needs a copy of it");
        }

        return key is not null && keys.IsOpenedBy(key)
            ? key
            : throw new BackupTargetException(
                $"The snapshot needs root key {id}. Pass that key or the cluster's secret with --root-key FILE. "
                    + "If the server generated the key, you can instead set auth.secret_key to its value at the time of the snapshot."
            );
    }

    private async Task<int> RunAsync(BackupArguments arguments, ParseResult parsed, CancellationToken cancellationToken)
    {
        var directory = parsed.GetValue(_directory) ?? Path.GetTempPath();
        if (!Directory.Exists(directory))
        {
            throw new ConfigurationException($"{_directory.Name}: The directory {directory} does not exist.");
        }

        var choices = new RestoreChoices(
            parsed.GetValue(_snapshot),
            AllowsPartial: false,
            AllowsLostKey: false,
            _rootKey.Read(parsed)
        );
        var host = new HostKeys(arguments, cli.Environment);
        using var signals = new StopSignals(cancellationToken);
        await using var target = arguments.OpenTarget(cli.Errors);
        await using var hold = new ReaderHold(target, arguments.Time);
        await hold.AcquireAsync(signals.Stop);
        await using var spool = BackupTargets.IsS3(target.Name) ? new MetadataSpool(target) : null;
        var repository = new BackupRepository(spool ?? (IBackupTarget)target);
        var report = new CheckReport(cli.Output, cli.Errors, arguments.IsJson);
        return await BackupCommand.RunAsync("test", report, TestAsync, signals.Stop);

        async Task TestAsync(CheckRun run, CancellationToken token)
        {
            run.Begin("metadata");
            var survey = await RestoreCommand.SurveyAsync(repository, choices, run.Report, cli.Errors, token);
            report.ShowSnapshot(survey.Manifest.Name, target.Name);
            var rootKey = await FindRootKeyAsync(repository, survey.Keys, choices.SavedKey, host, run, token);
            await new RestoreRehearsal(repository, survey, host.For(survey.Manifest), rootKey).RunAsync(
                directory,
                run,
                token
            );
        }
    }
}
