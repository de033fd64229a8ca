using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Applies the client address, scheme and host reported by trusted proxies to the <see cref="HttpContext"/>. Forwarding headers from other sources
/// are ignored.
/// </summary>
internal sealed partial class ForwardedHeadersResolver(
    BleepStoreOptions options,
    ILogger<ForwardedHeadersResolver> logger
)
{
    private const int HttpPort = 80;
    private const int HttpsPort = 443;

    private readonly ImmutableArray<IPNetwork> _proxies = ParseNetworks(options.Server.TrustedProxies);
    private bool _hasWarned;

    /// <summary>True for the address of a trusted proxy.</summary>
    public static bool Contains(ImmutableArray<IPNetwork> proxies, IPAddress address)
    {
        foreach (var network in proxies)
        {
            if (network.Contains(address))
            {
                return true;
            }
        }

        return false;
    }

    public static ImmutableArray<IPNetwork> ParseNetworks(ImmutableArray<string> texts) =>
        [
            .. texts.Select(text =>
                NetworkAddress.TryParse(text, out var network)
                    ? network
                    : throw new ConfigurationException($"server.trusted_proxies = {text}")
            ),
        ];

    /// <summary>Replaces the proxy's connection details with the client's.</summary>
    /// <param name="isFromProxy">Whether the connection is from a trusted proxy.</param>
    public void Resolve(HttpContext context, bool isFromProxy)
    {
        if (!isFromProxy)
        {
            WarnOnce(context);
        }
        else if (ForwardedChain.Read(context.Request.Headers) is { } chain)
        {
            Resolve(context, chain);
        }
    }

    private void Resolve(HttpContext context, ForwardedChain chain)
    {
        // Walk the addresses from last to first, starting with the entry of the nearest proxy. An address is reliable only if the proxy
        // that appended it is trusted.
        var address = context.Connection.RemoteIpAddress;
        var hops = 0;
        while (hops < chain.Addresses.Length && address is not null && Contains(_proxies, address))
        {
            hops++;
            address = ForwardedChain.TryParseAddress(chain.Addresses[^hops], out var before)
                ? NetworkAddress.Normalize(before!)
                : null;
        }

        hops = Math.Max(1, hops);
        var request = context.Request;
        var scheme = chain.Scheme(hops) ?? request.Scheme;
        var received = request.Headers.Host.ToString();
        var forwarded = chain.Host(hops);
        var port = chain.Port(hops);
        var host = WithPort(forwarded ?? received, port, scheme);
        context.Connection.RemoteIpAddress = address;
        context.Connection.RemotePort = 0;
        request.Scheme = scheme;
        request.Headers.Host = host;
        var alternates = GetAlternateHosts(host, received, forwarded, port);
        context.Features.Set(
            new ForwardedFeature(
                alternates,
                NamesClient: chain.Addresses.Length > 0,
                HasUntrustedHop: hops < chain.Addresses.Length
            )
        );
    }

    // Returns other Host values that the client may have signed. A proxy may have stripped the port or substituted its own host name.
    private static ImmutableArray<string> GetAlternateHosts(string host, string received, string? forwarded, int? port)
    {
        string?[] forms =
        [
            forwarded,
            received,
            forwarded is null ? null : WithPort(forwarded, port),
            WithPort(received, port),
        ];
        return
        [
            .. forms.OfType<string>().Where(form => form.Length > 0 && form != host).Distinct(StringComparer.Ordinal),
        ];
    }

    private static string WithPort(string host, int? port, string scheme) =>
        port == (scheme == "https" ? HttpsPort : HttpPort) ? host : WithPort(host, port);

    private static string WithPort(string host, int? port) =>
        port is null || host.LastIndexOf(':') > host.LastIndexOf(']')
            ? host
            : string.Create(CultureInfo.InvariantCulture, $"{host}:{port}");

    // X-Forwarded-For from an untrusted address suggests that a proxy is missing from server.trusted_proxies. Warn only once, because any
    // client can forge the header.
    private void WarnOnce(HttpContext context)
    {
        if (!_hasWarned && context.Request.Headers.ContainsKey("X-Forwarded-For"))
        {
            _hasWarned = true;
            Log.NotTrusted(logger, context.Connection.RemoteIpAddress?.ToString() ?? "-");
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            1310,
            LogLevel.Warning,
            "Ignoring X-Forwarded-For from untrusted address {Remote}. If this is your proxy, add it to server.trusted_proxies (logged once)"
        )]
        public static partial void NotTrusted(ILogger logger, string remote);
    }
}
