namespace BleepStore.S3.Wire.Protocol;

/// <summary>Selects the protocol rules in the places where MinIO and AWS differ. The default value follows AWS.</summary>
/// <param name="IsMinio">True to accept the requests that MinIO accepts, and to interpret them as MinIO does.</param>
/// <param name="IgnoresPublicAcls">True if ACL grants to AllUsers and AuthenticatedUsers have no effect and cannot be set.</param>
internal readonly record struct S3Dialect(bool IsMinio, bool IgnoresPublicAcls)
{
    /// <summary>Marks MinIO's replication requests, in which a write can name its version ID.</summary>
    public const string MinioReplicationHeader = "x-minio-source-replication-request";
}
