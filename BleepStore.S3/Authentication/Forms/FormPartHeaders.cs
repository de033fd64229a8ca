using System.Text;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Forms;

/// <summary>The field name and file name from a form part's Content-Disposition header.</summary>
/// <param name="Name">Name of the field as sent.</param>
/// <param name="FileName">The file name as sent, including any path, or null if the part has no file name.</param>
internal sealed record FormPartHeaders(string Name, string? FileName)
{
    private const string Disposition = "Content-Disposition:";

    /// <summary>Reads the header lines of a part.</summary>
    /// <exception cref="S3Exception">MalformedPOSTRequest: the headers are malformed, are not UTF-8, or have no field name.</exception>
    public static FormPartHeaders Parse(ReadOnlySpan<byte> head)
    {
        string text;
        try
        {
            text = StrictText.Utf8.GetString(head);
        }
        catch (DecoderFallbackException e)
        {
            throw new S3Exception(S3Errors.MalformedPOSTRequest, e);
        }

        FormPartHeaders? found = null;
        foreach (var line in text.Split("\r\n"))
        {
            if (line.StartsWith(Disposition, StringComparison.OrdinalIgnoreCase))
            {
                // Duplicate headers would make the field name ambiguous.
                found = found is null ? ParseDisposition(line[Disposition.Length..]) : throw Malformed();
            }
        }

        return found ?? throw Malformed();
    }

    private static FormPartHeaders ParseDisposition(string value)
    {
        var rest = value.AsSpan().Trim(" \t");
        if (!rest.StartsWith("form-data", StringComparison.OrdinalIgnoreCase))
        {
            throw Malformed();
        }

        rest = rest["form-data".Length..].TrimStart(" \t");
        string? name = null,
            fileName = null,
            encodedFileName = null;
        while (!rest.IsEmpty)
        {
            var equals = rest.IndexOf('=');
            if (rest[0] != ';' || equals < 0)
            {
                throw Malformed();
            }

            var parameter = rest[1..equals].Trim(" \t").ToString().ToLowerInvariant();
            var text = ReadValue(rest[(equals + 1)..].TrimStart(" \t"), out rest);
            switch (parameter)
            {
                case "name":
                    name = name is null ? text : throw Malformed();
                    break;
                case "filename":
                    fileName = fileName is null ? text : throw Malformed();
                    break;
                case "filename*":
                    encodedFileName = encodedFileName is null ? DecodeExtended(text) : throw Malformed();
                    break;
            }
        }

        return string.IsNullOrEmpty(name) ? throw Malformed() : new FormPartHeaders(name, encodedFileName ?? fileName);
    }

    // The only escape sequence is \". Other backslashes are kept, because browsers do not escape the backslashes in a Windows path.
    private static string ReadValue(ReadOnlySpan<char> text, out ReadOnlySpan<char> rest)
    {
        if (text.IsEmpty || text[0] != '"')
        {
            var end = text.IndexOf(';');
            rest = end < 0 ? [] : text[end..];
            return (end < 0 ? text : text[..end]).TrimEnd(" \t").ToString();
        }

        var value = new StringBuilder();
        for (var i = 1; i < text.Length; i++)
        {
            if (text[i] == '"')
            {
                rest = text[(i + 1)..].TrimStart(" \t");
                return value.ToString();
            }

            if (text[i] == '\\' && i + 1 < text.Length && text[i + 1] == '"')
            {
                i++;
            }

            value.Append(text[i]);
        }

        throw Malformed();
    }

    /// <summary>Decodes the <c>UTF-8''percent-encoded</c> syntax used for non-ASCII file names.</summary>
    private static string DecodeExtended(string text)
    {
        var quote = text.IndexOf("''", StringComparison.Ordinal);
        if (quote < 0 || !text.AsSpan(0, quote).Equals("utf-8", StringComparison.OrdinalIgnoreCase))
        {
            throw Malformed();
        }

        try
        {
            return PercentEncoding.Decode(text.AsSpan(quote + 2), plusIsSpace: false);
        }
        catch (S3Exception e)
        {
            throw new S3Exception(S3Errors.MalformedPOSTRequest, e);
        }
    }

    private static S3Exception Malformed() => new(S3Errors.MalformedPOSTRequest);
}
