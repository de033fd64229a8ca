using System.Globalization;
using System.Net;
using BleepStore.Metadata.Shared;
using Microsoft.Azure.Cosmos;

namespace BleepStore.Metadata.Cosmos;

/// <summary>Converts Cosmos DB errors to the database-independent <see cref="RowStoreException"/>.</summary>
internal static class CosmosFaults
{
    // Substatus codes, which refine the HTTP status.
    private const int WriteRegionChanged = 3;
    private const int ContainerNotFound = 1003;
    private const int RegionRemoved = 1008;
    private const int PartitionIsFull = 1014;
    private const HttpStatusCode RetryWith = (HttpStatusCode)449;
    private const string SubStatusHeader = "x-ms-substatus";
    private const string RetryAfterHeader = "x-ms-retry-after-ms";

    /// <summary>Returns null if the exception is not a database error.</summary>
    public static RowStoreException? Translate(Exception e, bool isCommit, CancellationToken cancellationToken) =>
        e switch
        {
            OperationCanceledException when cancellationToken.IsCancellationRequested => null,
            CosmosException error => Of(
                error.StatusCode,
                error.SubStatusCode,
                error.ResponseBody ?? error.Message,
                error.RetryAfter,
                isCommit,
                error
            ),
            HttpRequestException
            or IOException
            and not (RowStoreException or MetadataUnavailableException)
            or OperationCanceledException
            or TimeoutException => new RowStoreException(
                isCommit ? RowStoreFault.Unknown : RowStoreFault.Unavailable,
                $"Cosmos DB is not responding: {e.Message}",
                e
            ),
            _ => null,
        };

    /// <summary>
    /// Returns true if the response means that the item does not exist. Only a 404 without a substatus means this. A 404 with a substatus
    /// reports a problem with the container or a replica.
    /// </summary>
    public static bool IsItemMissing(HttpStatusCode status, Headers headers) =>
        status == HttpStatusCode.NotFound && NumberOf(headers, SubStatusHeader) == 0;

    /// <summary>Returns whether a write failed because its condition did not hold.</summary>
    public static bool IsConflict(HttpStatusCode status, Headers headers) =>
        status is HttpStatusCode.PreconditionFailed or HttpStatusCode.Conflict || IsItemMissing(status, headers);

    /// <summary>Throws if a request failed.</summary>
    public static void EnsureSuccess(ResponseMessage response, bool isCommit = false)
    {
        if (!response.IsSuccessStatusCode)
        {
            var retryAfter = TimeSpan.FromMilliseconds(NumberOf(response.Headers, RetryAfterHeader));
            throw Of(
                response.StatusCode,
                NumberOf(response.Headers, SubStatusHeader),
                response.ErrorMessage ?? "The request failed",
                retryAfter,
                isCommit
            );
        }
    }

    /// <summary>Translates a failed transactional batch.</summary>
    public static RowStoreException Of(TransactionalBatchResponse response)
    {
        // A 403 can mean either an authorization error or a full partition. The substatus would tell them apart, but the SDK hides it for
        // the operations in a batch. An authorization error applies to the whole batch, so a 403 for a single operation means that the
        // partition is full. The other operations then report FailedDependency.
        var isFull =
            response.StatusCode == HttpStatusCode.Forbidden
            && response.Any(result => result.StatusCode == HttpStatusCode.FailedDependency);
        var retryAfter = response
            .Select(result => result.RetryAfter)
            .Append(response.RetryAfter ?? TimeSpan.Zero)
            .Max();
        return Of(
            response.StatusCode,
            isFull ? PartitionIsFull : NumberOf(response.Headers, SubStatusHeader),
            response.ErrorMessage ?? "The batch failed",
            retryAfter,
            isCommit: true
        );
    }

    private static int NumberOf(Headers headers, string name) =>
        double.TryParse(headers[name], CultureInfo.InvariantCulture, out var number) ? (int)number : 0;

    private static RowStoreException Of(
        HttpStatusCode status,
        int subStatus,
        string message,
        TimeSpan? retryAfter,
        bool isCommit,
        Exception? inner = null
    )
    {
        var fault = status switch
        {
            HttpStatusCode.TooManyRequests => RowStoreFault.Throttled,
            RetryWith => RowStoreFault.Unavailable,
            HttpStatusCode.Forbidden when subStatus == PartitionIsFull => RowStoreFault.Full,
            HttpStatusCode.Forbidden when subStatus is WriteRegionChanged or RegionRemoved => RowStoreFault.Unavailable,
            HttpStatusCode.NotFound when subStatus is not (0 or ContainerNotFound) => RowStoreFault.Unavailable,
            HttpStatusCode.RequestTimeout or HttpStatusCode.Gone or >= HttpStatusCode.InternalServerError => isCommit
                ? RowStoreFault.Unknown
                : RowStoreFault.Unavailable,
            _ => RowStoreFault.Rejected,
        };
        var line = (
            fault == RowStoreFault.Full ? "The logical partition has reached its size limit" : message
        ).AsSpan();
        line = line.IndexOfAny('\r', '\n') is >= 0 and var end ? line[..end] : line;
        return new RowStoreException(
            fault,
            string.Create(CultureInfo.InvariantCulture, $"Cosmos DB: {line} ({(int)status}, substatus {subStatus})."),
            inner
        )
        {
            RetryAfter = retryAfter ?? TimeSpan.Zero,
            IsLoginFailure = status == HttpStatusCode.Unauthorized,
        };
    }
}
