using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Transfer.MetadataExportImport;

namespace BleepStore.Cli.Migration;

/// <summary>The <c>meta</c> command group and its <c>export</c> command.</summary>
internal sealed class MetaCommands(CommandBuilder cli)
{
    private readonly Argument<string> _file = new("FILE") { Description = "The file to write" };
    private readonly Option<bool> _credentials = new("--include-credentials")
    {
        Description =
            "Include the secret access keys and the root key (which encrypts stored secrets) in plain text. "
            + "If a key service protects the root key, they stay encrypted",
    };
    private readonly Option<string?> _tables = new("--tables")
    {
        Description = $"Comma-separated tables to export: {string.Join(", ", MetadataExport.Sections)} (default: all)",
        HelpName = "NAMES",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        new("meta", "Move metadata between database engines. Object data is not copied.")
        {
            cli.CreateConfigured(
                "export",
                "Export metadata as JSON. Stop the server first unless it uses a shared database.",
                [_file, _credentials, _tables, _json],
                ExportAsync
            ),
            new MetaImportCommand(cli).Create(),
        };

    private async Task<int> ExportAsync(
        ParseResult parsed,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await WriteExportAsync(parsed, options, cancellationToken);
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or InvalidDataException
                        or MetadataFormatException
                        or RootKeyException
            )
        {
            throw new CommandException(ExitCodes.StoreUnavailable, $"Export failed. {e.Message}", e);
        }
    }

    private async Task<int> WriteExportAsync(
        ParseResult parsed,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var sections = (parsed.GetValue(_tables) ?? "").Split(
            ',',
            StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
        );
        if (
            sections.FirstOrDefault(section => !MetadataExport.Sections.Contains(section, StringComparer.Ordinal)) is
            { } unknown
        )
        {
            throw new ConfigurationException(
                $"--tables: unknown table {unknown}. Valid tables are {string.Join(", ", MetadataExport.Sections)}."
            );
        }

        RequireExistingStore(options.Metadata);
        await using var metadata = await MetadataStoreFactory.OpenAsync(
            options.Metadata,
            new HostEnvironmentValues { Variables = cli.Environment },
            isReadOnly: true,
            cancellationToken
        );
        await using var snapshot = await OpenSnapshotAsync(metadata, cancellationToken);
        await ImportState.RequireCompleteAsync(snapshot, cancellationToken);
        await WarnOfQueuesAsync(snapshot, cancellationToken);
        var keys = await ProtectedKeys.ReadAsync(snapshot, cancellationToken);
        var hasCredentials = parsed.GetValue(_credentials);
        var rootKey =
            hasCredentials && keys.Root is null ? RootKeyFile.Open(options, cli.Environment, mayCreate: false) : null;

        // Without the wrapped keys, the importing store would generate others.
        sections =
            sections.Length == 0 || ReferenceEquals(keys, ProtectedKeys.None) ? sections : [.. sections, "store_keys"];
        var path = Path.GetFullPath(parsed.GetValue(_file)!);
        var unfinished = path + ".new";
        long count;
        // The file may contain secrets, so make it readable only by its owner. Write it under a temporary name, and rename it once it is
        // complete.
        await using (var file = MetadataFiles.CreatePrivate(unfinished, FileShare.None))
        {
            await using (var buffered = new BufferedStream(file, 1 << 20))
            {
                count = await new MetadataExport(
                    snapshot,
                    new ExportSettings(sections, rootKey) { KeepsWrappedSecrets = hasCredentials }
                ).WriteAsync(buffered, cli.Time.GetUtcNow(), cancellationToken);
                await buffered.FlushAsync(cancellationToken);
                DurableFile.Sync(file.SafeFileHandle, unfinished);
            }
        }

        DurableFile.Move(unfinished, path, overwrite: true);
        await cli.Output.WriteLineAsync(
            parsed.GetValue(_json)
                ? new JsonObject
                {
                    ["entries"] = count,
                    ["metadata"] = options.Metadata.Location,
                    ["file"] = path,
                }.ToJsonString()
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"export: {count} entries from {options.Metadata.Location} written to {path}"
                ),
            CancellationToken.None
        );
        return ExitCodes.Success;
    }

    // An import may be a rehearsal, which must not deliver the original's events.
    private async Task WarnOfQueuesAsync(IMetadataStore snapshot, CancellationToken cancellationToken)
    {
        if (await snapshot.CountEventsAsync(cancellationToken) is var queue && queue != default)
        {
            await cli.Errors.WriteLineAsync(
                $"bleepstore: warning: The export omits {queue.Events} pending events and {queue.DeadLetters} dead letters. "
                    + "To deliver them first, start the server, and run 'bleepstore events redrive' for the dead letters.",
                CancellationToken.None
            );
        }
    }

    private async Task<IMetadataStore> OpenSnapshotAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        try
        {
            return await metadata.OpenSnapshotAsync(cancellationToken);
        }
        catch (NotSupportedException)
        {
            await cli.Errors.WriteLineAsync(
                $"bleepstore: warning: {metadata.Engine} does not support snapshots. "
                    + "If clients write during the export, the file may include some of their changes and miss others.",
                CancellationToken.None
            );
            return metadata;
        }
    }

    private static void RequireExistingStore(MetadataOptions options)
    {
        if (options.Engine == MetadataEngine.Memory)
        {
            throw new CommandException(
                ExitCodes.Usage,
                "Cannot export the memory engine, because its metadata exists only inside the server process."
            );
        }

        if (options.IsOnDisk && !Path.Exists(options.Location))
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"No store found: {options.Location} does not exist."
            );
        }
    }
}
