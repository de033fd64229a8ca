using System.Collections.Immutable;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.S3.Pipeline;

/// <summary>
/// Parses the bucket, key and query from the raw request target. Kestrel's normalized path cannot be used, because removing dot segments
/// would change the object key.
/// </summary>
internal sealed class S3RequestParser(ImmutableArray<string> domains, params ImmutableArray<string> websiteDomains)
{
    /// <summary>
    /// The value that replaces an invalid Content-Length when the headers are decoded. The value is so large that Kestrel treats all
    /// remaining data as the body and never parses it as another request.
    /// </summary>
    public const long InvalidLength = long.MaxValue;

    // Sort the longest domains first, so that a host name is matched against s3.example.com before example.com.
    private readonly ImmutableArray<string> _domains = [.. domains.OrderByDescending(domain => domain.Length)];
    private readonly ImmutableArray<string> _websiteDomains =
    [
        .. websiteDomains.OrderByDescending(domain => domain.Length),
    ];

    public S3Dialect Dialect { get; init; }

    /// <summary>Parses the request line and headers.</summary>
    /// <exception cref="S3Exception">InvalidURI, KeyTooLongError, or InvalidRequest for an invalid Content-Length.</exception>
    public IncomingRequest Parse(HttpContext context, string requestId)
    {
        if (context.Request.ContentLength == InvalidLength)
        {
            throw new S3Exception(S3Errors.InvalidRequest.WithMessage("The Content-Length header is invalid."));
        }

        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var (path, query) = Split(target);
        var host = context.Request.Headers.Host.ToString();

        // The host name of an S3 Control request begins with an account number, which is not a bucket.
        var controlled = FindControlBucket(context, path);
        var website = controlled is null ? FindHostBucket(context, _websiteDomains) : null;
        var hostBucket = controlled is null ? website ?? FindHostBucket(context, _domains) : null;
        var (bucket, key) =
            controlled is not null ? (controlled, null)
            : hostBucket is null ? SplitPath(path)
            : (hostBucket, NullIfEmpty(Decode(path[1..])));
        var parameters = S3Query.Parse(query);
        return new IncomingRequest
        {
            Method = context.Request.Method,
            RawPath = path.ToString(),
            Query = parameters,
            Headers = PresignedHeaders.Merge(context.Request.Headers, parameters, out var queryHeaders),
            PromotedHeaders = queryHeaders,
            Host = host,
            AlternateHosts = context.Features.Get<ForwardedFeature>()?.AlternateHosts ?? [],
            RemoteAddress = context.Connection.RemoteIpAddress,
            Origin = LocalClients.Classify(context, _domains),
            IsTls = context.Request.IsHttps,
            TlsVersion = ClientTls.Find(context)?.Version,
            IsLocalCommand = context.Features.Get<LocalCommandFeature>() is not null,
            Bucket = bucket,
            Key = CheckKey(key),
            IsVirtualHostStyle = hostBucket is not null,
            IsWebsite = website is not null,
            IsControl = controlled is not null,
            Dialect = Dialect,
            RequestId = requestId,
            Body = context.Request.Body,
            ContentLength = context.Request.ContentLength ?? ImpliedLength(context),
        };
    }

    /// <summary>Returns the bucket in a virtual-hosted-style or website host name, or null if there is none.</summary>
    public string? FindHostBucket(ReadOnlySpan<char> host) =>
        FindHostBucket(host, _websiteDomains) ?? FindHostBucket(host, _domains);

    /// <summary>Returns true if the request addresses a bucket through its host name.</summary>
    public bool HasHostBucket(HttpContext context) =>
        (FindHostBucket(context, _websiteDomains) ?? FindHostBucket(context, _domains)) is not null;

    /// <summary>Returns true if the host is known not to name a bucket: it is a configured domain itself, or the console's.</summary>
    public bool IsPathStyleHost(HttpContext context) =>
        context.Features.Get<PathStyleFeature>() is not null
        || _domains.Contains(
            HostName.WithoutPort(context.Request.Headers.Host.ToString()),
            StringComparer.OrdinalIgnoreCase
        );

    // v20180820 is also a valid bucket name, so only the header identifies the API.
    private static string? FindControlBucket(HttpContext context, ReadOnlySpan<char> path)
    {
        const string Tags = "/v20180820/tags/";
        return !path.StartsWith(Tags, StringComparison.Ordinal)
            || !context.Request.Headers.ContainsKey("x-amz-account-id")
                ? null
            : Decode(path[Tags.Length..]).Split(':') is ["arn", _, "s3", "", "", { Length: > 0 } bucket] ? bucket
            : throw new S3Exception(
                S3Errors.NotImplemented.WithMessage("The resource must be a bucket, such as arn:aws:s3:::photos.")
            );
    }

    // In HTTP, a request without Content-Length or Transfer-Encoding has an empty body. MinIO accepts such a PUT; S3 requires the header.
    private long? ImpliedLength(HttpContext context) =>
        Dialect.IsMinio
        && HttpMethods.IsPut(context.Request.Method)
        && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == false
            ? 0
            : null;

    private static string? FindHostBucket(HttpContext context, ImmutableArray<string> domains) =>
        domains.IsEmpty || context.Features.Get<PathStyleFeature>() is not null
            ? null
            : FindHostBucket(context.Request.Headers.Host.ToString(), domains);

    private static string? FindHostBucket(ReadOnlySpan<char> host, ImmutableArray<string> domains)
    {
        var colon = host.LastIndexOf(':');
        var name = colon >= 0 && !host[colon..].Contains(']') ? host[..colon] : host;
        name = name.TrimEnd('.');
        foreach (var domain in domains)
        {
            if (name.Equals(domain, StringComparison.OrdinalIgnoreCase))
            {
                return null;
            }

            if (
                name.Length > domain.Length + 1
                && name[^(domain.Length + 1)] == '.'
                && name.EndsWith(domain, StringComparison.OrdinalIgnoreCase)
            )
            {
                return name[..^(domain.Length + 1)].ToString().ToLowerInvariant();
            }
        }

        return null;
    }

    private static PathAndQuery Split(ReadOnlySpan<char> target)
    {
        if (!target.StartsWith('/'))
        {
            // The target is an absolute URL, such as http://host/path. Skip the scheme and host, which Kestrel has already parsed.
            var scheme = target.IndexOf("://", StringComparison.Ordinal);
            if (scheme < 0)
            {
                throw new S3Exception(S3Errors.InvalidURI);
            }

            var end = target[(scheme + 3)..].IndexOfAny('/', '?');
            target = end < 0 ? "/" : target[(scheme + 3 + end)..];
            if (target[0] == '?')
            {
                return new PathAndQuery("/", target[1..]);
            }
        }

        var question = target.IndexOf('?');
        return question < 0
            ? new PathAndQuery(target, [])
            : new PathAndQuery(target[..question], target[(question + 1)..]);
    }

    private static (string? Bucket, string? Key) SplitPath(ReadOnlySpan<char> path)
    {
        var rest = path[1..];
        if (rest.IsEmpty)
        {
            return (null, null);
        }

        var slash = rest.IndexOf('/');
        return slash < 0 ? (Decode(rest), null) : (Decode(rest[..slash]), NullIfEmpty(Decode(rest[(slash + 1)..])));
    }

    private static string Decode(ReadOnlySpan<char> text) => PercentEncoding.Decode(text, plusIsSpace: false);

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    private static string? CheckKey(string? key)
    {
        if (key is not null && System.Text.Encoding.UTF8.GetByteCount(key) is var size && size > S3Limits.MaxKeyBytes)
        {
            throw new S3Exception(
                S3Errors
                    .KeyTooLongError.With("Size", size.ToString(System.Globalization.CultureInfo.InvariantCulture))
                    .With("MaxSizeAllowed", "1024")
            );
        }

        return key;
    }

    private readonly ref struct PathAndQuery(ReadOnlySpan<char> path, ReadOnlySpan<char> query)
    {
        private readonly ReadOnlySpan<char> _path = path;
        private readonly ReadOnlySpan<char> _query = query;

        public void Deconstruct(out ReadOnlySpan<char> pathPart, out ReadOnlySpan<char> queryPart)
        {
            pathPart = _path;
            queryPart = _query;
        }
    }
}
