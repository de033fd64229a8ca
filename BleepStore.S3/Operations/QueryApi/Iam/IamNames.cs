using System.Globalization;
using System.Text.RegularExpressions;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>Validates the syntax of IAM names, paths, policy version IDs and tags.</summary>
internal static partial class IamNames
{
    private const int MaxPath = 512;

    public static bool IsName(string text, int maxLength) =>
        text.Length > 0 && text.Length <= maxLength && NamePattern().IsMatch(text);

    public static bool IsPath(string text) => text.Length <= MaxPath && PathPattern().IsMatch(text);

    /// <summary>Checks that the text contains only characters allowed in tags.</summary>
    public static bool IsTag(string text) => TagPattern().IsMatch(text);

    /// <summary>Checks that the text is a well-formed policy version ID.</summary>
    public static bool IsVersion(string text) => VersionPattern().IsMatch(text);

    /// <summary>Formats a policy version number as its ID.</summary>
    public static string VersionIdOf(int number) => string.Create(CultureInfo.InvariantCulture, $"v{number}");

    [GeneratedRegex(
        @"^v[1-9][0-9]*(\.[A-Za-z0-9-]*)?\z",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex VersionPattern();

    [GeneratedRegex(
        @"^[A-Za-z0-9_+=,.@-]+\z",
        RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex NamePattern();

    [GeneratedRegex(
        @"^(/|/[\u0021-\u007E]+/)\z",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex PathPattern();

    [GeneratedRegex(
        @"^[\p{L}\p{Z}\p{N}_.:/=+\-@]*\z",
        RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex TagPattern();
}
