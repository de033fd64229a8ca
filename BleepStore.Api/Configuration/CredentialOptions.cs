using System.Collections.Immutable;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Api.Configuration;

/// <summary>The <c>auth</c> section: root credentials, additional accounts and users, and accepted signature versions.</summary>
internal sealed record CredentialOptions
{
    /// <summary>
    /// The well-known default access key. By default, it is allowed only if the server listens only on loopback addresses.
    /// </summary>
    public const string DefaultAccessKey = "bleepstore";

    /// <summary>
    /// The well-known default secret key. By default, it is allowed only if the server listens only on loopback addresses.
    /// </summary>
    public const string DefaultSecretKey = AccessKeys.DefaultSecret;

    /// <summary>The root access key. A new store also uses it as the permanent ID of the root account.</summary>
    public required string AccessKey { get; init; }

    public required string SecretKey { get; init; }

    /// <summary>
    /// True if the root credentials are MinIO's well-known defaults. The MinIO-compatible <c>server</c> command uses them if no credentials
    /// are configured.
    /// </summary>
    public bool UsesFallbackKeys { get; init; }

    public required ImmutableArray<UserOptions> Users { get; init; }

    public required bool AllowDefaultCredentials { get; init; }

    public required SignatureV2Mode SignatureV2 { get; init; }

    /// <summary>OpenID Connect provider hosts that may use plain HTTP and private addresses.</summary>
    public required ImmutableArray<string> TrustedHosts { get; init; }

    /// <summary>True if any configured secret is BleepStore's or MinIO's default.</summary>
    public bool HasWellKnownSecret
        => Users.Select(user => user.SecretKey).Append(SecretKey).Any(secret => secret is DefaultSecretKey or MinioSettings.DefaultKey);

    public static CredentialOptions Read(SettingReader settings) => new()
    {
        AccessKey = settings.Read("auth.access_key", DefaultAccessKey, KeySettings.AccessKey, allowsFile: true),
        SecretKey = settings.Read("auth.secret_key", DefaultSecretKey, KeySettings.SecretKey, isSecret: true),
        UsesFallbackKeys = settings.OriginOf("auth.secret_key") == MinioSettings.DefaultOrigin,
        AllowDefaultCredentials = settings.Read("auth.allow_default_credentials", false, SettingTypes.Flag),
        SignatureV2 = settings.Read(
            "auth.signature_v2",
            SignatureV2Mode.Presigned,
            SettingTypes.OneOf(("presigned", SignatureV2Mode.Presigned), ("all", SignatureV2Mode.All), ("off", SignatureV2Mode.Off))),
        TrustedHosts = settings.ReadList(
            "auth.oidc.trusted_hosts",
            SettingTypes.TextWhere(text => Uri.CheckHostName(text) != UriHostNameType.Unknown, "a host name or address, without a port")),
        Users = [.. settings.Entries("auth.users").Select(key => UserOptions.Read(settings, key))],
    };

    public override string ToString() => $"CredentialOptions {{ AccessKey = {AccessKey} }}";
}

/// <summary>An entry in <c>auth.users</c>: either a separate account or a user within an account.</summary>
internal sealed record UserOptions
{
    /// <summary>The entry's configuration path, such as <c>auth.users.0</c>, for error messages.</summary>
    public required string Entry { get; init; }

    public required string AccessKey { get; init; }

    public required string SecretKey { get; init; }

    /// <summary>
    /// If this entry defines an account, the canonical ID of that account. Otherwise, the ID of the user within <see cref="Account"/>.
    /// </summary>
    public required string Id { get; init; }

    public required string DisplayName { get; init; }

    public required string? Email { get; init; }

    /// <summary>
    /// The account that the user belongs to, or null if this entry defines an account. A user has only the permissions that policies grant.
    /// </summary>
    public required string? Account { get; init; }

    /// <summary>The user's JSON policy documents, specified inline or loaded from files.</summary>
    public required ImmutableArray<string> Policies { get; init; }

    public static UserOptions Read(SettingReader settings, string entry)
    {
        var accessKey = settings.Read(entry + ".access_key", "", KeySettings.AccessKey, allowsFile: true);
        var secretKey = settings.Read(entry + ".secret_key", "", KeySettings.SecretKey, isSecret: true);
        foreach (var (name, value) in new[] { ("access_key", accessKey), ("secret_key", secretKey) })
        {
            if (value.Length == 0 && !settings.Errors.Any(error => error.StartsWith($"{entry}.{name}", StringComparison.Ordinal)))
            {
                settings.Reject($"{entry}.{name}", "must be set.");
            }
        }

        return new UserOptions
        {
            Entry = entry,
            AccessKey = accessKey,
            SecretKey = secretKey,
            Id = settings.Read(entry + ".id", accessKey, SettingTypes.TextWhere(IsId, "at most 128 visible ASCII characters")),
            DisplayName = settings.Read(entry + ".display_name", accessKey, SettingTypes.Text),
            Email = settings.Read(entry + ".email", null, SettingTypes.OptionalText),
            Account = settings.Read(entry + ".account", null, SettingTypes.OptionalText),
            Policies = [.. settings.Entries(entry + ".policies").Select(key => ReadPolicy(settings, key))],
        };
    }

    public override string ToString() => $"UserOptions {{ AccessKey = {AccessKey} }}";

    private static string ReadPolicy(SettingReader settings, string key)
    {
        var text = settings.Read(key, "", SettingTypes.Text);
        try
        {
            var document = text.TrimStart().StartsWith('{') ? text : ConfigurationText.Read(text);
            _ = PolicyDocument.Parse(document.Trim(), PolicyKind.Identity);
            return document;
        }
        catch (Exception e) when (e is PolicyException or IOException or UnauthorizedAccessException or ArgumentException or ConfigurationException)
        {
            var reason = e is PolicyException policy ? policy.Explanation
                : text.StartsWith("arn:", StringComparison.Ordinal) ? "To attach a managed policy, run bleepstore user policy attach."
                : e.Message;
            settings.Reject(key, $"must be a JSON policy or the path to a policy file. {reason}");
            return "";
        }
    }

    private static bool IsId(string text) => text.Length is > 0 and <= 128 && text.All(c => c is > ' ' and <= '~');
}

/// <summary>Setting types for access keys and secret keys.</summary>
internal static class KeySettings
{
    public static readonly SettingType<string> AccessKey = SettingTypes.TextWhere(AccessKeys.IsAccessKey, AccessKeys.AllowedAccessKeys);

    public static readonly SettingType<string> SecretKey = SettingTypes.TextWhere(AccessKeys.IsSecretKey, AccessKeys.AllowedSecretKeys);
}
