using System.Globalization;
using BleepStore.Common;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Transfer.Rewind;

/// <summary>
/// Bounds each bucket's log of permanent deletions by size and age, and deletes the logs of deleted buckets. One entry takes the place of the
/// discarded ones, so a wrong clock can only make a rewind more cautious. Also discards the old <see cref="ImportedExpiries"/>.
/// </summary>
internal sealed class RemovalLogTrimmer(IMetadataStore metadata, Heartbeat heartbeat, JobRunner jobs, TimeProvider time)
    : BackgroundService
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);

    private const int PageSize = 500;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    // The newest entry of each log that was trimmed on this day. An unchanged log is read once a day.
    private readonly HashSet<string> _trimmed = new(StringComparer.Ordinal);
    private DateTime _day;

    /// <summary>Trims every log once. Not thread-safe.</summary>
    public async Task TrimAsync(CancellationToken cancellationToken)
    {
        var today = time.GetUtcNow().UtcDateTime.Date;
        if (today != _day)
        {
            await DiscardOldExpiriesAsync(cancellationToken);
        }

        var earlier = today == _day ? _trimmed.ToHashSet(StringComparer.Ordinal) : [];
        _trimmed.Clear();
        _day = today;
        for (
            string? after = null;
            await metadata.ListPropertiesAsync(RemovalEntry.Root, after, limit: 1, cancellationToken)
                is [var (name, value)];

        )
        {
            var id = name.Split('/')[0];
            var bucketId = long.Parse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
            if (!earlier.Contains(name))
            {
                var isDeleted =
                    (await metadata.FindBucketAsync(RemovalEntry.Parse(value).Bucket, cancellationToken))?.BucketId
                    != bucketId;
                await (
                    isDeleted
                        ? DiscardAsync(bucketId, after: null, cancellationToken)
                        : ShortenAsync(bucketId, cancellationToken)
                );
            }

            _trimmed.Add(name);
            after = id + "/~";
            JobState.Current?.ReportProgress();
        }
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        jobs.RunAsync(
            Job.Every("removal_log_trimming", Interval, TrimAsync) with
            {
                Leadership = heartbeat,
            },
            stoppingToken
        );

    private async Task DiscardOldExpiriesAsync(CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        await foreach (
            var rows in metadata
                .EnumeratePropertiesAsync(ImportedExpiries.Root, after: null, cancellationToken)
                .Chunk(PageSize)
        )
        {
            var old = rows.Where(row => now - ImportedExpiries.TimeOf(row.Value) > Lifetime)
                .Select(row => row.Key)
                .ToList();
            if (old.Count > 0)
            {
                await metadata.ExecuteAsync(
                    new DiscardProperties(ImportedExpiries.Root, [.. old]) { Time = now },
                    cancellationToken
                );
            }

            JobState.Current?.ReportProgress();
        }
    }

    private async Task ShortenAsync(long bucketId, CancellationToken cancellationToken)
    {
        var area = RemovalEntry.AreaOf(bucketId);
        var now = time.GetUtcNow();
        var count = 0;
        await foreach (var (name, value) in metadata.EnumeratePropertiesAsync(area, after: null, cancellationToken))
        {
            var entry = RemovalEntry.Parse(value);
            count++;
            if (entry.Kind == RemovalKind.Discarded || count > RemovalEntry.Limit || now - entry.RemovedAt > Lifetime)
            {
                if (entry.Kind != RemovalKind.Discarded)
                {
                    var summary = new RemovalEntry(entry.Bucket, RemovalKind.Discarded, entry.RemovedAt).Format();
                    await metadata.ExecuteAsync(
                        new UpdateProperty
                        {
                            Time = now,
                            Name = area + name,
                            Expected = value,
                            Value = summary,
                        },
                        cancellationToken
                    );
                }

                await DiscardAsync(bucketId, name, cancellationToken);
                return;
            }
        }
    }

    private async Task DiscardAsync(long bucketId, string? after, CancellationToken cancellationToken)
    {
        var area = RemovalEntry.AreaOf(bucketId);
        await foreach (var rows in metadata.EnumeratePropertiesAsync(area, after, cancellationToken).Chunk(PageSize))
        {
            await metadata.ExecuteAsync(
                new DiscardProperties(area, [.. rows.Select(row => row.Key)]) { Time = time.GetUtcNow() },
                cancellationToken
            );
            JobState.Current?.ReportProgress();
        }
    }
}
