using System.Collections.Concurrent;
using System.Collections.Specialized;
using System.Globalization;
using System.Xml.Linq;
using BleepStore.Metadata.Records;

namespace BleepStore.Minio.Drives.Responses;

/// <summary>Answers ListObjectsV2 and ListObjectVersions. A page ends between two keys, and includes unreadable versions.</summary>
internal sealed class ListingResponses(MinioDrives drives, VersionCache cache)
{
    // Each key costs several seeks on every drive, and a page must not take long enough to look like a stalled request.
    private const int MaxEntries = 100;

    // The next page continues the walk. Starting again would read and sort a large directory for every page.
    private readonly ConcurrentDictionary<(string Bucket, string Prefix), Cursor> _cursors = new();

    public HttpResponseMessage List(string bucket, NameValueCollection query)
    {
        var prefix = query["prefix"] ?? "";
        var after = query["key-marker"] ?? query["start-after"] ?? "";
        var isVersioned = query["versions"] is not null;
        var limit = Math.Clamp(int.Parse(query["max-keys"] ?? "1000", CultureInfo.InvariantCulture), 1, MaxEntries);
        if (!_cursors.TryRemove((bucket, prefix), out var cursor) || cursor.After != after)
        {
            var keys = drives.List(bucket, prefix).SkipWhile(entry => KeyOrder.Compare(entry.Key, after) <= 0);
            cursor = new Cursor(after, keys.GetEnumerator());
        }

        var entries = new List<XElement>();
        while (entries.Count < limit && cursor.Keys.MoveNext())
        {
            var (key, versions) = cursor.Keys.Current;
            cache.AddListed(bucket, key, versions);
            var listed = isVersioned ? versions : ObjectResponses.WithoutVersioning(versions);
            entries.AddRange(listed.Select((version, index) => Describe(key, version, index == 0, isVersioned)));
        }

        var isTruncated = entries.Count >= limit;
        if (isTruncated)
        {
            _cursors[(bucket, prefix)] = cursor with { After = cursor.Keys.Current.Key };
        }

        return DriveResponse.Xml(
            new XElement(
                isVersioned ? "ListVersionsResult" : "ListBucketResult",
                new XElement("EncodingType", "url"),
                new XElement("IsTruncated", isTruncated),
                entries
            )
        );
    }

    private XElement Describe(string key, DriveVersion version, bool isLatest, bool isVersioned)
    {
        var kind = version.IsDeleteMarker ? "DeleteMarker" : "Version";
        var data = version.IsDeleteMarker ? null : TryOpen(version);
        return new XElement(
            isVersioned ? kind : "Contents",
            new XElement("Key", Uri.EscapeDataString(key)),
            new XElement("VersionId", version.Metadata.Id),
            new XElement("IsLatest", isLatest),
            new XElement("LastModified", version.Metadata.Time),
            new XElement("ETag", data?.ETag),
            new XElement("Size", data?.Size ?? 0)
        );
    }

    private DriveObject? TryOpen(DriveVersion version)
    {
        try
        {
            return new DriveObject(version, drives.Key);
        }
        catch (InvalidDataException)
        {
            // The import gets the reason when it requests the version.
            return null;
        }
    }

    private sealed record Cursor(string After, IEnumerator<(string Key, List<DriveVersion> Versions)> Keys);
}
