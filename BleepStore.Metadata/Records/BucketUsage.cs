namespace BleepStore.Metadata.Records;

/// <summary>The usage of a bucket, as quotas count it.</summary>
/// <param name="Counters">The number of current objects and the size of all versions.</param>
internal readonly record struct BucketUsage(BucketCounters Counters)
{
    /// <summary>The number of current objects, noncurrent versions and open multipart uploads. Delete markers are not counted.</summary>
    public long Objects => Counters.Objects + NoncurrentVersions + Uploads;

    /// <summary>The logical size of all versions and of the parts of open multipart uploads.</summary>
    public long Bytes => Counters.Bytes + UploadBytes;

    /// <summary>The number of noncurrent versions, excluding delete markers.</summary>
    public long NoncurrentVersions => Details?.NoncurrentVersions ?? 0;

    /// <summary>The number of open multipart uploads.</summary>
    public long Uploads => Details?.Uploads ?? 0;

    /// <summary>The logical size of the parts of open multipart uploads.</summary>
    public long UploadBytes => Details?.UploadBytes ?? 0;

    /// <summary>
    /// True if all noncurrent versions and uploads have been counted. After an upgrade, restore or import, this can be false until counting
    /// has finished.
    /// </summary>
    public bool IsComplete => Details is { Cursor: null };

    /// <summary>The counters of versions and uploads, or null if counting has not started.</summary>
    internal UsageCounters? Details { get; init; }
}
