using BleepStore.Api.Rules.Configurations;
using BleepStore.Api.Rules.Cors;
using BleepStore.Api.Server.Configuration;

namespace BleepStore.Api.Minio;

/// <summary>MinIO's CORS behavior: every origin is allowed unless a list is configured. A bucket's own CORS configuration still takes precedence.</summary>
internal static class MinioCors
{
    /// <summary>
    /// Returns true if a configured secret is a well-known default. If all origins were allowed, any web page could use that secret to send
    /// requests from a visitor's browser.
    /// </summary>
    public static bool HasWellKnownSecret(CredentialOptions auth)
        => auth.Users.Select(user => user.SecretKey)
            .Append(auth.SecretKey)
            .Any(secret => secret is CredentialOptions.DefaultSecretKey or MinioSettings.DefaultKey);

    public static DefaultOrigins CreateDefaults(BleepStoreOptions options)
    {
        var origins = options.Server.CorsDefaultOrigins;
        if (origins.IsEmpty && !HasWellKnownSecret(options.Auth))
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
                    "Date", "ETag", "Accept-Ranges", "Content-Range", "Content-Encoding", "Content-Length", "Content-Disposition", "Retry-After",
                    "x-amz-request-id", "x-amz-id-2", "x-amz-version-id", "x-amz-delete-marker", "x-amz-mp-parts-count", "x-amz-bucket-region", "*",
                ],
                AlwaysAllowsCredentials = true,
            },
        };
    }

    /// <summary>Applies the default rule to a request that is not for a bucket, such as an STS call.</summary>
    public static void WriteHeaders(HttpContext context, DefaultOrigins defaults)
    {
        var request = new CorsRequest(context.Request.Headers.Origin.ToString(), context.Request.Method, []);
        if (request.Origin.Length > 0 && defaults.Rule is { } rule && request.IsAllowedBy(rule) && !request.Origin.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            new CorsResponse(request, rule).Write(context.Response.Headers);
        }
    }
}
