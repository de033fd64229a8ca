using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Net;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// A parsed request that has not been authenticated. Handlers receive it only after its signature, if any, has been verified.
/// </summary>
internal sealed record IncomingRequest
{
    /// <summary>HTTP method in upper case, as sent.</summary>
    public required string Method { get; init; }

    /// <summary>
    /// The URL path exactly as sent, without the query. It is still percent-encoded and keeps any <c>.</c> and <c>..</c> segments.
    /// </summary>
    public required string RawPath { get; init; }

    public required S3Query Query { get; init; }

    /// <summary>All headers, including those copied from a presigned URL's query parameters.</summary>
    public required IHeaderDictionary Headers { get; init; }

    /// <summary>The names of headers copied from a presigned URL's query parameters.</summary>
    public IReadOnlySet<string> PromotedHeaders { get; init; } = FrozenSet<string>.Empty;

    /// <summary>The requested host and port, from the Host header, HTTP/2 <c>:authority</c> or a trusted proxy.</summary>
    public required string Host { get; init; }

    /// <summary>Alternate host values that the client may have signed before a proxy rewrote the header.</summary>
    public ImmutableArray<string> AlternateHosts { get; init; } = [];

    /// <summary>The client's address, or null if unknown. Behind a trusted proxy, this is the address that the proxy reports.</summary>
    public IPAddress? RemoteAddress { get; init; }

    public ClientOrigin Origin { get; init; }

    /// <summary>True when the client's connection is encrypted.</summary>
    public bool IsTls { get; init; }

    /// <summary>The TLS version of the client's connection, such as <c>1.3</c>. Null without TLS, and behind a trusted proxy.</summary>
    public string? TlsVersion { get; init; }

    /// <summary>See <see cref="LocalCommandFeature"/>.</summary>
    public bool IsLocalCommand { get; init; }

    /// <summary>The bucket from the path or host name, or null for a service-level request.</summary>
    public required string? Bucket { get; init; }

    /// <summary>The decoded object key, or null for service and bucket requests.</summary>
    public required string? Key { get; init; }

    /// <summary>True when the bucket came from the host name (virtual-host style).</summary>
    public bool IsVirtualHostStyle { get; init; }

    /// <summary>Whether the host is a bucket's website endpoint.</summary>
    public bool IsWebsite { get; init; }

    /// <summary>True for a request to the S3 Control API.</summary>
    public bool IsControl { get; init; }

    public S3Dialect Dialect { get; init; }

    /// <summary>The 16-digit hex ID included in the response and logs.</summary>
    public required string RequestId { get; init; }

    /// <summary>The raw, unverified body. Handlers must read it through <c>RequestBody</c>, which verifies it.</summary>
    public required Stream Body { get; init; }

    /// <summary>The Content-Length header, or null if the header is absent or the request uses chunked transfer encoding.</summary>
    public required long? ContentLength { get; init; }

    /// <summary>Returns a header's value, or null if absent. Multiple values are joined with commas.</summary>
    public string? Header(string name) =>
        Headers.TryGetValue(name, out var values) && values.Count > 0 ? values.ToString() : null;
}
