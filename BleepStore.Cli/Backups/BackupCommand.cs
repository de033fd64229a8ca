using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using BleepStore.Cli.Checks;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>
/// Creates, lists, verifies and prunes backups. If a running server has the store open, that server is asked to create the backup.
/// </summary>
internal static class BackupCommand
{
    private static readonly JsonSerializerOptions OneLine = new(CommandJson.Output) { WriteIndented = false };

    [SuppressMessage("Reliability", "CA2000", Justification = "The store is disposed once it is open.")]
    public static async Task<int> RunAsync(
        BackupArguments arguments,
        IReadOnlyDictionary<string, string> environment,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        var server = await arguments.FindServerAsync(environment, cancellationToken);
        arguments = arguments.With(server);
        var report = new CheckReport(output, errors, arguments.IsJson);

        // A stateless server does not lock its store, so this process can do the work if it has the configuration.
        if (arguments.Url is not null || server.Local?.Record.StorePath is not null || !server.HasConfiguration)
        {
            return await new RemoteBackup(server, arguments, report).RunAsync(signals.Stop);
        }

        var options = server.GetConfiguration();
        OfflineStore store;
        try
        {
            store = await StoreOpener.OpenForCheckAsync(
                options,
                mayRepair: false,
                new HostEnvironmentValues { Variables = environment },
                signals.Stop
            );
        }
        catch (CommandException reason)
        {
            // The store could not be opened, usually because a server is using it. Ask that server to run the backup.
            return await new RemoteBackup(server, arguments, report).RunAsync(signals.Stop, reason);
        }

        await using (store)
        {
            await RequireOwnerAsync(arguments, options, signals.Stop);
            await using var target = BackupLocations.OpenTarget(
                arguments.Target,
                options,
                environment,
                arguments.Password,
                arguments.Access
            );
            var work = new BackupRunner(
                store.Metadata,
                store.Storage,
                new ReaderRegistry(),
                FindRootKey(options, environment),
                arguments.Time
            )
            {
                Location = BackupLocations.LocationOf(options),
                Drives = BackupLocations.DrivesOf(options),
                CollectConfiguration = () => ConfigurationBackup.Collect(options, environment),
                Clones = store.Ownership.Clones,
                Tiers = store.Tiers,
                RootKeyOrigin = RootKeySources.OriginOf(options, environment),
            };
            return await RunAsync("backup", report, BackUpAsync, signals.Stop);

            async Task BackUpAsync(CheckRun run, CancellationToken token)
            {
                run.AddLimitation(store.Limitation);
                var snapshot = await work.RunAsync(target, arguments.Settings, run, token);
                report.ShowSnapshot(snapshot.Name, target.Name);
                var replacement = await TimelineClaims.FindReplacementAsync(target, snapshot.Timeline, token);
                run.AddLimitation(replacement?.ToString());
            }
        }
    }

    public static async Task<int> ListAsync(
        BackupArguments arguments,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        await using var target = arguments.OpenTarget(errors);
        var repository = new BackupRepository(target);
        var names = await repository.ListSnapshotsAsync(cancellationToken);
        var exitCode = ExitCodes.Success;
        foreach (var name in names)
        {
            if (await repository.FindManifestAsync(name, cancellationToken) is not { } snapshot)
            {
                // A prune may have removed it since the listing.
                if (!(await repository.ListSnapshotsAsync(cancellationToken)).Contains(name))
                {
                    continue;
                }

                await errors.WriteLineAsync(
                    SnapshotCheck.CorruptFile(BackupLayout.ManifestOf(name), name).ToString(),
                    CancellationToken.None
                );
                exitCode = ExitCodes.DamageFound;
                continue;
            }

            var incomplete = snapshot.Damaged > 0 ? $", incomplete ({snapshot.Damaged} not copied)" : "";
            var rootKey = snapshot.RootKey is null ? "" : ", with root key";
            var takenAt =
                BackupLayout.TimeOf(name) > snapshot.TakenAt.AddMinutes(1)
                    ? string.Create(CultureInfo.InvariantCulture, $", taken at {snapshot.TakenAt.UtcDateTime:s}Z")
                    : "";
            var timeline = snapshot.Source is { Timeline: not Timelines.First } source
                ? LogText.Escape($", timeline {source.Timeline} ({source.Host}: {source.Location})", 512)
                : "";
            await output.WriteLineAsync(
                arguments.IsJson
                    ? JsonSerializer.Serialize(SnapshotView.Of(snapshot), OneLine.GetTypeInfo<SnapshotView>())
                    : $"{name}  {Plural.PlainCount(snapshot.Objects, "object")} in {Plural.PlainCount(snapshot.Buckets, "bucket")}, "
                        + ByteSizes.Describe(snapshot.Bytes)
                        + incomplete
                        + rootKey
                        + takenAt
                        + timeline,
                CancellationToken.None
            );
        }

        if (names.IsEmpty)
        {
            await errors.WriteLineAsync($"No snapshots found in {target.Name}.", CancellationToken.None);
        }

        return exitCode;
    }

    public static async Task<int> VerifyAsync(
        BackupArguments arguments,
        bool mayRepair,
        SavedKeyCheck keys,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        if (mayRepair)
        {
            await RequireOwnerAsync(arguments, store: null, signals.Stop);
        }

        await using var target = arguments.OpenTarget(errors);
        var repository = new BackupRepository(target);
        if ((await repository.ListSnapshotsAsync(signals.Stop)).IsEmpty)
        {
            throw new BackupTargetException($"No snapshots found in {target.Name}.");
        }

        var verification = new BackupVerification(repository);
        return await RunAsync(
            "verify",
            new CheckReport(output, errors, arguments.IsJson),
            async (run, token) =>
            {
                await verification.RunAsync(mayRepair, run, token);
                await keys.RunAsync(repository, verification, run, token);
            },
            signals.Stop
        );
    }

    public static async Task<int> PruneAsync(
        BackupArguments arguments,
        bool mergeTimelines,
        bool isDryRun,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        var keep = arguments.Settings.Keep
            ?? throw new ConfigurationException("--keep is required. Specify the number of snapshots to keep.");
        await RequireOwnerAsync(arguments, store: null, signals.Stop);
        await using var target = arguments.OpenTarget(errors);
        var result = await BackupPruning.PruneAsync(
            new BackupRepository(target),
            new RetentionPolicy(keep, MergeTimelines: mergeTimelines),
            isDryRun,
            TimeProvider.System,
            signals.Stop
        );
        var exitCode = result.Corrupt.Count > 0 ? ExitCodes.DamageFound : ExitCodes.Success;
        if (arguments.IsJson)
        {
            var view = new PruneView(
                target.Name,
                isDryRun,
                [.. result.Removed],
                [.. result.KeptForRootKey],
                [.. result.Incomplete],
                result.FreedBytes
            );
            await output.WriteLineAsync(
                JsonSerializer.Serialize(view, OneLine.GetTypeInfo<PruneView>()),
                CancellationToken.None
            );
            return exitCode;
        }

        var removed = isDryRun ? "would be removed" : "removed";
        var lines = result
            .Removed.Select(name => $"{name}  {removed}")
            .Concat(
                result.KeptForRootKey.Select(name => $"{name}  kept because no newer snapshot includes its root key")
            )
            .Concat(
                result.Incomplete.Select(name =>
                    $"{name}  kept; does not count toward --keep because it is incomplete (run 'bleepstore backup verify' for details)"
                )
            );
        foreach (var line in lines.Order(StringComparer.Ordinal))
        {
            await output.WriteLineAsync(line, CancellationToken.None);
        }

        if (result.TimelineCount > 1)
        {
            await output.WriteLineAsync(
                $"prune: --keep applies separately to each of {result.TimelineCount} timelines (one for each copy of the store). "
                    + "Use --merge-timelines to count all snapshots together.",
                CancellationToken.None
            );
        }

        if (result.Leftovers is { } cause)
        {
            await output.WriteLineAsync(
                $"prune: Some files may still hold data that no snapshot uses. {cause}",
                CancellationToken.None
            );
        }

        await output.WriteLineAsync(
            $"prune: {Plural.PlainCount(result.Removed.Count, "snapshot")} {removed} from {target.Name}, freeing {ByteSizes.Describe(result.FreedBytes)}",
            CancellationToken.None
        );
        return exitCode;
    }

    /// <summary>Runs a job in this process, displays its progress, findings and summary, and returns the exit code.</summary>
    public static async Task<int> RunAsync(
        string name,
        CheckReport report,
        Func<CheckRun, CancellationToken, Task> work,
        CancellationToken stop
    )
    {
        var run = new CheckRun(name, TimeProvider.System.GetUtcNow(), report.Show);
        await using (report.ShowProgress(run, TimeProvider.System))
        {
            try
            {
                await work(run, stop);
                run.End(CheckState.Done, TimeProvider.System.GetUtcNow());
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                run.End(CheckState.Stopped, TimeProvider.System.GetUtcNow());
            }
            catch (BackupCorruptException e)
            {
                run.Report(e.Finding);
                run.End(CheckState.Failed, TimeProvider.System.GetUtcNow(), e.Message);
            }
            catch (Exception e)
                when (e
                        is MetadataUnavailableException
                            or MetadataFormatException
                            or IOException
                            or UnauthorizedAccessException
                            or InvalidDataException
                )
            {
                run.End(CheckState.Failed, TimeProvider.System.GetUtcNow(), e.Message);
            }
        }

        report.ShowSummary(run);
        return ExitCodeOf(run);
    }

    public static int ExitCodeOf(CheckRun run) =>
        run.State switch
        {
            CheckState.Failed
                when run.Name is "restore" or "test"
                    && run.Findings().Any(finding => finding.Kind == FindingKind.RecordInconsistent) =>
                ExitCodes.DamageFound,
            CheckState.Failed => ExitCodes.Failure,
            CheckState.Stopped => ExitCodes.Interrupted,
            _ => CheckVerdict.Of(run).Outcome == CheckVerdict.Damaged ? ExitCodes.DamageFound : ExitCodes.Success,
        };

    /// <summary>A snapshot in the output of <c>backup list --json</c>.</summary>
    internal sealed record SnapshotView(
        string Name,
        DateTimeOffset TakenAt,
        long Buckets,
        long Objects,
        long Bytes,
        long Damaged,
        bool HasRootKey,
        string? RootKeyId,
        SnapshotSource? Source
    )
    {
        public static SnapshotView Of(SnapshotManifest snapshot) =>
            new(
                snapshot.Name,
                snapshot.TakenAt,
                snapshot.Buckets,
                snapshot.Objects,
                snapshot.Bytes,
                snapshot.Damaged,
                snapshot.RootKey is not null,
                snapshot.RootKeyId,
                snapshot.Source
            );
    }

    /// <summary>The output of <c>backup prune --json</c>.</summary>
    internal sealed record PruneView(
        string Target,
        bool DryRun,
        string[] Removed,
        string[] KeptForRootKey,
        string[] Incomplete,
        long FreedBytes
    );

    private static Task RequireOwnerAsync(
        BackupArguments arguments,
        BleepStoreOptions? store,
        CancellationToken cancellationToken
    ) =>
        BackupTargets.IsS3(arguments.Target)
            ? Task.CompletedTask
            : FileOwners.RequireForBackupAsync(BackupTargets.Normalize(arguments.Target), store, cancellationToken);

    private static RootKey? FindRootKey(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment)
    {
        try
        {
            return RootKeyFile.Open(options, environment, mayCreate: false);
        }
        catch (RootKeyException)
        {
            return null;
        }
    }
}
