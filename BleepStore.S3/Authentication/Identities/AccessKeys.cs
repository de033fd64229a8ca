namespace BleepStore.S3.Authentication.Identities;

/// <summary>Validates the format of access keys and secret keys.</summary>
internal static class AccessKeys
{
    /// <summary>The publicly known secret key that the server uses when it has no <c>auth</c> settings.</summary>
    public const string DefaultSecret = "bleepstore-secret";

    private const int MinAccessKeyLength = 3;
    private const int MaxAccessKeyLength = 128;
    private const int MinSecretLength = 8;
    private const int MaxSecretLength = 256;
    private const int GeneratedKeyLength = 20;
    private const int MaxShownCharacters = 4;

    // Slashes, colons and commas are excluded because they are separators in credential scopes and Authorization headers.
    /// <summary>Describes valid access keys, for error messages.</summary>
    public const string AllowedAccessKeys = "3 to 128 letters, digits and the characters . _ - @ + =";

    /// <summary>Describes valid secret keys, for error messages.</summary>
    public const string AllowedSecretKeys = "8 to 256 visible ASCII characters";

    public static bool IsAccessKey(string text) =>
        text.Length is >= MinAccessKeyLength and <= MaxAccessKeyLength
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '@' or '+' or '=');

    /// <summary>
    /// Masks an unknown access key ID, because the user may have entered a secret key in its place. A value that looks like a generated access
    /// key ID (20 characters, starting with AKIA or ASIA) is left unmasked.
    /// </summary>
    public static string Mask(string accessKey) =>
        accessKey.Length == GeneratedKeyLength
        && (
            accessKey.StartsWith("AKIA", StringComparison.Ordinal)
            || accessKey.StartsWith("ASIA", StringComparison.Ordinal)
        )
            ? accessKey
            : accessKey[..Math.Min(MaxShownCharacters, accessKey.Length / 4)] + "***";

    public static bool IsSecretKey(string text) =>
        text.Length is >= MinSecretLength and <= MaxSecretLength && text.All(c => c is > ' ' and <= '~');

    public static bool IsLabel(string text) =>
        !string.IsNullOrWhiteSpace(text) && text.Length <= 128 && !text.Any(char.IsControl);
}
