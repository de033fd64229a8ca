using BleepStore.S3.Authentication.Forms;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Pipeline.Sending;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.S3.Pipeline.Admission;

/// <summary>
/// Applies the rate limits and the memory budget to requests. The reservation for a transfer is stored in <see cref="Exchange.Memory"/>, and
/// <see cref="S3Pipeline"/> releases it when the request ends.
/// </summary>
internal sealed class RequestAdmission(
    MemoryBudget budget,
    BufferSizes buffers,
    ThrottleCounts counts,
    TimeProvider time,
    RateLimits? rates = null,
    StorageClassRules? classes = null
)
{
    public static readonly S3Error NoMemory = S3Errors.SlowDown.WithMessage(
        "Too many transfers are in progress. Retry later, or send fewer requests at once."
    );

    /// <inheritdoc cref="BufferSizes.SendBytes"/>
    public int SendBytes => buffers.SendBytes;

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

    /// <summary>Puts a body that is parsed as a whole under the memory budget. Nothing is received or reserved until the first read.</summary>
    /// <returns>The request to use from now on, and its body, which the caller must dispose before it sends the response.</returns>
    public (IncomingRequest Request, BufferedDocument Body) OpenDocument(
        HttpContext context,
        IncomingRequest incoming,
        long maxBytes
    )
    {
#pragma warning disable CA2000 // The caller disposes.
        var body = new BufferedDocument(context, ExpectContinue.OpenCancelableBody(context), maxBytes, budget, counts);
#pragma warning restore CA2000
        return (incoming with { Body = body }, body);
    }

    /// <summary>
    /// Counts a buffer that lives as long as the client chooses, such as an unsent response. If the buffer is evicted from
    /// <see cref="ClientBuffers"/>, the request is aborted. Returns null for a buffer that is too small to count.
    /// </summary>
    /// <param name="caller">Null if the request is not authenticated.</param>
    public IDisposable? HoldForClient(HttpContext context, Caller? caller, long bytes)
    {
        if (bytes <= BufferedDocument.ExemptBytes)
        {
            return null;
        }

        var response = WatchedResponse.Find(context);
        var hold = budget.Clients.Open(Client.Of(caller, context), () =>
        {
            counts.Add(ThrottleReason.Memory);
            response?.IsTooSlow = true;
            context.Abort();
        });
        hold.Grow(bytes);
        return hold;
    }

    /// <summary>Reads the fields of a form upload, which contain its credentials, within the memory budget.</summary>
    public async ValueTask<PostForm> ReadFormAsync(
        HttpContext context,
        IncomingRequest incoming,
        CancellationToken cancellationToken
    )
    {
        using var hold = HoldForClient(context, caller: null, PostForm.BufferBytes);
        var connection = context.Features.Get<IClientWaitFeature>();
        connection?.BeginWait();
        try
        {
            return await PostForm.ReadAsync(incoming, cancellationToken);
        }
        finally
        {
            connection?.EndWait();
        }
    }

    /// <summary>Reserves memory for an upload or a copy. Returns SlowDown if the memory is not available.</summary>
    public ValueTask<S3Error?> AdmitRequestAsync(
        Exchange exchange,
        S3OperationDefinition definition,
        AuthorizedRecords records,
        CancellationToken cancellationToken
    ) =>
        buffers.TierWriteBytes > buffers.WriteBytes && definition is { Method: "PUT" } or { TakesForm: true }
            ? AdmitByClassAsync(exchange, definition, records, cancellationToken)
            : AdmitAsync(exchange, definition, records, buffers, cancellationToken);

    private async ValueTask<S3Error?> AdmitByClassAsync(
        Exchange exchange,
        S3OperationDefinition definition,
        AuthorizedRecords records,
        CancellationToken cancellationToken
    )
    {
        if (classes is null || exchange.Incoming is not { } incoming)
        {
            return await AdmitAsync(exchange, definition, records, buffers, cancellationToken);
        }

        var isTiered = await classes.SelectsTierAsync(incoming, records.Bucket, cancellationToken);
        var sizes = isTiered ? buffers with { WriteBytes = buffers.TierWriteBytes } : buffers;
        return await AdmitAsync(exchange, definition, records, sizes, cancellationToken);
    }

    private ValueTask<S3Error?> AdmitAsync(
        Exchange exchange,
        S3OperationDefinition definition,
        AuthorizedRecords records,
        BufferSizes sizes,
        CancellationToken cancellationToken
    )
    {
        if (records.SourceObject is { Size: > BufferSizes.ExemptBytes } source)
        {
            return ReserveAsync(
                exchange,
                sizes.Reading(records.SourceBucket).ForCopy(source.Size),
                body: null,
                cancellationToken
            );
        }

        if (definition.ExpandsBody)
        {
            // Even a small archive can hold a large object. Extracting it reads and writes at the same time.
            var upload = sizes.ForUpload(long.MaxValue, HttpProtocol.IsHttp2(exchange.Context.Request.Protocol));
            var extraction = upload with { Bytes = upload.Bytes + buffers.ReadBytes + buffers.ShardReadBytes };
            return ReserveAsync(exchange, extraction, exchange.Incoming?.Body, cancellationToken);
        }

        if (
            definition.RequestBody.Kind is not (S3BodyKind.Bytes or S3BodyKind.Form)
            || exchange.Incoming is not { } incoming
            || MaxLengthOf(exchange.Context, incoming) is not (> BufferSizes.ExemptBytes and var length)
        )
        {
            return default;
        }

        return ReserveAsync(
            exchange,
            sizes.ForUpload(length, HttpProtocol.IsHttp2(exchange.Context.Request.Protocol)),
            incoming.Body,
            cancellationToken
        );
    }

    /// <summary>
    /// Reserves memory for sending object data and returns the response. If the memory is not available, disposes the response's content and returns SlowDown.
    /// </summary>
    public ValueTask<S3Response> AdmitResponseAsync(
        Exchange exchange,
        S3Response response,
        CancellationToken cancellationToken
    ) =>
        response is { Content: { } content, ContentLength: > BufferSizes.ExemptBytes and var length }
        && exchange.Memory is null
            ? AdmitDownloadAsync(exchange, response, content, length, cancellationToken)
            : ValueTask.FromResult(response);

    // The declared length is a safe upper bound, because reading fails as soon as the body exceeds it.
    private static long MaxLengthOf(HttpContext context, IncomingRequest incoming) =>
        context.Request.ContentLength
        ?? ExpectedDigests.DecodedLength(incoming)
        ?? (context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody == false ? 0 : long.MaxValue);

    private async ValueTask<S3Response> AdmitDownloadAsync(
        Exchange exchange,
        S3Response response,
        Stream content,
        long length,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var demand = buffers.Reading((content as UnopenedContent)?.Bucket).ForDownload(length);
            return await ReserveAsync(exchange, demand, body: null, cancellationToken) is { } error ? error : response;
        }
        finally
        {
            if (exchange.Memory is null)
            {
                await content.DisposeAsync();
            }
        }
    }

    private async ValueTask<S3Error?> ReserveAsync(
        Exchange exchange,
        MemoryDemand demand,
        Stream? body,
        CancellationToken cancellationToken
    )
    {
        exchange.Memory = await budget.ReserveAsync(exchange.Tenant, demand, cancellationToken);
        if (exchange.Memory is null)
        {
            counts.Add(ThrottleReason.Memory);
            return NoMemory;
        }

        exchange.GuardedBody = body is null
            ? null
            : new SlowBodyGuard(body, exchange.Tenant, budget, counts, time, cancellationToken);
        return null;
    }
}
