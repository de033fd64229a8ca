using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Checks;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>The arguments that the backup and restore commands share.</summary>
/// <param name="Target">A folder or <c>s3://bucket/prefix</c>.</param>
/// <param name="File">The configuration file, or null for the default.</param>
/// <param name="Flags">The settings that were given as command-line options. They override the configuration.</param>
/// <param name="Url">The admin API URL, or null to derive it from the configuration.</param>
/// <param name="Access">Resolves the endpoint and credentials of an S3 target.</param>
internal sealed record BackupArguments(
    string Target,
    string? File,
    IReadOnlyDictionary<string, SourcedValue> Flags,
    string? Url,
    bool IsJson,
    BackupSettings Settings,
    Func<S3Access> Access,
    TimeProvider Time
)
{
    public Task<ServerTarget> FindServerAsync(
        IReadOnlyDictionary<string, string> environment,
        CancellationToken cancellationToken
    ) => ServerTarget.FindAsync(File, Flags, Url, environment, TextWriter.Null, cancellationToken);
}

/// <summary>Defines the <c>backup</c> and <c>restore</c> commands.</summary>
internal sealed class BackupCommands(CommandBuilder cli)
{
    private readonly Option<string?> _config = new("--config")
    {
        Description = "YAML configuration file (default: ./bleepstore.yaml if present)",
        HelpName = "FILE",
    };
    private readonly Option<string?> _data = new("--data")
    {
        Description = "Data directory (default: ./data)",
        HelpName = "DIR",
    };
    private readonly Option<string?> _url = new("--url")
    {
        Description = "Admin API URL (default: from the configuration)",
        HelpName = "URL",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print one JSON object per line" };
    private readonly Option<int?> _keep = new("--keep")
    {
        Description = "Number of complete backup snapshots to keep; older snapshots are removed",
        HelpName = "N",
    };
    private readonly Option<bool> _withRootKey = new("--with-root-key")
    {
        Description = "Include the root key; anyone who can read the backup can then decrypt it",
    };
    private readonly Option<bool> _allowUnmounted = new("--allow-unmounted")
    {
        Description = "Back up to the folder even if its drive appears not to be mounted",
    };
    private readonly Option<string?> _rootKey = new("--root-key")
    {
        Description = "Saved root key to test; fails unless it opens the latest snapshot",
        HelpName = "FILE",
    };
    private readonly Option<string?> _rate = new("--rate")
    {
        Description = "Maximum bytes to read per second, such as 50MiB (default: unlimited)",
        HelpName = "BYTES",
    };
    private readonly Option<string?> _endpoint = new("--endpoint-url")
    {
        Description = "Endpoint of an S3 target (default: from the AWS configuration)",
        HelpName = "URL",
    };
    private readonly Option<string?> _region = new("--region")
    {
        Description = "Region of an S3 target",
        HelpName = "REGION",
    };
    private readonly Option<bool> _managedIdentity = new("--use-managed-identity")
    {
        Description = "Access an S3 target with the AWS role of this pod, task or instance",
    };
    private readonly Option<bool> _repair = new("--repair")
    {
        Description = "Fail if the damage cannot be recorded in the target for the next backup to repair",
    };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Report what would change without changing anything",
    };
    private readonly Option<bool> _mergeTimelines = new("--merge-timelines")
    {
        Description =
            "Apply --keep across all timelines. "
            + "Cloning, restoring or moving a store starts a new timeline of snapshots. By default, --keep applies to each timeline separately",
    };
    private readonly Option<string?> _snapshot = new("--snapshot")
    {
        Description = "Snapshot to restore: its name, the start of its name, or a point in time (default: the latest)",
        HelpName = "NAME",
    };
    private readonly Option<string?> _bucket = new("--bucket")
    {
        Description = "Restore only this bucket, into a running server",
        HelpName = "BUCKET",
    };
    private readonly Option<string?> _prefix = new("--prefix")
    {
        Description = "Restore only keys with this prefix",
        HelpName = "PREFIX",
    };
    private readonly Option<string?> _toBucket = new("--to-bucket")
    {
        Description = "Restore into this bucket instead of the original one",
        HelpName = "BUCKET",
    };
    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Replace objects that have changed since the snapshot",
    };
    private readonly Option<bool> _partial = new("--partial")
    {
        Description = "If metadata files of the snapshot are damaged, restore the rest and list what is missing",
    };
    private readonly Option<bool> _withoutRootKey = new("--without-root-key")
    {
        Description = "If the root key is lost, restore everything that it does not encrypt and list the rest",
    };
    private readonly Argument<string[]> _disks = new("DISK")
    {
        Description = "The empty disks of a server that is started with disk arguments (setting: storage.disks)",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public IEnumerable<Command> All => [Backup(), Restore()];

    private Command Backup()
    {
        var command = WithTarget(
            "backup",
            "Back up all data incrementally to a folder or S3 bucket. The server can be running or stopped.",
            [
                _keep,
                _withRootKey,
                _allowUnmounted,
                _rate,
                _endpoint,
                _region,
                _managedIdentity,
                _json,
                _url,
                _config,
                _data,
            ],
            (arguments, _, token) => BackupCommand.RunAsync(arguments, cli.Environment, cli.Output, cli.Errors, token)
        );
        command.Subcommands.Add(new BackupStatusCommand(cli).Create());
        command.Subcommands.Add(
            WithTarget(
                "list",
                "List the snapshots in a backup target.",
                [_endpoint, _region, _managedIdentity, _json, _config],
                (arguments, _, token) => BackupCommand.ListAsync(arguments, cli.Output, cli.Errors, token)
            )
        );
        command.Subcommands.Add(
            WithTarget(
                "verify",
                "Read every snapshot and report what cannot be restored.",
                [_repair, _rootKey, _endpoint, _region, _managedIdentity, _json, _config],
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
        command.Subcommands.Add(
            WithTarget(
                "prune",
                "Remove old snapshots and any data that no remaining snapshot uses.",
                [_keep, _dryRun, _mergeTimelines, _endpoint, _region, _managedIdentity, _json, _config],
                (arguments, parsed, token) =>
                    BackupCommand.PruneAsync(
                        arguments,
                        parsed.GetValue(_mergeTimelines),
                        parsed.GetValue(_dryRun),
                        cli.Output,
                        token
                    )
            )
        );
        return command;
    }

    private SavedKeyCheck CreateKeyCheck(BackupArguments arguments, ParseResult parsed)
    {
        try
        {
            var saved = parsed.GetValue(_rootKey) is { } file
                ? RootKeyFile.Read(file) ?? throw new RootKeyException("The file does not exist.")
                : null;
            return new SavedKeyCheck(saved, Locate);
        }
        catch (Exception e) when (e is RootKeyException or ArgumentException)
        {
            throw new ConfigurationException($"{_rootKey.Name}: {e.Message}");
        }

        string? Locate(string id)
        {
            try
            {
                return RootKeyFile.Locate(
                    id,
                    ConfigurationLoader.Load(arguments.File, cli.Environment, arguments.Flags),
                    cli.Environment
                );
            }
            catch (ConfigurationException)
            {
                // A target can be verified on any host.
                return null;
            }
        }
    }

    private Command Restore()
    {
        var command = WithTarget(
            "restore",
            "Restore a whole backup to an empty location, or restore a single bucket or prefix into a running server.",
            [
                _snapshot,
                _partial,
                _withoutRootKey,
                _bucket,
                _prefix,
                _toBucket,
                _overwrite,
                _dryRun,
                _endpoint,
                _region,
                _managedIdentity,
                _json,
                _url,
                _config,
                _data,
            ],
            RestoreAsync
        );
        command.Arguments.Add(_disks);
        command.Validators.Add(result =>
        {
            // Without the first check, the parser would treat an unknown option as a directory name.
            if (Array.Find(result.GetValue(_disks) ?? [], disk => disk.StartsWith('-')) is { } unknown)
            {
                result.AddError($"Unrecognized command or argument '{unknown}'.");
            }
            else if (
                result.GetValue(_disks) is [_, ..] disks
                && (disks.Length == 1 || result.GetResult(_bucket) is not null)
            )
            {
                result.AddError(
                    $"Unrecognized command or argument '{disks[0]}'. List at least two disks, and only to restore a whole store."
                );
            }
        });
        return command;
    }

    private async Task<int> RestoreAsync(
        BackupArguments arguments,
        ParseResult parsed,
        CancellationToken cancellationToken
    )
    {
        if (parsed.GetValue(_bucket) is not { } bucket)
        {
            var disks = (parsed.GetValue(_disks) ?? []).Select(
                (disk, index) => KeyValuePair.Create($"storage:disks:{index}", new SourcedValue(disk, _disks.Name))
            );
            arguments = arguments with { Flags = arguments.Flags.Concat(disks).ToDictionary() };
            Option[] bucketOptions = [_prefix, _toBucket, _overwrite, _dryRun, _url];
            return Array.Find(bucketOptions, option => parsed.GetResult(option) is { Implicit: false }) is { } misplaced
                ? throw new ConfigurationException($"{misplaced.Name} requires --bucket.")
                : await RestoreCommand.RunAsync(
                    arguments,
                    new RestoreChoices(
                        parsed.GetValue(_snapshot),
                        parsed.GetValue(_partial),
                        parsed.GetValue(_withoutRootKey)
                    ),
                    cli.Environment,
                    cli.Output,
                    cli.Errors,
                    cancellationToken
                );
        }

        if (parsed.GetValue(_withoutRootKey))
        {
            throw new ConfigurationException(
                $"{_withoutRootKey.Name} applies only to a whole store. A bucket restore always skips what it cannot decrypt."
            );
        }

        var request = new RestoreRequest
        {
            Target = arguments.Target,
            Bucket = bucket,
            Prefix = parsed.GetValue(_prefix),
            Snapshot = parsed.GetValue(_snapshot),
            ToBucket = parsed.GetValue(_toBucket),
            Overwrite = parsed.GetValue(_overwrite),
            DryRun = parsed.GetValue(_dryRun),
            Partial = parsed.GetValue(_partial),
        };
        using var signals = new StopSignals(cancellationToken);
        return await new RemoteBackup(
            await arguments.FindServerAsync(cli.Environment, cancellationToken),
            arguments,
            new CheckReport(cli.Output, cli.Errors, arguments.IsJson)
        ).RestoreAsync(request, cli.Output, signals.Stop);
    }

    private Command WithTarget(
        string verb,
        string description,
        Option[] options,
        Func<BackupArguments, ParseResult, CancellationToken, Task<int>> run
    )
    {
        var target = new Argument<string?>("TARGET")
        {
            Description = "A folder, or s3://BUCKET/PREFIX (default: backup.target)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return cli.Create(verb, description, [target, .. options], async (parsed, cancellationToken) =>
        {
            // The commands with --data load the configuration later. The others must not ignore an invalid --config.
            var needsSettings =
                parsed.GetValue(target) is null || (Find(parsed, _config) is not null && !options.Contains(_data));
            var needsIdentity = BackupTargets.IsS3(parsed.GetValue(target) ?? "") && !Find(parsed, _managedIdentity);
            var settings = needsSettings || needsIdentity ? await LoadSettingsAsync(parsed, cancellationToken) : null;
            var name = parsed.GetValue(target)
                ?? settings?.Target
                ?? throw new ConfigurationException(
                    "TARGET is required. Specify a folder or s3://BUCKET/PREFIX, or set backup.target."
                );
            try
            {
                return await run(Read(name, parsed, settings), parsed, cancellationToken);
            }
            catch (Exception e) when (e is BackupTargetException or CloudCredentialsException)
            {
                throw new CommandException(ExitCodes.Failure, e.Message, e);
            }
            catch (BackupCorruptException e)
            {
                throw new CommandException(ExitCodes.DamageFound, e.Message, e);
            }
            catch (OperationCanceledException e) when (e.InnerException is not TimeoutException)
            {
                throw new CommandException(
                    ExitCodes.Interrupted,
                    $"The {verb} command was interrupted. It is safe to run it again.",
                    e
                );
            }
        });
    }

    private BackupArguments Read(string target, ParseResult parsed, BackupOptions? settings)
    {
        var rate = 0L;
        if (Find(parsed, _rate) is { } text && !ByteSizes.TryParse(text, out rate))
        {
            throw new ConfigurationException(
                $"--rate = {text}: must be a number of bytes per second, such as 52428800, 50MiB or 100MB."
            );
        }

        var keep = Find(parsed, _keep);
        if (keep < 1)
        {
            throw new ConfigurationException($"--keep = {keep}: must be at least 1.");
        }

        Option[] s3Options = [_endpoint, _region, _managedIdentity];
        if (
            !BackupTargets.IsS3(target)
            && Array.Find(s3Options, option => parsed.GetResult(option) is { Implicit: false }) is { } misplaced
        )
        {
            throw new ConfigurationException(
                $"{misplaced.Name} requires an S3 target, but {target} is a folder. Specify s3://BUCKET/PREFIX."
            );
        }

        var endpoint = Find(parsed, _endpoint);
        var region = Find(parsed, _region);
        return new BackupArguments(
            target,
            Find(parsed, _config),
            ReadFlags(parsed),
            Find(parsed, _url),
            Find(parsed, _json),
            new BackupSettings(keep, Find(parsed, _withRootKey), rate)
            {
                AllowsUnmounted = Find(parsed, _allowUnmounted),
            },
            () =>
                S3Access.Read(
                    endpoint,
                    region,
                    Find(parsed, _managedIdentity) || settings is { UseManagedIdentity: true },
                    cli.Environment
                ),
            cli.Time
        );
    }

    // A running server knows its backup settings even if the configuration cannot be loaded.
    private async Task<BackupOptions> LoadSettingsAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var file = Find(parsed, _config);
        var flags = ReadFlags(parsed);
        try
        {
            return ConfigurationLoader.Load(file, cli.Environment, flags).Backup;
        }
        catch (ConfigurationException) when (Find(parsed, _url) is null)
        {
            var server = await ServerTarget.FindAsync(
                file,
                flags,
                url: null,
                cli.Environment,
                TextWriter.Null,
                cancellationToken
            );
            return server.Options.Backup;
        }
    }

    private Dictionary<string, SourcedValue> ReadFlags(ParseResult parsed) =>
        Find(parsed, _data) is { } data
            ? new Dictionary<string, SourcedValue> { ["data"] = new(data, _data.Name) }
            : [];

    private static T? Find<T>(ParseResult parsed, Option<T> option) =>
        parsed.GetResult(option) is null ? default : parsed.GetValue(option);
}
