using System.Collections.Immutable;
using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Identities.Oidc;
using BleepStore.Api.Operations.QueryApi.Iam;

namespace BleepStore.Api.Server.Configuration;

/// <summary>The <c>console.oidc</c> section, which enables console sign-in with an OpenID Connect provider.</summary>
/// <param name="ClientSecret">The secret of a confidential client, or null for a public client.</param>
/// <param name="Roles">The roles that users can assume. Each is a role ARN or the name of a role in the root account.</param>
/// <param name="DisplayName">The provider's name on the sign-in page.</param>
internal sealed record ConsoleOidcOptions(
    string Issuer, string ClientId, string? ClientSecret, ImmutableArray<string> Roles, ImmutableArray<string> Scopes, string DisplayName)
{
    private const string Section = "console.oidc.";

    /// <summary>Reads the section. Returns null if no provider is configured.</summary>
    public static ConsoleOidcOptions? Read(SettingReader settings)
    {
        var issuer = settings.Read(
            Section + "issuer",
            "",
            SettingTypes.TextWhere(text => text.Length == 0 || OidcNames.IsUrl(text), "an issuer URL such as https://idp.example.com/realms/main"));
        var clientId = settings.Read(Section + "client_id", null, SettingTypes.OptionalText);
        var secret = settings.Read(Section + "client_secret", null, SettingTypes.OptionalText, isSecret: true);
        var roles = settings.ReadList(
            Section + "roles",
            SettingTypes.TextWhere(
                text => IamNames.IsName(text, IamLimits.MaxName) || IdentityArn.TryParse(text) is { Type: "role" }, "a role name or role ARN"));
        var scopes = settings.ReadList(Section + "scopes", SettingTypes.Text);
        var displayName = settings.Read(Section + "display_name", "single sign-on", SettingTypes.Text);
        (string Key, bool IsSet)[] required = [("issuer", issuer.Length > 0), ("client_id", !string.IsNullOrEmpty(clientId)), ("roles", !roles.IsEmpty)];
        if (!Array.Exists(required, setting => setting.IsSet))
        {
            return null;
        }

        foreach (var (key, _) in required.Where(setting => !setting.IsSet))
        {
            settings.Reject(Section + key, "console sign-in with OpenID Connect requires issuer, client_id and roles.");
        }

        return new(issuer, clientId ?? "", string.IsNullOrEmpty(secret) ? null : secret, roles, scopes.IsEmpty ? ["profile", "email"] : scopes, displayName);
    }

    /// <summary>Returns only the issuer, so that the client secret is never printed.</summary>
    public override string ToString() => Issuer;
}
