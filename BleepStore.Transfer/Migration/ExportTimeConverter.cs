using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace BleepStore.Transfer.Migration;

/// <summary>
/// Reads ISO 8601 timestamps, including two variants that other tools produce: a space instead of the <c>T</c>, and no colon in the offset.
/// A missing offset means UTC.
/// </summary>
internal sealed class ExportTimeConverter : JsonConverter<DateTimeOffset>
{
    private static readonly string[] Formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd HH:mm:ss.FFFFFFFK"];

    public static DateTimeOffset Parse(string text)
        => DateTimeOffset.TryParseExact(text, Formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : throw new JsonException($"Expected an ISO 8601 timestamp, but found {ImportReport.Quote(text)}.");

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => Parse(reader.GetString() ?? "");

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) => writer.WriteStringValue(value);
}
