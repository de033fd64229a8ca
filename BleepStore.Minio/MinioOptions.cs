using BleepStore.S3;

namespace BleepStore.Minio;

/// <summary>The server settings that the MinIO adapter needs in addition to the S3 settings.</summary>
/// <param name="RootAccessKey">The root access key, which MinIO's clients know as the root user's name.</param>
/// <param name="IsRegionConfigured">False if the server uses the default region.</param>
/// <param name="HasWellKnownSecret">
/// True if a configured secret is a well-known default. If all origins were allowed, any web page could use that secret to send requests
/// from a visitor's browser.
/// </param>
internal sealed record MinioOptions(
    S3Settings S3,
    string StoreId,
    string RootAccessKey,
    bool IsRegionConfigured,
    bool HasWellKnownSecret
)
{
    /// <summary>True if public ACLs have no effect, as on MinIO.</summary>
    public bool IgnoresPublicAcls { get; init; }

    /// <summary>True if the operator has listed the default origins. An empty list allows none.</summary>
    public bool HasOriginList { get; init; }
}
