using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Operations.Import;

/// <summary>Describes the version that an import request adds, updates or removes.</summary>
/// <param name="Version">The version at the source. In its ACL, an empty account ID stands for the bucket owner.</param>
/// <param name="Replaces">The <see cref="ObjectRecord.Order"/> of the stored version to replace, if any.</param>
/// <param name="IsCurrent">Whether the version is expected to become the current version of its object.</param>
/// <param name="UsesDefaultEncryption">Whether the bucket's default encryption applies if the version is unencrypted at the source.</param>
/// <param name="HasSourceParts">Whether the upload has the same part boundaries as the source object. If so, the two ETags must match.</param>
internal sealed record VersionRequest(
    ObjectRecord Version,
    long? Replaces = null,
    bool IsCurrent = false,
    bool UsesDefaultEncryption = false,
    string? UploadId = null,
    int PartNumber = 0,
    bool HasSourceParts = false
)
{
    /// <summary>Whether the replaced version has other content, which versioning must keep. Only the server decides this.</summary>
    [JsonIgnore]
    public bool KeepsReplaced { get; init; }
}

/// <summary>The result of a successful <see cref="VersionRequest"/>.</summary>
/// <param name="Losses">One message for each property of the version that could not be imported.</param>
/// <param name="IsUnverified">True if the version was stored, but neither its ETag nor a checksum could be compared with its data.</param>
internal sealed record VersionResponse(string[] Losses, string? UploadId, bool IsUnverified = false)
{
    /// <summary>The answer to <see cref="ImportProtocol.Describe"/>.</summary>
    public string? KmsContext { get; init; }

    /// <summary>The answer to <see cref="ImportProtocol.Describe"/> for a missing version: whether a lifecycle rule removed it.</summary>
    public bool HasExpired { get; init; }

    /// <summary>The answer to <see cref="ImportProtocol.Reveal"/>: whether the version was hidden, and is now current.</summary>
    public bool IsRevealed { get; init; }
}

/// <summary>Selects a page of the target bucket's versions.</summary>
internal sealed record ListRequest(string Prefix, string? KeyMarker, string? VersionIdMarker, int Limit);

/// <summary>A page of the target bucket's versions, sorted by object key. The versions of one object are sorted newest first.</summary>
internal sealed record ListResponse(StoredVersion[] Versions, bool IsTruncated);

/// <summary>A version in the target bucket.</summary>
/// <param name="Mark">The <see cref="ImportMark"/>, or null if the version was not imported.</param>
internal sealed record StoredVersion(
    string Key,
    string VersionId,
    bool IsDeleteMarker,
    long Size,
    string ETag,
    DateTimeOffset LastModified,
    long Order,
    string? Mark,
    bool IsReplica = false
)
{
    /// <summary>The ACL in the form of <see cref="ImportedAcl.Format"/>.</summary>
    public string? Acl { get; init; }

    /// <summary>Whether it is a delete marker that a lifecycle rule of the target added.</summary>
    public bool IsExpiryMarker { get; init; }

    /// <summary>Returns a record with what the listing shows.</summary>
    public ObjectRecord ToRecord() =>
        new()
        {
            Key = Key,
            VersionId = VersionId,
            IsDeleteMarker = IsDeleteMarker,
            Size = Size,
            ETag = ETag,
            LastModified = LastModified,
            Acl = ImportedAcl.Private,
        };
}

/// <summary>Asks the server to create the target bucket if needed, and to apply the source bucket's settings to it.</summary>
/// <param name="Source">Identifies the source server and bucket.</param>
/// <param name="Settings">
/// The source bucket's configuration documents, keyed by setting name. A null value means that the source bucket does not have the setting.
/// </param>
/// <param name="IsRestricted">
/// True if the import could not read a source setting that might restrict public access: the public access block, the ownership controls or
/// the bucket policy.
/// </param>
/// <param name="Scope">Identifies the source server, bucket and prefix being imported. The server keeps one checkpoint per scope.</param>
/// <param name="Checkpoint">The summary of imported versions to save for the next import run, if any.</param>
/// <param name="IsTargetNamed">Whether the operator chose the target bucket explicitly.</param>
internal sealed record SettingsRequest(
    string Source,
    Dictionary<string, string?> Settings,
    bool IsRestricted,
    bool IsDryRun,
    string Scope,
    ImportCheckpoint? Checkpoint,
    bool IsTargetNamed
)
{
    /// <summary>The unique IDs of the policy's users and roles by ARN, if the source reveals them.</summary>
    public Dictionary<string, string>? PrincipalIds { get; init; }

    /// <summary>The account IDs to look up for <see cref="SettingsResponse.UnknownAccounts"/>.</summary>
    public string[]? Accounts { get; init; }

    /// <summary>Whether the operator has accepted that the target protects the data less than the source.</summary>
    public bool AcceptsDifferences { get; init; }
}

/// <summary>The result of a <see cref="SettingsRequest"/>.</summary>
/// <param name="Exists">Whether the target bucket exists. It can be missing only in a dry run.</param>
/// <param name="IsRestricted">
/// True if a source setting that restricts public access could not be imported. The import must then drop public ACL grants.
/// </param>
/// <param name="HasLocalEncryption">
/// Whether the bucket's default encryption was set by a user of this server rather than by an import.
/// </param>
/// <param name="KmsKeys">The IDs of the server's KMS keys.</param>
/// <param name="IsMinioMode">Whether the server runs in the MinIO compatibility mode.</param>
internal sealed record SettingsResponse(
    bool Exists,
    SettingResult[] Results,
    bool IsRestricted,
    bool HasLocalEncryption,
    string[] KmsKeys,
    ImportCheckpoint? Checkpoint,
    bool IsMinioMode
)
{
    /// <summary>The storage classes that a lifecycle transition can name.</summary>
    public string[]? TierClasses { get; init; }

    /// <summary>The storage class that selects each tier, by the tier's uppercase name.</summary>
    public Dictionary<string, string>? ClassesByTier { get; init; }

    /// <summary>In a dry run, how much more object data fits. Null if the storage is unbounded.</summary>
    public long? AvailableBytes { get; init; }

    /// <summary>The bucket as the request leaves it, or would in a real run. Null from a source of a release before 0.9.</summary>
    public DescribedBucket? Access { get; init; }

    public string[]? UnknownAccounts { get; init; }

    /// <summary>Whether the bucket has a default retention, once the source's settings are applied.</summary>
    public bool HasDefaultRetention { get; init; }

    /// <summary>The length of a day in the server's lifecycle rules. Null from a release that does not record what they remove.</summary>
    public TimeSpan? LifecycleDay { get; init; }

    /// <summary>In a dry run, a sentence for each Deny of the sent policy that cannot apply. Null from release 0.9 and earlier.</summary>
    public string[]? LostDenials { get; init; }
}

/// <summary>A setting that differs between the source and the target.</summary>
/// <param name="IsLost">
/// True if the setting could not be imported. False if it differs because a user changed it on the target bucket.
/// </param>
internal sealed record SettingResult(string Name, bool IsLost, string Reason);

/// <summary>
/// Summarizes the versions that have been imported, as of the end of an import run. The next run uses this summary to recognize versions
/// that were deleted from the target bucket in the meantime.
/// </summary>
/// <param name="Scope">Identifies the source server, bucket and prefix.</param>
/// <param name="Through">The newest modification time that the run saw at the source.</param>
/// <param name="Count">The number of versions in the summary, including those that earlier runs imported.</param>
/// <param name="Sum">The sum of those versions' hashes, ignoring overflow.</param>
/// <param name="Failed">Digests of the versions that the run did not copy.</param>
internal sealed record ImportCheckpoint(string Scope, DateTimeOffset Through, long Count, int Sum, string[] Failed);

/// <summary>The import history of a bucket, stored as one of the bucket's configuration documents.</summary>
/// <param name="Source">
/// Identifies the source server and bucket whose settings the target bucket follows. Null if the target bucket already contained data
/// before its first import.
/// </param>
/// <param name="Settings">A digest of each setting value that an import wrote, keyed by setting name.</param>
internal sealed record BucketImportState(
    string? Source,
    Dictionary<string, string> Settings,
    ImportCheckpoint[] Checkpoints
)
{
    /// <summary>The entry of <see cref="Settings"/> with the digest of the source's public access block, even if it was not written.</summary>
    public const string SourceBlock = "source-block";

    /// <summary>The entry of <see cref="Settings"/> that marks a bucket whose quota falls back to the server's default.</summary>
    public const string DefaultQuota = "default-quota";

    /// <summary>
    /// The JSON that marks a bucket whose replicas have another server's version IDs. Any account can cause this mark, so it must not pass for
    /// an import that the operator has confirmed.
    /// </summary>
    public static string OfReplicas =>
        JsonSerializer.Serialize(
            new BucketImportState(Source: "", new(StringComparer.Ordinal), []),
            ImportJson.Default.BucketImportState
        );

    /// <summary>Returns whether a stored history has only marks that no import wrote.</summary>
    public static bool IsUnconfirmed(string history) => RestoredBlock.WithoutMark(history) == OfReplicas;

    /// <summary>Returns whether a setting of the bucket has a value that an import wrote.</summary>
    public bool HasWritten(string name, BucketRecord bucket) =>
        ImportedSetting.Get(name).Read(bucket) is { } value
        && Settings.GetValueOrDefault(name) == ImportMark.Digest(value);

    /// <summary>
    /// Returns the JSON for an empty import history. Storing it marks a bucket as an import target, so that requests can use version IDs
    /// from another server.
    /// </summary>
    public static string FormatEmpty() =>
        JsonSerializer.Serialize(
            new BucketImportState(Source: null, new(StringComparer.Ordinal), []),
            ImportJson.Default.BucketImportState
        );
}

/// <summary>Source-generated JSON metadata for the import protocol.</summary>
[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(VersionRequest))]
[JsonSerializable(typeof(VersionResponse))]
[JsonSerializable(typeof(ListRequest))]
[JsonSerializable(typeof(ListResponse))]
[JsonSerializable(typeof(SettingsRequest))]
[JsonSerializable(typeof(SettingsResponse))]
[JsonSerializable(typeof(BucketImportState))]
internal sealed partial class ImportJson : JsonSerializerContext;
