using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Checks;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Cli.Backups;

/// <summary>Defines the <c>restore</c> command, and chooses between a full restore and a bucket restore.</summary>
internal sealed class RestoreOptions(CommandBuilder cli, TargetOptions shared)
{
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
    private readonly Option<bool> _accept = new("--accept-differences")
    {
        Description = "Restore the bucket's objects even if they become public or lose a Deny",
    };
    private readonly Option<bool> _partial = new("--partial")
    {
        Description = "If metadata files of the snapshot are damaged, restore the rest and list what is missing",
    };
    private readonly RootKeyOption _rootKey = new(
        "Saved root key or cluster secret of the snapshot. A full restore installs it, and a bucket restore only decrypts with it"
    );
    private readonly Option<bool> _withoutRootKey = new("--without-root-key")
    {
        Description = "If the root key is lost, restore everything that it does not encrypt and list the rest",
    };
    private readonly Argument<string[]> _disks = new("DISK")
    {
        Description = "The empty disks of a server that is started with disk arguments (setting: storage.disks)",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public Command CreateCommand()
    {
        var command = shared.CreateCommand(
            "restore",
            "Restore a whole backup to an empty location, or restore a single bucket or prefix into a running server.",
            [
                _snapshot,
                _partial,
                _rootKey.Option,
                _withoutRootKey,
                _bucket,
                _prefix,
                _toBucket,
                _overwrite,
                _accept,
                shared.DryRun,
                shared.Rate,
                .. shared.S3,
                shared.Json,
                shared.Url,
                shared.Config,
                shared.Data,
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
        if (parsed.GetValue(_snapshot)?.Trim() is "")
        {
            throw new ConfigurationException(
                "--snapshot is empty. Name a snapshot, or omit the option to restore the latest one."
            );
        }

        if (parsed.GetValue(_bucket) is not { } bucket)
        {
            var disks = (parsed.GetValue(_disks) ?? []).Select(
                (disk, index) => KeyValuePair.Create($"storage:disks:{index}", new SourcedValue(disk, _disks.Name))
            );
            arguments = arguments with { Flags = arguments.Flags.Concat(disks).ToDictionary() };
            Option[] bucketOptions = [_prefix, _toBucket, _overwrite, _accept, shared.DryRun, shared.Url];
            return Array.Find(bucketOptions, option => parsed.GetResult(option) is { Implicit: false }) is { } misplaced
                ? throw new ConfigurationException($"{misplaced.Name} requires --bucket.")
                : await RestoreCommand.RunAsync(
                    arguments,
                    new RestoreChoices(
                        parsed.GetValue(_snapshot),
                        parsed.GetValue(_partial),
                        parsed.GetValue(_withoutRootKey),
                        _rootKey.Read(parsed)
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

        var rate = arguments.Settings.BytesPerSecond;
        var request = new RestoreRequest
        {
            Target = arguments.Target,
            Bucket = bucket,
            Prefix = parsed.GetValue(_prefix),
            Snapshot = parsed.GetValue(_snapshot),
            ToBucket = parsed.GetValue(_toBucket),
            Overwrite = parsed.GetValue(_overwrite),
            AcceptDifferences = parsed.GetValue(_accept),
            DryRun = parsed.GetValue(shared.DryRun),
            Partial = parsed.GetValue(_partial),
            RootKey = _rootKey.ReadText(parsed),
            Rate = rate > 0 ? rate.ToString(CultureInfo.InvariantCulture) : null,
        };
        using var signals = new StopSignals(cancellationToken);
        var server = await arguments.FindServerAsync(cli.Environment, cancellationToken);
        return await new RemoteBackup(
            server,
            arguments.With(server),
            new CheckReport(cli.Output, cli.Errors, arguments.IsJson)
        ).RestoreAsync(request, cli.Output, signals.Stop);
    }
}
