using System.Text.RegularExpressions;

namespace BleepStore.WebConsole;

/// <summary>
/// Sets the response headers that stop a browser from running scripts in a stored object. The object is served from the console's origin,
/// so such a script could read the user's session.
/// </summary>
internal static partial class ObjectSandbox
{
    /// <summary>Gives a document an opaque origin, and blocks its scripts, forms and subresources.</summary>
    private const string DocumentPolicy =
        "sandbox allow-downloads; default-src 'none'; style-src 'unsafe-inline'; img-src data:";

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

        // The console uses HEAD to read an object's metadata, so a HEAD response keeps the object's own Cache-Control and Content-Type.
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

    // The pattern must match the entire Content-Type value. A prefix match would be unsafe for two reasons: if the value lists several
    // types, browsers use the last one, and they also render any type with a +xml suffix as a document.
    [GeneratedRegex(
        @"\A(application/pdf|(audio|video)/[a-z0-9-]+)\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex ViewerType();

    // Objects with these content types are served as plain text. Scripts, workers and style sheets are included because they would come
    // from the console's own origin, which the console's Content Security Policy trusts. Multipart types are included because their parts
    // can declare their own types.
    [GeneratedRegex(
        "(java|ecma|j|live)script|text/css|multipart/",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex ExecutableType();
}
