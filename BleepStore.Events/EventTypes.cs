using BleepStore.Metadata.Commands;

namespace BleepStore.Events;

/// <summary>
/// The event types of BleepStore's own event format, as opposed to S3 notifications. The values are persisted and sent to consumers, so
/// they must not change.
/// </summary>
internal static class EventTypes
{
    public const string BucketCreated = "bucket.created";
    public const string BucketDeleted = "bucket.deleted";
    public const string BucketAclUpdated = "bucket.acl.updated";
    public const string ObjectCreated = EventSteps.ObjectCreated;
    public const string ObjectDeleted = EventSteps.ObjectDeleted;
    public const string ObjectsDeleted = EventSteps.ObjectsDeleted;
    public const string ObjectVersionDeleted = EventSteps.VersionDeleted;
    public const string ObjectAclUpdated = "object.acl.updated";
    public const string MultipartCreated = "multipart.created";
    public const string MultipartCompleted = "multipart.completed";
    public const string MultipartAborted = "multipart.aborted";
    public const string PartUploaded = "part.uploaded";
}
