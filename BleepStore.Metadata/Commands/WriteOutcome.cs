using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>The status of a write. The numeric values are persisted and must not change.</summary>
internal enum WriteStatus
{
    Done = 0,

    /// <summary>The bucket does not exist or was recreated after the request was authorized.</summary>
    BucketMissing = 1,

    /// <summary>The object does not exist.</summary>
    KeyMissing = 2,

    /// <summary>A precondition does not hold.</summary>
    PreconditionFailed = 3,

    /// <summary>The upload does not exist or was already completed or aborted.</summary>
    UploadMissing = 4,

    /// <summary>A part named in CompleteMultipartUpload was replaced or deleted after the request was validated.</summary>
    PartChanged = 5,

    /// <summary>The bucket holds objects.</summary>
    BucketNotEmpty = 6,

    /// <summary>The bucket already exists. <see cref="WriteOutcome.OwnerId"/> identifies its owner.</summary>
    BucketExists = 7,

    /// <summary>The specified version does not exist.</summary>
    VersionMissing = 8,

    /// <summary>The version is a delete marker and cannot be modified.</summary>
    IsDeleteMarker = 9,

    /// <summary>Versioning cannot be suspended because the bucket has Object Lock or replication rules.</summary>
    VersioningLocked = 10,

    /// <summary>Object Lock prevents deleting the version or changing its retention.</summary>
    ObjectLocked = 13,

    /// <summary>Object Lock is not enabled on the bucket.</summary>
    BucketNotLocked = 14,

    /// <summary>Object Lock and replication require versioning to be enabled.</summary>
    VersioningRequired = 15,

    /// <summary>The object was replaced after the request was authorized.</summary>
    ObjectChanged = 26,

    /// <summary>
    /// The object was overwritten after the multipart upload started. The write is rejected even though its If-Match condition holds,
    /// because the client may not have seen the object's new data.
    /// </summary>
    ChangedDuringUpload = 27,

    /// <summary>Another account owns the object, and the caller may overwrite or delete only its own objects.</summary>
    NotOwner = 28,

    /// <summary>The write is queued but has not run yet.</summary>
    Waiting = 29,

    /// <summary>The write would exceed the bucket's quota of bytes.</summary>
    ByteQuotaExceeded = 40,

    /// <summary>The write would exceed the bucket's quota of objects.</summary>
    ObjectQuotaExceeded = 41,
}

/// <summary>The result of a write.</summary>
/// <param name="Order">A unique, increasing timestamp that the store assigns to the write. Also used as the event sequencer.</param>
/// <param name="VersionId">The id of the version written or deleted, or null in an unversioned bucket.</param>
/// <param name="LastModified">The object's modification time.</param>
/// <param name="OwnerId">The existing bucket's owner, for <see cref="WriteStatus.BucketExists"/>.</param>
/// <param name="IsDeleteMarker">True when a delete marker was written or removed.</param>
internal sealed record WriteOutcome(
    WriteStatus Status,
    long Order = 0,
    string? VersionId = null,
    DateTimeOffset LastModified = default,
    string? OwnerId = null,
    bool IsDeleteMarker = false
)
{
    /// <summary>Creates the result of a successful write. Omits the version id in an unversioned bucket.</summary>
    internal static WriteOutcome Of(BucketRecord bucket, ObjectRecord version) =>
        new(
            WriteStatus.Done,
            version.Order,
            bucket.Versioning == VersioningState.Unversioned ? null : version.VersionId,
            version.LastModified
        );

    /// <summary>True if a replica was stored beneath the key's latest version.</summary>
    internal bool IsHidden { get; init; }

    /// <summary>Whether the write succeeded. An unsuccessful write changes nothing.</summary>
    public bool IsDone => Status == WriteStatus.Done;
}
