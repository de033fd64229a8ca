using System.CommandLine;
using System.Text.Json;
using BleepStore.Api.Configuration;
using BleepStore.Api.Startup;
using BleepStore.Api.Store;
using BleepStore.Api.Store.Snapshots;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>disk restore-metadata</c> command.</summary>
internal sealed class RestoreMetadataCommand(CommandBuilder cli)
{
    private readonly CommonOptions _common = new();
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create()
    {
        var command = cli.Create(
            "restore-metadata",
            "Restore lost metadata and the root key from the newest metadata snapshot on the object data disks (offline).",
            [_json, .. _common.All],
            RunAsync);
        _common.AddDirectoryArgument(command);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var options = CommonOptions.Load(_common.GetConfigFile(parsed), cli.Environment, _common.GetOverrides(parsed), cli.Errors);
        if (options is not { Cluster: null, Metadata.IsOnDisk: true })
        {
            throw new ConfigurationException(
                "This command requires a standalone server with the sqlite or local metadata engine. "
                + "Other servers keep no metadata snapshots. See docs/disaster-recovery.md.");
        }

        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        var (info, directory) = await new MetadataRecovery(options, environment, Warn).RunAsync(cancellationToken);
        try
        {
            await StoreOpener.ClaimAsync(options, acceptEmptyStorage: false, environment, cancellationToken);
        }
        catch (StartException e)
        {
            throw new StartException(
                e.ExitCode,
                $"The metadata was restored as of {DiskTable.Time(info.Time)}. {e.Message} "
                    + "Fix the cause, and run 'bleepstore storage claim --offline'.",
                e);
        }

        if (!info.Files.ContainsKey(StagedSnapshot.KeyFile))
        {
            Warn("The snapshot has no root key file. "
                + $"Set {EncryptionOptions.RootKeyVariable} to the key that the server used before (ID {info.RootKeyId}).");
        }

        const string OrphanAdvice = "To list that data, start the server, replace any failed disks, and run 'bleepstore orphans list'.";
        var result = new RestoredMetadata(options.Metadata.Location, directory, info.Time, info.RootKeyId);
        return await cli.PrintAsync(parsed.GetValue(_json)
            ? JsonSerializer.Serialize(result, CommandJson.Output.GetTypeInfo(typeof(RestoredMetadata)))
            : $"""
                Restored the metadata as of {DiskTable.Time(info.Time)} from {DiskTable.Escape(directory)}.
                Later changes are lost, including uploads, deletions, and changes to users and access keys.
                The data of later uploads remains on the disks. {OrphanAdvice}
                """);
    }

    private void Warn(string message) => cli.Errors.WriteLine($"bleepstore: warning: {DiskTable.Escape(message)}");

    /// <summary>The JSON output of the command.</summary>
    internal sealed record RestoredMetadata(string Metadata, string Snapshot, DateTimeOffset SnapshotTime, string RootKeyId);
}
