using System.Text.Json.Nodes;
using BleepStore.Common;

namespace BleepStore.S3.KeyServices.Vault;

/// <summary>The ways to get a Vault token.</summary>
internal enum VaultMethod
{
    TokenFile,
    AppRole,
    Kubernetes,
}

/// <summary>A file that holds a token or a secret ID.</summary>
/// <param name="Setting">The configuration key that names the file.</param>
/// <param name="Content">Follows the file. It is empty until the file has been read.</param>
internal sealed record VaultSecret(string Setting, string Path, RotatingSecret Content)
{
    /// <summary>Returns the secret to use. The file is read each time, because an agent may replace it before the old secret fails.</summary>
    /// <exception cref="KeyServiceException">The file has never been usable.</exception>
    public string Read()
    {
        Content.Reload(onlyIfChanged: true);
        return Content.Value is { Length: > 0 } secret
            ? secret
            : throw new KeyServiceException($"{Setting}: {Content.Error}");
    }
}

/// <summary>One set of credentials for one Vault.</summary>
/// <param name="Mount">The path of the auth method. Empty for a token file.</param>
/// <param name="Role">The role ID of an AppRole, or the name of a Kubernetes role. Empty for a token file.</param>
internal sealed record VaultLogin(
    VaultConnection Connection,
    VaultMethod Method,
    string Mount,
    string Role,
    VaultSecret Secret
)
{
    /// <summary>True if the configuration says that the secret ID has a limited number of uses.</summary>
    public bool HasLimitedUses { get; init; }

    /// <summary>Equal for the logins that Vault locks together.</summary>
    public string RoleKey => string.Join('\n', Connection.Name, Connection.Namespace, Method, Mount, Role);

    /// <summary>Equal for the logins that can share a token.</summary>
    public string CredentialKey => string.Join('\n', RoleKey, Secret.Path, Connection.CaFile);

    public static bool IsToken(string text) => text.Length > 0 && text.All(letter => letter is > ' ' and <= '~');

    public JsonObject CreateRequest(string secret) =>
        Method == VaultMethod.AppRole
            ? new() { ["role_id"] = Role, ["secret_id"] = secret }
            : new() { ["role"] = Role, ["jwt"] = secret };
}
