using System.Buffers;
using System.Text;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Signatures;

/// <summary>
/// Generates equivalent percent-encodings of a path (RFC 3986). SigV2 signs the path as the client encoded it, but a proxy may re-encode
/// the path. All generated encodings identify the same object key, because <c>%</c>, <c>?</c> and <c>#</c> are always escaped.
/// </summary>
internal static class PathEncodings
{
    private const string LettersAndDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/-._";

    private static readonly SearchValues<char> AlwaysPlain = SearchValues.Create(LettersAndDigits);

    // Additional characters that each family of clients leaves unescaped, most common first.
    private static readonly SearchValues<char>[] Plain =
    [
        .. new[]
        {
            "~", // RFC 3986's unreserved characters: boto3, the AWS SDKs
            "", // boto and other older Python
            "~!'()*", // JavaScript encodeURIComponent, older .NET and Perl
            "*", // Java URLEncoder, browser forms
            "!()*", // .NET UrlEncode
            "~$&+,:;=@", // Go
            "~!$&'()*+,:;=@", // JavaScript encodeURI and other minimal encoders
        }.Select(plain => SearchValues.Create(LettersAndDigits + plain)),
    ];

    /// <summary>Returns the other encodings of a path. Most paths have none.</summary>
    public static IEnumerable<string> GetAlternatives(string rawPath)
    {
        if (!rawPath.AsSpan().ContainsAnyExcept(AlwaysPlain))
        {
            yield break;
        }

        var bytes = Encoding.UTF8.GetBytes(PercentEncoding.Decode(rawPath, plusIsSpace: false));
        var seen = new HashSet<string>(StringComparer.Ordinal) { rawPath };
        foreach (var hexDigits in new[] { "0123456789ABCDEF", "0123456789abcdef" })
        {
            foreach (var plain in Plain)
            {
                if (Write(bytes, plain, hexDigits) is var form && seen.Add(form))
                {
                    yield return form;
                }
            }
        }
    }

    private static string Write(ReadOnlySpan<byte> bytes, SearchValues<char> plain, string hexDigits)
    {
        var builder = new StringBuilder(bytes.Length * 2);
        foreach (var b in bytes)
        {
            if (plain.Contains((char)b))
            {
                builder.Append((char)b);
            }
            else
            {
                builder.Append('%').Append(hexDigits[b >> 4]).Append(hexDigits[b & 15]);
            }
        }

        return builder.ToString();
    }
}
