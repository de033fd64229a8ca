using System.Text;

namespace BleepStore.Storage.Gateways;

/// <summary>The naming scheme for objects at a storage provider.</summary>
/// <remarks>
/// MinIO's listings omit <c>a/b</c> while an object named <c>a</c> exists. With key-based naming both stay readable, but the sweep cannot
/// find an unreferenced version of <c>a/b</c> that a crash has left.
/// </remarks>
internal enum ObjectNaming
{
    /// <summary>Objects are named by blob id.</summary>
    Id,

    /// <summary>
    /// Where possible, a blob is stored under its object's bucket name and key, so that other programs can read it. Versioning must be
    /// enabled at the provider.
    /// </summary>
    Key,
}

/// <summary>Converts S3 keys to object names that are valid at every provider.</summary>
internal static class KeyNames
{
    // Names are limited to 1,024 bytes on S3 and GCS and to 1,024 characters on Azure. Leave space for the configured name prefix.
    private const int MaximumBytes = 900;

    // Azure limits the number of path segments.
    private const int MaximumSegments = 250;

    /// <summary>
    /// Returns the object name. Returns null for an encrypted blob, an upload part, or a key that is not valid at every provider.
    /// </summary>
    public static string? Of(BlobAddress address)
    {
        if (address.IsPart || address.IsEncrypted || address.Bucket.Length == 0 || address.Key.Length == 0)
        {
            return null;
        }

        var name = $"{address.Bucket}/{address.Key}";
        var segments = name.Split('/');
        return
            Encoding.UTF8.GetByteCount(name) <= MaximumBytes
            && segments.Length <= MaximumSegments
            && !segments.Any(segment => segment.Length == 0 || segment[^1] == '.')
            && !name.Any(character =>
                char.IsControl(character) || character is '\\' or (>= '\uE000' and <= '\uF8FF') or '\uFFFE' or '\uFFFF'
            )
            ? name
            : null;
    }
}
