using System.Text.RegularExpressions;

namespace BleepStore.Aspire.Client;

/// <summary>Reads the connection strings that the hosting package writes. Errors never quote the text, because it holds a secret.</summary>
internal static partial class ConnectionString
{
    public const string Format = "Endpoint=URL;AccessKey=KEY;SecretKey=SECRET[;Region=REGION][;Bucket=BUCKET]";

    /// <summary>Overrides the settings that the text contains.</summary>
    /// <exception cref="FormatException">The text has an unknown field or an invalid endpoint.</exception>
    public static void Apply(string text, string name, BleepStoreClientSettings settings)
    {
        foreach (var field in Separator().Split(text.Trim()).Where(field => field.Length > 0))
        {
            var parts = field.Split('=', 2, StringSplitOptions.TrimEntries);
            switch (parts[0].ToUpperInvariant(), parts.ElementAtOrDefault(1))
            {
                case ("SECRETKEY", { } secret):
                    settings.SecretKey = secret;
                    break;
                case (_, { } value) when value.Contains(';', StringComparison.Ordinal):
                    throw Invalid(name);
                case ("ENDPOINT", { } value) when Uri.TryCreate(value, UriKind.Absolute, out var endpoint):
                    settings.Endpoint = endpoint;
                    break;
                case ("ACCESSKEY", { } value):
                    settings.AccessKey = value;
                    break;
                case ("REGION", { } value):
                    settings.Region = value;
                    break;
                case ("BUCKET", { } value):
                    settings.Bucket = value;
                    break;
                case ("CERTIFICATESHA256", { } value):
                    settings.CertificateSha256 = value;
                    break;
                default:
                    throw Invalid(name);
            }
        }
    }

    private static FormatException Invalid(string name) =>
        new($"The connection string '{name}' is invalid. Use the format {Format}.");

    // Aspire inserts the secret key without quoting it, so a semicolon is a separator only before a known field or at the end.
    [GeneratedRegex(
        @";(?=\s*(?:Endpoint|AccessKey|SecretKey|Region|Bucket|CertificateSha256)\s*=|$)",
        RegexOptions.IgnoreCase,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Separator();
}
