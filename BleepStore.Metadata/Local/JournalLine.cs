using System.Buffers;
using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Local;

/// <summary>
/// Encodes one line of the <see cref="LocalRowStore"/> journal. A line is a JSON object with four fields. <c>crc</c> is a checksum of the
/// rest of the line. <c>version</c> and <c>head</c> describe the head row, which holds the store's ID and format. A version of 0 means that
/// the line does not change the head row. <c>rows</c> maps the key of each changed row to its new value, or to null if the row was deleted.
/// A key is written as the row kind, a colon and the remaining key bytes, percent-encoded. If the commit is in the metadata log,
/// a fifth field, <c>log</c>, follows the checksum and holds the <see cref="LogPosition"/>.
/// </summary>
internal static class JournalLine
{
    private const int ChecksumStart = 8;
    private const int ChecksumLength = 8;

    // The checksum is followed by a quote and a comma.
    private const int BodyStart = ChecksumStart + ChecksumLength + 2;

    private static readonly JsonWriterOptions Readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>The number of bytes that <see cref="WithPosition"/> adds.</summary>
    public static int PositionBytes => PositionField.Length + LogPosition.TextLength + 2;

    private static ReadOnlySpan<byte> PositionField => "\"log\":\""u8;

    public static ReadOnlyMemory<byte> Write(
        HeadRow head,
        IEnumerable<KeyValuePair<RowKey, ReadOnlyMemory<byte>?>> rows
    )
    {
        var buffer = new ArrayBufferWriter<byte>(4096);
        using (var json = new Utf8JsonWriter(buffer, Readable))
        {
            json.WriteStartObject();
            json.WriteString("crc"u8, "00000000"u8);
            json.WriteNumber("version"u8, head.Version);
            json.WriteBase64String("head"u8, head.Value.Span);
            json.WriteStartObject("rows"u8);
            foreach (var (key, value) in rows)
            {
                json.WritePropertyName(TextOf(key));
                if (value is { } bytes)
                {
                    RowJson.Write(json, key, bytes);
                }
                else
                {
                    json.WriteNullValue();
                }
            }

            json.WriteEndObject();
            json.WriteEndObject();
        }

        buffer.Write("\n"u8);
        // The buffer is not shared, so the checksum can be patched in place.
        MemoryMarshal.TryGetArray(buffer.WrittenMemory, out var line);
        WriteChecksum(line);
        return line;
    }

    /// <summary>Adds a position to the result of <see cref="Write"/>.</summary>
    public static byte[] WithPosition(ReadOnlySpan<byte> line, LogPosition position)
    {
        byte[] marked =
        [
            .. line[..BodyStart],
            .. PositionField,
            .. Encoding.ASCII.GetBytes($"{position}\","),
            .. line[BodyStart..],
        ];
        WriteChecksum(marked);
        return marked;
    }

    /// <summary>Returns the position on an intact line, or null if it has none.</summary>
    public static LogPosition? FindPosition(ReadOnlySpan<byte> line) =>
        line.Length > BodyStart + PositionBytes && line[BodyStart..].StartsWith(PositionField)
            ? LogPosition.Parse(
                Encoding.ASCII.GetString(line.Slice(BodyStart + PositionField.Length, LogPosition.TextLength))
            )
            : null;

    /// <summary>Verifies the checksum of a line without its terminator.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> line) =>
        line.Length > BodyStart
        && uint.TryParse(
            line.Slice(ChecksumStart, ChecksumLength),
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture,
            out var checksum
        )
        && checksum == Checksum(line[BodyStart..]);

    /// <summary>Parses a line without its terminator. Returns null if the line is incomplete or corrupt.</summary>
    public static (HeadRow Head, List<KeyValuePair<RowKey, ReadOnlyMemory<byte>?>> Rows)? Read(
        RecordWriter writer,
        ReadOnlyMemory<byte> line
    )
    {
        if (!IsIntact(line.Span))
        {
            return null;
        }

        using var document = JsonDocument.Parse(line);
        var root = document.RootElement;
        var rows = new List<KeyValuePair<RowKey, ReadOnlyMemory<byte>?>>();
        foreach (var row in root.GetProperty("rows"u8).EnumerateObject())
        {
            var key = KeyOf(row.Name);
            rows.Add(
                new(
                    key,
                    row.Value.ValueKind == JsonValueKind.Null
                        ? (ReadOnlyMemory<byte>?)null
                        : RowJson.Read(writer, key, row.Value)
                )
            );
        }

        return (
            new HeadRow(root.GetProperty("version"u8).GetInt64(), root.GetProperty("head"u8).GetBytesFromBase64()),
            rows
        );
    }

    private static void WriteChecksum(Span<byte> line) =>
        Encoding.ASCII.GetBytes(
            Checksum(line[BodyStart..^1]).ToString("x8", CultureInfo.InvariantCulture),
            line[ChecksumStart..]
        );

    private static uint Checksum(ReadOnlySpan<byte> bytes) => Crc32.HashToUInt32(Crc32ParameterSet.Crc32C, bytes);

    private static string TextOf(RowKey key)
    {
        var text = new StringBuilder(((RowKind)key.Bytes[0]).ToString()).Append(':');
        foreach (var b in key.Bytes.AsSpan(1))
        {
            var isLiteral = b is > 0x20 and < 0x7F and not (byte)'%' and not (byte)'"' and not (byte)'\\';
            _ = isLiteral
                ? text.Append((char)b)
                : text.Append('%').Append(b.ToString("X2", CultureInfo.InvariantCulture));
        }

        return text.ToString();
    }

    private static RowKey KeyOf(string text)
    {
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        if (colon < 0 || !Enum.TryParse<RowKind>(text.AsSpan(0, colon), out var kind))
        {
            throw new MetadataFormatException(
                $"The journal contains a row kind that this release does not support: {text}."
            );
        }

        var bytes = new List<byte>(text.Length) { (byte)kind };
        for (var i = colon + 1; i < text.Length; i++)
        {
            if (text[i] == '%')
            {
                bytes.Add(
                    byte.Parse(text.AsSpan(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
                );
                i += 2;
            }
            else
            {
                bytes.Add((byte)text[i]);
            }
        }

        return new RowKey([.. bytes]);
    }
}
