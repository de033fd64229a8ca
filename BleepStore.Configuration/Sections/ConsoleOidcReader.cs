using BleepStore.Configuration.Reading;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.WebConsole;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads the <c>console.oidc</c> section.</summary>
internal static class ConsoleOidcReader
{
    private const string Section = "console.oidc.";

    /// <summary>Reads the section. Returns null if no provider is configured.</summary>
    public static ConsoleOidcOptions? Read(SettingReader settings)
    {
        var issuer = settings.Read(
            Section + "issuer",
            "",
            SettingTypes.TextWhere(
                text => text.Length == 0 || OidcNames.IsUrl(text),
                "an issuer URL such as https://idp.example.com/realms/main"
            )
        );
        var clientId = settings.Read(Section + "client_id", null, SettingTypes.OptionalText);
        var secret = settings.Read(Section + "client_secret", null, SettingTypes.OptionalText, isSecret: true);
        var roles = settings.ReadList(
            Section + "roles",
            SettingTypes.TextWhere(
                text => IamNames.IsName(text, IamLimits.MaxName) || IdentityArn.TryParse(text) is { Type: "role" },
                "a role name or role ARN"
            )
        );
        var scopes = settings.ReadList(Section + "scopes", SettingTypes.Text);
        var displayName = settings.Read(Section + "display_name", "single sign-on", SettingTypes.Text);
        (string Key, bool IsSet)[] required =
        [
            ("issuer", issuer.Length > 0),
            ("client_id", !string.IsNullOrEmpty(clientId)),
            ("roles", !roles.IsEmpty),
        ];
        if (!Array.Exists(required, setting => setting.IsSet))
        {
            return null;
        }

        foreach (var (key, _) in required.Where(setting => !setting.IsSet))
        {
            settings.Reject(Section + key, "console sign-in with OpenID Connect requires issuer, client_id and roles.");
        }

        return new(
            issuer,
            clientId ?? "",
            string.IsNullOrEmpty(secret) ? null : settings.Watch(Section + "client_secret"),
            roles,
            scopes.IsEmpty ? ["profile", "email"] : scopes,
            displayName
        );
    }
}
