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

    // Slashes, colons and commas are excluded because they are separators in credential scopes and Authorization headers.
    /// <summary>Describes valid access keys, for error messages.</summary>
    public const string AllowedAccessKeys = "3 to 128 letters, digits and the characters . _ - @ + =";

    /// <summary>Describes valid secret keys, for error messages.</summary>
    public const string AllowedSecretKeys = "8 to 256 visible ASCII characters";

    public static bool IsAccessKey(string text)
        => text.Length is >= MinAccessKeyLength and <= MaxAccessKeyLength
            && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '@' or '+' or '=');

    public static bool IsSecretKey(string text)
        => text.Length is >= MinSecretLength and <= MaxSecretLength && text.All(c => c is > ' ' and <= '~');
}
