using System.Net;
using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;

namespace BleepStore.Metadata.DynamoDb;

/// <summary>Repeats a request whose keys were rejected, if their file has others.</summary>
/// <param name="credentials">Reads the keys from <paramref name="keys"/> for each request.</param>
internal sealed class RotatingDynamoClient(
    AWSCredentials credentials,
    RotatingSecret keys,
    AmazonDynamoDBConfig configuration
) : AmazonDynamoDBClient(credentials, configuration)
{
    public override Task<BatchGetItemResponse> BatchGetItemAsync(
        BatchGetItemRequest request,
        CancellationToken cancellationToken = default
    ) => SendAsync(() => base.BatchGetItemAsync(request, cancellationToken));

    public override Task<GetItemResponse> GetItemAsync(
        GetItemRequest request,
        CancellationToken cancellationToken = default
    ) => SendAsync(() => base.GetItemAsync(request, cancellationToken));

    public override Task<QueryResponse> QueryAsync(
        QueryRequest request,
        CancellationToken cancellationToken = default
    ) => SendAsync(() => base.QueryAsync(request, cancellationToken));

    public override Task<TransactGetItemsResponse> TransactGetItemsAsync(
        TransactGetItemsRequest request,
        CancellationToken cancellationToken = default
    ) => SendAsync(() => base.TransactGetItemsAsync(request, cancellationToken));

    public override Task<TransactWriteItemsResponse> TransactWriteItemsAsync(
        TransactWriteItemsRequest request,
        CancellationToken cancellationToken = default
    ) => SendAsync(() => base.TransactWriteItemsAsync(request, cancellationToken));

    // https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/Programming.Errors.html
    private static bool IsRejection(Exception e) =>
        e
            is AmazonServiceException { StatusCode: HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden }
                or AmazonServiceException
                {
                    ErrorCode: "UnrecognizedClientException"
                        or "InvalidSignatureException"
                        or "ExpiredTokenException"
                        or "AccessDeniedException"
                };

    private Task<T> SendAsync<T>(Func<Task<T>> send) => keys.LogInAsync(async _ => await send(), IsRejection).AsTask();
}
