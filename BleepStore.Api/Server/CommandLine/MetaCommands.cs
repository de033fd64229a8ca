using System.CommandLine;
using System.Globalization;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Maintenance.Moving;
using BleepStore.Api.Server.Configuration;
using BleepStore.Api.Server.Hosting;
using BleepStore.Api.Server.RootKeys;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;

namespace BleepStore.Api.Server.CommandLine;

/// <summary>The commands <c>meta export</c> and <c>meta import</c>, which move metadata between engines. The bytes stay where they are.</summary>
internal sealed class MetaCommands(CommandBuilder cli)
{
    private readonly Argument<string> _file = new("FILE") { Description = "The file of the metadata" };
    private readonly Option<bool> _credentials = new("--include-credentials") { Description = "Write the secrets of access keys into the file, readable for everybody who has it" };
    private readonly Option<string?> _tables = new("--tables") { Description = $"Some of {string.Join(", ", MetadataExport.Sections)}, with commas (default: all)", HelpName = "NAMES" };
    private readonly Option<bool> _merge = new("--merge") { Description = "What is there stays (the default)" };
    private readonly Option<bool> _replace = new("--replace") { Description = "What the file has takes the place of what is there" };

    public Command Create() => new("meta", "Move metadata between engines. Object data is not copied.")
    {
        cli.CreateConfigured("export", "Export metadata as JSON. Stop the server first unless it uses a shared database.", [_file, _credentials, _tables], ExportAsync),
        cli.CreateConfigured("import", "Import a metadata export into the configured engine (offline).", [_file, _merge, _replace], ImportAsync),
    };

    private async Task<int> ExportAsync(ParseResult parsed, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        var sections = (parsed.GetValue(_tables) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (sections.FirstOrDefault(section => !MetadataExport.Sections.Contains(section, StringComparer.Ordinal)) is { } unknown)
        {
            throw new ConfigurationException($"--tables: there is no {unknown}; the names are {string.Join(", ", MetadataExport.Sections)}.");
        }

        RequireThere(options.Metadata);
        await using var metadata = await OpenAsync(options, isReadOnly: true, newStoreId: null, cancellationToken);
        await using var snapshot = await OpenSnapshotAsync(metadata, cancellationToken);
        var rootKey = parsed.GetValue(_credentials) ? RootKeyFile.Open(options, cli.Environment, mayCreate: false) : null;
        var path = Path.GetFullPath(parsed.GetValue(_file)!);
        var unfinished = path + ".new";
        long count;
        // Under its name when it is whole; for its owner alone, since it tells of everything.
        await using (var file = DirectoryLock.CreatePrivate(unfinished, FileShare.None))
        {
            await using (var buffered = new BufferedStream(file, 1 << 20))
            {
                count = await new MetadataExport(snapshot, new ExportSettings(sections, rootKey)).WriteAsync(buffered, TimeProvider.System.GetUtcNow(), cancellationToken);
                await buffered.FlushAsync(cancellationToken);
                FileCalls.SyncFile(file.SafeFileHandle, unfinished);
            }
        }

        File.Move(unfinished, path, overwrite: true);
        await cli.Output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"export: {count} entries of {options.Metadata.Place} in {path}"));
        return ExitCodes.Success;
    }

    private async Task<int> ImportAsync(ParseResult parsed, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_merge) && parsed.GetValue(_replace))
        {
            throw new ConfigurationException("--merge and --replace: only one of the two can be meant.");
        }

        var path = Path.GetFullPath(parsed.GetValue(_file)!);
        if (!File.Exists(path))
        {
            throw new StartException(ExitCodes.Usage, $"There is no file {path}.");
        }

        try
        {
            ExportedStore exported;
            await using (var first = File.OpenRead(path))
            {
                exported = await MetadataImport.FindStoreAsync(first, cancellationToken);
            }

            var storeId = exported.StoreId;
            await using var metadata = await OpenAsync(options, isReadOnly: false, storeId, cancellationToken);
            if (storeId is not null && metadata.StoreId != storeId)
            {
                throw new StartException(
                    ExitCodes.StoreUnavailable,
                    $"The metadata there is of another store ({metadata.StoreId}), whose storage does not have the bytes of these objects ({storeId}). Name an empty place, or copy the objects with bleepstore import.");
            }

            (RootKey, RootKey)? keys = null;
            if (exported.RootKey is { } former)
            {
                var hasNone = (await metadata.ListCredentialsAsync(after: null, limit: 1, cancellationToken)).IsEmpty;
                keys = (former, RootKeyFile.Open(options, cli.Environment, mayCreate: hasNone));
            }

            await using var file = File.OpenRead(path);
            var counts = await new MetadataImport(metadata, parsed.GetValue(_replace), keys, TimeProvider.System).RunAsync(file, cancellationToken);
            await cli.Output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"import: {counts.Taken} entries taken, {counts.Present} were there"));
            if (counts.WithoutSecret > 0)
            {
                await cli.Errors.WriteLineAsync(string.Create(
                    CultureInfo.InvariantCulture, $"bleepstore: {counts.WithoutSecret} access keys were left out, since the file has no secrets: export with --include-credentials, or make new keys."));
            }

            if (counts.WithoutBytes > 0)
            {
                await cli.Errors.WriteLineAsync(string.Create(
                    CultureInfo.InvariantCulture, $"bleepstore: {counts.WithoutBytes} objects of another product were left out: copy them with bleepstore import s3://BUCKET."));
            }

            return ExitCodes.Success;
        }
        catch (Exception e) when (e is InvalidDataException or MetadataFormatException or System.Text.Json.JsonException)
        {
            throw new StartException(ExitCodes.Usage, e.Message, e);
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
            await cli.Errors.WriteLineAsync($"bleepstore: warning: {metadata.Engine} shows no earlier state: what is written in the meantime may be in the file in part.");
            return metadata;
        }
    }

    private static void RequireThere(MetadataOptions options)
    {
        if (options.Engine == MetadataEngine.Memory)
        {
            throw new StartException(ExitCodes.Usage, "What is kept in memory is gone with its process: there is nothing to export.");
        }

        if (options.IsOnDisk && !Path.Exists(options.Place))
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"There is no store: {options.Place} does not exist.");
        }
    }

    private async Task<IMetadataStore> OpenAsync(BleepStoreOptions options, bool isReadOnly, string? newStoreId, CancellationToken cancellationToken)
    {
        try
        {
            return await MetadataPlace.OpenAsync(options.Metadata, new HostEnvironmentValues { Variables = cli.Environment }, isReadOnly, cancellationToken, newStoreId);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or MetadataFormatException)
        {
            throw new StartException(ExitCodes.StoreUnavailable, $"The metadata cannot be opened. {e.Message}", e);
        }
    }
}
