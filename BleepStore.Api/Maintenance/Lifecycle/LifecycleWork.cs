using BleepStore.Api.Rules.Configurations;
using BleepStore.Api.Rules.Expiration;
using BleepStore.Api.Rules.Notifications;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Storage;

namespace BleepStore.Api.Maintenance.Lifecycle;

/// <summary>
/// Applies lifecycle rules in repeated passes over all buckets, one page at a time. A pass retains its position after an error and saves a checkpoint
/// every second so that it can resume after a restart.
/// </summary>
internal sealed partial class LifecycleWork(
    IMetadataStore metadata, LifecycleSettings settings, LifecycleCounts counts, ICrashPoints crashPoints, TimeProvider time, ILogger<LifecycleWork> logger,
    EventIntents? events = null)
{
    private const int BucketsPerPage = 1000;

    // A pass shorter than this writes no checkpoint.
    private static readonly TimeSpan PlaceInterval = TimeSpan.FromSeconds(1);

    private readonly LifecycleCalendar _calendar = new(settings.Day);
    private readonly Queue<string> _buckets = [];
    private string? _lastListed;
    private LifecycleWalk? _walk;
    private long? _placedAt;
    private bool _isPlaceRead;
    private bool _hasRow;

    /// <summary>How long to wait after a pass.</summary>
    public TimeSpan Interval => settings.Interval;

    /// <summary>Processes one batch. Returns false when the pass is complete.</summary>
    public async ValueTask<bool> RunBatchAsync(CancellationToken cancellationToken)
    {
        if (!settings.IsEnabled)
        {
            return false;
        }

        if (!_isPlaceRead)
        {
            await GoOnAsync(cancellationToken);
        }

        _placedAt ??= time.GetTimestamp();
        if (_walk is null && !await TakeNextBucketAsync(cancellationToken))
        {
            await EndAsync(cancellationToken);
            return false;
        }

        await KeepPlaceAsync(cancellationToken);
        if (_walk is { } walk && !await walk.StepAsync(cancellationToken))
        {
            if (walk.Done > 0)
            {
                Log.Walked(logger, walk.Bucket, walk.Done);
            }

            _walk = null;
        }

        return true;
    }

    /// <summary>Resumes an unfinished pass from its checkpoint.</summary>
    private async ValueTask GoOnAsync(CancellationToken cancellationToken)
    {
        if (await metadata.FindLifecyclePlaceAsync(cancellationToken) is { } place)
        {
            _walk = await FindWalkAsync(place.Bucket, place, cancellationToken);
            (_lastListed, _hasRow) = (place.Bucket, true);
            Log.GoesOn(logger, place.Bucket);
        }

        _isPlaceRead = true;
    }

    /// <summary>Advances to the next bucket. Returns false after the last one and resets for the next pass.</summary>
    private async ValueTask<bool> TakeNextBucketAsync(CancellationToken cancellationToken)
    {
        if (_buckets.Count == 0)
        {
            var page = await metadata.ListBucketsAsync(ownerId: null, prefix: "", _lastListed, BucketsPerPage, cancellationToken);
            _lastListed = page.LastOrDefault()?.Name;
            foreach (var listed in page.Where(bucket => bucket.Configurations.ContainsKey(LifecycleConfiguration.Document.Name)))
            {
                _buckets.Enqueue(listed.Name);
            }

            return _lastListed is not null;
        }

        _walk = await FindWalkAsync(_buckets.Peek(), place: null, cancellationToken);
        _buckets.Dequeue();
        return true;
    }

    /// <summary>
    /// Creates a scan with the bucket's current rules, resuming from the checkpoint if it is still valid. Returns null if the bucket or its rules no
    /// longer exist.
    /// </summary>
    private async ValueTask<LifecycleWalk?> FindWalkAsync(string name, LifecyclePlace? place, CancellationToken cancellationToken)
    {
        if (await metadata.FindBucketAsync(name, cancellationToken) is not { } bucket || LifecycleConfiguration.Document.Find(bucket) is not { } rules)
        {
            return null;
        }

        var walk = new LifecycleWalk(metadata, bucket, rules, _calendar, time, counts, events);
        if (place?.IsIn(bucket) == true)
        {
            walk.GoOnFrom(place);
        }

        return walk;
    }

    /// <summary>Saves a checkpoint when one is due. Restarts the scan if the bucket or its rules have changed.</summary>
    private async ValueTask KeepPlaceAsync(CancellationToken cancellationToken)
    {
        var now = time.GetTimestamp();
        if (_walk is not { } walk || time.GetElapsedTime(_placedAt ?? now, now) < PlaceInterval)
        {
            return;
        }

        if (await metadata.ExecuteAsync(new SetLifecyclePlace { Time = time.GetUtcNow(), Place = walk.Place }, cancellationToken))
        {
            _hasRow = true;
            crashPoints.Hit("lifecycle.placed");
        }
        else
        {
            _walk = await FindWalkAsync(walk.Bucket, place: null, cancellationToken);
        }

        _placedAt = now;
    }

    private async ValueTask EndAsync(CancellationToken cancellationToken)
    {
        if (_hasRow)
        {
            await metadata.ExecuteAsync(new SetLifecyclePlace { Time = time.GetUtcNow(), Place = null }, cancellationToken);
            crashPoints.Hit("lifecycle.ended");
        }

        (_placedAt, _hasRow) = (null, false);
    }

    private static partial class Log
    {
        [LoggerMessage(1241, LogLevel.Information, "Applied lifecycle rules to {Count} versions and uploads in {Bucket}")]
        public static partial void Walked(ILogger logger, string bucket, int count);

        [LoggerMessage(1242, LogLevel.Information, "Resuming the interrupted lifecycle pass at bucket {Bucket}")]
        public static partial void GoesOn(ILogger logger, string bucket);
    }
}
