using System.Buffers;
using System.Text;
using BleepStore.Common;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// Percent-encoding for S3 signatures and listings. Unreserved characters are kept. Every other UTF-8 byte is written as uppercase
/// <c>%XX</c>.
/// </summary>
internal static class PercentEncoding
{
    /// <summary>Removes one level of percent-encoding. The resulting bytes must be valid UTF-8.</summary>
    /// <exception cref="S3Exception">InvalidURI: an escape is malformed, the result is not UTF-8, or a character is invalid in a request line.</exception>
    public static string Decode(ReadOnlySpan<char> text, bool plusIsSpace)
    {
        if (!text.ContainsAny('%', '+') && System.Text.Ascii.IsValid(text))
        {
            return text.ToString();
        }

        var bytes = ArrayPool<byte>.Shared.Rent(Encoding.UTF8.GetMaxByteCount(text.Length));
        try
        {
            var count = 0;
            for (var i = 0; i < text.Length; i++)
            {
                var c = text[i];
                if (c == '%')
                {
                    if (
                        i + 2 >= text.Length
                        || !char.IsAsciiHexDigit(text[i + 1])
                        || !char.IsAsciiHexDigit(text[i + 2])
                    )
                    {
                        throw new S3Exception(S3Errors.InvalidURI);
                    }

                    bytes[count++] = (byte)((HexValue(text[i + 1]) << 4) | HexValue(text[i + 2]));
                    i += 2;
                }
                else if (c < 0x80)
                {
                    bytes[count++] = c == '+' && plusIsSpace ? (byte)' ' : (byte)c;
                }
                else
                {
                    // The request line is treated as ISO 8859-1, so each character maps to one byte.
                    bytes[count++] = c <= 0xFF ? (byte)c : throw new S3Exception(S3Errors.InvalidURI);
                }
            }

            return StrictText.Utf8.GetString(bytes, 0, count);
        }
        catch (DecoderFallbackException e)
        {
            throw new S3Exception(S3Errors.InvalidURI, e);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }

    /// <summary>Encodes text for the canonical query string of a signature, or for a list response with <c>encoding-type=url</c>.</summary>
    /// <param name="keepSlash">True to leave <c>/</c> unescaped, as needed for paths and for object keys in list responses.</param>
    public static string Encode(string text, bool keepSlash)
    {
        var escaped = Uri.EscapeDataString(text);
        return keepSlash ? escaped.Replace("%2F", "/", StringComparison.Ordinal) : escaped;
    }

    private static int HexValue(char c) => char.IsAsciiDigit(c) ? c - '0' : (c | 0x20) - 'a' + 10;
}
