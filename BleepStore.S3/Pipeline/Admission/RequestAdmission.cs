using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.S3.Pipeline.Admission;

/// <summary>
/// Applies the rate limits and the memory budget to S3 requests. Each memory reservation is stored in <see cref="Exchange.Memory"/>, and
/// <see cref="S3Pipeline"/> releases it when the request ends.
/// </summary>
internal sealed class RequestAdmission(MemoryBudget budget, BufferSizes buffers, ThrottleCounts counts, TimeProvider time, RateLimits? rates = null)
{
    private static readonly S3Error NoMemory = S3Errors.SlowDown.WithMessage(
        "Too many transfers are in progress. Retry later, or send fewer requests at once.");

    /// <summary>Returns SlowDown if the request exceeds a rate limit.</summary>
    public S3Error? CheckRate(Exchange exchange)
    {
        if (rates?.Check(exchange.Tenant, exchange.Definition?.IsListing == true) is not { } reason)
        {
            return null;
        }

        counts.Add(reason);
        return S3Errors.SlowDown;
    }

    /// <summary>
    /// Reserves memory for an upload, a copy or a large XML or JSON body. Returns SlowDown if the memory is not available.
    /// </summary>
    public ValueTask<S3Error?> AdmitRequestAsync(
        Exchange exchange, S3OperationDefinition definition, AuthorizedRecords records, CancellationToken cancellationToken)
    {
        if (records.SourceObject is { Size: > BufferSizes.ExemptBytes } source)
        {
            return ReserveAsync(exchange, buffers.ForCopy(source.Size), body: null, cancellationToken);
        }

        if (!definition.TakesBody
            || exchange.Incoming is not { } incoming
            || MaxLengthOf(exchange.Context, incoming) is not (> BufferSizes.ExemptBytes and var length))
        {
            return default;
        }

        var isHttp2 = HttpProtocol.IsHttp2(exchange.Context.Request.Protocol);
        var demand = definition.RequestBody.Kind is S3BodyKind.Bytes or S3BodyKind.Form
            ? buffers.ForUpload(length, isHttp2)
            : BufferSizes.ForDocument(length, isHttp2);
        return ReserveAsync(exchange, demand, incoming.Body, cancellationToken);
    }

    /// <summary>
    /// Reserves memory for sending object data and returns the response. If the memory is not available, disposes the response's content and returns SlowDown.
    /// </summary>
    public ValueTask<S3Response> AdmitResponseAsync(Exchange exchange, S3Response response, CancellationToken cancellationToken)
        => response is { Content: { } content, ContentLength: > BufferSizes.ExemptBytes and var length } && exchange.Memory is null
            ? AdmitDownloadAsync(exchange, response, content, length, cancellationToken)
            : ValueTask.FromResult(response);

    // The declared length is a safe upper bound, because reading fails as soon as the body exceeds it.
    private static long MaxLengthOf(HttpContext context, IncomingRequest incoming)
        => context.Request.ContentLength ?? ExpectedDigests.DecodedLength(incoming)
            ?? (context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == false ? 0 : long.MaxValue);

    private async ValueTask<S3Response> AdmitDownloadAsync(
        Exchange exchange, S3Response response, Stream content, long length, CancellationToken cancellationToken)
    {
        try
        {
            return await ReserveAsync(exchange, buffers.ForDownload(length), body: null, cancellationToken) is { } error ? error : response;
        }
        finally
        {
            if (exchange.Memory is null)
            {
                await content.DisposeAsync();
            }
        }
    }

    private async ValueTask<S3Error?> ReserveAsync(Exchange exchange, MemoryDemand demand, Stream? body, CancellationToken cancellationToken)
    {
        exchange.Memory = await budget.ReserveAsync(exchange.Tenant, demand, cancellationToken);
        if (exchange.Memory is null)
        {
            counts.Add(ThrottleReason.Memory);
            return NoMemory;
        }

        exchange.GuardedBody = body is null ? null : new SlowBodyGuard(body, exchange.Tenant, budget, counts, time, cancellationToken);
        return null;
    }
}
