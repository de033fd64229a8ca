using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>A version or delete marker in an <c>xl.meta</c> file.</summary>
/// <param name="Layout">Null for a delete marker.</param>
/// <param name="Headers">The ETag, content headers, user metadata, tags and locks, by lowercase name.</param>
/// <param name="Internal">MinIO's own attributes, by lowercase name without <c>x-minio-internal-</c>.</param>
internal sealed record XlVersion(
    string Id,
    long UnixNanoseconds,
    XlLayout? Layout,
    Dictionary<string, string> Headers,
    Dictionary<string, string> Internal
)
{
    private const string InternalPrefix = "x-minio-internal-";

    // Other internal attributes, such as the replication status, can differ between drives that hold the same version.
    private static readonly string[] SignificantPrefixes =
    [
        "server-side-encryption",
        "encrypted",
        "compression",
        "crc",
        "transition-status",
    ];

    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(UnixNanoseconds / 1_000_000);

    /// <summary>Whether the entry only reminds MinIO to repeat a deletion in a tier or a replica. MinIO does not list it.</summary>
    public bool IsDeleted =>
        Internal.ContainsKey("free-version")
        || Internal.GetValueOrDefault("purgestatus")?.Split('=', ';').Any(word => word is "PENDING" or "FAILED")
            == true;

    public static XlVersion Parse(MessagePackMap entry)
    {
        var type = entry.Get<long>("Type");
        var body = type switch
        {
            1 => entry.Get<MessagePackMap>("V2Obj"),
            2 => entry.Get<MessagePackMap>("DelObj"),
            _ => throw new InvalidDataException($"xl.meta has a version of the unsupported type {type}."),
        };
        var id = ReadId(body, "ID");
        var headers = ReadAttributes(body.Find<MessagePackMap>("MetaUsr"));
        headers.Remove("x-amz-replication-status");
        return new XlVersion(
            id == Guid.Empty ? ObjectRecord.NullVersion : id.ToString(),
            body.Get<long>("MTime"),
            type == 1 ? XlLayout.Parse(body, ReadId(body, "DDir")) : null,
            headers,
            ReadAttributes(body.Find<MessagePackMap>("MetaSys"))
        );
    }

    /// <summary>Whether two drives agree. The time alone does not tell, because it stays the same when tags or locks change.</summary>
    public bool Matches(XlVersion other) =>
        UnixNanoseconds == other.UnixNanoseconds
        && (Layout?.Matches(other.Layout) ?? other.Layout is null)
        && HasSameHeaders(other)
        && Internal
            .Keys.Concat(other.Internal.Keys)
            .Where(name => SignificantPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal)))
            .All(name => Internal.GetValueOrDefault(name) == other.Internal.GetValueOrDefault(name));

    public bool HasSameHeaders(XlVersion other) =>
        Headers.Count == other.Headers.Count && Headers.All(other.Headers.Contains);

    private static Guid ReadId(MessagePackMap body, string name) =>
        body.Get<byte[]>(name) is { Length: 16 } bytes
            ? new Guid(bytes, bigEndian: true)
            : throw new InvalidDataException($"The metadata field {name} is not a UUID.");

    private static Dictionary<string, string> ReadAttributes(MessagePackMap? map)
    {
        var attributes = new Dictionary<string, string>(StringComparer.Ordinal);
        if (map is null)
        {
            return attributes;
        }

        // MinIO writes a changed lock under a lowercase name, so that spelling must come last.
        foreach (var (name, value) in map.Fields.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            var start = name.StartsWith(InternalPrefix, StringComparison.OrdinalIgnoreCase) ? InternalPrefix.Length : 0;
            attributes[name[start..].ToLowerInvariant()] =
                value as string ?? Encoding.Latin1.GetString(map.Find<byte[]>(name) ?? []);
        }

        return attributes;
    }
}
