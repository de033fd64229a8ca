using System.CommandLine;
using System.Text.Json;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Disks;

/// <summary>The <c>disk restore-metadata</c> command.</summary>
internal sealed class RestoreMetadataCommand(CommandBuilder cli)
{
    private readonly CommonOptions _common = new();
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };
    private readonly Option<bool> _force = new("--force")
    {
        Description =
            "Restore even if acknowledged changes may be missing, because disks are missing or the log is incomplete",
    };
    private readonly Option<string?> _kept = new("--kept")
    {
        Description = "Restore the snapshot and log that a claim set aside in the directory metadata-kept/NAME",
        HelpName = "NAME",
    };

    public Command Create()
    {
        var command = cli.Create(
            "restore-metadata",
            "Restore lost metadata and a generated root key from the metadata snapshot and log on the object data disks (offline).",
            [_force, _kept, _json, .. _common.All],
            RunAsync
        );
        _common.AddDirectoryArgument(command);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var options = CommonOptions.Load(
            _common.GetConfigFile(parsed),
            cli.Environment,
            _common.GetOverrides(parsed),
            cli.Errors
        );
        if (options is not { Cluster: null, Metadata.IsOnDisk: true })
        {
            throw new ConfigurationException(
                "This command requires a standalone server with the sqlite or local metadata engine. "
                    + "Other servers keep no metadata snapshots. See docs/operate/disaster-recovery.md."
            );
        }

        if (parsed.GetValue(_kept) is { } name && (name.Length == 0 || !name.All(char.IsAsciiDigit)))
        {
            throw new ConfigurationException(
                $"--kept must be the name of a directory in {KeptMetadata.Folder}, which is a number."
            );
        }

        await FileOwners.RequireForCommandAsync(options, cancellationToken);
        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        var recovery = new MetadataRecovery(options, environment, Warn)
        {
            IsForced = parsed.GetValue(_force),
            Kept = parsed.GetValue(_kept),
        };
        var restored = await recovery.RunAsync(cancellationToken);
        var info = restored.Info;
        restored.Doubts.ForEach(Warn);
        if (restored.HasUnknownBoot)
        {
            Warn(
                "A server has since run on these disks with another copy of the metadata. Its changes are only in that copy."
            );
        }

        bool isNewHome;
        try
        {
            var (ownership, _) = await StoreOpener.ClaimAsync(
                options,
                acceptEmptyStorage: false,
                environment,
                cancellationToken,
                restored.LeavesHistory
            );
            isNewHome = ownership.Settings.IsNewHome;
        }
        catch (CommandException e)
        {
            throw new CommandException(
                e.ExitCode,
                $"The metadata was restored as of {DiskTable.Time(restored.Time)}. {e.Message} "
                    + "Fix the cause, and run 'bleepstore storage claim --offline'.",
                e
            );
        }

        await OfflineSnapshot.TakeAsync(options, environment, cli.Errors, cancellationToken);
        var hasKey =
            info.Files.ContainsKey(SnapshotFiles.KeyFile)
            || RootKeyFile.Locate(info.RootKeyId, options, cli.Environment) is not null;
        if (!hasKey && options.Encryption.RootKeyService is null)
        {
            Warn(
                "The snapshot has no root key file. "
                    + $"Set {EncryptionOptions.RootKeyVariable} or encryption.root_key_file to the key that the server used before (ID {info.RootKeyId})."
            );
        }

        var result = new RestoredMetadata(
            options.Metadata.Location,
            restored.Directory,
            info.Time,
            info.RootKeyId,
            restored.Time,
            restored.Commits,
            restored.IsComplete
        );
        var exitCode = await cli.PrintAsync(
            parsed.GetValue(_json)
                ? JsonSerializer.Serialize(result, CommandJson.Output.GetTypeInfo<RestoredMetadata>())
                : Describe(restored)
        );
        if (isNewHome)
        {
            await PrintHoldsAsync(options, environment, cancellationToken);
        }

        return exitCode;
    }

    private async Task PrintHoldsAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        await using var metadata = await MetadataStoreFactory.OpenAsync(
            options.Metadata,
            environment,
            isReadOnly: true,
            cancellationToken
        );

        // A rebuilt store keeps its tiers and its events.
        await cli.Errors.WriteLineAsync(
            await HoldNotice.ForRestoreAsync(
                CopyCause.Rebuilt,
                metadata,
                tiers: [],
                eventTargets: [],
                holdsExpiration: false,
                cancellationToken
            ),
            CancellationToken.None
        );
    }

    private static string Describe(RecoveredMetadata restored)
    {
        var log = restored.Info.Log is null ? "" : $" and {Plural.Count(restored.Commits, "log record")}";
        var summary =
            $"Restored the metadata as of {DiskTable.Time(restored.Time)} from {TerminalText.Escape(restored.Directory)}{log}.";
        return restored.IsComplete
            ? $"{summary}{Environment.NewLine}Every acknowledged change in the log was restored."
            : $"""
                {summary}
                Any later changes are lost, including uploads, deletions, and changes to users and access keys.
                The data of later uploads remains on the disks. To list it, start the server, replace any failed disks, and run 'bleepstore orphans list'.
                """;
    }

    private void Warn(string message) => cli.Errors.WriteLine($"bleepstore: warning: {TerminalText.Escape(message)}");

    /// <summary>The JSON output of the command.</summary>
    /// <param name="Time">The time of the last restored change.</param>
    /// <param name="Complete">True if every acknowledged change was restored.</param>
    internal sealed record RestoredMetadata(
        string Metadata,
        string Snapshot,
        DateTimeOffset SnapshotTime,
        string RootKeyId,
        DateTimeOffset Time,
        long LogRecords,
        bool Complete
    );
}
