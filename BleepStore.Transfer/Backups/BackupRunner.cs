using System.Security.Cryptography;
using BleepStore.Common;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Options for one backup run.</summary>
/// <param name="Keep">The number of complete snapshots to keep, including the new one, or null to keep all.</param>
/// <param name="WithRootKey">True to include the root key, which encrypts the store's secrets, unless a key service protects it.</param>
/// <param name="BytesPerSecond">The maximum rate to and from the target, or 0 for no limit.</param>
/// <param name="IsScheduled">True for a scheduled run, and false for a run that an operator started.</param>
internal sealed record BackupSettings(
    int? Keep = null,
    bool WithRootKey = false,
    long BytesPerSecond = 0,
    bool IsScheduled = false
)
{
    /// <summary>True to use a folder whose drive appears not to be mounted.</summary>
    public bool AllowsUnmounted { get; init; }
}

/// <summary>
/// Backs up a live store. It writes a point-in-time view of the metadata first, then the blobs that are not yet in the backup target, and
/// the snapshot's manifest last. An interrupted run leaves earlier snapshots intact, and the next run reuses the packs (files of object
/// data) that were already written.
/// </summary>
internal sealed class BackupRunner(
    IMetadataStore metadata,
    IObjectStorage storage,
    ReaderRegistry readers,
    RootKey? rootKey,
    TimeProvider time
)
{
    private readonly SnapshotLocks _locks = new();

    /// <summary>Where the store keeps its metadata and object data. See <see cref="SnapshotSource"/>.</summary>
    public string Location { get; init; } = "";

    /// <summary>
    /// Detects whether this store is a copy, whose backup settings probably came from the original. A copy gets a timeline of its own.
    /// Metadata that does not own its storage must not prune the target or run scheduled backups.
    /// </summary>
    public CloneGuard? Clones { get; init; }

    /// <summary>
    /// The server's write queue. Null if the store is open read-only. A backup of a read-only store saves no <see cref="BackupReceipt"/>.
    /// </summary>
    public WriteQueue? Writes { get; init; }

    public BackupDrives Drives { get; init; } = new(dataDirectory: null);

    /// <summary>Null if unknown. The root key then counts as placed.</summary>
    public RootKeyOrigin? RootKeyOrigin { get; init; }

    /// <summary>Reads the configuration that an encrypted target receives.</summary>
    public Func<SavedConfiguration>? CollectConfiguration { get; init; }

    public StorageTiers Tiers { get; init; } = StorageTiers.None;

    /// <summary>Runs the renewal of the target's lock. Null outside a server.</summary>
    public JobRunner? Jobs { get; init; }

    public Task<BackupReceipt?> FindReceiptAsync(IBackupTarget target, CancellationToken cancellationToken) =>
        BackupReceipt.FindAsync(metadata, BackupReceipt.PropertyOf(target), cancellationToken);

    /// <summary>Finds this store's latest snapshot in a target.</summary>
    public async Task<SnapshotManifest?> FindLatestAsync(IBackupTarget target, CancellationToken cancellationToken) =>
        await Timelines.FindParentAsync(
            new BackupRepository(target),
            metadata,
            await GetLocationAsync(cancellationToken),
            cancellationToken
        );

    /// <summary>Writes a snapshot and applies the retention setting.</summary>
    /// <exception cref="BackupTargetException">The target cannot be used, or the snapshot lacks a tier's data or a generated root key.</exception>
    public async Task<SnapshotManifest> RunAsync(
        IBackupTarget target,
        BackupSettings settings,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        var prunes = settings.IsScheduled || settings.Keep is not null;
        if (prunes && Clones?.Mismatch is { } mismatch && !Clones.HoldsGateway())
        {
            throw new BackupTargetException(
                $"Scheduled backups and --keep are disabled until storage ownership is confirmed. {mismatch}"
            );
        }

        progress.Begin("checking the target");
        target.Line.Limit(settings.BytesPerSecond);
        var copy = BackgroundCopy.BeginCommand(target.Line.BytesPerSecond);
        TargetProgress.Attach(target, copy, progress);
        var repository = new BackupRepository(target);
        await RequirePresentAsync(repository, settings, cancellationToken);
        await RejectOwnBucketAsync(target, cancellationToken);
        await using var targetLock = new BackupLock(repository, time, Jobs);
        await targetLock.AcquireAsync(cancellationToken);
        await PrepareAsync(repository, progress, cancellationToken);
        var latest = (await repository.ListSnapshotsAsync(cancellationToken)).LastOrDefault();
        if (latest is not null && await repository.FindManifestAsync(latest, cancellationToken) is null)
        {
            progress.Report(SnapshotCheck.CorruptFile(BackupLayout.ManifestOf(latest), latest));
        }

        var marked = await repository.Marks.ListAsync(cancellationToken);
        var cache = new CatalogCache(repository);
        using var catalog = new PackCatalog(repository) { Cache = cache };
        await catalog.LoadAsync(cancellationToken);
        var previous = await FindLatestAsync(target, cancellationToken);
        var parent = new ParentSnapshot(catalog, previous);
        await parent.LoadAsync(cancellationToken);

        // Choose a run name that sorts after the latest snapshot and after every interrupted run. Pack file names contain the run name,
        // so a repeated name would overwrite packs that this run reuses.
        var run = BackupLayout.NewRun(
            time.GetUtcNow(),
            catalog.Packs.Select(pack => BackupLayout.RunOf(pack.File.Name)).Append(latest).Max(StringComparer.Ordinal)
        );
        var location = await GetLocationAsync(cancellationToken);
        var salvaged = await metadata.FindPropertyAsync(PartialRestore.Property, cancellationToken);
        var isFirst = latest is null && !await Timelines.HoldsSalvagedAsync(repository, salvaged, cancellationToken);
        var timeline = previous?.Timeline
            ?? await Timelines.FindPrunedAsync(repository, metadata, location, cancellationToken)
            ?? (isFirst ? Timelines.First : run);
        var sequence = metadata.PublishedSequence;
        settings = settings with { WithRootKey = settings.WithRootKey || (target.IsEncrypted && rootKey is not null) };
        var writer = new SnapshotWriter(catalog, run, parent, rootKey);
        var (manifest, outage) = await CopyAsync(catalog, writer, run, settings, progress, cancellationToken);
        var bootBase = await Timelines.ReadBootBaseAsync(metadata, manifest.HighestBoot, cancellationToken);
        var receipt = Writes is null ? null : BackupReceipt.PropertyOf(target);
        manifest = manifest with
        {
            Source = new SnapshotSource(timeline, Environment.MachineName, location, sequence, bootBase, receipt),
            Configuration = FindConfiguration(target, progress),
        };

        progress.Begin("finishing");
        await targetLock.EnsureHeldAsync(cancellationToken);
        await cache.SaveAsync(catalog, cancellationToken);
        if (Clones is not null)
        {
            await UnclaimedCopies.RecordAsync(repository, metadata, Clones, timeline, cancellationToken);
        }

        await RequireFilesAsync(catalog, manifest, cancellationToken);
        var key = new SnapshotRootKey(repository, rootKey, RootKeyOrigin, previous);
        await key.SealAsync(manifest, writer.Root, cancellationToken);
        await repository.WriteManifestAsync(manifest, cancellationToken);
        if (receipt is not null)
        {
            // Record the snapshot in the store's metadata even if the run is canceled. Without this record, the next backup would find an
            // unknown snapshot in the target and conclude that the store was rolled back (see Timelines).
            await BackupReceipt.SaveAsync(metadata, target, manifest, time.GetUtcNow(), CancellationToken.None);
        }

        await AdoptEarlierSnapshotsAsync(repository, timeline, cancellationToken);
        var lockFailure = await _locks.ExtendAsync(catalog, manifest, progress, cancellationToken);
        await parent.ReportAsync(progress, cancellationToken);
        var retention = settings.Keep is { } keep
            ? new RetentionPolicy(keep, manifest.Timeline)
            {
                Salvaged = await PartialRestore.FindProtectedAsync(metadata, cancellationToken),
            }
            : null;
        await new TargetRepair(catalog, targetLock, progress).RunAsync(marked, retention, cancellationToken);
        var keyFailure = await key.ReportAsync(manifest, writer.Needs, progress, cancellationToken);

        // The snapshot is written anyway, so that an outage or a missing key does not leave the other data unprotected.
        var incomplete = outage is null ? null : $"Snapshot {manifest.Name} is incomplete. {outage}";
        var failure = string.Join(' ', new[] { incomplete, keyFailure, lockFailure }.OfType<string>());
        return failure.Length == 0 ? manifest : throw new BackupTargetException(failure);
    }

    private SavedConfiguration? FindConfiguration(IBackupTarget target, CheckRun progress)
    {
        var configuration = target.IsEncrypted ? CollectConfiguration?.Invoke() : null;
        if (configuration is { Skipped: [_, ..] skipped })
        {
            progress.AddLimitation(
                $"the saved configuration lacks the empty, unreadable or large files {string.Join(", ", skipped)}"
            );
        }

        return configuration;
    }

    private async Task RequirePresentAsync(
        BackupRepository repository,
        BackupSettings settings,
        CancellationToken cancellationToken
    )
    {
        var target = repository.Target;
        var isEmpty = (await repository.ListSnapshotsAsync(cancellationToken)).IsEmpty;
        if (target.Folder is not null)
        {
            Drives.RequireMounted(target.Name, isEmpty, settings.AllowsUnmounted);
        }

        if (!isEmpty || !settings.IsScheduled)
        {
            return;
        }

        if (await FindReceiptAsync(target, cancellationToken) is { } last)
        {
            throw new BackupTargetException(
                $"{target.Name} has no snapshots, but this store wrote {last.Snapshot} there. Check that the target is mounted. "
                    + $"To start over, run 'bleepstore backup {ShellText.Quote(target.Name)}'."
            );
        }
    }

    private async Task AdoptEarlierSnapshotsAsync(
        BackupRepository repository,
        string timeline,
        CancellationToken cancellationToken
    )
    {
        if (Clones is not { Mismatch: null })
        {
            return;
        }

        if (await CopyOrigin.FindAsync(metadata, cancellationToken) is not { } origin)
        {
            return;
        }

        if (origin.ClaimedBy == Clones.Home.Value)
        {
            await new TimelineAdoption(repository, metadata, origin).RecordAsync(timeline, cancellationToken);
        }
    }

    // The configured location cannot always distinguish an external database from a copy of that database. Therefore, also include the
    // identity that the database itself reports.
    private async Task<string> GetLocationAsync(CancellationToken cancellationToken)
    {
        var database = metadata is SharedMetadataStore shared
            ? await shared.ReadIdentityAsync(cancellationToken)
            : null;
        if (database is not null)
        {
            return $"{Location}, {database}";
        }

        // A data directory that was copied to another host can have the original's paths.
        return Clones is not null && await Clones.FindCopyIdAsync(cancellationToken) is { } copy
            ? Location + Timelines.CopyLabel + copy
            : Location;
    }

    /// <summary>Claims a locked target, and cleans up after interrupted runs.</summary>
    private async Task PrepareAsync(BackupRepository repository, CheckRun progress, CancellationToken cancellationToken)
    {
        await PrepareKeyAsync(repository.Target, progress, cancellationToken);
        await repository.ClaimAsync(metadata.StoreId, cancellationToken);
        await repository.Target.RemoveUnfinishedAsync(
            file => BackupLayout.IsBackupFile(file) && !file.StartsWith(BackupLayout.Locks, StringComparison.Ordinal),
            cancellationToken
        );
        await repository.SettleManifestsAsync(cancellationToken);
        repository.Mirrors.Mode = MirrorMode.Repair;
    }

    private async Task PrepareKeyAsync(IBackupTarget target, CheckRun progress, CancellationToken cancellationToken)
    {
        if (target.Key is not { } key)
        {
            return;
        }

        if (
            key.HasPassword
            && await ServerFeatures.FindOldServerAsync(metadata, ServerFeatures.SafeDefaults, cancellationToken)
                is { } old
        )
        {
            throw new BackupTargetException(
                $"The server {old.Name} runs a release without encrypted backups. Upgrade every server of the store."
            );
        }

        foreach (var file in await key.PrepareAsync(cancellationToken))
        {
            var detail = $"{file} was missing or corrupt, and was replaced with its other copy";
            progress.Report(
                new Finding(FindingKind.RecordInconsistent, ObjectLocation.Unknown, detail, IsRepaired: true)
            );
        }
    }

    // Verifies that the snapshot's files still exist. A run can take hours, and the lock does not stop cleanup scripts or lifecycle rules
    // from deleting files during that time.
    private static async Task RequireFilesAsync(
        PackCatalog catalog,
        SnapshotManifest manifest,
        CancellationToken cancellationToken
    )
    {
        var repository = catalog.Repository;
        var missing = catalog
            .Packs.Select(pack => pack.File.Name)
            .Concat(manifest.Metadata.SelectMany(chunk => chunk.Files))
            .ToHashSet();
        var stored = repository
            .ListAsync(BackupLayout.Packs, cancellationToken)
            .Concat(repository.ListMirroredAsync(BackupLayout.Metadata, cancellationToken));
        await foreach (var file in stored)
        {
            missing.Remove(file.Name);
        }

        if (missing.Count > 0)
        {
            throw new BackupTargetException(
                $"{missing.First()} was removed from {repository.Target.Name} during the backup. Run the backup again."
            );
        }
    }

    private async Task<(SnapshotManifest Manifest, string? Outage)> CopyAsync(
        PackCatalog catalog,
        SnapshotWriter writer,
        string run,
        BackupSettings settings,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        progress.Begin("metadata");
        if (Writes is not null)
        {
            await Writes.WaitForPendingAsync(cancellationToken);
        }

        var damagedBefore = progress.GetTotals().Damaged;
        using var reader = readers.Enter(metadata.PublishedSequence);
        reader.KeepOnly(new HeldContent { Others = static _ => true });
        var manifest = await TakeAsync(writer, run, settings, progress, cancellationToken);

        // From here on, garbage collection must keep only the blobs that have not been copied to the backup yet.
        reader.KeepOnly(new HeldContent { Others = id => writer.Missing.Contains(new BlobId(id)) });
        progress.Begin(TargetProgress.DataPhase, writer.MissingBytes);
        var copier = new BlobCopier(catalog, run, metadata, storage, Tiers, writer);
        await copier.CopyAsync(progress, cancellationToken);
        manifest = manifest with { Damaged = progress.GetTotals().Damaged - damagedBefore + copier.Postponed };
        if (manifest.Damaged == 0)
        {
            await writer.Usage.SaveAsync(manifest, cancellationToken);
        }

        return (manifest, copier.DescribeOutage());
    }

    private async Task<SnapshotManifest> TakeAsync(
        SnapshotWriter writer,
        string run,
        BackupSettings settings,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        await using var snapshot = await OpenSnapshotAsync(cancellationToken);
        var takenAt = time.GetUtcNow();
        await writer.WriteAsync(snapshot, progress, cancellationToken);
        var counters = await snapshot.CountAllAsync(cancellationToken);
        var rootKeyId = writer.Keys.Root?.Id ?? rootKey?.Id;
        if (writer.Keys.Root is null && rootKey is { IsProtected: true })
        {
            throw new BackupTargetException(
                "The root key was moved to the key service during the backup. Run the backup again."
            );
        }

        return new SnapshotManifest
        {
            Format = writer.Format,
            Name = run,
            TakenAt = takenAt,
            StoreId = metadata.StoreId,
            Release = BuildInformation.Version,
            HighestBoot = await Timelines.HighestBootAsync(snapshot, cancellationToken),
            RootKeyId = rootKeyId,
            RootKey =
                settings.WithRootKey && writer.Keys.Root is null
                    ? rootKey?.ToHex()
                        ?? throw new BackupTargetException("Cannot include the root key because it was not found.")
                    : null,
            Buckets = counters.Buckets,
            Objects = counters.Objects,
            Bytes = counters.Bytes,
            TierBytes = writer.TierBytes,
            SavedBytes = writer.SavedBytes,
            Metadata = writer.Chunks,
        };
    }

    private async ValueTask<IMetadataStore> OpenSnapshotAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await metadata.OpenSnapshotAsync(cancellationToken);
        }
        catch (NotSupportedException e)
        {
            throw new BackupTargetException(e.Message, e);
        }
    }

    /// <summary>
    /// Writes a probe object to the target and looks for it in this store. If the object appears here, the target is one of this store's
    /// own buckets. This check works regardless of the host name in the target's URL.
    /// </summary>
    private async Task RejectOwnBucketAsync(IBackupTarget target, CancellationToken cancellationToken)
    {
        var probe = $"{BackupLayout.Probes}/{RandomNumberGenerator.GetHexString(32, lowercase: true)}";
        if (target.ObjectOf(probe) is not var (bucket, key))
        {
            return;
        }

        await target.WriteAsync(probe, new byte[1], cancellationToken);
        var isOwnBucket =
            await metadata.FindBucketAsync(bucket, cancellationToken) is { } record
            && await metadata.FindObjectAsync(record.BucketId, key, cancellationToken) is not null;
        await target.DeleteAsync(probe, cancellationToken);
        if (isOwnBucket)
        {
            throw new BackupTargetException(
                $"{target.Name} is a bucket of the store being backed up. Use a folder or another S3 server."
            );
        }
    }
}
