using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Tiers;

namespace BleepStore.Cli.Checks;

/// <summary>Runs a check while the server is stopped. Changes nothing unless <c>--repair</c> is given.</summary>
internal sealed class OfflineCheck(CommandBuilder cli, CheckPlan plan, CheckResult result)
{
    private const string NoRootKey =
        "root key not available; verifying only the storage checksums of encrypted objects";

    private readonly TimeProvider _time = TimeProvider.System;

    /// <summary>A deep comparison reads all data too, but only a scrub can limit its rate and verify the objects' checksums.</summary>
    private bool NeedsScrub => plan.Scrub.BytesPerSecond > 0 || plan.Scrub.WithChecksums;

    public async Task<int> RunAsync(BleepStoreOptions options, CancellationToken stop)
    {
        var host = new HostEnvironmentValues { Variables = cli.Environment };
        var exitCode = await CheckAsync(options, host, stop);
        if (plan.MayRepair && exitCode != ExitCodes.Interrupted)
        {
            await OfflineSnapshot.TakeAsync(options, host, cli.Errors, stop);
        }

        return exitCode;
    }

    /// <summary>
    /// Returns the encryption keys for objects. These keys are themselves encrypted with the root key, so the result is null if the root
    /// key is unavailable.
    /// </summary>
    private static async Task<ObjectKeys?> FindKeysAsync(
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment,
        IMetadataStore metadata,
        TextWriter errors,
        CancellationToken stop
    )
    {
        try
        {
            var rootKey = await ProtectedKeys.ReadAsync(metadata, stop) is { Root: not null } keys
                ? await keys.OpenRootKeyAsync(options.Encryption.RootKeyService, metadata.StoreId, stop)
                : RootKeyFile.Open(options, environment, mayCreate: false);
            var settings = options.Encryption.ToSettings();
            var time = TimeProvider.System;
            return new ObjectKeys(
                new StoreKeys(metadata, rootKey, time),
                new KmsKeyCache(metadata, settings, time),
                settings
            );
        }
        catch (RootKeyException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            await errors.WriteLineAsync(
                $"bleepstore: warning: Failed to load the root key. {e.Message}",
                CancellationToken.None
            );
            return null;
        }
    }

    // Returns a failure message if any disk is offline. The check can read every object without such a disk, because reads reconstruct the
    // missing data from parity. However, the data on the offline disk has not been checked.
    private static string? FindOfflineDisks(PoolObjectStorage? pool) =>
        pool is not null && new ShardScrub(pool).ListOfflineDisks() is { Length: > 0 } offline
            ? $"Failed to check the offline disks {string.Join(", ", offline)}. Mount them, or start the server and replace them."
            : null;

    private async Task<int> CheckAsync(BleepStoreOptions options, HostEnvironmentValues host, CancellationToken stop)
    {
        await using var store = await StoreOpener.OpenForCheckAsync(options, plan.MayRepair, host, stop);
        if (store.Ownership.Mismatch is { } mismatch)
        {
            await cli.Errors.WriteLineAsync($"bleepstore: warning: {mismatch}", CancellationToken.None);
        }

        var keys = await FindKeysAsync(options, host.Variables, store.Metadata, cli.Errors, stop);
        if (NeedsScrub)
        {
            await AddPassAsync(isScrub: true);
        }

        await AddPassAsync(isScrub: false);
        return result.Finish(isInterrupted: false);

        async Task AddPassAsync(bool isScrub)
        {
            var run = new CheckRun(CheckPlan.Name, _time.GetUtcNow(), result.Show);
            run.AddLimitation(store.Limitation);
            var readsAll = NeedsScrub ? isScrub : plan.IsDeep;
            var snapshots =
                readsAll && store.Disks is { } disks && SnapshotConfiguration.KeepsSnapshots(options)
                    ? new SnapshotScrub(disks, _time)
                    : null;
            await using (result.Report.ShowProgress(run, _time))
            {
                await RunPassAsync(isScrub, store, snapshots, keys, run, stop);
            }

            // A limitation fails the check, so it counts only if an object needed the key.
            if (keys is null && run.LackedKey)
            {
                run.AddLimitation(NoRootKey);
            }

            result.Add(run);
        }
    }

    private async Task RunPassAsync(
        bool isScrub,
        OfflineStore store,
        SnapshotScrub? snapshots,
        ObjectKeys? keys,
        CheckRun run,
        CancellationToken stop
    )
    {
        try
        {
            await (snapshots?.RunAsync(run, stop) ?? Task.CompletedTask);
            var reader = new ObjectReader(store.Metadata, store.Storage, keys);
            var readers = new ReaderRegistry();
            var offlineDisks = FindOfflineDisks(store.Storage.Primary() as PoolObjectStorage);
            var isNamed = offlineDisks is not null;
            if (isScrub)
            {
                var scrubber = new Scrubber(
                    store.Metadata,
                    reader,
                    readers,
                    _time,
                    store.Storage.Primary() as PoolObjectStorage
                );
                await scrubber.RunAsync(
                    plan.Scrub with
                    {
                        Tiers = store.Tiers,
                        OmitsOfflineDisks = isNamed,
                    },
                    run,
                    _ => { },
                    stop
                );
            }
            else
            {
                var tiers = plan.Scrub.ReadsTiers ? store.Tiers : null;
                var settings = new FsckSettings(store.Boot, plan.IsDeep && !NeedsScrub, plan.MayRepair, tiers)
                {
                    OmitsOfflineDisks = isNamed,
                };
                await new Fsck(store.Metadata, store.Storage, reader, readers, _time).RunAsync(settings, run, stop);
            }

            var failure = FindOfflineDisks(store.Storage.Primary() as PoolObjectStorage) ?? offlineDisks;
            run.End(failure is null ? CheckState.Done : CheckState.Failed, _time.GetUtcNow(), failure);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            run.End(CheckState.Stopped, _time.GetUtcNow());
        }
        catch (UnreadTierException e)
        {
            var disks = FindOfflineDisks(store.Storage.Primary() as PoolObjectStorage);
            run.LacksOnlyTiers = disks is null;
            run.End(CheckState.Failed, _time.GetUtcNow(), disks is null ? e.Message : $"{disks} {e.Message}");
        }
        catch (Exception e) when (e is MetadataUnavailableException or MetadataFormatException or InvalidDataException)
        {
            run.End(CheckState.Failed, _time.GetUtcNow(), $"Failed to read metadata: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            run.End(CheckState.Failed, _time.GetUtcNow(), $"Failed to read from storage: {e.Message}");
        }
    }
}
