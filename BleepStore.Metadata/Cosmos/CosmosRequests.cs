using System.Text.Json;
using BleepStore.Metadata.Shared;
using Microsoft.Azure.Cosmos;

namespace BleepStore.Metadata.Cosmos;

/// <summary>
/// Sends Cosmos DB requests for the <see cref="ICosmosLayout"/> implementations. Each request has a timeout, and failures are thrown as
/// <see cref="RowStoreException"/>.
/// </summary>
internal static class CosmosRequests
{
    public static TimeSpan Timeout => Deadlines.Scale(TimeSpan.FromSeconds(5));

    public static async Task<T> SendAsync<T>(
        Func<CancellationToken, Task<T>> send,
        bool isCommit,
        CancellationToken cancellationToken
    )
    {
        // Without a timeout, the SDK retries an unresponsive endpoint for minutes.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        try
        {
            // The SDK ignores the token while it reads a response body.
            return await send(limit.Token).WaitAsync(limit.Token);
        }
        catch (Exception e) when (CosmosFaults.Translate(e, isCommit, cancellationToken) is { } fault)
        {
            throw fault;
        }
    }

    public static Task<CosmosItem?> FindAsync(
        Container container,
        string id,
        string partition,
        CancellationToken cancellationToken
    ) =>
        SendAsync(
            async token =>
            {
                using var response = await container.ReadItemStreamAsync(
                    id,
                    new PartitionKey(partition),
                    cancellationToken: token
                );
                if (CosmosFaults.IsItemMissing(response.StatusCode, response.Headers))
                {
                    return null;
                }

                CosmosFaults.EnsureSuccess(response);
                return await JsonSerializer.DeserializeAsync(
                    response.Content,
                    CosmosJsonContext.Default.CosmosItem,
                    token
                );
            },
            isCommit: false,
            cancellationToken
        );

    /// <summary>
    /// Scans the key range [from, to). If <paramref name="partition"/> is null, the SDK queries every physical partition and merges the
    /// results.
    /// </summary>
    public static Task<(List<CosmosItem> Items, bool HasMore)> ScanAsync(
        Container container,
        PartitionKey? partition,
        RowRange range,
        CancellationToken cancellationToken
    ) =>
        SendAsync(
            async token =>
            {
                var query = new QueryDefinition("SELECT * FROM c WHERE c.k >= @from AND c.k < @to ORDER BY c.k")
                    .WithParameter("@from", Convert.ToHexStringLower(range.From.Bytes))
                    .WithParameter("@to", Convert.ToHexStringLower(range.To.Bytes));
                var options = new QueryRequestOptions
                {
                    PartitionKey = partition,
                    MaxItemCount = range.Limit,
                    MaxConcurrency = partition is null ? -1 : null,
                };
                using var pages = container.GetItemQueryStreamIterator(query, requestOptions: options);
                var items = new List<CosmosItem>();
                while (pages.HasMoreResults && items.Count == 0)
                {
                    items.AddRange((await ReadPageAsync(pages, token)).Take(range.Limit));
                }

                return (items, items.Count > 0 && (pages.HasMoreResults || items.Count == range.Limit));
            },
            isCommit: false,
            cancellationToken
        );

    public static async Task<IReadOnlyList<CosmosItem>> ReadPageAsync(
        FeedIterator pages,
        CancellationToken cancellationToken
    )
    {
        using var page = await pages.ReadNextAsync(cancellationToken);
        CosmosFaults.EnsureSuccess(page);
        return (
            await JsonSerializer.DeserializeAsync(page.Content, CosmosJsonContext.Default.CosmosPage, cancellationToken)
        )!.Documents;
    }

    /// <summary>Executes a batch. Returns false if a condition failed.</summary>
    public static Task<bool> TryExecuteAsync(TransactionalBatch batch, CancellationToken cancellationToken) =>
        SendAsync(
            async token =>
            {
                using var response = await batch.ExecuteAsync(token);
                return response.IsSuccessStatusCode || CosmosFaults.IsConflict(response.StatusCode, response.Headers)
                    ? response.IsSuccessStatusCode
                    : throw CosmosFaults.Of(response);
            },
            isCommit: true,
            cancellationToken
        );
}
