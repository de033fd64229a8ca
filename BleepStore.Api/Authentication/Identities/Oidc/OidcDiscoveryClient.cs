using System.Net;
using System.Net.Security;
using System.Text.Json;
using BleepStore.Events.Http;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Authentication.Identities.Oidc;

/// <summary>
/// Fetches a provider's discovery document and JWKS (https://openid.net/specs/openid-connect-discovery-1_0.html). Unauthenticated clients
/// can trigger a fetch. To prevent SSRF, this class contacts only registered providers, follows no redirects, limits size and time, and
/// connects to private addresses only if the operator allows it.
/// </summary>
internal sealed class OidcDiscoveryClient(OidcSettings settings)
{
    private const string Discovery = ".well-known/openid-configuration";
    private const int MaxBytes = 256 * 1024;
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the provider's JWKS document.</summary>
    /// <param name="accountId">The account that registered the provider.</param>
    /// <exception cref="WebIdentityException">The fetch failed or the address is not allowed.</exception>
    public async Task<string> FetchKeySetAsync(string accountId, OidcProvider provider)
    {
        var issuer = new Uri(provider.Url);
        if (!settings.Allows(accountId, issuer))
        {
            throw WebIdentityException.NoKeys("the provider URL must use HTTPS.");
        }

        using var timeout = new CancellationTokenSource(FetchTimeout);
        var configuration = await GetAsync(accountId, provider, new Uri(provider.Url.TrimEnd('/') + "/" + Discovery), timeout.Token);
        var keys = ReadConfiguration(configuration, provider);
        var isCrossOrigin = Uri.Compare(keys, issuer, UriComponents.SchemeAndServer, UriFormat.SafeUnescaped, StringComparison.OrdinalIgnoreCase) != 0;
        return isCrossOrigin && keys.Scheme != Uri.UriSchemeHttps && !settings.IsTrusted(keys)
            ? throw WebIdentityException.NoKeys("jwks_uri must use HTTPS or have the same origin as the provider URL.")
            : await GetAsync(accountId, provider, keys, timeout.Token, isCrossOrigin);
    }

    private static Uri ReadConfiguration(string text, OidcProvider provider)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            var (issuer, keys) = (document.RootElement.GetProperty("issuer").GetString(), document.RootElement.GetProperty("jwks_uri").GetString());
            return issuer != provider.Url ? throw WebIdentityException.NoKeys("the issuer in the discovery document does not match the provider URL.")
                : Uri.TryCreate(keys, UriKind.Absolute, out var url) && (url.Scheme == Uri.UriSchemeHttps || url.Scheme == Uri.UriSchemeHttp) ? url
                : throw WebIdentityException.NoKeys("jwks_uri in the discovery document is not an HTTP or HTTPS URL.");
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw WebIdentityException.NoKeys("the discovery document must be a JSON object with issuer and jwks_uri strings.", e);
        }
    }

    private async Task<string> GetAsync(string accountId, OidcProvider provider, Uri url, CancellationToken cancellationToken, bool isCrossOrigin = false)
    {
        // A cross-origin jwks_uri is chosen by the provider, not the operator, so its host must have a public address or be listed as
        // trusted.
        var allowPrivateAddresses = accountId == settings.RootAccountId && !isCrossOrigin;
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            ConnectCallback = (context, token) => GuardedConnection.OpenAsync(context.DnsEndPoint, address => settings.IsTrusted(url)
                || (allowPrivateAddresses ? !PublicAddresses.IsLinkLocal(address) : PublicAddresses.Contains(address)), token),
            SslOptions = new SslClientAuthenticationOptions
            {
                RemoteCertificateValidationCallback = (_, certificate, chain, errors) => ProviderCertificate.IsValid(certificate, chain, errors, provider.Thumbprints),
            },
        };
        using var client = new HttpClient(handler) { MaxResponseContentBufferSize = MaxBytes, Timeout = Timeout.InfiniteTimeSpan };
        try
        {
            using var response = await client.GetAsync(url, cancellationToken);
            return response.StatusCode switch
            {
                HttpStatusCode.OK => await response.Content.ReadAsStringAsync(cancellationToken),
                >= HttpStatusCode.InternalServerError => throw Unreachable(),
                var status => throw WebIdentityException.NoKeys($"{url} returned HTTP {(int)status}."),
            };
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.SecureConnectionError)
        {
            throw new WebIdentityException(WebIdentityError.Invalid, "OpenIDConnect provider's HTTPS certificate doesn't match configured thumbprint", e);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConfigurationLimitExceeded)
        {
            throw WebIdentityException.NoKeys($"the response exceeds {MaxBytes} bytes.", e);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or InvalidOperationException)
        {
            throw Unreachable(e);
        }
    }

    private static WebIdentityException Unreachable(Exception? innerException = null)
        => new(WebIdentityError.Unreachable, "The identity provider could not be reached.", innerException);
}
