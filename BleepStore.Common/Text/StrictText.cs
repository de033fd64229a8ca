using System.Text;

namespace BleepStore.Common;

/// <summary>Decodes text, and rejects invalid bytes instead of replacing them.</summary>
internal static class StrictText
{
    /// <summary>Throws <see cref="DecoderFallbackException"/> for invalid bytes. It neither writes nor skips a byte order mark.</summary>
    public static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    // With a preamble of its own, the encoding stays in use after a UTF-8 byte order mark.
    private static readonly UTF8Encoding FileUtf8 = new(
        encoderShouldEmitUTF8Identifier: true,
        throwOnInvalidBytes: true
    );

    /// <summary>Decodes a text file: UTF-8, or the encoding that its byte order mark names.</summary>
    /// <returns>Null if the file has invalid bytes or a NUL.</returns>
    public static string? DecodeFile(byte[] content)
    {
        using var reader = new StreamReader(new MemoryStream(content), FileUtf8);
        try
        {
            var text = reader.ReadToEnd();

            // StreamReader's own encodings replace invalid bytes with U+FFFD.
            var invalid = reader.CurrentEncoding is UTF8Encoding ? "\0" : "\0\uFFFD";
            return text.AsSpan().ContainsAny(invalid) ? null : text;
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }
}
