using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Snapshots;
using BleepStore.S3.Requests;

namespace BleepStore.Provisioning.Store.Conversion;

/// <summary>
/// Removes a former standalone server's metadata snapshots and log from each disk that a cluster node opens. A cluster never replaces
/// them, and with the old root key they would also open the objects that it encrypts later (ADR 118).
/// </summary>
internal sealed class ConversionCleanup(
    OpenedStore store,
    BleepStoreOptions options,
    ReadOnlyMode readOnly,
    JobRunner jobs,
    ILogger<ConversionCleanup> logger
) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly DiskCalls _calls = new(TimeProvider.System, logger);

    // These disks are not touched again, so that they can sleep. A disk that fails and returns is a different value.
    private readonly HashSet<MetadataDisk> _cleaned = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var job = Job.Every("conversion_cleanup", Interval, RunPassAsync) with
        {
            Hold = readOnly.Hold,
            MayRest = true,
            StallLimit = TimeSpan.FromHours(1),
        };
        await jobs.RunAsync(job, stoppingToken);
        await _calls.DrainAsync();
    }

    private async Task RunPassAsync(CancellationToken cancellationToken)
    {
        var writable = MetadataDisks.ListOnline(store.Disks!.Disks.Where(disk => disk.Status.IsWritable));
        _cleaned.IntersectWith(writable);
        if (_cleaned.Count == writable.Length)
        {
            return;
        }

        var superseded = SupersededMetadata.Read(options.Cluster!);
        var isPaused = false;
        if (superseded.LastTerm is not null)
        {
            isPaused = !await store.Ownership.VerifyAsync(cancellationToken);
        }

        // Any other key stays in a snapshot that stays, because it may exist nowhere else.
        var present = ClusterConversion.ListKeyIds(store, options);
        string[] ids = [.. superseded.KeyIds.Union(present, StringComparer.Ordinal)];
        IOException? failure = null;
        foreach (var pending in writable.Except(_cleaned).ToList())
        {
            var error = await _calls.TryRunAsync(pending, onProgress => Clean(pending, onProgress), cancellationToken);
            if (error is not null)
            {
                failure = new IOException($"Failed to remove old metadata from {pending.Path}: {error.Message}", error);
            }
            else if (!isPaused)
            {
                _cleaned.Add(pending);
            }
        }

        if (failure is not null)
        {
            throw failure;
        }

        void Clean(MetadataDisk target, Action reportProgress)
        {
            if (!isPaused)
            {
                superseded.Delete(target, reportProgress);
            }

            foreach (var id in ids)
            {
                new SnapshotFolder(target.Path).RemoveKey(id);
                KeptMetadata.RemoveKey(target.Path, id);
            }
        }
    }
}
