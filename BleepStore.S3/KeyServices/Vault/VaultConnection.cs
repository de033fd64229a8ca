using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Common;

namespace BleepStore.S3.KeyServices.Vault;

/// <summary>
/// Sends requests to Vault or OpenBao. Requests are rare, so each has its own connection, and a renewed CA file applies at once. Thread-safe.
/// </summary>
internal sealed class VaultConnection(Uri address, string? vaultNamespace, string? caFile)
{
    private const int MaxResponseBytes = 1 << 20;

    public string Name { get; } = $"Vault at {address.AbsoluteUri.TrimEnd('/')}";

    public string? Namespace => vaultNamespace?.Trim('/');

    public string? CaFile => caFile;

    /// <summary>Returns a response that is either a success or Vault's objection to the request itself.</summary>
    /// <param name="body">Null for a GET request.</param>
    /// <exception cref="KeyServiceException">Vault is unavailable.</exception>
    public async Task<VaultResponse> SendAsync(
        string path,
        string? token,
        JsonObject? body,
        CancellationToken cancellationToken
    )
    {
        VaultResponse response;
        try
        {
            // A redirect would pass the token and the key to another host.
            using var handler = new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseCookies = false,
                UseProxy = !address.IsLoopback,
            };
            handler.SslOptions.CertificateChainPolicy = CreateChainPolicy();
            using var client = new HttpClient(handler, disposeHandler: false);
            client.Timeout = IKeyService.RequestTimeout;
            client.MaxResponseContentBufferSize = MaxResponseBytes;
            using var request = new HttpRequestMessage(
                body is null ? HttpMethod.Get : HttpMethod.Post,
                $"{address.AbsoluteUri.TrimEnd('/')}/v1/{path}"
            );
            request.Content = body is null
                ? null
                : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
            foreach (
                var (name, value) in new[]
                {
                    ("X-Vault-Token", token),
                    ("X-Vault-Namespace", vaultNamespace),
                    ("X-Vault-Request", "true"),
                }
            )
            {
                if (value is not null)
                {
                    request.Headers.Add(name, value);
                }
            }

            using var received = await client.SendAsync(request, cancellationToken);
            response = VaultResponse.Parse(
                received.StatusCode,
                await received.Content.ReadAsByteArrayAsync(cancellationToken)
            );
        }
        catch (HttpRequestException e)
        {
            var advice =
                e.HttpRequestError == HttpRequestError.SecureConnectionError
                    ? "the address and ca_file"
                    : "the address, and that Vault is running";
            throw new KeyServiceException(
                $"Failed to connect to {Name}: {e.GetBaseException().Message.TrimEnd('.')}. Check {advice}.",
                e
            );
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new KeyServiceException($"{Name} did not respond in time. Check the address and the network.", e);
        }

        // A proxy's error page says nothing about the key, whatever its status is.
        return (int)response.Status switch
        {
            var status when !response.IsFromVault => throw new KeyServiceException(
                $"The server that should be {Name} responded with status {status}, but not as Vault does. Check the address."
            ),
            200 or 204 or 400 or 403 or 404 or 405 => response,
            var status => throw new KeyServiceException($"{Name} is unavailable (status {status}): {response.Error}."),
        };
    }

    /// <summary>Revokes a token if possible. Otherwise, the token ends with its lease.</summary>
    public async Task TryRevokeAsync(string token, CancellationToken cancellationToken)
    {
        try
        {
            _ = await SendAsync("auth/token/revoke-self", token, [], cancellationToken);
        }
        catch (KeyServiceException)
        {
            // Nothing renews the token anymore.
        }
    }

    private X509ChainPolicy CreateChainPolicy()
    {
        var policy = OfflineChainPolicy.Create();
        if (caFile is null)
        {
            return policy;
        }

        try
        {
            return policy.TrustOnly(CustomTrust.ReadFile(caFile));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new KeyServiceException($"Failed to read the Vault ca_file {caFile}. {e.Message}", e);
        }
    }
}
