using System.Net;
using System.Text.Json.Nodes;

namespace BleepStore.S3.KeyServices.Vault;

/// <summary>Supplies the token for a <see cref="VaultClient"/>. Every failure is a <see cref="KeyServiceException"/>.</summary>
internal interface IVaultTokens
{
    Task<string> GetAsync(CancellationToken cancellationToken);

    /// <summary>Returns another token to try after Vault has responded with 403, or null if none would do better.</summary>
    Task<string?> FindReplacementAsync(string rejected, CancellationToken cancellationToken);
}

/// <summary>Sends authenticated requests to Vault or OpenBao. Thread-safe.</summary>
internal sealed class VaultClient(VaultSession session)
{
    public string Name => Connection.Name;

    public VaultSession Session => session;

    /// <summary>The <see cref="Session"/>, unless a restart check has replaced it before the first request.</summary>
    public IVaultTokens Tokens { get; set; } = session;

    private VaultConnection Connection => session.Login.Connection;

    /// <summary>Returns a response that is either a success or Vault's objection to the request itself.</summary>
    /// <exception cref="KeyServiceException">Vault is unavailable, or it rejects the token.</exception>
    public async Task<VaultResponse> PostAsync(string path, JsonObject body, CancellationToken cancellationToken)
    {
        var (response, token) = await SendAsync(path, body, cancellationToken);
        if (response.Status != HttpStatusCode.Forbidden)
        {
            // This has no effect unless the token is the content of the file.
            session.Login.Secret.Content.Accept(token);
            await session.RenewAsync(cancellationToken);
            return response;
        }

        throw new KeyServiceException(
            await session.IsValidAsync(token, cancellationToken)
                ? $"{Name} accepts the token, but its policy does not allow 'update' on {path}. Check the key name, the mount and the policy."
                : $"{Name} rejected the token: it is wrong, expired or revoked, belongs to another namespace, or lacks a policy for {path}."
        )
        {
            IsDenied = true,
        };
    }

    /// <summary>Like <see cref="PostAsync"/>, but also returns a response with status 403, and the token that was used.</summary>
    public async Task<(VaultResponse Response, string Token)> SendAsync(
        string path,
        JsonObject body,
        CancellationToken cancellationToken
    )
    {
        if (Tokens is VaultSession { Login.Method: VaultMethod.TokenFile })
        {
            return await SendWithFileAsync(path, body, cancellationToken);
        }

        var token = await Tokens.GetAsync(cancellationToken);
        var response = await Connection.SendAsync(path, token, body, cancellationToken);
        return
            response.Status == HttpStatusCode.Forbidden
            && await Tokens.FindReplacementAsync(token, cancellationToken) is { } replacement
            ? (await Connection.SendAsync(path, replacement, body, cancellationToken), replacement)
            : (response, token);
    }

    private async Task<(VaultResponse Response, string Token)> SendWithFileAsync(
        string path,
        JsonObject body,
        CancellationToken cancellationToken
    )
    {
        (VaultResponse Response, string Token)? last = null;
        foreach (var token in session.ListFileTokens())
        {
            var response = await Connection.SendAsync(path, token, body, cancellationToken);
            last = (response, token);
            if (response.Status != HttpStatusCode.Forbidden)
            {
                break;
            }
        }

        return last!.Value;
    }
}
