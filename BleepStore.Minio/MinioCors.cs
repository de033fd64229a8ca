using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Cors;

namespace BleepStore.Minio;

/// <summary>MinIO's CORS behavior: every origin is allowed unless a list is configured. A bucket's own CORS configuration still takes precedence.</summary>
internal static class MinioCors
{
    public static DefaultOrigins CreateDefaults(MinioOptions options)
    {
        var origins = options.S3.CorsDefaultOrigins;
        if (origins.IsEmpty && !options.HasOriginList && !options.HasWellKnownSecret)
        {
            origins = ["*"];
        }

        return new DefaultOrigins(origins)
        {
            Rule = new CorsRule
            {
                AllowedOrigins = origins,
                AllowedMethods = ["GET", "PUT", "POST", "DELETE", "HEAD"],
                AllowedHeaders = ["*"],

                // Browsers ignore "*" in this list if the request has credentials, so the common headers are also listed by name.
                ExposeHeaders =
                [
                    "Date",
                    "ETag",
                    "Accept-Ranges",
                    "Content-Range",
                    "Content-Encoding",
                    "Content-Length",
                    "Content-Disposition",
                    "Retry-After",
                    "x-amz-request-id",
                    "x-amz-id-2",
                    "x-amz-version-id",
                    "x-amz-delete-marker",
                    "x-amz-mp-parts-count",
                    "x-amz-bucket-region",
                    "*",
                ],
                AlwaysAllowsCredentials = true,
            },
        };
    }

    /// <summary>Applies the default rule to a request that is not for a bucket, such as an STS call.</summary>
    public static void WriteHeaders(HttpContext context, DefaultOrigins defaults)
    {
        var request = new CorsRequest(context.Request.Headers.Origin.ToString(), context.Request.Method, []);
        if (
            request.Origin.Length > 0
            && defaults.Rule is { } rule
            && request.IsAllowedBy(rule)
            && !request.Origin.AsSpan().ContainsAnyExceptInRange('!', '~')
        )
        {
            new CorsResponse(request, rule).Write(context.Response.Headers);
        }
    }
}
