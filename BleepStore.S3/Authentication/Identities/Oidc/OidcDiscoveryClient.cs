using System.Net;
using System.Net.Security;
using System.Text.Json;
using BleepStore.Common;
using BleepStore.Events.Http;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Authentication.Identities.Oidc;

/// <summary>
/// Fetches an OIDC provider's discovery document and JWKS (https://openid.net/specs/openid-connect-discovery-1_0.html). Unauthenticated
/// clients can trigger a fetch. To prevent SSRF, this class contacts only registered or configured providers, follows no redirects, limits
/// the response size and duration, and connects to private addresses only if the operator allows it.
/// </summary>
internal sealed class OidcDiscoveryClient(OidcSettings settings)
{
    private const string Discovery = ".well-known/openid-configuration";
    private const int MaxBytes = 256 * 1024;

    private static TimeSpan FetchTimeout => Deadlines.Scale(TimeSpan.FromSeconds(5));

    /// <summary>Returns the provider's JWKS document.</summary>
    /// <param name="accountId">The account that registered the provider.</param>
    /// <exception cref="WebIdentityException">The fetch failed or the address is not allowed.</exception>
    public async Task<string> FetchKeySetAsync(string accountId, OidcProvider provider)
    {
        using var timeout = new CancellationTokenSource(FetchTimeout);
        var configuration = await FetchConfigurationAsync(accountId, provider, timeout.Token);
        return await GetAsync(accountId, provider, GetUrl(configuration, "jwks_uri"), timeout.Token);
    }

    /// <summary>Returns the provider's discovery document after checking its issuer.</summary>
    /// <param name="accountId">The account that registered the provider.</param>
    /// <exception cref="WebIdentityException">The fetch failed, the address is not allowed, or the document is invalid.</exception>
    public async Task<JsonElement> FetchConfigurationAsync(
        string accountId,
        OidcProvider provider,
        CancellationToken cancellationToken
    )
    {
        if (!settings.Allows(accountId, new Uri(provider.Url)))
        {
            throw WebIdentityException.NoKeys("the provider URL must use HTTPS.");
        }

        var text = await GetAsync(
            accountId,
            provider,
            new Uri(provider.Url.TrimEnd('/') + "/" + Discovery),
            cancellationToken
        );
        try
        {
            var document = JsonElement.Parse(text);
            var issuer = document.GetProperty("issuer").GetString();
            _ = document.GetProperty("jwks_uri").GetString();
            return issuer == provider.Url
                ? document
                : throw WebIdentityException.NoKeys(
                    "the issuer in the discovery document does not match the provider URL."
                );
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw WebIdentityException.NoKeys(
                "the discovery document must be a JSON object with issuer and jwks_uri strings.",
                e
            );
        }
    }

    /// <summary>Returns an HTTP or HTTPS URL from a discovery document, or null.</summary>
    public static Uri? FindUrl(JsonElement configuration, string name) =>
        configuration.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.String
        && Uri.TryCreate(value.GetString(), UriKind.Absolute, out var url)
        && (url.Scheme == Uri.UriSchemeHttps || url.Scheme == Uri.UriSchemeHttp)
            ? url
            : null;

    /// <summary>Returns a required URL from a discovery document.</summary>
    /// <exception cref="WebIdentityException">The URL is missing or invalid.</exception>
    public static Uri GetUrl(JsonElement configuration, string name) =>
        FindUrl(configuration, name)
        ?? throw WebIdentityException.NoKeys($"{name} in the discovery document is not an HTTP or HTTPS URL.");

    private async Task<string> GetAsync(
        string accountId,
        OidcProvider provider,
        Uri url,
        CancellationToken cancellationToken
    )
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        var (status, body) = await SendAsync(accountId, provider, request, cancellationToken);
        return status == HttpStatusCode.OK
            ? body
            : throw WebIdentityException.NoKeys($"{url} returned HTTP {(int)status}.");
    }

    /// <summary>Sends a request to an endpoint from the provider's discovery document.</summary>
    /// <param name="accountId">The account that registered the provider.</param>
    /// <exception cref="WebIdentityException">The request failed, the provider returned a server error, or the address is not allowed.</exception>
    public async Task<(HttpStatusCode Status, string Body)> SendAsync(
        string accountId,
        OidcProvider provider,
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        var url = request.RequestUri!;
        var isCrossOrigin =
            Uri.Compare(
                url,
                new Uri(provider.Url),
                UriComponents.SchemeAndServer,
                UriFormat.SafeUnescaped,
                StringComparison.OrdinalIgnoreCase
            ) != 0;
        if (isCrossOrigin && url.Scheme != Uri.UriSchemeHttps && !settings.IsTrusted(url))
        {
            throw WebIdentityException.NoKeys(
                $"{(request.Method == HttpMethod.Get ? "jwks_uri" : "token_endpoint")} must use HTTPS or have the same origin as the provider URL."
            );
        }

        // Providers in the root account may use private addresses, because the operator chose their URLs. An endpoint on another origin is
        // chosen by the provider, so its host must have a public address or be listed in TrustedHosts.
        var allowPrivateAddresses = accountId == settings.RootAccountId && !isCrossOrigin;
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            ConnectCallback = (context, token) =>
                GuardedConnection.OpenAsync(
                    context.DnsEndPoint,
                    address =>
                        settings.IsTrusted(url)
                        || (
                            allowPrivateAddresses
                                ? !PublicAddresses.IsLinkLocal(address)
                                : PublicAddresses.Contains(address)
                        ),
                    token
                ),
            SslOptions = new SslClientAuthenticationOptions
            {
                CertificateChainPolicy = OfflineChainPolicy.Create(),
                RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                    ProviderCertificate.IsValid(certificate, chain, errors, provider.Thumbprints),
            },
        };
        using var client = new HttpClient(handler)
        {
            MaxResponseContentBufferSize = MaxBytes,
            Timeout = Timeout.InfiniteTimeSpan,
        };
        try
        {
            using var response = await client.SendAsync(request, cancellationToken);
            return response.StatusCode < HttpStatusCode.InternalServerError
                ? (response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken))
                : throw Unreachable();
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.SecureConnectionError)
        {
            throw new WebIdentityException(
                WebIdentityError.Invalid,
                "OpenIDConnect provider's HTTPS certificate doesn't match configured thumbprint",
                e
            );
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            throw WebIdentityException.NoKeys($"the response exceeds {MaxBytes} bytes.", e);
        }
        catch (Exception e)
            when (e is HttpRequestException or IOException or OperationCanceledException or InvalidOperationException)
        {
            throw Unreachable(e);
        }
    }

    private static WebIdentityException Unreachable(Exception? innerException = null) =>
        new(WebIdentityError.Unreachable, "The identity provider could not be reached.", innerException);
}
