using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Messages;

/// <summary>Converts rows of the outbox (the queue of undelivered events) to broker messages.</summary>
internal sealed class EventFormatter(S3EventRecord records)
{
    // Messages are not embedded in HTML, so use relaxed escaping to keep names readable.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>
    /// True to format native events (BleepStore's own event types) as CloudEvents 1.0. S3 notifications always use the AWS format.
    /// </summary>
    public bool UsesCloudEvents { get; init; }

    /// <summary>
    /// A callback that writes S3 notifications in an alternate format, such as MinIO's. The callback is used when the event's
    /// <see cref="EventRoute.ConfigurationId"/> is an empty string. If this callback is null, those notifications use the AWS format.
    /// </summary>
    public Action<Utf8JsonWriter, OutboxEvent>? WriteAlternate { get; init; }

    /// <summary>
    /// Formats one event as a message. An event normally has one row. A batch delete in BleepStore's own event format has one row per key;
    /// pass all of those rows.
    /// </summary>
    public EventMessage Format(ImmutableArray<OutboxEvent> rows)
    {
        var row = rows[0];
        var route = EventRoute.Parse(row.Target);
        var buffer = new ArrayBufferWriter<byte>(1024);
        using (var json = new Utf8JsonWriter(buffer, Options))
        {
            if (route.ConfigurationId == "" && WriteAlternate is { } write)
            {
                write(json, row);
            }
            else if (route.ConfigurationId is { } configuration)
            {
                records.Write(json, row, configuration);
            }
            else if (UsesCloudEvents)
            {
                EventEnvelope.WriteAsCloudEvent(json, rows);
            }
            else
            {
                EventEnvelope.Write(json, rows);
            }
        }

        var type = route.ConfigurationId is null ? row.Intent.Type : row.Intent.Name["s3:".Length..];
        var subject = row.Key.Length == 0 || rows.Length > 1 ? row.Bucket : $"{row.Bucket}/{row.Key}";
        return new EventMessage
        {
            Id = EventIds.Of(rows),
            Type = type,
            Subject = subject,
            Time = row.Intent.Time,
            TraceParent = row.Intent.TraceParent,
            TraceState = row.Intent.TraceState,
            Body = buffer.WrittenMemory,
            ContentType =
                UsesCloudEvents && route.ConfigurationId is null ? "application/cloudevents+json" : "application/json",
        };
    }
}
