using System.Globalization;
using System.Text;
using System.Text.Json;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Messages;

/// <summary>
/// Serializes events in the S3 notification format: https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-content-structure.html
/// </summary>
/// <param name="region">The store's region.</param>
/// <param name="hostId">Maps a request id to its <c>x-amz-id-2</c> response header.</param>
internal sealed class S3EventRecord(string region, Func<string, string> hostId)
{
    /// <summary>The event sent to test a new notification configuration.</summary>
    public const string TestEvent = "s3:TestEvent";

    private const string EmptyETag = "d41d8cd98f00b204e9800998ecf8427e";

    public void Write(Utf8JsonWriter json, OutboxEvent row, string configurationId)
    {
        if (row.Intent.Name == TestEvent)
        {
            WriteTest(json, row);
            return;
        }

        json.WriteStartObject();
        json.WriteStartArray("Records");
        json.WriteStartObject();
        json.WriteString("eventVersion", VersionOf(row.Intent.Name));
        json.WriteString("eventSource", "aws:s3");
        json.WriteString("awsRegion", region);
        json.WriteString("eventTime", Format(row.Intent.Time));
        json.WriteString("eventName", row.Intent.Name["s3:".Length..]);
        WriteObject(json, "userIdentity", "principalId", row.Intent.Principal);
        WriteObject(json, "requestParameters", "sourceIPAddress", row.Intent.SourceAddress);
        json.WriteStartObject("responseElements");
        json.WriteString("x-amz-request-id", row.Intent.RequestId);
        json.WriteString("x-amz-id-2", hostId(row.Intent.RequestId));
        json.WriteEndObject();
        json.WriteStartObject("s3");
        json.WriteString("s3SchemaVersion", "1.0");
        json.WriteString("configurationId", configurationId);
        json.WriteStartObject("bucket");
        json.WriteString("name", row.Bucket);
        WriteObject(json, "ownerIdentity", "principalId", row.Intent.BucketOwner);
        json.WriteString("arn", "arn:aws:s3:::" + row.Bucket);
        json.WriteEndObject();
        WriteKey(json, row);
        json.WriteEndObject();
        TransitionEventData.Write(json, row.Intent);
        RestoreEventData.Write(json, row.Intent);
        ReplicationEventData.Write(json, row.Intent);
        json.WriteEndObject();
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>
    /// Formats the <c>sequencer</c> field, which consumers use to order the events of one object key. The value has a fixed width, so it
    /// sorts correctly as a string.
    /// </summary>
    public static string Sequencer(OutboxEvent row) => row.Order.ToString("X16", CultureInfo.InvariantCulture);

    /// <summary>Formats a timestamp as in S3 notifications.</summary>
    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the version ID to report, if any. A deletion without one means that the key is gone, so the ID "null" is reported for a removal
    /// that does not have that effect.
    /// </summary>
    internal static string? FindVersionId(OutboxEvent row) =>
        row.VersionId is not ("" or ObjectRecord.NullVersion) || row.Intent.Type == EventTypes.ObjectVersionDeleted
            ? row.VersionId
            : null;

    private static void WriteKey(Utf8JsonWriter json, OutboxEvent row)
    {
        var isMarker = row.Intent.Name.EndsWith(":DeleteMarkerCreated", StringComparison.Ordinal);
        var isCreated = row.Intent.Name.StartsWith("s3:ObjectCreated:", StringComparison.Ordinal);
        var isRemoved =
            !isMarker
            && !isCreated
            && row.Intent.Name.EndsWith(":Delete", StringComparison.Ordinal)
            && !row.Intent.Name.StartsWith("s3:ObjectTagging:", StringComparison.Ordinal)
            && row.Intent.Name != RestoreEventData.Delete;
        json.WriteStartObject("object");
        json.WriteString("key", EncodeKey(row.Key));
        if (
            isCreated
            || row.Intent.Name
                is ReplicationEventData.Failed
                    or TransitionEventData.Name
                    or RestoreEventData.Post
                    or RestoreEventData.Completed
        )
        {
            json.WriteNumber("size", row.Size);
        }

        if (!isRemoved)
        {
            json.WriteString("eTag", isMarker ? EmptyETag : row.ETag);
        }

        if (FindVersionId(row) is { } versionId)
        {
            json.WriteString("versionId", versionId);
        }

        json.WriteString("sequencer", Sequencer(row));
        json.WriteEndObject();
    }

    private void WriteTest(Utf8JsonWriter json, OutboxEvent row)
    {
        json.WriteStartObject();
        json.WriteString("Service", "Amazon S3");
        json.WriteString("Event", TestEvent);
        json.WriteString("Time", Format(row.Intent.Time));
        json.WriteString("Bucket", row.Bucket);
        json.WriteString("RequestId", row.Intent.RequestId);
        json.WriteString("HostId", hostId(row.Intent.RequestId));
        json.WriteEndObject();
    }

    private static void WriteObject(Utf8JsonWriter json, string name, string property, string value)
    {
        json.WriteStartObject(name);
        json.WriteString(property, value);
        json.WriteEndObject();
    }

    private static string VersionOf(string name) =>
        name.StartsWith("s3:ObjectCreated:", StringComparison.Ordinal)
        || name.StartsWith("s3:ObjectRemoved:", StringComparison.Ordinal)
        || name is RestoreEventData.Post or RestoreEventData.Completed
            ? "2.1"
        : name == ReplicationEventData.Failed ? "2.2"
        : "2.3";

    // Uses form URL encoding, except that slashes are not escaped.
    private static string EncodeKey(string key)
    {
        var text = new StringBuilder(key.Length + 16);
        Span<byte> bytes = stackalloc byte[4];
        foreach (var rune in key.EnumerateRunes())
        {
            if (
                rune.IsAscii
                && (
                    char.IsAsciiLetterOrDigit((char)rune.Value)
                    || "-_.*/".Contains((char)rune.Value, StringComparison.Ordinal)
                )
            )
            {
                text.Append((char)rune.Value);
            }
            else if (rune.Value == ' ')
            {
                text.Append('+');
            }
            else
            {
                foreach (var part in bytes[..rune.EncodeToUtf8(bytes)])
                {
                    text.Append('%').Append(part.ToString("X2", CultureInfo.InvariantCulture));
                }
            }
        }

        return text.ToString();
    }
}
