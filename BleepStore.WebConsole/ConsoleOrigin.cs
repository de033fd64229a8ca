using System.Globalization;

namespace BleepStore.WebConsole;

/// <summary>Recognizes the S3 requests that a proxy has received on the console's origin, where an uploaded page could use the console's session.</summary>
/// <remarks>
/// Without <c>console.url</c>, only the browser knows that origin, so the console's page marks it with a cookie. Browsers send a cookie to every
/// port of a host, so its name has the port.
/// </remarks>
internal static class ConsoleOrigin
{
    /// <summary>Marks the origin from which the browser loads the console.</summary>
    public static void Mark(HttpContext context) =>
        context.Response.Headers.SetCookie =
            $"{CookieOf(context.Request)}; Path=/; Max-Age=31536000; HttpOnly; SameSite=Lax";

    /// <summary>Returns true if the request was sent to the console's origin.</summary>
    /// <param name="configured">The value of <c>console.url</c>, or null.</param>
    public static bool Includes(HttpRequest request, Uri? configured)
    {
        if (configured is not null && IsSameHost(HostOf(request), configured))
        {
            return true;
        }

        var cookies = request.Headers.Cookie.ToString();
        return cookies.Length > 0 && cookies.Contains(CookieOf(request), StringComparison.Ordinal);
    }

    // HttpRequest.Host throws if the header is not a valid internationalized domain name.
    private static HostString HostOf(HttpRequest request) => new(request.Headers.Host.ToString());

    private static bool IsSameHost(HostString host, Uri url) =>
        host.Host.Equals(url.Host, StringComparison.OrdinalIgnoreCase)
        && (host.Port is { } port ? port == url.Port : url.IsDefaultPort);

    private static string CookieOf(HttpRequest request) =>
        string.Create(CultureInfo.InvariantCulture, $"bleepstore-console-{HostOf(request).Port ?? 0}=1");
}
