using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Messages;

/// <summary>Serializes bucket, upload and object events in BleepStore's own format, as opposed to the S3 notification format.</summary>
internal static class EventEnvelope
{
    private const string Source = "bleepstore";

    /// <summary>Writes one event. A batch delete is queued as one row per key; pass all of those rows.</summary>
    public static void Write(Utf8JsonWriter json, ImmutableArray<OutboxEvent> rows)
    {
        var row = rows[0];
        json.WriteStartObject();
        json.WriteString("id", EventIds.Of(rows));
        json.WriteString("type", row.Intent.Type);
        json.WriteString("timestamp", S3EventRecord.Format(row.Intent.Time));
        json.WriteString("source", Source);
        json.WriteString("request_id", row.Intent.RequestId);
        WriteData(json, rows);
        json.WriteEndObject();
    }

    /// <summary>Writes one event in CloudEvents 1.0 structured mode.</summary>
    public static void WriteAsCloudEvent(Utf8JsonWriter json, ImmutableArray<OutboxEvent> rows)
    {
        var row = rows[0];
        json.WriteStartObject();
        json.WriteString("specversion", "1.0");
        json.WriteString("id", EventIds.Of(rows));
        json.WriteString("type", row.Intent.Type);
        json.WriteString("source", Source);
        json.WriteString("subject", row.Key.Length == 0 || rows.Length > 1 ? row.Bucket : $"{row.Bucket}/{row.Key}");
        json.WriteString("time", S3EventRecord.Format(row.Intent.Time));
        json.WriteString("datacontenttype", "application/json");
        if (row.Intent.RequestId.Length > 0)
        {
            json.WriteString("requestid", row.Intent.RequestId);
        }

        // These attributes belong to the CloudEvents distributed tracing extension.
        if (row.Intent.TraceParent is { } traceParent)
        {
            json.WriteString("traceparent", traceParent);
        }

        if (row.Intent.TraceState is { } traceState)
        {
            json.WriteString("tracestate", traceState);
        }

        WriteData(json, rows);
        json.WriteEndObject();
    }

    private static void WriteData(Utf8JsonWriter json, ImmutableArray<OutboxEvent> rows)
    {
        var row = rows[0];
        json.WriteStartObject("data");
        json.WriteString("bucket", row.Bucket);
        if (row.Intent.Type == EventTypes.ObjectsDeleted)
        {
            json.WriteStartArray("keys");
            foreach (var each in rows)
            {
                json.WriteStringValue(each.Key);
            }

            json.WriteEndArray();
        }
        else if (row.Key.Length > 0)
        {
            json.WriteString("key", row.Key);
            if (row.Intent.Type is EventTypes.ObjectCreated or EventTypes.MultipartCompleted)
            {
                json.WriteNumber("size", row.Size);
                json.WriteString("etag", row.ETag);
            }

            if (S3EventRecord.FindVersionId(row) is { } versionId)
            {
                json.WriteString("version_id", versionId);
            }
        }

        json.WriteString("sequencer", S3EventRecord.Sequencer(row));
        json.WriteString("principal", row.Intent.Principal);
        json.WriteString("source_address", row.Intent.SourceAddress);
        json.WriteEndObject();
    }
}
