using System.Collections.Immutable;
using BleepStore.Configuration.Sections;
using BleepStore.Events.Delivery;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Configuration.Declarations;

/// <summary>A key of a <c>server.buckets</c> entry whose value is a whole document. Reading, planning and exporting declarations derive from it.</summary>
/// <param name="Setting">The key in the configuration file.</param>
/// <param name="Stored">The key in <see cref="BucketRecord.Configurations"/>.</param>
internal sealed record DeclaredDocument(string Setting, string Stored)
{
    /// <summary>All documents, in the order in which they are read and exported.</summary>
    public static readonly ImmutableArray<DeclaredDocument> All =
    [
        new("policy", BucketAccess.PolicyName)
        {
            Read = (text, context) => RuleDocuments.ReadPolicy(text, context.Bucket),
        },
        new("cors", CorsConfiguration.Document.Name)
        {
            Read = (text, _) => RuleDocuments.ReadCors(text),
            Schema = DocumentSchema.Cors,
            HasFilters = true,
        },
        new("lifecycle", LifecycleConfiguration.Document.Name)
        {
            Read = (text, context) => RuleDocuments.ReadLifecycle(text, context.Compatibility),
            Schema = DocumentSchema.Lifecycle,
            HasFilters = true,
        },
        new("encryption", EncryptionConfiguration.Document.Name)
        {
            Read = (text, _) => RuleDocuments.ReadEncryption(text),
            Schema = DocumentSchema.Encryption,
            IsProtection = true,
        },
        new("tags", BucketTagging.Document.Name) { Read = (text, _) => RuleDocuments.ReadBucketTags(text) },
        new("public_access_block", PublicAccessBlock.Document.Name)
        {
            Read = (text, _) => RuleDocuments.ReadPublicAccessBlock(text),
            Schema = DocumentSchema.PublicAccessBlock,
            IsProtection = true,
        },
        new("website", WebsiteConfiguration.Document.Name)
        {
            Read = (text, _) => RuleDocuments.ReadWebsite(text),
            Schema = DocumentSchema.Website,
            HasFilters = true,
        },
        new("notifications", NotificationConfiguration.Document.Name)
        {
            Read = (text, context) => RuleDocuments.ReadNotifications(text, context.Compatibility, context.Queue),
            Schema = DocumentSchema.Notifications,
            HasFilters = true,
        },
        new("replication", ReplicationPlan.Configuration)
        {
            Read = null,
            Schema = DocumentSchema.Replication,
            HasFilters = true,
            IsProtection = true,
        },
    ];

    /// <summary>
    /// Validates a declared document and returns its stored form, or null if it has no effect. The function itself is null for replication, which is
    /// stored as part of a <see cref="ReplicationPlan"/>.
    /// </summary>
    public required Func<string, Context, string?>? Read { get; init; }

    /// <summary>Converts the stored XML for an export. Null if the declared form is not the AWS CLI's version of that XML.</summary>
    public DocumentSchema? Schema { get; init; }

    /// <summary>True if an empty environment variable in the document can widen one of its rules.</summary>
    public bool HasFilters { get; init; }

    /// <summary>True if the setting stays in force after the file has dropped it.</summary>
    public bool IsProtection { get; init; }

    public static DeclaredDocument? Find(string setting) => All.FirstOrDefault(kind => kind.Setting == setting);

    /// <summary>Returns the bucket's document, or null if it has none.</summary>
    public string? FindIn(BucketRecord bucket) =>
        Stored == ReplicationPlan.Configuration
            ? ReplicationPlan.Of(bucket)?.Document
            : bucket.Configurations.GetValueOrDefault(Stored);

    /// <summary>The other settings on which a document's validity depends.</summary>
    internal sealed record Context(string Bucket, Compatibility Compatibility, DeliverySettings Queue);
}
