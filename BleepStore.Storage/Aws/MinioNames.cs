using System.Text;

namespace BleepStore.Storage.Aws;

/// <summary>
/// Recognizes the keys that MinIO can store. MinIO maps each path segment to a directory. It reports an invalid key only when the
/// upload completes, and sometimes does not report it at all, so keys must be checked in advance.
/// </summary>
internal static class MinioNames
{
    private const int MaxSegmentBytes = 255;

    // MinIO's internal encoding of a trailing slash. Such objects are not versioned.
    private const string DirectorySuffix = "__XLDIR__";

    public static bool IsValid(string key) => key.Split('/').All(segment =>
        Encoding.UTF8.GetByteCount(segment) <= MaxSegmentBytes
        && segment.Trim() is not ("." or "..")
        && !IsMetadataFile(segment)
        && !segment.EndsWith(DirectorySuffix, StringComparison.Ordinal));

    private static bool IsMetadataFile(string segment) => segment is "xl.meta" or "xl.meta.bkp" or "xl.json";
}
