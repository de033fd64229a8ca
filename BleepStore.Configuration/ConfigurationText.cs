using System.Text;

namespace BleepStore.Configuration;

/// <summary>Reads a configuration file encoded as UTF-8, UTF-16 or UTF-32.</summary>
internal static class ConfigurationText
{
    private const int MaxBytes = 16 << 20;

    /// <summary>The number of files read by this thread that were pipes or terminals, whose content a second read would not return.</summary>
    [field: ThreadStatic]
    public static int PipesRead { get; private set; }

    /// <summary>Detects the file's encoding and returns its text.</summary>
    /// <param name="hasDigest">True to include the digest in <see cref="ConfigurationReads"/>.</param>
    /// <exception cref="ConfigurationException">The file is too large or cannot be decoded.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string Read(string path, bool hasDigest = false)
    {
        var content = ReadBytes(path, hasDigest);
        var (encoding, bomLength) = Detect(content);
        try
        {
            return encoding.GetString(content[bomLength..]);
        }
        catch (DecoderFallbackException e)
        {
            throw new ConfigurationException(Explain(path, content, encoding, bomLength + e.Index));
        }
    }

    // Read in chunks, because the path may be a pipe with no known length.
    private static ReadOnlySpan<byte> ReadBytes(string path, bool hasDigest)
    {
        using var file = File.OpenRead(path);
        PipesRead += file.CanSeek ? 0 : 1;
        using var content = new MemoryStream();
        var buffer = new byte[4096];
        while (file.Read(buffer) is > 0 and var length)
        {
            content.Write(buffer, 0, length);
            if (content.Length > MaxBytes)
            {
                throw new ConfigurationException(
                    $"{path}: the file is larger than 16 MiB, the maximum for a configuration file."
                );
            }
        }

        var bytes = content.GetBuffer().AsSpan(0, (int)content.Length);
        ConfigurationReads.Current?.Add(file, bytes, hasDigest);
        return bytes;
    }

    // Without a BOM, infer the encoding from the zero bytes in the leading ASCII characters.
    private static (Encoding Encoding, int Mark) Detect(ReadOnlySpan<byte> content) =>
        content switch
        {
            [0xEF, 0xBB, 0xBF, ..] => (new UTF8Encoding(false, throwOnInvalidBytes: true), 3),
            [0xFF, 0xFE, 0, 0, ..] => (
                new UTF32Encoding(bigEndian: false, byteOrderMark: false, throwOnInvalidCharacters: true),
                4
            ),
            [0, 0, 0xFE, 0xFF, ..] => (
                new UTF32Encoding(bigEndian: true, byteOrderMark: false, throwOnInvalidCharacters: true),
                4
            ),
            [0xFF, 0xFE, ..] => (
                new UnicodeEncoding(bigEndian: false, byteOrderMark: false, throwOnInvalidBytes: true),
                2
            ),
            [0xFE, 0xFF, ..] => (
                new UnicodeEncoding(bigEndian: true, byteOrderMark: false, throwOnInvalidBytes: true),
                2
            ),
            [not 0, 0, not 0, 0, ..] => (
                new UnicodeEncoding(bigEndian: false, byteOrderMark: false, throwOnInvalidBytes: true),
                0
            ),
            [0, not 0, 0, not 0, ..] => (
                new UnicodeEncoding(bigEndian: true, byteOrderMark: false, throwOnInvalidBytes: true),
                0
            ),
            _ => (new UTF8Encoding(false, throwOnInvalidBytes: true), 0),
        };

    private static string Explain(string path, ReadOnlySpan<byte> content, Encoding encoding, int index)
    {
        if (encoding is not UTF8Encoding)
        {
            return $"{path}: the file looks like {encoding.WebName} but contains invalid data; save it as UTF-8.";
        }

        var before = content[..Math.Clamp(index, 0, content.Length)];
        var line = before.Count((byte)'\n') + 1;
        var column = Encoding.UTF8.GetCharCount(before[(before.LastIndexOf((byte)'\n') + 1)..]) + 1;
        return FormattableString.Invariant(
            $"{path}:{line}: the character in column {column} is not UTF-8 (possibly Windows-1252 or Latin-1); save the file as UTF-8."
        );
    }
}
