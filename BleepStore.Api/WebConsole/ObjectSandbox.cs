using System.Text.RegularExpressions;

namespace BleepStore.Api.WebConsole;

/// <summary>Sets the response headers that stop an object from running in the console's origin, where it could read the user's session.</summary>
internal static partial class ObjectSandbox
{
    /// <summary>Gives a document an opaque origin, and blocks its scripts, forms and subresources.</summary>
    private const string DocumentPolicy = "sandbox allow-downloads; default-src 'none'; style-src 'unsafe-inline'; img-src data:";

    /// <summary>
    /// The policy for PDF, audio and video. It omits the sandbox directive, because the built-in viewers of some browsers do not work in a
    /// sandbox. These formats have no access to the DOM.
    /// </summary>
    private const string ViewerPolicy = "script-src 'none'; form-action 'none'";

    /// <summary>Call this method after the response's own headers are final.</summary>
    public static void Apply(HttpContext context)
    {
        var response = context.Response;
        var type = response.ContentType ?? "";
        response.Headers.ContentSecurityPolicy = ViewerType().IsMatch(type) ? ViewerPolicy : DocumentPolicy;
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "no-referrer";

        // Leave the stored headers of a HEAD response unchanged, because the console uses HEAD to read an object's metadata.
        if (HttpMethods.IsHead(context.Request.Method))
        {
            return;
        }

        response.Headers.CacheControl = "no-store";
        if (ExecutableType().IsMatch(type))
        {
            response.ContentType = "text/plain; charset=utf-8";
        }
    }

    // The pattern must match the entire Content-Type value. A prefix match would be unsafe for two reasons: browsers use the last type in a
    // list, and they render any type with a +xml suffix as a document.
    [GeneratedRegex(@"\A(application/pdf|(audio|video)/[a-z0-9-]+)\z", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex ViewerType();

    // Objects with these content types are served as plain text. Scripts, workers and style sheets are included because the console's
    // Content Security Policy would trust them, as they come from the console's own origin. Multipart types are included because their
    // parts can declare their own types.
    [GeneratedRegex(
        "(java|ecma|j|live)script|text/css|multipart/",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000)]
    private static partial Regex ExecutableType();
}
