using System.Collections.Immutable;
using System.Net;
using BleepStore.Common;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>Where a request comes from, as far as the server can tell.</summary>
internal enum ClientOrigin
{
    /// <summary>The client's address is not loopback, or is unknown.</summary>
    Remote,

    /// <summary>An untrusted proxy on this host has forwarded the request, so the loopback address is not the client's.</summary>
    UntrustedProxy,

    /// <summary>The request comes from loopback but names another host, as it does after DNS rebinding or through a silent proxy.</summary>
    ForeignHost,

    Local,
}

/// <summary>The one test for a client on the server's own host, which may use the default secret and read the metrics (ADR 112).</summary>
internal static class LocalClients
{
    private static readonly string[] ForwardingHeaders =
    [
        "Forwarded",
        "X-Forwarded-For",
        "X-Forwarded-Host",
        "X-Forwarded-Port",
        "X-Forwarded-Proto",
        "X-Real-IP",
        "Via",
    ];

    // Public DNS has none of these names. Docker, Podman and Aspire use the internal ones for a container's host.
    private static readonly ImmutableArray<string> LocalDomains =
    [
        "localhost",
        "127.0.0.1",
        "docker.internal",
        "host.containers.internal",
        "dev.internal",
    ];

    private static readonly string[] OwnNames = [Environment.MachineName, Dns.GetHostName()];

    /// <summary>Classifies a request after the headers of trusted proxies have been applied.</summary>
    /// <param name="domains">The value of <c>server.domains</c>.</param>
    public static ClientOrigin Classify(HttpContext context, ImmutableArray<string> domains)
    {
        if (context.Connection.RemoteIpAddress is not { } address || !IPAddress.IsLoopback(address))
        {
            return ClientOrigin.Remote;
        }

        var headers = context.Request.Headers;
        var forwarded = context.Features.Get<ForwardedFeature>();
        if (forwarded is { NamesClient: false })
        {
            return ClientOrigin.Remote;
        }

        if (forwarded?.HasUntrustedHop ?? IsForwarded(headers))
        {
            return ClientOrigin.UntrustedProxy;
        }

        // If loopback is a trusted proxy, a web page can send X-Forwarded-Host itself. So the host that was received must be local too.
        var host = headers.Host.ToString();
        var isLocal = forwarded is null
            ? IsLocalHost(host) || IsInDomain(NameOf(host), domains)
            : IsLocalHost(host) && forwarded.AlternateHosts.All(IsLocalHost);
        return isLocal ? ClientOrigin.Local : ClientOrigin.ForeignHost;
    }

    /// <summary>Returns the reason that a request is not local, as a sentence.</summary>
    public static string Explain(ClientOrigin origin) =>
        origin switch
        {
            ClientOrigin.UntrustedProxy => "This request came through a proxy that is not in server.trusted_proxies.",
            ClientOrigin.ForeignHost => "This request names another host than localhost or 127.0.0.1.",
            _ => "This request's address is not loopback, or its proxy does not report it.",
        };

    private static bool IsForwarded(IHeaderDictionary headers)
    {
        foreach (var name in ForwardingHeaders)
        {
            if (headers.ContainsKey(name))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsLocalHost(string host)
    {
        var name = NameOf(host);
        return IsInDomain(name, LocalDomains) || IsOtherLocalName(name.ToString().ToLowerInvariant());
    }

    // Lima, minikube, k3d and Testcontainers call a container's host host.NAME.internal.
    private static bool IsOtherLocalName(string name) =>
        NetworkAddress.TryParseHost(name, out var address)
            ? IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any)
            : OwnNames.Contains(name, StringComparer.OrdinalIgnoreCase) || name.Split('.') is ["host", _, "internal"];

    private static bool IsInDomain(ReadOnlySpan<char> name, ImmutableArray<string> domains)
    {
        foreach (var domain in domains)
        {
            if (name.EndsWith(domain, StringComparison.OrdinalIgnoreCase) && name[..^domain.Length] is [] or [.., '.'])
            {
                return true;
            }
        }

        return false;
    }

    // Removes the port, the brackets of an IPv6 address and the dot of an absolute name.
    private static ReadOnlySpan<char> NameOf(ReadOnlySpan<char> host)
    {
        var colon = host.LastIndexOf(':');
        var name = colon > host.LastIndexOf(']') ? host[..colon] : host;
        return name.Trim("[]").TrimEnd('.');
    }
}
