namespace BleepStore.S3.Wire.Protocol;

/// <summary>Selects the protocol rules in the places where MinIO and AWS differ. The default value follows AWS.</summary>
/// <param name="IsMinio">True to accept the requests that MinIO accepts, and to interpret them as MinIO does.</param>
/// <param name="IgnoresPublicAcls">True if ACL grants to AllUsers and AuthenticatedUsers have no effect and cannot be set.</param>
internal readonly record struct S3Dialect(bool IsMinio, bool IgnoresPublicAcls)
{
    /// <summary>Marks MinIO's replication requests, in which a write can name its version ID.</summary>
    public const string MinioReplicationHeader = "x-minio-source-replication-request";

    /// <summary>The default and maximum page size for parts and uploads. MinIO's applications expect all parts of an upload in one page.</summary>
    public int MaxMultipartPage => IsMinio ? S3Limits.MaxPartNumber : S3Limits.MaxListKeys;

    /// <summary>Whether responses have the elements that MinIO omits. MinIO's Java SDK fails on an element that it does not know.</summary>
    public bool WritesOptionalElements => !IsMinio;
}
