using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Maintenance.Compression;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Streaming;
using BleepStore.Transfer.Backups.Salvage;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Options for a bucket restore.</summary>
/// <param name="Snapshot">A snapshot name, name prefix or time. See <see cref="SnapshotSelector"/>.</param>
/// <param name="ToBucket">The destination, or null for the original bucket.</param>
/// <param name="Overwrite">True to replace current objects whose content differs from the snapshot.</param>
/// <param name="AllowsPartial">True to continue past damaged metadata files.</param>
internal sealed record BucketRestoreSettings(
    string Bucket,
    string Prefix = "",
    string? Snapshot = null,
    string? ToBucket = null,
    bool Overwrite = false,
    bool IsDryRun = false,
    bool AllowsPartial = false
)
{
    /// <summary>The snapshot's root key, if the operator has passed it. It only decrypts the snapshot's keys, and is never stored.</summary>
    public RootKey? RootKey { get; init; }

    /// <summary>Whether to restore data that the destination protects less than the snapshot's bucket did.</summary>
    public bool AcceptsDifferences { get; init; }
}

/// <summary>
/// Restores one bucket or prefix into a running store. Each object version is committed separately, and only if no client has changed the
/// object in the meantime. Clients can therefore keep writing during a restore, and an interrupted restore can be run again.
/// </summary>
internal sealed class BucketRestore(
    IMetadataStore metadata,
    ContentWriter blobs,
    ObjectReader reader,
    RestoreKeys keys,
    BackupRunner backups,
    StorageClassRules classes,
    CompressionLimits compression,
    RestoreDestination destinations,
    RootAccount root,
    StoreRegion region,
    EventIntents events,
    TimeProvider time
)
{
    private const int LargeObjectBytes = 1 << 20;
    private const int ConcurrentSmallKeys = 32;
    private const int ConcurrentLargeKeys = 3;

    private readonly RestorePlanner _planner = new(metadata, reader, keys, backups.Tiers);
    private readonly RestoreEventGate _eventGate = new(events, time);

    public async Task RunAsync(
        IBackupTarget target,
        BucketRestoreSettings settings,
        BucketRestoreReport report,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        progress.Begin("metadata");
        var copy = BackgroundCopy.BeginCommand(target.Line.BytesPerSecond);
        TargetProgress.Attach(target, copy, progress);

        // The objects on failed disks must not each wait for those disks.
        ReadSeries.Current = new ReadSeries();
        await using var hold = new ReaderHold(target, time);
        await hold.AcquireAsync(cancellationToken);
        var repository = new BackupRepository(target);
        var manifests = new ManifestSalvage(repository, settings.AllowsPartial);
        var name = await manifests.FindRunAsync(settings.Snapshot, cancellationToken)
            ?? await SelectSnapshotAsync(repository, settings.Snapshot, cancellationToken);
        var manifest = await manifests.ReadAsync(name, progress.Report, cancellationToken);
        report.Snapshot = manifest.Name;
        if (await Timelines.FindWarningAsync(repository, settings.Snapshot, manifest, cancellationToken) is { } warning)
        {
            report.AddNote(warning);
        }

        if (await manifests.FindWarningAsync(settings.Snapshot, cancellationToken) is { } later)
        {
            report.AddNote(later);
        }

        var source = await SnapshotBucket.GetAsync(
            repository,
            manifest,
            settings.Bucket,
            settings.AllowsPartial ? Replace : null,
            cancellationToken
        );
        var rootKey = settings.RootKey ?? await keys.FindCarriedAsync(source, cancellationToken);
        source = await source.WithRootKeyAsync(rootKey, cancellationToken);
        source = OmitUnsupportedCompression(source, report);
        var versions = source
            .ReadAsync("", onGap: _ => { }, cancellationToken)
            .SelectMany(batch => batch.Select(version => version.Record));
        source = source with { Record = await RestoredBlock.MigrateAsync(source.Record, versions, cancellationToken) };
        await RequirePrefixAsync(source, manifest.Name, settings, cancellationToken);

        using var catalog = new PackCatalog(repository);
        await catalog.LoadAsync(cancellationToken);
        var (destination, review) = await destinations.PrepareAsync(source, settings, report, cancellationToken);
        var omissions = await SnapshotOmissions.ReadAsync(catalog, manifest, cancellationToken);
        var context = new Context(source, catalog, omissions, destination, review, settings, report, progress);
        report.Review = review;

        progress.Begin(TargetProgress.DataPhase);
        await foreach (var batch in source.ReadAsync(settings.Prefix, OnGap, cancellationToken))
        {
            // Each object being restored buffers up to 16 MiB, so fewer large objects are restored at a time.
            foreach (
                var group in batch
                    .GroupBy(version => version.Record.Key)
                    .GroupBy(key => key.Any(version => version.Record.Size > LargeObjectBytes))
            )
            {
                await Parallel.ForEachAsync(
                    group,
                    new ParallelOptions
                    {
                        MaxDegreeOfParallelism = group.Key ? ConcurrentLargeKeys : ConcurrentSmallKeys,
                        CancellationToken = cancellationToken,
                    },
                    (versions, token) => RestoreKeyAsync(context, versions, token)
                );
            }

            context.EndBatch(batch[^1].Record.Key);
        }

        progress.AddLimitation(BypassedFiles.Describe(repository));
        if (report.Withheld > 0)
        {
            throw new BackupTargetException(
                $"The restore skips {Plural.PlainCount(report.Withheld, "version")}, because the destination would give the public more access "
                    + "than the bucket in the snapshot did. Close the destination bucket, or pass --accept-differences."
            );
        }

        BucketRecord Replace(LostBucket lost)
        {
            progress.Report(lost.ToFinding());
            return lost.CreateClosed(settings.ToBucket ?? settings.Bucket, root.Id, region.Name, time.GetUtcNow());
        }

        void OnGap(SnapshotGap gap)
        {
            if (!settings.AllowsPartial)
            {
                throw new BackupCorruptException(gap.Chunks[0].File);
            }

            progress.Report(gap.ToFinding(new Dictionary<long, string> { [source.Record.BucketId] = settings.Bucket }));
        }
    }

    private static async Task RequirePrefixAsync(
        SnapshotBucket source,
        string snapshot,
        BucketRestoreSettings settings,
        CancellationToken cancellationToken
    )
    {
        if (settings.Prefix.Length == 0)
        {
            return;
        }

        var hasGap = false;
        var hasObjects = await source
            .ReadAsync(settings.Prefix, _ => hasGap = true, cancellationToken)
            .AnyAsync(cancellationToken);
        if (!hasObjects && !hasGap)
        {
            throw new BackupTargetException(
                $"Snapshot {snapshot} has no objects with that prefix in {settings.Bucket}. Check the prefix, or choose another snapshot."
            );
        }
    }

    /// <summary>Removes the compression setting if this store would reject it, so that the data is expanded, and counted at that size.</summary>
    private SnapshotBucket OmitUnsupportedCompression(SnapshotBucket source, BucketRestoreReport report)
    {
        var bucket = source.Record;
        if (BucketCompression.Of(bucket) is null || compression.FindObstacle() is not { } obstacle)
        {
            return source;
        }

        report.AddNote(
            $"The compression setting is not restored, so compressed objects take their full size. {obstacle}"
        );
        var settings = bucket.Configurations.Remove(BucketCompression.Configuration);
        return source with { Record = bucket with { Configurations = settings } };
    }

    /// <summary>
    /// Selects a snapshot. Several copies of the store may have written to the target (see <see cref="Timelines"/>). In that case, another
    /// copy's snapshot is selected only if the operator gives the snapshot's full name.
    /// </summary>
    private async Task<string> SelectSnapshotAsync(
        BackupRepository repository,
        string? selector,
        CancellationToken cancellationToken
    )
    {
        var name = await repository.SelectSnapshotAsync(selector, cancellationToken);
        if (name.Equals(selector, StringComparison.OrdinalIgnoreCase))
        {
            return name;
        }

        var links = await repository.ReadLinksAsync(cancellationToken);
        var snapshots = await repository
            .ReadManifestsAsync(cancellationToken)
            .Select(manifest => (manifest.Name, Timeline: links.GetTimeline(manifest)))
            .ToListAsync(cancellationToken);
        if (snapshots.TrueForAll(snapshot => snapshot.Timeline == snapshots[0].Timeline))
        {
            return name;
        }

        // Exclude only the snapshots that are known to come from another copy of the store. If a snapshot's manifest is corrupt, its origin
        // is unknown, so it is not excluded. Selecting it makes the restore fail, which is safer than silently using an older snapshot.
        var own = (await backups.FindLatestAsync(repository.Target, cancellationToken))?.Timeline;
        var foreign = snapshots.Where(snapshot => snapshot.Timeline != own).Select(snapshot => snapshot.Name);
        var candidates = (await repository.ListSnapshotsAsync(cancellationToken)).RemoveRange(foreign);
        name = await SnapshotSelector.FindAsync(repository, candidates, selector, cancellationToken)
            ?? throw new BackupTargetException(
                $"{repository.Target.Name} has snapshots from several copies of the store, and this server's copy wrote none of the matching snapshots. "
                    + "Pass a full name from 'bleepstore backup list' to --snapshot."
            );
        repository.Reading = [name];
        return name;
    }

    private async ValueTask RestoreKeyAsync(
        Context context,
        IEnumerable<SnapshotVersion> versions,
        CancellationToken cancellationToken
    )
    {
        foreach (var version in versions)
        {
            context.Progress.CountRecord();
            var key = version.Record.Key;
            if (version.FollowsGap)
            {
                context.IncompleteKeys[key] = true;
            }

            try
            {
                if (context.IncompleteKeys.ContainsKey(key))
                {
                    await KeepNoncurrentAsync(context, version, cancellationToken);
                }

                await RestoreVersionAsync(context, version, cancellationToken);
            }
            catch (InvalidDataException e)
            {
                context.IncompleteKeys[key] = true;
                var location = new ObjectLocation(
                    context.Settings.Bucket,
                    version.Record.Key,
                    version.Record.VersionId
                );
                var isOmitted = IsOmitted(context, version);
                var cause = isOmitted ? context.Omissions.Detail : e.Message;
                context.Progress.Report(
                    new Finding(FindingKind.BlobUnreadable, location, $"not restored: {cause}")
                    {
                        IsOmission = isOmitted,
                    }
                );
            }
        }
    }

    private static bool IsOmitted(Context context, SnapshotVersion version) =>
        version
            .Parts.Append(version.Row)
            .Any(row => row.Segments.Any(segment => context.Omissions.Contains(row, new BlobId(segment.BlobId))));

    /// <summary>Adds a delete marker if an older version would otherwise take the place of one that was not restored.</summary>
    /// <exception cref="InvalidDataException">The marker would hide an object that the bucket has.</exception>
    private async Task KeepNoncurrentAsync(
        Context context,
        SnapshotVersion version,
        CancellationToken cancellationToken
    )
    {
        if (
            context is not { Settings.IsDryRun: false, Destination: { } bucket }
            || !LossMarker.IsOlderVersion(version.Row)
        )
        {
            return;
        }

        var latest = await metadata.FindLatestVersionAsync(bucket.BucketId, version.Record.Key, cancellationToken);
        if (latest?.Order >= version.Record.Order)
        {
            return;
        }

        var row = LossMarker.Above(version.Row, time.GetUtcNow());
        var record = (ObjectRecord)row.Record;
        var acl = (await context.Review.AdaptAsync(record, cancellationToken)).Acl;
        var marker = new SnapshotVersion(row, record with { Acl = acl }, []);
        var step = new RestoreStep(RestoreMode.Original, marker.Record.Order, latest?.Order);
        if (latest is { IsDeleteMarker: false } || !await TryWriteAsync(context, marker, [step], cancellationToken))
        {
            throw new InvalidDataException("it could become current in place of a newer version that is lost");
        }

        context.Progress.Report(LossMarker.ToFinding(bucket.Name, version.Record.Key));
    }

    private async Task RestoreVersionAsync(
        Context context,
        SnapshotVersion version,
        CancellationToken cancellationToken
    )
    {
        var (steps, isConflict) = await _planner.PlanAsync(
            context.Destination,
            version,
            context.Settings.Overwrite,
            cancellationToken
        );
        var copy = await context.Review.AdaptAsync(version.Record, cancellationToken);
        if (steps.Exists(step => step.Mode != RestoreMode.Repair) && !Admit(context, version, copy))
        {
            context.Report.AddWithheld();
            return;
        }

        var adapted = version with { Record = version.Record with { Acl = copy.Acl } };
        if (steps.Count > 0 && await TryWriteAsync(context, adapted, steps, cancellationToken))
        {
            var bucket = context.Destination ?? context.Source.Record;
            context.Report.AddRestored(steps.Count * VersionWriter.CountBytes(version, bucket));
            context.Report.AddLocks(bucket, version.Record, steps, time.GetUtcNow());

            // A repair keeps the stored version's ACL.
            if (steps.Exists(step => step.Mode != RestoreMode.Repair))
            {
                context.Review.Add(version.Record, copy, isCurrent: version.Row.Kind == SnapshotRowKind.CurrentObject);
            }
        }
        else if (steps.Count > 0)
        {
            isConflict = true;
        }
        else if (!isConflict)
        {
            context.Report.AddUnchanged();
        }

        if (isConflict)
        {
            context.Report.AddConflict(version.Record.Key);
        }
    }

    // An older version must not become current in place of one that is withheld.
    private static bool Admit(Context context, SnapshotVersion version, AdaptedAcl copy)
    {
        var key = version.Record.Key;
        var isCurrent = version.Row.Kind == SnapshotRowKind.CurrentObject;
        var isAdmitted =
            !context.WithheldKeys.ContainsKey(key) && context.Review.Admit(version.Record, copy, isCurrent);
        if (isCurrent && !isAdmitted)
        {
            context.WithheldKeys[key] = true;
        }

        return isAdmitted;
    }

    /// <summary>Returns false if a client changed the object after the steps were planned.</summary>
    private async Task<bool> TryWriteAsync(
        Context context,
        SnapshotVersion version,
        List<RestoreStep> steps,
        CancellationToken cancellationToken
    )
    {
        var record = version.Record with { StorageClass = classes.KeepOrStandard(version.Record.StorageClass) };
        var format = context.Source.Manifest.Format;
        if (
            version.Parts.Count != record.PartCount
            || version
                .Parts.Append(version.Row)
                .Any(row => SnapshotCheck.FindLost(row, format, context.Catalog.Contains).Any())
        )
        {
            throw new InvalidDataException("the data is missing or corrupt in the backup");
        }

        record = record with
        {
            Encryption = await keys.ImportAsync(
                record.Encryption,
                context.Source,
                context.Settings.IsDryRun,
                cancellationToken
            ),
        };
        if (context is not { Settings.IsDryRun: false, Destination: { } bucket })
        {
            return true;
        }

        var encryption = await keys.CreateDefaultAsync(record, bucket, cancellationToken);
        record = record with { Encryption = encryption?.Record ?? record.Encryption };
        foreach (var step in steps)
        {
            var intent =
                step.Mode == RestoreMode.Repair ? null : await _eventGate.AdmitAsync(bucket, record, cancellationToken);
            var writer = new VersionWriter(metadata, blobs, context.Catalog, format, bucket, time)
            {
                NewKey = encryption?.Key,
                Event = intent,
            };
            var outcome = await writer.WriteAsync(version with { Record = record }, step, cancellationToken);
            events.OnCommitted(intent);
            if (outcome.Status == WriteStatus.ObjectChanged)
            {
                return false;
            }

            if (outcome.Status is WriteStatus.ByteQuotaExceeded or WriteStatus.ObjectQuotaExceeded)
            {
                throw new BackupTargetException(
                    $"The restore would exceed the quota of bucket {bucket.Name}. Raise it with 'bleepstore bucket quota set', then run the restore again."
                );
            }

            if (!outcome.IsDone)
            {
                throw new BackupTargetException(
                    $"A client changed bucket {bucket.Name} or aborted an upload during the restore ({outcome.Status}). Run the restore again."
                );
            }

            context.Progress.CountBytes(VersionWriter.CountBytes(version, bucket));
        }

        return true;
    }

    private sealed record Context(
        SnapshotBucket Source,
        PackCatalog Catalog,
        SnapshotOmissions Omissions,
        BucketRecord? Destination,
        RestoreReview Review,
        BucketRestoreSettings Settings,
        BucketRestoreReport Report,
        CheckRun Progress
    )
    {
        /// <summary>The keys of the current batch that may lack a version.</summary>
        public ConcurrentDictionary<string, bool> IncompleteKeys { get; } = new(StringComparer.Ordinal);

        /// <summary>The keys of the current batch whose current version would become public.</summary>
        public ConcurrentDictionary<string, bool> WithheldKeys { get; } = new(StringComparer.Ordinal);

        /// <summary>Forgets all keys but the last, which can have more versions in the next batch.</summary>
        public void EndBatch(string lastKey)
        {
            foreach (var key in IncompleteKeys.Keys.Concat(WithheldKeys.Keys).Where(key => key != lastKey))
            {
                IncompleteKeys.TryRemove(key, out _);
                WithheldKeys.TryRemove(key, out _);
            }
        }
    }
}
