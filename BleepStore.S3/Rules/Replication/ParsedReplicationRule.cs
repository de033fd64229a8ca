using System.Collections.Immutable;
using System.Text;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Rules.Replication;

/// <summary>One validated <c>Rule</c> element of a replication configuration.</summary>
/// <param name="IsLegacy">True for the first schema, which has no filters or priorities and always replicates delete markers.</param>
internal sealed record ParsedReplicationRule(
    ReplicationRule Rule,
    string Arn,
    bool IsEnabled,
    long Priority,
    bool IsLegacy
)
{
    private const int MaxIdLength = 255;
    private const string Schema = "this version of Cross Region Replication configuration schema.";

    /// <summary>Reads a rule that has an ID.</summary>
    /// <exception cref="S3Exception">The rule is invalid.</exception>
    public static ParsedReplicationRule Parse(XmlNode node)
    {
        node.Allow(
            "ID",
            "Priority",
            "Prefix",
            "Filter",
            "Status",
            "SourceSelectionCriteria",
            "ExistingObjectReplication",
            "Destination",
            "DeleteMarkerReplication",
            "DeleteReplication"
        );
        var isEnabled = node.RequiredOneOf("Status", "Enabled", "Disabled") == "Enabled";
        var id = node.RequiredText("ID");
        if (id.Length > MaxIdLength)
        {
            throw new S3Exception(
                S3Errors.InvalidArgument.WithMessage($"ID length should not exceed allowed limit of {MaxIdLength}")
            );
        }

        var (prefix, tags) = ReadFilter(node);
        var priority = node.Number("Priority");
        var markers = Switch(node, "DeleteMarkerReplication");
        var deletes = Switch(node, "DeleteReplication");
        var isLegacy = node.Child("Filter") is null;

        // Only MinIO's clients send DeleteReplication. They combine markers with tag filters, and have no option for SSE-KMS.
        var isMinio = deletes is not null;
        var problem = FindProblem();
        if (problem is not null)
        {
            throw XmlValues.Invalid(problem);
        }

        var destination = node.Required("Destination");
        var rule = WithDestination(
            new ReplicationRule(id, prefix, tags),
            destination,
            node.Child("SourceSelectionCriteria")
        );
        rule = rule with
        {
            ReplicatesMarkers = markers ?? true,
            ReplicatesDeletes = deletes == true,
            ReplicatesKms = rule.ReplicatesKms || isMinio,
            ReplicatesExisting = Switch(node, "ExistingObjectReplication") == true,
        };
        var arn = destination.RequiredText("Bucket");
        return ReplicaArn.Parse(arn) is null
            ? throw new S3Exception(
                S3Errors.InvalidArgument.WithMessage(
                    "Invalid bucket ARN. Use arn:aws:s3:::BUCKET for this server, or arn:aws:s3:::TARGET/BUCKET for a remote target."
                )
            )
            : new ParsedReplicationRule(rule, arn, isEnabled, priority ?? 0, isLegacy);

        string? FindProblem()
        {
            if (priority is < 0 or > int.MaxValue)
            {
                return $"Priority must be between 0 and {int.MaxValue}.";
            }

            if (isLegacy && markers is not null)
            {
                return $"DeleteMarkerReplication cannot be used for {Schema} Add a Filter, which may be empty.";
            }

            if (isLegacy && priority > 0)
            {
                return $"Priority cannot be used for {Schema} Add a Filter, which may be empty.";
            }

            if (!isLegacy && markers is null)
            {
                return $"DeleteMarkerReplication must be specified for {Schema}";
            }

            if (markers == true && !tags.IsEmpty && !isMinio)
            {
                return "Delete marker replication is not supported if any Tag filter is specified.";
            }

            return null;
        }
    }

    private static bool? Switch(XmlNode? parent, string name, params ReadOnlySpan<string> others) =>
        parent?.Child(name) is { } node
            ? node.Allow(["Status", .. others]).RequiredOneOf("Status", "Enabled", "Disabled") == "Enabled"
            : null;

    private static (string Prefix, ImmutableArray<KeyValuePair<string, string>> Tags) ReadFilter(XmlNode rule)
    {
        var conditions = rule;
        if (rule.Child("Filter") is { } filter)
        {
            if (rule.Child("Prefix") is not null)
            {
                throw rule.Malformed("must not have both Filter and Prefix");
            }

            // MinIO's clients send the unused conditions as empty elements.
            if (
                filter
                    .Allow("Prefix", "Tag", "And")
                    .Children.Count(child => !child.Children.IsEmpty || child.Text.Length > 0) > 1
            )
            {
                throw filter.Malformed("must have at most one condition; combine several with And");
            }

            conditions = filter.Child("And")?.Allow("Prefix", "Tag") is { Children.IsEmpty: false } and ? and : filter;
        }

        var prefix = conditions.ChildText("Prefix") ?? "";
        ImmutableArray<KeyValuePair<string, string>> tags =
        [
            .. conditions
                .All("Tag")
                .Where(tag => !tag.Allow("Key", "Value").Children.IsEmpty)
                .Select(tag => KeyValuePair.Create(tag.RequiredText("Key"), tag.ChildText("Value") ?? "")),
        ];
        if (
            tags.Any(tag =>
                tag.Key.Length is 0 or > S3Limits.MaxTagKeyLength || tag.Value.Length > S3Limits.MaxTagValueLength
            )
        )
        {
            throw new S3Exception(
                S3Errors.InvalidTag.WithMessage("The TagKey or TagValue you have provided is invalid")
            );
        }

        return Encoding.UTF8.GetByteCount(prefix) > S3Limits.MaxKeyBytes
                ? throw XmlValues.Invalid("The maximum size of a prefix is 1024.")
            : tags.DistinctBy(tag => tag.Key, StringComparer.Ordinal).Count() < tags.Length
                ? throw XmlValues.Invalid("Duplicate Tag Keys are not allowed.")
            : (prefix, tags);
    }

    private static ReplicationRule WithDestination(ReplicationRule rule, XmlNode destination, XmlNode? criteria)
    {
        destination.Allow(
            "Bucket",
            "Account",
            "StorageClass",
            "AccessControlTranslation",
            "EncryptionConfiguration",
            "ReplicationTime",
            "Metrics"
        );
        var modifications = Switch(
            criteria?.Allow("SseKmsEncryptedObjects", "ReplicaModifications"),
            "ReplicaModifications"
        );
        var kms = Switch(criteria, "SseKmsEncryptedObjects");
        var key = destination.Child("EncryptionConfiguration")?.Allow("ReplicaKmsKeyID").TrimmedText("ReplicaKmsKeyID");
        var account = destination.ChildText("Account");
        var owner = destination.Child("AccessControlTranslation")?.Allow("Owner").RequiredOneOf("Owner", "Destination");
        var hasDeadline = Switch(destination, "ReplicationTime", "Time");
        var hasMetrics = Switch(destination, "Metrics", "EventThreshold");
        XmlNode?[] periods =
        [
            destination.Child("ReplicationTime")?.Required("Time"),
            destination.Child("Metrics")?.Child("EventThreshold"),
        ];
        var problem = FindProblem();
        return problem is not null
            ? throw XmlValues.Invalid(problem)
            : rule with
            {
                ReplicatesKms = kms == true,
                ReplicatesReplicaChanges = modifications == true,
                KmsKeyId = key,
                StorageClass = destination.TrimmedText("StorageClass") is not { Length: > 0 }
                    ? null
                    : destination.OneOf(
                        "StorageClass",
                        "STANDARD",
                        "REDUCED_REDUNDANCY",
                        "STANDARD_IA",
                        "ONEZONE_IA",
                        "INTELLIGENT_TIERING",
                        "GLACIER_IR",
                        "GLACIER",
                        "DEEP_ARCHIVE"
                    ),
            };

        string? FindProblem()
        {
            // S3 requires a key ID, because its keys are regional. Without one, a replica here keeps its source's key ID.
            if (kms == true && key is "")
            {
                return "ReplicaKmsKeyID must not be empty.";
            }

            if (kms is null && key is not null)
            {
                return "SseKmsEncryptedObjects must be specified if EncryptionConfiguration is present.";
            }

            if (owner is not null && account is null)
            {
                return "Account must be specified if the Owner in AccessControlTranslation has a value.";
            }

            if (hasDeadline == true && hasMetrics != true)
            {
                return "Replication destination must contain both ReplicationTime and Metrics or neither.";
            }

            if (periods.Any(period => period is not null && period.Allow("Minutes").Number("Minutes") != 15))
            {
                return "The only valid value of Minutes is 15.";
            }

            return null;
        }
    }
}
