using System.Buffers;
using System.Net;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>The rules for bucket names: https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html</summary>
internal static class BucketName
{
    private static readonly SearchValues<char> Allowed = SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789.-");
    private static readonly SearchValues<char> LegacyAllowed = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");
    private static readonly string[] ReservedPrefixes = ["xn--", "sthree-", "amzn-s3-demo-"];
    private static readonly string[] ReservedSuffixes = ["-s3alias", "--ol-s3", ".mrap", "--x-s3", "--table-s3"];

    /// <summary>Returns true if the name is valid for a new bucket.</summary>
    public static bool IsValid(string name)
        => name.Length is >= 3 and <= 63
            && !name.AsSpan().ContainsAnyExcept(Allowed)
            && char.IsAsciiLetterOrDigit(name[0])
            && char.IsAsciiLetterOrDigit(name[^1])
            && !name.Contains("..", StringComparison.Ordinal)
            && !name.Contains(".-", StringComparison.Ordinal)
            && !name.Contains("-.", StringComparison.Ordinal)
            && !IsAddress(name)
            && !ReservedPrefixes.Any(start => name.StartsWith(start, StringComparison.Ordinal))
            && !ReservedSuffixes.Any(end => name.EndsWith(end, StringComparison.Ordinal));

    public static string ToArn(string name) => "arn:aws:s3:::" + name;

    /// <summary>
    /// Returns true if the name is valid under current or legacy AWS rules. The result selects the error for a missing bucket: NoSuchBucket
    /// if true, and InvalidBucketName if false.
    /// </summary>
    public static bool CouldExist(string name) => name.Length is >= 3 and <= 255 && !name.AsSpan().ContainsAnyExcept(LegacyAllowed) && !IsAddress(name);

    private static bool IsAddress(string name) => name.Count(c => c == '.') == 3 && IPAddress.TryParse(name, out _);
}
