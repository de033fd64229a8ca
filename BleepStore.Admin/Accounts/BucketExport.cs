using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.Admin.Accounts;

/// <summary>Converts a bucket to an entry of <c>server.buckets</c>.</summary>
internal static class BucketExport
{
    // The last four are bookkeeping.
    private static readonly string[] Handled =
    [
        .. DeclaredDocument.All.Select(kind => kind.Stored),
        BucketQuota.Configuration,
        BucketCompression.Configuration,
        ObjectVersions.ImportConfiguration,
        RestoredBlock.Configuration,
        FormerLifecycle.Configuration,
        SetBucketVersioning.MfaDeleteConfiguration,
    ];

    /// <summary>Returns the entry, and adds a message for each setting that it cannot express.</summary>
    public static JsonObject Describe(
        BucketRecord bucket,
        JsonNode? policy,
        BleepStoreOptions options,
        List<string> problems
    )
    {
        problems.AddRange(
            bucket
                .Configurations.Keys.Except(Handled)
                .Concat(bucket.Acl.Grants.SequenceEqual(CannedAcl.Private(bucket.OwnerId).Grants) ? [] : ["ACL"])
                .Concat(bucket.Region == options.Server.Region ? [] : ["region"])
                .Select(name => $"the {name} setting of bucket {bucket.Name}")
        );
        if (
            ReplicationPlan.Of(bucket) is { } rules
            && JsonSerializer.Deserialize(rules.Author, AuthorJson.Default.StoredAuthor) is { } author
            && (author.User is not null || author.AccessKey is not null || author.AccountId != bucket.OwnerId)
        )
        {
            problems.Add(
                $"the author of the replication rules of bucket {bucket.Name}, {author.Arn}; declared rules run as the root account"
            );
        }

        var quota = BucketQuota.Of(bucket);
        var limits = quota.IsUnlimited
            ? null
            : DeclarationExport.Map(("max_bytes", Number(quota.MaxBytes)), ("max_objects", Number(quota.MaxObjects)));
        var tags = BucketTagging.Document.Find(bucket) is { } tagging
            ? DeclarationExport.Map(tagging.Tags.Select(tag => (tag.Key, (JsonNode?)tag.Value)))
            : null;
        return DeclarationExport.Map([
            ("name", bucket.Name),
            (
                "versioning",
                bucket.Versioning switch
                {
                    VersioningState.Enabled => "true",
                    VersioningState.Suspended => "false",
                    _ => null,
                }
            ),
            ("object_lock", bucket.ObjectLockEnabled ? "true" : null),
            ("default_retention", ExportRetention()),
            ("quota", limits),
            ("compression", BucketCompression.Of(bucket)),
            ("tags", tags),
            ("policy", policy),
            .. DeclaredDocument
                .All.Where(kind => kind.Schema is not null)
                .Select(kind => (kind.Setting, ToDocument(kind.FindIn(bucket), kind.Schema!))),
        ]);

        JsonObject? ExportRetention()
        {
            if (bucket.DefaultRetention is not { } retention)
            {
                return null;
            }

            return DeclarationExport.Map(
                ("mode", retention.Mode.ToString().ToLowerInvariant()),
                (retention.Years > 0 ? "years" : "days", Number(retention.Days + retention.Years))
            );
        }
    }

    /// <summary>Describes the states of a bucket that a declaration cannot express.</summary>
    public static async Task<List<string>> ListNotesAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        List<string> notes = [];
        if (bucket.Versioning == VersioningState.Suspended)
        {
            notes.Add(
                $"the suspended versioning of bucket {bucket.Name}; 'versioning: false' leaves a new bucket unversioned"
            );
        }

        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            var name = new ReplicationQueue(bucket.BucketId, destination.Id).Progress;
            if (
                ReplicationProgress.Parse(await metadata.FindPropertyAsync(name, cancellationToken))
                is null
                    or { IsPaused: true }
            )
            {
                notes.Add(
                    $"the pause of the replication from bucket {bucket.Name} to {destination.Arn}; in another store, it starts at once"
                );
            }
        }

        return notes;
    }

    private static string? Number(long? value) => value?.ToString(CultureInfo.InvariantCulture);

    private static JsonNode? ToDocument(string? stored, DocumentSchema schema) =>
        stored is null
            ? null
            : (JsonNode?)schema.ToJson(WithoutTranslations(XmlNode.Parse(Encoding.UTF8.GetBytes(stored))))
                ?? JsonValue.Create(stored);

    // The server derives this element of a notification from a MinIO ARN.
    private static XmlNode WithoutTranslations(XmlNode root) =>
        root with
        {
            Children =
            [
                .. root.Children.Select(rule =>
                    rule with
                    {
                        Children = rule.Children.RemoveAll(child => child.Name == "TranslatedRule"),
                    }
                ),
            ],
        };
}
