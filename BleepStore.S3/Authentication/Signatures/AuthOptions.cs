using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>Specifies which requests can use legacy Signature Version 2.</summary>
internal enum SignatureV2Mode
{
    /// <summary>Presigned URLs of objects only. Common clients still use Version 2 when they presign a URL for a custom endpoint.</summary>
    Presigned = 0,

    /// <summary>Presigned URLs and requests with an <c>Authorization: AWS …</c> header.</summary>
    All = 1,

    /// <summary>Signature Version 2 is disabled.</summary>
    Off = 2,
}

/// <summary>Signature verification settings.</summary>
/// <param name="SignatureV2">Which requests can use Signature Version 2.</param>
/// <param name="AllowDefaultCredentials">Whether remote clients can use the well-known default secret.</param>
internal sealed record AuthOptions(
    SignatureV2Mode SignatureV2 = SignatureV2Mode.Presigned,
    bool AllowDefaultCredentials = false
)
{
    /// <summary>Decides which regions a credential scope may name.</summary>
    public StoreRegion Region { get; init; } = new("us-east-1");

    /// <summary>True to also accept signatures from MinIO's Go client, which does not sort the values of a repeated query parameter before signing.</summary>
    public bool AcceptsUnsortedValues { get; init; }
}
