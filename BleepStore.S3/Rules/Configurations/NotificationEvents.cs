using System.Collections.Frozen;

namespace BleepStore.S3.Rules.Configurations;

/// <summary>The event types of S3: https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-how-to-event-types-and-destinations.html</summary>
internal static class NotificationEvents
{
    private static readonly FrozenSet<string> Supported = FrozenSet.ToFrozenSet(
        [
            "s3:ObjectCreated:*",
            "s3:ObjectCreated:Put",
            "s3:ObjectCreated:Post",
            "s3:ObjectCreated:Copy",
            "s3:ObjectCreated:CompleteMultipartUpload",
            "s3:ObjectRemoved:*",
            "s3:ObjectRemoved:Delete",
            "s3:ObjectRemoved:DeleteMarkerCreated",
            "s3:ObjectRestore:*",
            "s3:ObjectRestore:Post",
            "s3:ObjectRestore:Completed",
            "s3:ObjectRestore:Delete",
            "s3:ReducedRedundancyLostObject",
            "s3:Replication:*",
            "s3:Replication:OperationFailedReplication",
            "s3:Replication:OperationMissedThreshold",
            "s3:Replication:OperationReplicatedAfterThreshold",
            "s3:Replication:OperationNotTracked",
            "s3:LifecycleExpiration:*",
            "s3:LifecycleExpiration:Delete",
            "s3:LifecycleExpiration:DeleteMarkerCreated",
            "s3:LifecycleTransition",
            "s3:IntelligentTiering",
            "s3:ObjectTagging:*",
            "s3:ObjectTagging:Put",
            "s3:ObjectTagging:Delete",
            "s3:ObjectAcl:Put",
        ],
        StringComparer.Ordinal
    );

    private static readonly string[] NeverRaised =
    [
        "s3:ReducedRedundancyLostObject",
        "s3:Replication:OperationMissedThreshold",
        "s3:Replication:OperationReplicatedAfterThreshold",
        "s3:Replication:OperationNotTracked",
        "s3:IntelligentTiering",
    ];

    /// <summary>Returns true if this server raises none of a rule's events.</summary>
    public static bool IsSilent(NotificationTarget rule) =>
        rule.TranslatedRule is { } translated ? translated.Names.IsEmpty : rule.Events.All(NeverRaised.Contains);

    /// <summary>Checks whether an event type or wildcard is valid in a configuration.</summary>
    public static bool IsSupported(string name) => Supported.Contains(name);
}
