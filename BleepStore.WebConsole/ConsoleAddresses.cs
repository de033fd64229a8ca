using System.Globalization;
using System.Net;
using BleepStore.Common;

namespace BleepStore.WebConsole;

/// <summary>Determines the web console's URL, and the S3 endpoint that the console uses in share links (presigned URLs).</summary>
internal sealed class ConsoleAddresses(ConsoleSettings console)
{
    private int? _adminPort = console.AdminPort;
    private Uri? _s3;
    private readonly Lazy<bool> _isLocal = new(console.IsAdminHostLoopback);

    public bool IsEnabled => console.IsEnabled && _adminPort is not null;

    /// <summary>
    /// The S3 endpoint for share links. If neither a public S3 URL nor a public console URL is configured, this is a relative URL, which
    /// the browser resolves against the console's URL.
    /// </summary>
    public string ShareEndpoint => console.S3Url ?? ConfiguredPage + ConsoleS3Endpoint.RelativeUrl;

    private string? ConfiguredPage => console.Url is { } url ? url + ConsolePages.Path : null;

    /// <summary>Records the addresses that the listeners are bound to.</summary>
    public void Bind(Uri s3, Uri? admin)
    {
        _s3 = s3;
        _adminPort = admin?.Port;
    }

    /// <summary>Returns the endpoint for S3 clients without a request. A listener on all interfaces gets the name of this host.</summary>
    public string? DescribeS3(string listenHost)
    {
        if (console.S3Url is not null || _s3 is not { } s3)
        {
            return console.S3Url;
        }

        var host = listenHost is "*" or "0.0.0.0" or "::" or "[::]" ? Environment.MachineName : s3.Host;
        return string.Create(CultureInfo.InvariantCulture, $"{s3.Scheme}://{host}:{s3.Port}");
    }

    /// <summary>
    /// Returns the endpoint for S3 clients: the configured URL, or else the S3 port on the host that the given console request names. The
    /// latter is wrong if a proxy or container maps the ports.
    /// </summary>
    public string? S3For(HttpRequest request) =>
        console.S3Url
        ?? (
            _s3 is not { } s3
                ? null
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"{s3.Scheme}://{new HostString(request.Headers.Host.ToString()).Host}:{s3.Port}"
                )
        );

    /// <summary>
    /// Returns the console URL for the client that sent the given S3 request, or null if that client cannot reach the console.
    /// </summary>
    public string? PageFor(HttpRequest request)
    {
        if (!IsEnabled)
        {
            return null;
        }

        // HttpRequest.Host throws if the header is not a valid internationalized domain name.
        var host = new HostString(request.Headers.Host.ToString()).Host;
        var isReachable = !_isLocal.Value || IsLoopback(host);
        return ConfiguredPage
            ?? (
                isReachable
                    ? string.Create(
                        CultureInfo.InvariantCulture,
                        $"{request.Scheme}://{host}:{_adminPort}{ConsolePages.Path}"
                    )
                    : null
            );
    }

    private static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (NetworkAddress.TryParseHost(host, out var address) && IPAddress.IsLoopback(address));
}
