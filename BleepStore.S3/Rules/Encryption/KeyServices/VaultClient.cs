using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Common;

namespace BleepStore.S3.Rules.Encryption.KeyServices;

/// <summary>
/// Sends authenticated requests to Vault or OpenBao. Requests are rare, so each has its own connection, and a renewed CA file or token
/// applies at once. Thread-safe.
/// </summary>
internal sealed class VaultClient(Uri address, VaultLogin login, string? vaultNamespace, string? caFile, TimeProvider time)
{
    private const int MaxResponseBytes = 1 << 20;

    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(1);

    private volatile string? _token;
    private long _renewedAt;

    public string Name { get; } = $"Vault at {address.AbsoluteUri.TrimEnd('/')}";

    /// <summary>Returns a response that is either a success or Vault's objection to the request itself.</summary>
    /// <exception cref="KeyServiceException">Vault is unavailable, or it rejects the token.</exception>
    public async Task<VaultResponse> PostAsync(string path, JsonObject body, CancellationToken cancellationToken)
    {
        var earlier = _token;
        var token = earlier ?? await LogInAsync(cancellationToken);
        var response = await SendAsync(path, token, body, cancellationToken);

        // An expired token and a missing permission have the same status.
        if (response.Status == HttpStatusCode.Forbidden && (earlier is not null || login.Mount is null))
        {
            token = await LogInAsync(cancellationToken);
            response = await SendAsync(path, token, body, cancellationToken);
        }

        if (response.Status != HttpStatusCode.Forbidden)
        {
            if (login.Mount is null)
            {
                await RenewAsync(token, cancellationToken);
            }

            return response;
        }

        var isTokenValid = (await SendAsync("auth/token/lookup-self", token, body: null, cancellationToken)).Status == HttpStatusCode.OK;
        throw new KeyServiceException(isTokenValid
            ? $"{Name} accepts the token, but its policy does not allow 'update' on {path}. Check the key name, the mount and the policy."
            : $"{Name} rejected the token: it is wrong, expired or revoked, belongs to another namespace, or lacks a policy for {path}.")
        {
            IsDenied = true,
        };
    }

    // A periodic token expires unless its holder renews it. Vault rejects the renewal of some other tokens, which does no harm.
    private async Task RenewAsync(string token, CancellationToken cancellationToken)
    {
        var (last, now) = (Interlocked.Read(ref _renewedAt), time.GetTimestamp());
        if ((last != 0 && time.GetElapsedTime(last, now) < RenewalInterval) || Interlocked.CompareExchange(ref _renewedAt, now, last) != last)
        {
            return;
        }

        try
        {
            _ = await SendAsync("auth/token/renew-self", token, [], cancellationToken);
        }
        catch (KeyServiceException)
        {
            // The caller's own request has succeeded, and a later one renews the token.
        }
    }

    private async Task<string> LogInAsync(CancellationToken cancellationToken)
    {
        var secret = login.ReadSecret();
        if (login.Mount is null)
        {
            return IsToken(secret) ? secret : throw new KeyServiceException("The Vault token file must contain only the token, on one line.");
        }

        var response = await SendAsync($"auth/{login.Mount}/login", token: null, login.CreateRequest(secret), cancellationToken);
        return response.Find("auth", "client_token") is { } token && IsToken(token)
            ? _token = token
            : throw new KeyServiceException($"{Name} rejected the login at auth/{login.Mount}: {response.Error}. Check the role and its secret.")
            {
                IsDenied = true,
            };

        static bool IsToken(string text) => text.Length > 0 && text.All(letter => letter is > ' ' and <= '~');
    }

    private async Task<VaultResponse> SendAsync(string path, string? token, JsonObject? body, CancellationToken cancellationToken)
    {
        VaultResponse response;
        try
        {
            // A redirect would pass the token and the key to another host.
            using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, UseProxy = !address.IsLoopback };
            handler.SslOptions.CertificateChainPolicy = CreateChainPolicy();
            using var client = new HttpClient(handler, disposeHandler: false);
            (client.Timeout, client.MaxResponseContentBufferSize) = (IKeyService.RequestTimeout, MaxResponseBytes);
            using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, $"{address.AbsoluteUri.TrimEnd('/')}/v1/{path}");
            request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
            foreach (var (name, value) in new[] { ("X-Vault-Token", token), ("X-Vault-Namespace", vaultNamespace), ("X-Vault-Request", "true") })
            {
                if (value is not null)
                {
                    request.Headers.Add(name, value);
                }
            }

            using var received = await client.SendAsync(request, cancellationToken);
            response = VaultResponse.Parse(received.StatusCode, await received.Content.ReadAsByteArrayAsync(cancellationToken));
        }
        catch (HttpRequestException e)
        {
            var advice = e.HttpRequestError == HttpRequestError.SecureConnectionError ? "the address and ca_file" : "the address, and that Vault is running";
            throw new KeyServiceException($"Failed to connect to {Name}: {e.GetBaseException().Message.TrimEnd('.')}. Check {advice}.", e);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new KeyServiceException($"{Name} did not respond in time. Check the address and the network.", e);
        }

        // A proxy's error page says nothing about the key, whatever its status is.
        return (int)response.Status switch
        {
            var status when !response.IsFromVault => throw new KeyServiceException(
                $"The server that should be {Name} responded with status {status}, but not as Vault does. Check the address."),
            200 or 400 or 403 or 404 or 405 => response,
            var status => throw new KeyServiceException($"{Name} is unavailable (status {status}): {response.Error}."),
        };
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
