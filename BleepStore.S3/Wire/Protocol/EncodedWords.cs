using System.Globalization;
using System.Text;
using BleepStore.Common;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// Encodes and decodes non-ASCII user metadata as RFC 2047 encoded words. See
/// https://docs.aws.amazon.com/AmazonS3/latest/userguide/UsingMetadata.html
/// </summary>
internal static class EncodedWords
{
    /// <summary>Decodes any encoded words and leaves other text unchanged.</summary>
    public static string Decode(string value)
    {
        if (!value.Contains("=?", StringComparison.Ordinal))
        {
            return value;
        }

        var text = new StringBuilder();
        var position = 0;
        var afterWord = false;
        while (position < value.Length)
        {
            var start = value.IndexOf("=?", position, StringComparison.Ordinal);
            if (start < 0 || !TryDecodeWord(value, start, out var word, out var end))
            {
                end = start < 0 ? value.Length : start + 2;
                text.Append(value, position, end - position);
                position = end;
                afterWord = false;
                continue;
            }

            // Whitespace between adjacent encoded words is ignored.
            var between = value.AsSpan(position, start - position);
            text.Append(afterWord && between.IsWhiteSpace() ? [] : between).Append(word);
            position = end;
            afterWord = true;
        }

        return text.ToString();
    }

    /// <summary>
    /// Encodes a value, if necessary, as space-separated encoded words of at most 75 characters each. Like S3 and javax.mail, uses Q
    /// encoding for mostly ASCII text and Base64 otherwise.
    /// </summary>
    public static string Encode(string value)
    {
        var encodedCount = value.Count(NeedsEncoding);
        if (encodedCount == 0 && !value.AsSpan().ContainsAny('\r', '\n') && Decode(value) == value)
        {
            return value;
        }

        var words = new StringBuilder();
        AddWords(words, value, isQuoted: value.Length - encodedCount > encodedCount);
        return words.ToString();
    }

    // Used to choose between Q encoding and Base64. For that choice, line breaks count as plain ASCII, although they must be encoded too.
    private static bool NeedsEncoding(char c) => c >= '\u007F' || (c < ' ' && c is not ('\t' or '\r' or '\n'));

    private static void AddWords(StringBuilder words, ReadOnlySpan<char> text, bool isQuoted)
    {
        const int longest = 75 - 12;
        var bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        Encoding.UTF8.GetBytes(text, bytes);
        var word = isQuoted ? ToQuoted(bytes) : Convert.ToBase64String(bytes);
        var half = text.Length / 2;
        half -= half > 0 && char.IsHighSurrogate(text[half - 1]) ? 1 : 0;
        if (word.Length > longest && half > 0)
        {
            AddWords(words, text[..half], isQuoted);
            AddWords(words, text[half..], isQuoted);
            return;
        }

        words
            .Append(words.Length == 0 ? "" : " ")
            .Append(isQuoted ? "=?UTF-8?Q?" : "=?UTF-8?B?")
            .Append(word)
            .Append("?=");
    }

    private static string ToQuoted(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        foreach (var b in bytes)
        {
            _ = b switch
            {
                (byte)' ' => text.Append('_'),
                < (byte)' ' or >= 0x7F or (byte)'=' or (byte)'_' or (byte)'?' => text.Append('=')
                    .Append(b.ToString("X2", CultureInfo.InvariantCulture)),
                _ => text.Append((char)b),
            };
        }

        return text.ToString();
    }

    private static bool TryDecodeWord(string value, int start, out string word, out int end)
    {
        word = "";
        end = start;
        var charsetEnd = value.IndexOf('?', start + 2);
        if (charsetEnd < 0 || charsetEnd + 2 >= value.Length || value[charsetEnd + 2] != '?')
        {
            return false;
        }

        var close = value.IndexOf("?=", charsetEnd + 3, StringComparison.Ordinal);
        if (close < 0 || FindCharset(value[(start + 2)..charsetEnd]) is not { } charset)
        {
            return false;
        }

        var bytes = value[charsetEnd + 1] switch
        {
            'B' or 'b' => DecodeBase64(value.AsSpan((charsetEnd + 3)..close)),
            'Q' or 'q' => DecodeQuoted(value.AsSpan((charsetEnd + 3)..close)),
            _ => null,
        };
        if (bytes is null)
        {
            return false;
        }

        try
        {
            word = charset.GetString(bytes);
            end = close + 2;
            return true;
        }
        catch (DecoderFallbackException)
        {
            return false;
        }
    }

    private static Encoding? FindCharset(string name) =>
        name.ToUpperInvariant() switch
        {
            "UTF-8" => StrictText.Utf8,
            "US-ASCII" or "ISO-8859-1" => Encoding.Latin1,
            _ => null,
        };

    private static byte[]? DecodeBase64(ReadOnlySpan<char> text)
    {
        var bytes = new byte[text.Length];
        return Convert.TryFromBase64Chars(text, bytes, out var count) ? bytes[..count] : null;
    }

    private static byte[]? DecodeQuoted(ReadOnlySpan<char> text)
    {
        var bytes = new List<byte>(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] != '=')
            {
                bytes.Add(
                    text[i] == '_' ? (byte)' '
                    : text[i] <= 0x7F ? (byte)text[i]
                    : (byte)'?'
                );
            }
            else if (i + 2 < text.Length && char.IsAsciiHexDigit(text[i + 1]) && char.IsAsciiHexDigit(text[i + 2]))
            {
                bytes.Add(Convert.FromHexString(text.Slice(i + 1, 2))[0]);
                i += 2;
            }
            else
            {
                return null;
            }
        }

        return [.. bytes];
    }
}
