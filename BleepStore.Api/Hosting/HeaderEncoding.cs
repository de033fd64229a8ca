using System.Buffers;
using System.Globalization;
using System.Text;
using BleepStore.Common;
using BleepStore.S3.Pipeline;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Decodes request headers without ever failing. On a decoding error Kestrel would send an empty response or, with HTTP/2, close the connection and
/// abort all its requests.
/// </summary>
internal sealed unsafe class HeaderEncoding : Encoding
{
    /// <summary>Decodes header values as UTF-8, falling back to ISO 8859-1. NUL, CR and LF become spaces (RFC 9110, section 5.5).</summary>
    public static readonly HeaderEncoding Values = new(ReadValue, Ascii(from: ' '));

    /// <summary>Decodes the HTTP/2 path, percent-encoding invalid URL characters. See <see cref="RequestTarget"/>.</summary>
    public static readonly HeaderEncoding Targets = new(RequestTarget.Repair, Ascii(from: '!', except: '%'));

    /// <summary>
    /// Decodes Content-Length. An invalid value becomes <see cref="S3RequestParser.InvalidLength"/> so that the pipeline rejects only that request.
    /// Otherwise, Kestrel would close the whole HTTP/2 connection.
    /// </summary>
    public static readonly HeaderEncoding Lengths = new(ReadLength, SearchValues.Create(ReadOnlySpan<byte>.Empty));

    private static readonly SearchValues<char> Forbidden = SearchValues.Create("\0\r\n");

    private readonly Reader _read;
    private readonly SearchValues<byte> _plain;

    private HeaderEncoding(Reader read, SearchValues<byte> plain)
    {
        _read = read;
        _plain = plain;
    }

    private delegate string Reader(ReadOnlySpan<byte> bytes);

    public override int GetCharCount(byte* bytes, int count) => CountChars(new ReadOnlySpan<byte>(bytes, count));

    public override int GetCharCount(byte[] bytes, int index, int count) => CountChars(bytes.AsSpan(index, count));

    public override int GetChars(byte* bytes, int byteCount, char* chars, int charCount) =>
        Read(new ReadOnlySpan<byte>(bytes, byteCount), new Span<char>(chars, charCount));

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) =>
        Read(bytes.AsSpan(byteIndex, byteCount), chars.AsSpan(charIndex));

    public override int GetMaxCharCount(int byteCount) => 3 * byteCount;

    public override int GetByteCount(char[] chars, int index, int count) => UTF8.GetByteCount(chars, index, count);

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        UTF8.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

    public override int GetMaxByteCount(int charCount) => UTF8.GetMaxByteCount(charCount);

    private static string ReadValue(ReadOnlySpan<byte> bytes)
    {
        var text = System.Text.Unicode.Utf8.IsValid(bytes) ? StrictText.Utf8.GetString(bytes) : Latin1.GetString(bytes);
        return text.AsSpan().ContainsAny(Forbidden)
            ? text.Replace('\0', ' ').Replace('\r', ' ').Replace('\n', ' ')
            : text;
    }

    private static string ReadLength(ReadOnlySpan<byte> bytes) =>
        (
            long.TryParse(bytes, NumberStyles.None, CultureInfo.InvariantCulture, out var length)
                ? length
                : S3RequestParser.InvalidLength
        ).ToString(CultureInfo.InvariantCulture);

    // Returns a range of ASCII bytes that need no conversion.
    private static SearchValues<byte> Ascii(char from, char except = '\0') =>
        SearchValues.Create([.. Enumerable.Range(from, '~' - from + 1).Where(b => b != except).Select(b => (byte)b)]);

    private bool IsPlain(ReadOnlySpan<byte> bytes) => !bytes.IsEmpty && !bytes.ContainsAnyExcept(_plain);

    private int CountChars(ReadOnlySpan<byte> bytes) => IsPlain(bytes) ? bytes.Length : _read(bytes).Length;

    private int Read(ReadOnlySpan<byte> bytes, Span<char> chars)
    {
        if (IsPlain(bytes))
        {
            System.Text.Ascii.ToUtf16(bytes, chars, out var written);
            return written;
        }

        var text = _read(bytes);
        text.CopyTo(chars);
        return text.Length;
    }
}
