using System.Text.RegularExpressions;

namespace BleepStore.S3.Authentication.Identities.Oidc;

/// <summary>
/// Parses the URLs and ARNs of OpenID Connect providers. A token contains the provider's full URL. ARNs and condition keys contain the URL
/// without its scheme. See https://docs.aws.amazon.com/IAM/latest/UserGuide/id_roles_providers_create_oidc.html
/// </summary>
internal static partial class OidcNames
{
    public const int MaxUrl = 255;

    /// <summary>The URL without its scheme.</summary>
    public static string NameOf(string url)
    {
        var end = url.IndexOf("://", StringComparison.Ordinal);
        return end < 0 ? url : url[(end + 3)..];
    }

    /// <summary>Returns true for a valid issuer URL: HTTP or HTTPS, with a host and an optional port and path.</summary>
    public static bool IsUrl(string text) =>
        text.Length <= MaxUrl
        && UrlPattern().IsMatch(text)
        && Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url.UserInfo.Length == 0;

    /// <summary>Parses a provider ARN. Returns null if it is invalid.</summary>
    public static (string Account, string Name)? TryParseArn(string arn) =>
        ArnPattern().Match(arn) is { Success: true } match
            ? (match.Groups["account"].Value, match.Groups["name"].Value)
            : null;

    [GeneratedRegex(
        @"^https?://[A-Za-z0-9\[][A-Za-z0-9.:\[\]-]*(/[\w.~%!$&'()*+,;=:@/-]*)?\z",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex UrlPattern();

    [GeneratedRegex(
        @"^arn:aws:iam::(?<account>[\w+=,.@-]+):oidc-provider/(?<name>.+)\z",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex ArnPattern();
}
