using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Copies;

namespace BleepStore.S3.Operations.Replicas;

// Sites upgrade separately, so these records are a stable format. A receiver ignores unknown properties. A property that it must not
// ignore needs a new ReplicaProtocol.Version.

/// <summary>The parameters of a request. Each action reads only those that it needs.</summary>
internal sealed record ReplicaMessage
{
    /// <summary>The source bucket, as <see cref="ReplicaOrigin"/> identifies it.</summary>
    public string? Origin { get; init; }

    public ReplicaVersion? Version { get; init; }

    /// <summary>The only attributes that an update applies. Null for the whole state.</summary>
    public VersionAttributes? Changes { get; init; }

    /// <summary>The version to remove or to hash, or the one after which a listing continues.</summary>
    public string? VersionId { get; init; }

    /// <summary>The order of the version to remove. It tells one null version from another.</summary>
    public long Order { get; init; }

    /// <summary>True if the destination reported <see cref="Order"/> as <see cref="ReplicaReply.NullOrder"/>.</summary>
    public bool IsReceipt { get; init; }

    /// <summary>True if the removal brought no object back at the source.</summary>
    public bool StaysDeleted { get; init; }

    /// <summary>The IDs of the versions that a promotion may hide, in addition to the sender's own replicas.</summary>
    public string[]? Supersedes { get; init; }

    /// <summary>The sender's time when it found the version of a promotion to be the latest.</summary>
    public DateTimeOffset? LatestAt { get; init; }

    /// <summary>The key after which a listing continues.</summary>
    public string? KeyMarker { get; init; }

    /// <summary>The MD5 of the data in this request, in hex. Data must have this digest, a checksum or both.</summary>
    public string? Md5 { get; init; }

    public string? UploadId { get; init; }

    public int PartNumber { get; init; }

    public ReplicaChecksum? PartChecksum { get; init; }

    /// <summary>The number of parts that the upload must have.</summary>
    public int PartCount { get; init; }

    /// <summary>The start of the range to hash.</summary>
    public long Offset { get; init; }

    /// <summary>The length of the range to hash.</summary>
    public long Length { get; init; }
}

/// <summary>The response to a successful request.</summary>
internal sealed record ReplicaReply
{
    /// <summary>The protocol versions that the server accepts.</summary>
    public int[]? Versions { get; init; }

    /// <summary>The server's <see cref="ServerRecord.FeatureLevel"/>, next to <see cref="Versions"/>. Zero from release 0.9.0 and earlier.</summary>
    public int FeatureLevel { get; init; }

    public bool HasObjectLock { get; init; }

    /// <summary>True if a Deny could depend on whether a request signs its payload, so that the sender must sign object data too.</summary>
    public bool TestsPayloadHash { get; init; }

    /// <summary>True if <see cref="ReplicaProtocol.OriginParameter"/> identifies the bucket that responds.</summary>
    public bool IsSource { get; init; }

    /// <summary>The bucket's <see cref="ReplicationDestination.Origin"/>.</summary>
    public string? Origin { get; init; }

    /// <summary>Whether the version decides what a GET returns. Null if the reply is not about a stored version.</summary>
    public bool? IsCurrent { get; init; }

    /// <summary>True if there was no version to update.</summary>
    public bool IsMissing { get; init; }

    /// <summary>True if the version was already stored, so its tags, ACL and lock were not written.</summary>
    public bool WasPresent { get; init; }

    /// <summary>The order by which a removal must name a null version that was already stored.</summary>
    public long? NullOrder { get; init; }

    /// <summary>True if that null version did not arrive by replication, so its removal needs <see cref="ReplicaMessage.IsReceipt"/>.</summary>
    public bool IsSeeded { get; init; }

    /// <summary>True if Object Lock prevented the removal.</summary>
    public bool IsLocked { get; init; }

    /// <summary>Whether the key has a current object after a removal that is not the sender's replica.</summary>
    public bool ServesOther { get; init; }

    /// <summary>What the destination did not keep, if anything.</summary>
    public string? Note { get; init; }

    public string? UploadId { get; init; }

    /// <summary>The parts that a started upload already has.</summary>
    public ReplicaPart[]? Parts { get; init; }

    public ReplicaVersion[]? Listing { get; init; }

    public bool IsTruncated { get; init; }

    /// <summary>The SHA-256 of a range, in hex.</summary>
    public string? Sha256 { get; init; }
}

/// <summary>A checksum, with the numeric values of <see cref="ChecksumRecord"/>.</summary>
internal sealed record ReplicaChecksum(int Algorithm, int Type, byte[] Value)
{
    public static ReplicaChecksum? Of(ChecksumRecord? checksum) =>
        checksum is null ? null : new(checksum.Algorithm, checksum.Type, checksum.Value.ToArray());

    public ChecksumRecord ToRecord() => new(Algorithm, Type, Value);
}

/// <summary>A part that an earlier attempt has delivered.</summary>
/// <param name="Md5">The MD5 in hex, unless the part is encrypted with SSE-KMS.</param>
internal sealed record ReplicaPart(int Number, long Size, string? Md5);

/// <summary>A tag or an item of user metadata.</summary>
internal sealed record ReplicaPair(string Name, string Value);

/// <summary>A version or delete marker, without anything that is specific to one store.</summary>
internal sealed record ReplicaVersion(string Key, string VersionId, long Order, DateTimeOffset LastModified)
{
    public bool IsDeleteMarker { get; init; }

    /// <summary>In a listing, true if the caller may see only what ListObjectVersions shows.</summary>
    public bool IsWithheld { get; init; }

    /// <summary>In a listing, true if neither replication nor a lifecycle rule added the version.</summary>
    public bool IsForeign { get; init; }

    public long Size { get; init; }

    [JsonPropertyName("etag")]
    public string? ETag { get; init; }

    public ReplicaChecksum? Checksum { get; init; }

    public string? ContentType { get; init; }

    public string? ContentEncoding { get; init; }

    public string? ContentLanguage { get; init; }

    public string? ContentDisposition { get; init; }

    public string? CacheControl { get; init; }

    public string? Expires { get; init; }

    public string? WebsiteRedirect { get; init; }

    public string? StorageClass { get; init; }

    public ReplicaPair[]? Metadata { get; init; }

    public ReplicaPair[]? Tags { get; init; }

    /// <summary>The ACL in the form of <see cref="ImportedAcl.Format"/>.</summary>
    public string? Acl { get; init; }

    public RetentionMode RetentionMode { get; init; }

    public DateTimeOffset RetainUntil { get; init; }

    public LegalHold LegalHold { get; init; }

    public EncryptionMode? Encryption { get; init; }

    public string? KmsKeyId { get; init; }

    public string? KmsContext { get; init; }

    public bool BucketKeyEnabled { get; init; }

    /// <summary>Describes a version of a bucket.</summary>
    /// <param name="ignoresPublicAcls">The effective value of <c>server.public_acls</c> at the source.</param>
    public static ReplicaVersion Of(BucketRecord bucket, ObjectRecord version, bool ignoresPublicAcls = false) =>
        new(version.Key, version.VersionId, version.Order, version.LastModified)
        {
            IsDeleteMarker = version.IsDeleteMarker,
            Size = version.Size,
            ETag = version.ETag,
            Checksum = ReplicaChecksum.Of(version.Checksum),
            ContentType = version.Headers.ContentType,
            ContentEncoding = version.Headers.ContentEncoding,
            ContentLanguage = version.Headers.ContentLanguage,
            ContentDisposition = version.Headers.ContentDisposition,
            CacheControl = version.Headers.CacheControl,
            Expires = version.Headers.Expires,
            WebsiteRedirect = version.WebsiteRedirect,
            StorageClass = version.StorageClass,
            Metadata = [.. version.UserMetadata.Select(pair => new ReplicaPair(pair.Key, pair.Value))],
            Tags = [.. version.Tags.Select(pair => new ReplicaPair(pair.Key, pair.Value))],

            // An ACL that has no effect at the source must not take effect at the destination.
            Acl = version.IsDeleteMarker
                ? null
                : ImportedAcl.Format(
                    new AccessScope(bucket, ignoresPublicAcls).GetEffectiveAcl(version.Acl),
                    bucket.OwnerId
                ),
            RetentionMode = version.Lock.Mode,
            RetainUntil = version.Lock.RetainUntil,
            LegalHold = version.Lock.LegalHold,
            Encryption = version.Encryption?.Mode,
            KmsKeyId = version.Encryption is { Mode: EncryptionMode.SseKms } kms ? kms.KeyId : null,
            KmsContext = version.Encryption?.Context,
            BucketKeyEnabled = version.Encryption?.BucketKeyEnabled ?? false,
        };

    /// <summary>Returns a record without data. In its ACL, an empty account ID stands for the bucket owner.</summary>
    public ObjectRecord ToRecord() =>
        new()
        {
            Key = Key,
            VersionId = VersionId,
            IsNull = VersionId == ObjectRecord.NullVersion,
            Order = Order,
            LastModified = LastModified,
            IsDeleteMarker = IsDeleteMarker,
            Size = Size,
            ETag = ETag ?? "",
            Checksum = Checksum?.ToRecord(),
            Headers = new ContentHeaders(
                ContentType,
                ContentEncoding,
                ContentLanguage,
                ContentDisposition,
                CacheControl,
                Expires
            ),
            WebsiteRedirect = WebsiteRedirect,
            StorageClass = StorageClass ?? "STANDARD",
            UserMetadata = [.. (Metadata ?? []).Select(ToPair)],
            Tags = [.. (Tags ?? []).Select(ToPair)],
            Acl = ImportedAcl.Parse(Acl, ownerId: ""),
            Lock = new ObjectLock(RetentionMode, RetainUntil, LegalHold),
            Encryption = Encryption is { } mode
                ? new EncryptionRecord(mode, default)
                {
                    KeyId = KmsKeyId ?? "",
                    Context = KmsContext,
                    BucketKeyEnabled = BucketKeyEnabled,
                }
                : null,
        };

    private static KeyValuePair<string, string> ToPair(ReplicaPair? pair) =>
        pair is null
            ? throw ImportProtocol.Invalid("The replication request is malformed.")
            : KeyValuePair.Create(pair.Name, pair.Value);
}

/// <summary>Source-generated JSON metadata for the replication protocol.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    RespectNullableAnnotations = true
)]
[JsonSerializable(typeof(ReplicaMessage))]
[JsonSerializable(typeof(ReplicaReply))]
internal sealed partial class ReplicaJson : JsonSerializerContext;
