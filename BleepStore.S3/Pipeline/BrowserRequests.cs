using BleepStore.Metadata;
using BleepStore.S3.Operations.Website;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Rules.Cors;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Pipeline;

/// <summary>Applies CORS rules and serves website requests, before a request is routed to an S3 operation.</summary>
internal sealed class BrowserRequests(
    CorsEvaluator crossOrigin,
    WebsiteHandler websites,
    RequestAdmission admission,
    IMetadataStore metadata,
    ReaderRegistry readers
)
{
    public static bool Includes(IncomingRequest incoming) =>
        incoming.IsWebsite || incoming.Headers.Origin.Count > 0 || incoming.Method == "OPTIONS";

    /// <summary>Marks a response that an Origin header would have changed. It uses the bucket that the request has already loaded.</summary>
    public void VaryByOrigin(Exchange exchange)
    {
        if (exchange.CrossOrigin is null && crossOrigin.HasRules(exchange.Bucket))
        {
            exchange.CrossOrigin = CorsResponse.WithoutOrigin;
        }
    }

    /// <summary>
    /// Handles CORS preflight and website requests. For any other request, saves the CORS response headers in the exchange and returns
    /// null.
    /// </summary>
    public async ValueTask<S3Response?> HandleAsync(
        Exchange exchange,
        IncomingRequest incoming,
        CancellationToken cancellationToken
    )
    {
        if (incoming.Method == "OPTIONS")
        {
            (var preflightError, exchange.CrossOrigin) = await crossOrigin.PreflightAsync(incoming, cancellationToken);
            return preflightError is null ? S3Response.Ok() : preflightError;
        }

        if (incoming.Headers.Origin.Count > 0)
        {
            exchange.CrossOrigin = await crossOrigin.FindAsync(incoming, cancellationToken);
        }

        if (!incoming.IsWebsite)
        {
            return null;
        }

        exchange.Reader = readers.Enter(metadata.PublishedSequence);
        exchange.Bucket = await metadata.FindBucketAsync(incoming.Bucket ?? "", cancellationToken);
        return admission.CheckRate(exchange) is { } throttled
            ? throttled
            : await websites.HandleAsync(incoming, cancellationToken);
    }
}
