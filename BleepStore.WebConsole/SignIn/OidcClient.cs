using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.WebConsole.SignIn;

/// <summary>The parts of an OpenID Connect provider's discovery document that the authorization code flow needs.</summary>
/// <param name="EndSession">The sign-out page, or null if the provider has none.</param>
/// <param name="WantsSecretInBody">True if the provider accepts <c>client_secret_post</c> but not <c>client_secret_basic</c>.</param>
internal sealed record OidcEndpoints(Uri Authorization, Uri Token, Uri? EndSession, bool WantsSecretInBody);

/// <summary>
/// Calls the OpenID Connect provider on behalf of the browser, so that the client secret stays on the server and the provider needs no CORS
/// configuration. Thread-safe.
/// </summary>
internal sealed class OidcClient(
    ConsoleSettings console,
    OidcSettings settings,
    OidcDiscoveryClient http,
    IMetadataStore metadata,
    TimeProvider time
)
{
    private const int MaxConcurrentCalls = 32;

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private Tuple<OidcEndpoints, DateTimeOffset>? _cached;
    private int _calls;

    private ConsoleOidcOptions Client =>
        console.Oidc ?? throw new InvalidOperationException("console.oidc is not configured.");

    /// <summary>Returns the provider's endpoints.</summary>
    /// <exception cref="WebIdentityException">The provider is unreachable, or its discovery document is invalid.</exception>
    /// <exception cref="S3Exception">Too many calls are in progress.</exception>
    public async Task<OidcEndpoints> GetEndpointsAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _cached) is { } cached && time.GetUtcNow() < cached.Item2)
        {
            return cached.Item1;
        }

        var document = await CallAsync(
            (provider, token) => http.FetchConfigurationAsync(settings.RootAccountId, provider, token),
            cancellationToken
        );
        var methods =
            document.TryGetProperty("token_endpoint_auth_methods_supported", out var list)
            && list.ValueKind == JsonValueKind.Array
                ? list.EnumerateArray().Select(method => method.ToString()).ToHashSet(StringComparer.Ordinal)
                : [];
        var endpoints = new OidcEndpoints(
            OidcDiscoveryClient.GetUrl(document, "authorization_endpoint"),
            OidcDiscoveryClient.GetUrl(document, "token_endpoint"),
            OidcDiscoveryClient.FindUrl(document, "end_session_endpoint"),
            methods.Contains("client_secret_post") && !methods.Contains("client_secret_basic")
        );
        Volatile.Write(ref _cached, Tuple.Create(endpoints, time.GetUtcNow() + CacheLifetime));
        return endpoints;
    }

    /// <summary>
    /// Exchanges an authorization code for an ID token (RFC 6749 section 4.1.3, RFC 7636). The caller must verify the token.
    /// </summary>
    /// <exception cref="WebIdentityException">
    /// The provider is unreachable, or it rejected the authorization code or the console's client credentials.
    /// </exception>
    /// <exception cref="S3Exception">Too many calls are in progress.</exception>
    public async Task<string> RedeemAsync(
        string code,
        string verifier,
        string redirectUri,
        CancellationToken cancellationToken
    )
    {
        var grant = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["grant_type"] = "authorization_code",
            ["code"] = code,
            ["code_verifier"] = verifier,
            ["redirect_uri"] = redirectUri,
        };
        IEnumerable<string?>? secrets = Client.ClientSecret?.ListAttempts();
        WebIdentityException? failure = null;
        foreach (var secret in secrets ?? [null])
        {
            var (status, body) = await RequestTokenAsync(grant, secret, cancellationToken);
            if (status == HttpStatusCode.OK && FindText(body, "id_token") is { } idToken)
            {
                Client.ClientSecret?.Accept(secret!);
                return idToken;
            }

            var error = FindText(body, "error");
            failure = DescribeFailure(status, error);

            // A provider authenticates the client before it spends the code.
            if (status != HttpStatusCode.Unauthorized && error is not ("invalid_client" or "unauthorized_client"))
            {
                break;
            }
        }

        throw failure!;
    }

    private async Task<(HttpStatusCode Status, string Body)> RequestTokenAsync(
        Dictionary<string, string> grant,
        string? secret,
        CancellationToken cancellationToken
    )
    {
        var endpoints = await GetEndpointsAsync(cancellationToken);
        var form = new Dictionary<string, string>(grant, StringComparer.Ordinal);
        using var request = new HttpRequestMessage(HttpMethod.Post, endpoints.Token);
        request.Headers.Accept.ParseAdd("application/json");
        if (secret is not null && !endpoints.WantsSecretInBody)
        {
            var credentials = $"{Uri.EscapeDataString(Client.ClientId)}:{Uri.EscapeDataString(secret)}";
            request.Headers.Authorization = new AuthenticationHeaderValue(
                "Basic",
                Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials))
            );
        }
        else
        {
            form["client_id"] = Client.ClientId;
            if (secret is not null)
            {
                form["client_secret"] = secret;
            }
        }

        request.Content = new FormUrlEncodedContent(form);
        return await CallAsync(
            (provider, token) => http.SendAsync(settings.RootAccountId, provider, request, token),
            cancellationToken
        );
    }

    // The provider's error_description is not passed on, because it can quote the request, including the client secret.
    private static WebIdentityException DescribeFailure(HttpStatusCode status, string? error) =>
        new(
            WebIdentityError.Rejected,
            error switch
            {
                "invalid_grant" =>
                    "The identity provider rejected the authorization code. It may have expired. Sign in again.",
                "invalid_client" or "unauthorized_client" =>
                    "The identity provider rejected the console's credentials. Check console.oidc.client_id and console.oidc.client_secret.",
                null when status == HttpStatusCode.OK =>
                    "The identity provider returned no ID token. Allow the openid scope for the console's client.",
                _ =>
                    $"The identity provider's token endpoint returned HTTP {(int)status} ({LogText.Escape(error ?? "no error code", maxLength: 64)}).",
            }
        );

    private static string? FindText(string json, string name)
    {
        try
        {
            return JsonElement.Parse(json).TryGetProperty(name, out var value) ? value.GetString() : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    // Anonymous requests can trigger calls to the provider, so limit the number of concurrent calls and the duration of each call.
    private async Task<T> CallAsync<T>(
        Func<OidcProvider, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (Interlocked.Increment(ref _calls) > MaxConcurrentCalls)
            {
                throw new S3Exception(S3Errors.SlowDown);
            }

            // The provider's TLS certificate may be signed by a private CA. The thumbprints to trust come from the provider's record in
            // IAM.
            var registration = await metadata.FindIdentityAsync(
                settings.RootAccountId,
                IdentityKind.OidcProvider,
                OidcNames.NameOf(Client.Issuer),
                cancellationToken
            );
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(CallTimeout);
            return await call(
                new OidcProvider(Client.Issuer) { Thumbprints = registration?.Provider?.Thumbprints ?? [] },
                timeout.Token
            );
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }
    }
}
