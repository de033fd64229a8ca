using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using BleepStore.Transfer.MetadataExportImport;
using BleepStore.Transfer.Moves;

namespace BleepStore.Cli.Migration;

/// <summary>The <c>meta import</c> command, which loads a metadata export into the configured engine.</summary>
internal sealed class MetaImportCommand(CommandBuilder cli)
{
    // Long enough for a running server to write three heartbeats to the database. A resting node states a longer lease.
    private const int HeartbeatWaitSeconds = 10;

    private readonly Argument<string> _file = new("FILE") { Description = "The export to read" };
    private readonly Option<bool> _merge = new("--merge")
    {
        Description = "Add missing entries and keep existing ones (default)",
    };
    private readonly Option<bool> _replace = new("--replace")
    {
        Description =
            "Also update existing entries, and remove entries that were deleted from the source store. "
            + "Never weakens a version's lock or replaces a newer object",
    };
    private readonly Option<bool> _skipMissing = new("--skip-missing")
    {
        Description = "If an object's data is missing, skip the object instead of failing",
    };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Validate the export and report the changes without making them",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        cli.CreateOffline(
            "import",
            "Import a metadata export into the configured engine (offline).",
            [_file, _merge, _replace, _skipMissing, _dryRun, _json],
            RunAsync
        );

    private async Task<int> RunAsync(ParseResult parsed, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_merge) && parsed.GetValue(_replace))
        {
            throw new ConfigurationException("--merge and --replace cannot be used together.");
        }

        if (options.Metadata.Engine == MetadataEngine.Memory)
        {
            throw new ConfigurationException(
                "Cannot import into the memory engine. Set metadata.engine to a durable engine."
            );
        }

        MinioDataDirectory.Reject(options);
        using var signals = new StopSignals(cancellationToken);
        using var workspace = new ImportWorkspace();
        var report = new ImportReport();
        try
        {
            var export = await LoadAsync(Path.GetFullPath(parsed.GetValue(_file)!), workspace, report, signals.Stop);
            var exitCode = await ImportAsync(parsed, options, export, workspace, report, signals.Stop);
            if (!parsed.GetValue(_dryRun))
            {
                await OfflineSnapshot.TakeAsync(
                    options,
                    new HostEnvironmentValues { Variables = cli.Environment },
                    cli.Errors,
                    signals.Stop
                );
            }

            if (!parsed.GetValue(_dryRun) && export.StoreId is not null)
            {
                await cli.Errors.WriteLineAsync(HoldNotice.ForImport(), CancellationToken.None);
            }

            return exitCode;
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            throw new CommandException(
                ExitCodes.Interrupted,
                "The import was interrupted. Run the same command again to finish it."
            );
        }
        catch (RootKeyException e)
        {
            throw new CommandException(
                ExitCodes.StoreUnavailable,
                $"Import failed. {e.Message} Configure the matching root key, or export with --include-credentials.",
                e
            );
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or InvalidDataException or MetadataFormatException)
        {
            throw new CommandException(ExitCodes.StoreUnavailable, $"Import failed. {e.Message}", e);
        }
    }

    private static async Task<ExportFile> LoadAsync(
        string path,
        ImportWorkspace workspace,
        ImportReport report,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await ExportFile.LoadAsync(path, workspace, report, cancellationToken);
        }
        catch (Exception e)
            when (e
                    is InvalidDataException
                        or FileNotFoundException
                        or DirectoryNotFoundException
                        or UnauthorizedAccessException
            )
        {
            throw new CommandException(ExitCodes.Usage, $"Cannot read {path}. {e.Message} Nothing was imported.", e);
        }
    }

    private async Task<int> ImportAsync(
        ParseResult parsed,
        BleepStoreOptions options,
        ExportFile export,
        ImportWorkspace workspace,
        ImportReport report,
        CancellationToken cancellationToken
    )
    {
        var isDryRun = parsed.GetValue(_dryRun);
        var environment = new HostEnvironmentValues
        {
            Variables = cli.Environment,
            CrashPoints = ProcessCrashPoints.FromEnvironment(),
        };
        var (opened, maxSegments) = await OpenMetadataAsync(options.Metadata, environment, isDryRun, cancellationToken);
        await using var metadata = opened;
        await MarkedRestoreTarget.RequireRestoredAsync(metadata, options.Metadata.Location, cancellationToken);
        await RequireNoServersAsync(metadata, environment.Time, cancellationToken);
        await using var emptyMetadata = new MemoryMetadataStore();
        await using var storage = export.StoreId is null
            ? null
            : await TryOpenStorageAsync(options, export.StoreId, emptyMetadata, environment, cancellationToken);
        await using var tiers = new InspectedTiers();
        if (storage is not null)
        {
            await tiers.OpenAsync(options, export.StoreId!, environment, Warn, cancellationToken);
        }

        var ownKey = await FindRootKeyAsync(options, metadata, export, workspace, cancellationToken);
        var rootKey = ownKey ?? export.RootKey;
        var settings = new MetadataImportOptions(parsed.GetValue(_replace), parsed.GetValue(_skipMissing), rootKey)
        {
            MaxSegments = maxSegments,
        };
        var import = await MetadataImport.PlanAsync(
            export,
            workspace,
            report,
            settings,
            metadata,
            storage,
            tiers.ByName,
            environment.Time.GetUtcNow(),
            cancellationToken
        );
        var locks = isDryRun ? report.Locks.Describe() : [];
        foreach (var line in locks.Select(text => $"warning: {text}").Concat(report.Lines))
        {
            await cli.Errors.WriteLineAsync($"bleepstore: {LogText.EscapeControls(line)}", CancellationToken.None);
        }

        if (report.HasErrors)
        {
            throw new CommandException(ExitCodes.Failure, "Nothing was imported.");
        }

        var counts = workspace.Count();
        var summary = string.Create(
            CultureInfo.InvariantCulture,
            $"{counts.Added} entries added, {counts.Updated} updated, {counts.Removed} removed, "
                + $"{counts.Unchanged} unchanged, {counts.Skipped} skipped"
        );
        var json = parsed.GetValue(_json) ? ToJson(counts, isDryRun) : null;
        if (isDryRun)
        {
            return await cli.PrintAsync(json ?? $"import (dry run, nothing changed): {summary}");
        }

        if (ownKey is null && rootKey is not null)
        {
            RootKeyFile.Restore(options.RootKeyPath, rootKey);
        }

        await import.ApplyAsync(cancellationToken);
        await cli.Output.WriteLineAsync(json ?? $"import: {summary}", CancellationToken.None);
        return ExitCodes.Success;
    }

    private static string ToJson(ImportCounts counts, bool isDryRun) =>
        new JsonObject
        {
            ["dry_run"] = isDryRun,
            ["added"] = counts.Added,
            ["updated"] = counts.Updated,
            ["removed"] = counts.Removed,
            ["unchanged"] = counts.Unchanged,
            ["skipped"] = counts.Skipped,
        }.ToJsonString();

    private void Warn(string message) =>
        cli.Errors.WriteLine($"bleepstore: warning: {LogText.EscapeControls(message)}");

    /// <summary>Returns the root key that the database will use, unless it must be taken from the export in plaintext.</summary>
    private async Task<RootKey?> FindRootKeyAsync(
        BleepStoreOptions options,
        IMetadataStore metadata,
        ExportFile export,
        ImportWorkspace workspace,
        CancellationToken cancellationToken
    )
    {
        var stored = await ProtectedKeys.ReadAsync(metadata, cancellationToken);
        var exported = ProtectedKeys.Of(
            workspace.List(SnapshotRowKind.StoreKey).Select(pair => (StoreKeyRecord)pair.Record)
        );
        var (keys, storeId) = stored.Root is null
            ? (exported, export.StoreId ?? metadata.StoreId)
            : (stored, metadata.StoreId);
        return keys.Root is not null
                ? await keys.OpenRootKeyAsync(options.Encryption.RootKeyService, storeId, cancellationToken)
            : File.Exists(options.RootKeyPath)
            || !string.IsNullOrEmpty(RootKeyFile.FromEnvironment(options, cli.Environment))
                ? RootKeyFile.Open(options, cli.Environment, mayCreate: false)
            : null;
    }

    // A dry run must not create the metadata store. If that store does not exist yet, plan the import against an empty in-memory store,
    // with the limit of the database that it stands in for.
    private static async Task<(IMetadataStore Store, int? MaxSegments)> OpenMetadataAsync(
        MetadataOptions options,
        HostEnvironmentValues environment,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        if (isDryRun && options.IsOnDisk && !Path.Exists(options.Location))
        {
            return (new MemoryMetadataStore(), null);
        }

        try
        {
            return (
                await MetadataStoreFactory.OpenAsync(options, environment, isReadOnly: isDryRun, cancellationToken),
                null
            );
        }
        catch (MetadataFormatException e) when (e.IsEmptyDatabase)
        {
            return (new MemoryMetadataStore(), e.MaxSegments);
        }
    }

    // A killed server stays in the database's server list, so only an advancing heartbeat proves that a server is running.
    private static async Task RequireNoServersAsync(
        IMetadataStore metadata,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        var registered = (await metadata.ListServersAsync(cancellationToken)).Servers;
        var before = registered.Select(server => (server.Boot, server.Beat)).ToHashSet();
        var seconds = registered.Select(server => server.Lease.TotalSeconds).Append(HeartbeatWaitSeconds).Max();
        for (var second = 0; before.Count > 0 && second < seconds; second++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), time, cancellationToken);
            var servers = (await metadata.ListServersAsync(cancellationToken)).Servers;
            if (servers.FirstOrDefault(server => !before.Contains((server.Boot, server.Beat))) is { } running)
            {
                throw new CommandException(
                    ExitCodes.StoreUnavailable,
                    $"A server on {running.Name} is using the database. Stop all servers before importing."
                );
            }
        }
    }

    /// <summary>
    /// Opens the configured object storage read-only, so that the import can check that each object's data exists. Warns and returns null
    /// if the storage is unavailable or does not hold the data of the exported store, for example because the data has not been copied yet.
    /// </summary>
    private async Task<IObjectStorage?> TryOpenStorageAsync(
        BleepStoreOptions options,
        string storeId,
        IMetadataStore emptyMetadata,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var reason = "The configured storage does not hold the exported store's data.";
        var hasPool = new DiskLocations(options).HasPool;
        var isDurableStandalone = options.Cluster is null && options.Storage.Backend != StorageBackend.Memory;
        if (
            isDurableStandalone
            && (hasPool || options.Storage.Directory is null || Path.Exists(options.Storage.Location))
        )
        {
            try
            {
                // The disk pool normally checks the metadata to see whether a blob has moved to other disks. Give the pool an empty
                // metadata store, so that it looks for each blob only at the location listed in the export.
                var request = new PoolStorageFactory.Request(options, emptyMetadata, DiskAccess.ReadOnly, environment)
                {
                    StoreId = storeId,
                };
                await using var storageFactory = await PoolStorageFactory.TryAcquireAsync(request, cancellationToken)
                    ?? await StorageFactory.AcquireForCheckAsync(
                        options.Storage,
                        mayRepair: false,
                        environment,
                        cancellationToken
                    );
                if (storageFactory is PoolStorageFactory { Disks.Unusable: [var offline, ..] })
                {
                    reason = $"Disk {offline.Path} is offline.";
                }
                else if (storageFactory.StoreId == storeId)
                {
                    return await storageFactory.OpenAsync(cancellationToken);
                }
            }
            catch (Exception e)
                when (e
                        is IOException
                            or UnauthorizedAccessException
                            or InvalidDataException
                            or CommandException
                            or PoolChangeException
                )
            {
                reason = e.Message;
            }
        }

        await cli.Errors.WriteLineAsync(
            $"bleepstore: warning: Object data was not checked. {reason} Run 'bleepstore check' before serving.",
            CancellationToken.None
        );
        return null;
    }
}
