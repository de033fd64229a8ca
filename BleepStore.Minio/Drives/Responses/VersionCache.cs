namespace BleepStore.Minio.Drives.Responses;

/// <summary>Keeps the versions of recent keys, so that not every request reads the metadata on every drive. Thread-safe.</summary>
internal sealed class VersionCache(MinioDrives drives)
{
    // An import lists about 1,000 keys of a bucket before it requests them, and requests most of them once.
    private const int MaxListedKeys = 4096;

    // One file describes all versions and parts of a key, so parsing it for each of them would take quadratic time.
    private const int MinLargeItems = 8;
    private const int MaxLargeKeys = 64;

    private readonly Dictionary<(string Bucket, string Key), List<DriveVersion>> _listed = [];
    private readonly Dictionary<(string Bucket, string Key), List<DriveVersion>> _large = [];
    private readonly Lock _gate = new();

    /// <summary>Keeps what a listing has read until the key's first request.</summary>
    public void AddListed(string bucket, string key, List<DriveVersion> versions)
    {
        if (!IsLarge(versions))
        {
            Add(_listed, MaxListedKeys, (bucket, key), versions);
        }
    }

    public List<DriveVersion> Read(string bucket, string key)
    {
        lock (_gate)
        {
            if (_listed.Remove((bucket, key), out var cached) || _large.TryGetValue((bucket, key), out cached))
            {
                return cached;
            }
        }

        var versions = drives.ReadVersions(bucket, key);
        if (IsLarge(versions))
        {
            Add(_large, MaxLargeKeys, (bucket, key), versions);
        }

        return versions;
    }

    private static bool IsLarge(List<DriveVersion> versions) =>
        versions.Sum(version => version.Metadata.Layout?.Parts.Length ?? 1) >= MinLargeItems;

    private void Add(
        Dictionary<(string, string), List<DriveVersion>> cache,
        int limit,
        (string, string) name,
        List<DriveVersion> versions
    )
    {
        lock (_gate)
        {
            if (cache.Count >= limit)
            {
                cache.Clear();
            }

            cache[name] = versions;
        }
    }
}
