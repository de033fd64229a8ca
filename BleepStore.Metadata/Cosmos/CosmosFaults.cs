using System.Globalization;
using System.Net;
using BleepStore.Metadata.Shared;
using Microsoft.Azure.Cosmos;

namespace BleepStore.Metadata.Cosmos;

/// <summary>Translates Cosmos DB errors to row store faults.</summary>
internal static class CosmosFaults
{
    private const int PartitionIsFull = 1014;
    private const HttpStatusCode RetryWith = (HttpStatusCode)449;

    /// <summary>Returns null if the exception is not a database error.</summary>
    public static RowStoreException? Translate(Exception e, bool isCommit, CancellationToken cancellationToken) => e switch
    {
        OperationCanceledException when cancellationToken.IsCancellationRequested => null,
        CosmosException error => Of(error.StatusCode, error.SubStatusCode, error.ResponseBody ?? error.Message, isCommit, error),
        HttpRequestException or IOException and not (RowStoreException or MetadataUnavailableException) or OperationCanceledException or TimeoutException
            => new RowStoreException(isCommit ? RowStoreFault.Unknown : RowStoreFault.Unavailable, $"Cosmos DB is not responding: {e.Message}", e),
        _ => null,
    };

    /// <summary>Maps an HTTP status to a fault.</summary>
    public static RowStoreException Of(HttpStatusCode status, int subStatus, string message, bool isCommit, Exception? inner = null)
    {
        var fault = status switch
        {
            HttpStatusCode.TooManyRequests => RowStoreFault.Throttled,
            RetryWith => RowStoreFault.Unavailable,
            HttpStatusCode.Forbidden when subStatus == PartitionIsFull => RowStoreFault.Full,
            HttpStatusCode.RequestTimeout or HttpStatusCode.Gone or >= HttpStatusCode.InternalServerError => isCommit ? RowStoreFault.Unknown : RowStoreFault.Unavailable,
            _ => RowStoreFault.Rejected,
        };
        var line = message.AsSpan();
        line = line.IndexOfAny('\r', '\n') is >= 0 and var end ? line[..end] : line;
        return new RowStoreException(fault, string.Create(CultureInfo.InvariantCulture, $"Cosmos DB: {line} ({(int)status})."), inner);
    }
}
