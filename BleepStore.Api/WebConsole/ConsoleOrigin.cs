namespace BleepStore.Api.WebConsole;

/// <summary>
/// Allows cross-origin S3 requests from the console, regardless of a bucket's CORS rules. This grants no permissions, because requests must still be
/// signed and browsers never sign them automatically.
/// </summary>
internal sealed class ConsoleOrigin(ConsoleAddresses addresses)
{
    /// <summary>Adds CORS headers for the console's origin. Returns true if the request was a preflight and is now complete.</summary>
    public bool TryHandle(HttpContext context)
    {
        var request = context.Request;
        if (request.Headers.Origin is not [{ Length: > 0 } origin] || origin != addresses.OriginFor(request))
        {
            return false;
        }

        var headers = context.Response.Headers;
        if (HttpMethods.IsOptions(request.Method) && request.Headers.AccessControlRequestMethod.Count > 0)
        {
            headers.AccessControlAllowOrigin = origin;
            headers.AccessControlAllowMethods = "GET, HEAD, PUT, POST, DELETE";
            headers.AccessControlAllowHeaders = request.Headers.AccessControlRequestHeaders;
            headers.AccessControlMaxAge = "7200";
            headers.Vary = "Origin, Access-Control-Request-Headers";
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return true;
        }

        context.Response.OnStarting(() =>
        {
            headers.AccessControlAllowOrigin = origin;
            headers.AccessControlExposeHeaders = "*";
            headers.Remove("Access-Control-Allow-Credentials");
            headers.Vary = "Origin";
            return Task.CompletedTask;
        });
        return false;
    }
}
