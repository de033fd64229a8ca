using System.Globalization;
using BleepStore.S3.Rules.Configurations;

namespace BleepStore.S3.Rules.Cors;

/// <summary>The result of evaluating CORS rules for a request.</summary>
/// <param name="Request">The cross-origin request.</param>
/// <param name="Rule">The matching rule, or null.</param>
internal sealed record CorsResponse(CorsRequest Request, CorsRule? Rule)
{
    private const string Vary = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method";

    /// <summary>Adds CORS response headers if a rule matched.</summary>
    public void Write(IHeaderDictionary headers)
    {
        if (Rule is null)
        {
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
