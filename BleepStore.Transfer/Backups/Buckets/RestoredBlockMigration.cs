using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Moves each <see cref="RestoredBlock"/> mark of release 0.9 to its own entry, once no server of that release is left to read it.</summary>
internal sealed class RestoredBlockMigration(
    IMetadataStore metadata,
    Heartbeat heartbeat,
    JobRunner jobs,
    TimeProvider time
) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private bool _isDone;

    /// <summary>Migrates every bucket that needs it, and returns false if one has changed meanwhile.</summary>
    public async Task<bool> MigrateAsync(CancellationToken cancellationToken)
    {
        var isComplete = true;
        await foreach (
            var bucket in metadata.EnumerateBucketsAsync(cancellationToken).Where(RestoredBlock.NeedsMigration)
        )
        {
            var versions = metadata.EnumerateVersionsAsync(
                bucket.BucketId,
                "",
                S3Limits.MaxListKeys,
                cancellationToken
            );
            var changed = await RestoredBlock.MigrateAsync(bucket, versions, cancellationToken);
            var command = new SetImportedSettings
            {
                Time = time.GetUtcNow(),
                Expected = bucket,
                Changed = changed,
            };
            isComplete &= (await metadata.ExecuteAsync(command, cancellationToken)).IsDone;
            JobState.Current?.ReportProgress();
        }

        return isComplete;
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        jobs.RunAsync(
            Job.Every("bucket_migration", Interval, RunPassAsync) with
            {
                Leadership = heartbeat,
            },
            stoppingToken
        );

    private async Task RunPassAsync(CancellationToken cancellationToken)
    {
        if (
            !_isDone
            && await ServerFeatures.FindOldServerAsync(metadata, ServerFeatures.SafeDefaults, cancellationToken) is null
        )
        {
            _isDone = await MigrateAsync(cancellationToken);
        }
    }
}
