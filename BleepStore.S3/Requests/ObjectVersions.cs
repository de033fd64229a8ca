using System.Security.Cryptography;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Requests;

/// <summary>Version ID validation, response headers and errors.</summary>
internal static class ObjectVersions
{
    public const string Parameter = "versionId";

    private const string IdHeader = "x-amz-version-id";
    private const string MarkerHeader = "x-amz-delete-marker";

    /// <summary>
    /// A key in <see cref="BucketRecord.Configurations"/>. A bucket has this entry if <c>bleepstore import</c> has imported into it.
    /// </summary>
    public const string ImportConfiguration = "import";

    /// <summary>
    /// Returns true for the string <c>"null"</c> or an ID in this server's format. In a bucket that was imported from another server, IDs
    /// in other formats are also well formed, because imported versions keep their original IDs. The check lets the server return different
    /// errors for malformed and unknown IDs, as AWS does.
    /// </summary>
    public static bool IsWellFormed(BucketRecord bucket, string versionId) =>
        versionId == ObjectRecord.NullVersion
        || VersionIds.CouldBeGiven(versionId)
        || (IsImportable(versionId) && bucket.Configurations.ContainsKey(ImportConfiguration));

    /// <summary>Returns whether a request names a version ID that is malformed and that no stored version has.</summary>
    public static async ValueTask<bool> IsInvalidAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        string key,
        string? versionId,
        CancellationToken cancellationToken
    )
    {
        if (versionId is null || IsWellFormed(bucket, versionId))
        {
            return false;
        }

        return await metadata.FindVersionAsync(bucket.BucketId, key, versionId, cancellationToken) is null;
    }

    /// <summary>Returns whether another server's version ID is safe to store and to send in a header.</summary>
    public static bool IsImportable(string versionId) =>
        versionId.Length is > 0 and <= 256 && !versionId.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>Returns the error for an unknown or malformed version ID.</summary>
    public static S3Error NoSuchVersion(
        BucketRecord bucket,
        string key,
        string versionId,
        string parameter = Parameter
    ) =>
        versionId.Length == 0 ? S3Errors.Argument(parameter, versionId, "Version id cannot be the empty string")
        : IsWellFormed(bucket, versionId) ? S3Errors.NoSuchVersion.With("Key", key).With("VersionId", versionId)
        : S3Errors.Argument(parameter, versionId, "Invalid version id specified");

    /// <summary>Returns the response for an object or version that is missing or is a delete marker.</summary>
    /// <param name="request">A request whose <see cref="S3Request.Object"/> is null.</param>
    /// <param name="rejectDeleteMarker">
    /// True to return MethodNotAllowed instead of NoSuchKey when the key's latest version is a delete marker.
    /// </param>
    public static S3Response Missing(S3Request request, bool rejectDeleteMarker = false)
    {
        var versionId = request.Query[Parameter];
        if (request.DeleteMarker is not { } marker)
        {
            return versionId is null
                ? S3Errors.NoSuchKey.With("Key", request.Key)
                : NoSuchVersion(request.Bucket, request.Key, versionId);
        }

        // MinIO treats a deleted key as missing in every request but a change of its lock.
        var changesLock = request.Definition.Name is "PutObjectLegalHold" or "PutObjectRetention";
        if (versionId is null && (!rejectDeleteMarker || (request.Incoming.Dialect.IsMinio && !changesLock)))
        {
            return S3Response
                .FromError(S3Errors.NoSuchKey.With("Key", request.Key))
                .With(MarkerHeader, "true")
                .With(IdHeader, marker.VersionId);
        }

        return S3Response
            .FromError(
                S3Errors.MethodNotAllowed.With("Method", request.Incoming.Method).With("ResourceType", "DeleteMarker")
            )
            .With("Allow", "DELETE")
            .With("Last-Modified", HttpDate.Format(marker.LastModified))
            .With(MarkerHeader, "true")
            .With(IdHeader, marker.VersionId);
    }

    /// <summary>Adds the version ID header unless the bucket is unversioned.</summary>
    public static S3Response WithVersion(this S3Response response, BucketRecord bucket, ObjectRecord version) =>
        bucket.Versioning == VersioningState.Unversioned ? response : response.With(IdHeader, version.VersionId);

    /// <summary>Adds a header with the ID of the version that the request changed, unless the bucket is unversioned.</summary>
    public static S3Response WithChanged(this S3Response response, WriteOutcome outcome) =>
        response.With(IdHeader, outcome.VersionId);

    /// <summary>Adds the new version's ID. As on AWS, the header is omitted for the null version.</summary>
    public static S3Response WithWritten(this S3Response response, WriteOutcome outcome) =>
        outcome.VersionId is null or ObjectRecord.NullVersion ? response : response.With(IdHeader, outcome.VersionId);

    /// <summary>Adds headers for the version or delete marker that was removed or created.</summary>
    public static S3Response WithDeleted(this S3Response response, WriteOutcome outcome) =>
        response.With(IdHeader, outcome.VersionId).With(MarkerHeader, outcome.IsDeleteMarker ? "true" : null);

    /// <summary>Returns the random part (the salt) of a new version ID, or 0 if versioning is not enabled.</summary>
    public static long NewSalt(BucketRecord bucket)
    {
        if (bucket.Versioning != VersioningState.Enabled)
        {
            return 0;
        }

        Span<byte> random = stackalloc byte[sizeof(long)];
        RandomNumberGenerator.Fill(random);
        return BitConverter.ToInt64(random);
    }
}
