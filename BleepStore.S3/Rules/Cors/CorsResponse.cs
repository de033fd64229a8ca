using System.Globalization;
using BleepStore.S3.Rules.Configurations;

namespace BleepStore.S3.Rules.Cors;

/// <summary>The result of evaluating CORS rules for a request.</summary>
/// <param name="Request">The cross-origin request, or null if it has no Origin header.</param>
/// <param name="Rule">The matching rule, or null.</param>
internal sealed record CorsResponse(CorsRequest? Request, CorsRule? Rule)
{
    private const string Vary = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method";

    public static CorsResponse WithoutOrigin { get; } = new(Request: null, Rule: null);

    /// <summary>Adds <c>Vary</c>, and the CORS response headers if a rule matched.</summary>
    public void Write(IHeaderDictionary headers)
    {
        if (Request is null || Rule is null)
        {
            // S3 omits this header. A cache would then reuse this response for an allowed origin, whose request the browser would block.
            headers.Vary = "Origin";
            return;
        }

        headers.Vary = Vary;

        // Browsers do not allow credentials with the "*" origin.
        var allowsAnyOrigin = Rule.AllowedOrigins.Contains("*") && !Rule.AlwaysAllowsCredentials;
        headers.AccessControlAllowOrigin = allowsAnyOrigin ? "*" : Request.Origin;
        headers.AccessControlAllowMethods = string.Join(", ", Rule.AllowedMethods);
        if (!Request.Headers.IsEmpty)
        {
            headers.AccessControlAllowHeaders = string.Join(", ", Request.Headers).ToLowerInvariant();
        }

        if (!Rule.ExposeHeaders.IsEmpty)
        {
            headers.AccessControlExposeHeaders = string.Join(", ", Rule.ExposeHeaders);
        }

        if (Rule.MaxAgeSeconds is { } seconds)
        {
            headers.AccessControlMaxAge = seconds.ToString(CultureInfo.InvariantCulture);
        }

        if (!allowsAnyOrigin)
        {
            headers.AccessControlAllowCredentials = "true";
        }
    }
}
