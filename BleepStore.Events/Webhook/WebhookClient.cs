using System.Net;
using System.Net.Security;
using BleepStore.Events.Http;

namespace BleepStore.Events.Webhook;

/// <summary>The HTTP connection pool of a webhook, with its proxy, address restrictions and certificates.</summary>
internal sealed class WebhookClient(SinkSettings settings, SinkTls tls) : IAsyncDisposable
{
    private readonly string? _tlsFingerprint = tls.ReadFingerprint();
    private readonly HttpClient _http = new(CreateHandler(settings["proxy"], settings.IsEnabled("allow_private"), tls)) { Timeout = Timeout.InfiniteTimeSpan };

    /// <summary>Returns the decoded user name and password of a URL, or null if it has none.</summary>
    public static NetworkCredential? FindCredential(Uri url) => url.UserInfo.Split(':', 2) switch
    {
        [var user, var password] => new(Uri.UnescapeDataString(user), Uri.UnescapeDataString(password)),
        [{ Length: > 0 } user] => new(Uri.UnescapeDataString(user), ""),
        _ => null,
    };

    public bool HasOutdatedCertificates() => tls.ReadFingerprint() != _tlsFingerprint;

    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        => _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return ValueTask.CompletedTask;
    }

    // A certificate download would bypass the proxy and the check for private addresses.
    private static SslClientAuthenticationOptions CreateTlsOptions(SinkTls tls)
    {
        var options = tls.Apply(new SslClientAuthenticationOptions());
        options.CertificateChainPolicy ??= OfflineChainPolicy.Create();
        options.CertificateChainPolicy.DisableCertificateDownloads = true;
        return options;
    }

    private static SocketsHttpHandler CreateHandler(string? proxy, bool allowsPrivate, SinkTls tls) => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = proxy is not null,
        Proxy = proxy is null ? null : CreateProxy(new Uri(proxy)),
        ConnectTimeout = SinkConventions.RequestTimeout,
        SslOptions = CreateTlsOptions(tls),

        // The path of a webhook URL is often a secret. HttpClient would record the URL in its tracing span, so disable that span.
        ActivityHeadersPropagator = null,

        // Recycle connections to pick up DNS changes.
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        ConnectCallback = proxy is not null ? null : (context, token) => GuardedConnection.OpenAsync(
            context.DnsEndPoint, address => allowsPrivate ? !PublicAddresses.IsLinkLocal(address) : PublicAddresses.Contains(address), token),
    };

    // Error messages include the proxy's address, so that address must not contain the password.
    private static WebProxy CreateProxy(Uri url) => new($"{url.Scheme}://{url.Authority}") { Credentials = FindCredential(url) };
}
