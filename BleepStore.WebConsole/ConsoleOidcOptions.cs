using System.Collections.Immutable;
using BleepStore.Common;

namespace BleepStore.WebConsole;

/// <summary>The <c>console.oidc</c> section, which enables console sign-in with an OpenID Connect provider.</summary>
/// <param name="ClientSecret">The secret of a confidential client, or null for a public client.</param>
/// <param name="Roles">The roles that users can assume. Each is a role ARN or the name of a role in the root account.</param>
/// <param name="DisplayName">The provider's name on the sign-in page.</param>
internal sealed record ConsoleOidcOptions(
    string Issuer,
    string ClientId,
    RotatingSecret? ClientSecret,
    ImmutableArray<string> Roles,
    ImmutableArray<string> Scopes,
    string DisplayName
)
{
    /// <summary>Returns only the issuer, so that the client secret is never printed.</summary>
    public override string ToString() => Issuer;
}
