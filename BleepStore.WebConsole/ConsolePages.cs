using System.Text.Json.Nodes;
using BleepStore.S3.Operations.OpenApi;
using BleepStore.S3.Pipeline;
using Microsoft.Extensions.Primitives;

namespace BleepStore.WebConsole;

/// <summary>Serves the console's static files on the admin listener. They contain no secrets and require no authentication.</summary>
internal sealed class ConsolePages(ConsoleSettings console, ConsoleAddresses addresses)
{
    public const string Path = "/console/";

    // Object names and contents are untrusted, so allow only the console's own scripts and styles.
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; media-src 'self'; frame-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    private readonly ConsoleFiles _files = new();

    /// <summary>Handles a request for a console file. Returns false for any other request.</summary>
    public async ValueTask<bool> TryHandleAsync(HttpContext context)
    {
        var request = context.Request;
        if (
            !addresses.IsEnabled
            || !(HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
            || request.Path.Value is not { } path
        )
        {
            return false;
        }

        if (path is "/" or "/console")
        {
            if (path == "/" && !WelcomePage.IsBrowserNavigation(request))
            {
                return false;
            }

            RequestTracing.Suppress();

            // Use a relative URL, because a proxy may serve this listener under a path prefix.
            context.Response.StatusCode = StatusCodes.Status302Found;
            context.Response.Headers.Location = Path[1..];
            return true;
        }

        if (
            !path.StartsWith(Path, StringComparison.Ordinal)
            || path is ConsoleApi.PermissionsPath or ConsoleApi.BucketsPath or ConsoleApi.IdentityPath
        )
        {
            return false;
        }

        // One page load fetches over a hundred files, whose traces would bury those of the S3 requests.
        RequestTracing.Suppress();
        context.Response.Headers.XContentTypeOptions = "nosniff";
        context.Response.Headers.CacheControl = "no-cache";
        if (
            path.Length == Path.Length + "settings.json".Length
            && path.EndsWith("settings.json", StringComparison.Ordinal)
        )
        {
            await WriteSettingsAsync(context);
        }
        else if (_files.Find(path.Length == Path.Length ? "index.html" : path[Path.Length..]) is { } file)
        {
            if (path is Path or Path + "index.html")
            {
                ConsoleOrigin.Mark(context);
            }

            await WriteAsync(context, file);
        }
        else
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
        }

        return true;
    }

    private Task WriteSettingsAsync(HttpContext context)
    {
        var settings = new JsonObject
        {
            ["endpoint"] = addresses.ShareEndpoint,
            ["s3"] = addresses.S3For(context.Request),
            ["region"] = console.Region,
            ["oidc"] = console.Oidc?.DisplayName,
            ["ldapSeconds"] = (int?)console.LdapSession?.TotalSeconds,
            ["pages"] = new JsonArray([.. _files.Pages.Select(page => (JsonNode)page)]),
        };
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(settings.ToJsonString(), context.RequestAborted);
    }

    private static async Task WriteAsync(HttpContext context, ConsoleFile file)
    {
        var headers = context.Response.Headers;
        headers.ETag = file.Tag;

        // Send the Content Security Policy even in a 304 response. Otherwise, a browser would keep using the policy that it cached from
        // another BleepStore release.
        headers.ContentSecurityPolicy = Policy;
        if (context.Request.Headers.IfNoneMatch == new StringValues(file.Tag))
        {
            context.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        headers["Referrer-Policy"] = "no-referrer";
        headers.ContentEncoding = "gzip";
        context.Response.ContentType = file.ContentType;
        context.Response.ContentLength = file.Compressed.Length;
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            await context.Response.BodyWriter.WriteAsync(file.Compressed, context.RequestAborted);
        }
    }
}
