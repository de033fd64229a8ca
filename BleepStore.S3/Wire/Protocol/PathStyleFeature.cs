namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// Marks a request as path-style. Its host is never treated as a bucket name, even if the host is a subdomain of a configured S3 or website
/// domain.
/// </summary>
internal sealed class PathStyleFeature
{
    public static readonly PathStyleFeature Instance = new();
}
