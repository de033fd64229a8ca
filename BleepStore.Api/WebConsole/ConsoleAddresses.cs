using System.Globalization;
using System.Net;
using BleepStore.Api.Server.Configuration;

namespace BleepStore.Api.WebConsole;

/// <summary>Resolves the public console and S3 URLs. Unless they are configured, they use the request's host with the listener's port.</summary>
internal sealed class ConsoleAddresses(BleepStoreOptions options)
{
    private int _s3Port = options.Server.Port;
    private int? _adminPort = options.Server.AdminPort;
    private readonly Lazy<bool> _isLocal = new(() => ListenAddress.IsLoopback(options.Server.AdminHost));

    public bool IsEnabled => options.Console.IsEnabled && _adminPort is not null;

    /// <summary>Records the ports that the listeners are bound to.</summary>
    public void Bind(Uri s3, Uri? admin) => (_s3Port, _adminPort) = (s3.Port, admin?.Port);

    /// <summary>Given a request to the console, returns the S3 URL that the same client should use.</summary>
    public string S3For(HttpRequest request) => options.Console.S3Url ?? WithPort(request, _s3Port);

    /// <summary>Given a request to S3, returns the console's origin as that client sees it. Null if the console is disabled.</summary>
    public string? OriginFor(HttpRequest request)
        => !IsEnabled ? null : options.Console.Url is { } url ? new Uri(url).GetLeftPart(UriPartial.Authority) : WithPort(request, _adminPort!.Value);

    /// <summary>Given a request to S3, returns the console URL for the same client. Null if that client cannot reach the console.</summary>
    public string? PageFor(HttpRequest request)
        => !IsEnabled ? null
            : options.Console.Url is { } url ? url.TrimEnd('/') + ConsolePages.Path
            : !_isLocal.Value || IsLoopback(request.Host.Host) ? WithPort(request, _adminPort!.Value) + ConsolePages.Path
            : null;

    private static string WithPort(HttpRequest request, int port)
        => string.Create(CultureInfo.InvariantCulture, $"{request.Scheme}://{request.Host.Host}:{port}");

    private static bool IsLoopback(string host)
        => host.Equals("localhost", StringComparison.OrdinalIgnoreCase) || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));
}
