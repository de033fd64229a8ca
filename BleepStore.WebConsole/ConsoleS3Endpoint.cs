using BleepStore.S3.Pipeline.Live;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.WebConsole;

/// <summary>
/// Exposes S3, IAM and STS under <c>/console/s3/</c> on the admin listener, so that the console needs only one port. Clients sign the path
/// without the prefix: a request for <c>/console/s3/bucket/key</c> is signed as <c>/bucket/key</c>.
/// </summary>
internal sealed class ConsoleS3Endpoint(ConsoleSettings console, ConsoleAddresses addresses)
{
    /// <summary>The endpoint's URL, relative to the console's page.</summary>
    public const string RelativeUrl = "s3";

    private const string Prefix = ConsolePages.Path + RelativeUrl;

    private readonly Uri? _url = console.Url is { } url ? new Uri(url) : null;

    /// <summary>
    /// Turns a signed request for this endpoint into an S3 request. Returns false for any other request and leaves that request unchanged.
    /// </summary>
    public bool TryRewrite(HttpContext context)
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        var isForThisEndpoint =
            addresses.IsEnabled && request.RawTarget.StartsWith(Prefix + "/", StringComparison.Ordinal);
        if (!isForThisEndpoint || !(IsSigned(context.Request) || IsSignIn(request)))
        {
            return false;
        }

        if (context.Request.Headers.Authorization.Count > 0)
        {
            context.Features.Set(ConsoleRequestFeature.Instance);
        }

        request.RawTarget = request.RawTarget[Prefix.Length..];
        request.Path = request.RawTarget.Split('?', 2)[0];
        Sandbox(context);
        return true;
    }

    /// <summary>Sandboxes the response to a request on the S3 listener if a proxy serves it from the console's origin.</summary>
    public void GuardOrigin(HttpContext context)
    {
        // A browser cannot sign a navigation or a script's request in the headers, and S3 clients need the object's own headers.
        var isSignedInHeaders = context.Request.Headers.Authorization.Count > 0;
        if (addresses.IsEnabled && !isSignedInHeaders && ConsoleOrigin.Includes(context.Request, _url))
        {
            Sandbox(context);
        }
    }

    private static void Sandbox(HttpContext context) =>
        context.Response.OnStarting(() =>
        {
            ObjectSandbox.Apply(context);
            return Task.CompletedTask;
        });

    // The sign-in actions are unsigned, so allow an unsigned POST to the root path. Such a request cannot access a bucket.
    private bool IsSignIn(IHttpRequestFeature request) =>
        (console.Oidc is not null || console.LdapSession is not null)
        && request is { Method: "POST", RawTarget: Prefix + "/" };

    // An operator may expose the console but keep the S3 port private. Require a signature here, so that public buckets do not become
    // reachable through the console. This method checks only that a signature is present; the S3 pipeline verifies it later. Like the
    // pipeline, this method treats the name X-Amz-Signature as case-sensitive.
    private static bool IsSigned(HttpRequest request) =>
        request.Headers.Authorization.Count > 0
        || request.Query.Keys.Contains("X-Amz-Signature", StringComparer.Ordinal);
}
