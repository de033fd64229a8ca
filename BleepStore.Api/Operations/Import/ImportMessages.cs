using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Operations.Import;

/// <summary>Describes the version that an import request adds, updates or removes.</summary>
/// <param name="Version">The version at the source. In its ACL, an empty account ID stands for the bucket owner.</param>
/// <param name="Replaces">The Order value (sort key) of the stored version to replace, if any.</param>
/// <param name="IsCurrent">Whether the version is expected to become the key's current object.</param>
/// <param name="UsesDefaultEncryption">Whether the bucket's default encryption applies if the version is unencrypted at the source.</param>
/// <param name="HasSourceParts">Whether the upload has the same part boundaries as the source object. If so, the two ETags must match.</param>
internal sealed record VersionRequest(
    ObjectRecord Version,
    long? Replaces = null,
    bool IsCurrent = false,
    bool UsesDefaultEncryption = false,
    string? UploadId = null,
    int PartNumber = 0,
    bool HasSourceParts = false);

/// <summary>The result of a successful <see cref="VersionRequest"/>.</summary>
/// <param name="Losses">One sentence for each property that was not preserved.</param>
internal sealed record VersionResponse(string[] Losses, string? UploadId);

/// <summary>Selects a page of the target bucket's versions.</summary>
internal sealed record ListRequest(string Prefix, string? KeyMarker, string? VersionIdMarker, int Limit);

/// <summary>A page of the target bucket's versions, by key and then newest first.</summary>
internal sealed record ListResponse(StoredVersion[] Versions, bool IsTruncated);

/// <summary>A version in the target bucket.</summary>
/// <param name="Mark">The <see cref="ImportMark"/>, or null if the version was written locally.</param>
internal sealed record StoredVersion(string Key, string VersionId, bool IsDeleteMarker, long Size, string ETag, DateTimeOffset LastModified, long Order, string? Mark);

/// <summary>Creates the target bucket if needed, and applies the source's settings.</summary>
/// <param name="Source">Identifies the source server and bucket.</param>
/// <param name="Settings">Documents by setting name. A null document means that the source does not have the setting.</param>
/// <param name="IsRestricted">
/// True if the import could not read one of the source's settings, and that setting may restrict public access.
/// </param>
/// <param name="Scope">Identifies the source server, bucket and prefix that the checkpoint describes.</param>
/// <param name="Checkpoint">The checkpoint to save, if any.</param>
/// <param name="IsTargetNamed">Whether the operator chose the target bucket explicitly.</param>
internal sealed record SettingsRequest(
    string Source, Dictionary<string, string?> Settings, bool IsRestricted, bool IsDryRun, string Scope, ImportCheckpoint? Checkpoint, bool IsTargetNamed);

/// <summary>The result of a <see cref="SettingsRequest"/>.</summary>
/// <param name="Exists">Whether the target bucket exists. It can be missing only in a dry run.</param>
/// <param name="IsRestricted">True if public grants must be dropped. This happens when a source setting that restricts public access could
/// not be imported.</param>
/// <param name="HasLocalEncryption">Whether the bucket's default encryption was set locally, not by an import.</param>
/// <param name="KmsKeys">The IDs of the server's KMS keys.</param>
/// <param name="IsMinioMode">Whether the server runs in the MinIO compatibility mode.</param>
internal sealed record SettingsResponse(
    bool Exists, SettingResult[] Results, bool IsRestricted, bool HasLocalEncryption, string[] KmsKeys, ImportCheckpoint? Checkpoint, bool IsMinioMode);

/// <summary>A setting that differs between the source and the target.</summary>
/// <param name="IsLost">True if the setting could not be imported; false if it differs because of a deliberate local change.</param>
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
/// Identifies the source server and bucket from which settings are imported. Null if the target bucket already contained data before its
/// first import.
/// </param>
/// <param name="Settings">Digests of the settings that imports wrote, by name.</param>
internal sealed record BucketImportState(string? Source, Dictionary<string, string> Settings, ImportCheckpoint[] Checkpoints)
{
    /// <summary>Serializes the state of a bucket that contains imported versions but has no settings source and no checkpoint.</summary>
    public static string FormatEmpty() => JsonSerializer.Serialize(new BucketImportState(Source: null, new(StringComparer.Ordinal), []), ImportJson.Default.BucketImportState);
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
