using BleepStore.Metadata.Etcd.Api;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using Grpc.Core;

namespace BleepStore.Metadata.Etcd;

/// <summary>Reads rows from etcd.</summary>
/// <param name="revision">The revision to read, or 0 for the latest. An older revision is readable until etcd compacts it.</param>
internal sealed class EtcdRowReader(EtcdFailoverClient client, EtcdKeys names, EtcdScanner scanner, long revision)
    : IRowReader
{
    public async ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
        (await client.RangeAsync(new RangeRequest { Key = names.Head, Revision = revision }, cancellationToken)).Kvs
            is [var head]
            ? new HeadRow(head.ModRevision, head.Value.Memory)
            : null;

    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        bool withCompanions,
        CancellationToken cancellationToken
    )
    {
        RangeRequest[] requests =
        [
            .. keys.Select(key => new RangeRequest { Key = names.Of(key), Revision = revision }),
        ];
        var responses =
            revision == 0 && requests.Length > 1
                ? await SendAtOneRevisionAsync(requests, cancellationToken)
                : await SendAsync(requests, cancellationToken);
        return [.. responses.Select(response => response.Kvs is [var row] ? new FoundRow(row.Value.Memory) : default)];
    }

    public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
        scanner.ScanAsync(from, to, limit, revision, cancellationToken);

    public async ValueTask<IReadOnlyList<RowPage>> ScanManyAsync(
        IReadOnlyList<RowRange> ranges,
        CancellationToken cancellationToken
    )
    {
        // etcd's permission check can reject an empty range, so do not send one.
        var wanted = ranges.Where(range => range.From.CompareTo(range.To) < 0).Distinct().ToArray();
        var responses = await SendAsync(
            wanted.Select(range => new RangeRequest
            {
                Key = names.Of(range.From),
                RangeEnd = names.Of(range.To),
                Limit = range.Limit,
                Revision = revision,
            }),
            cancellationToken
        );
        var pages = wanted
            .Zip(responses.Select(response => new RowPage([.. response.Kvs.Select(names.ToRow)], response.More)))
            .ToDictionary();
        return [.. ranges.Select(range => pages.GetValueOrDefault(range, new RowPage([], HasMore: false)))];
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task<IEnumerable<RangeResponse>> SendAsync(
        IEnumerable<RangeRequest> requests,
        CancellationToken cancellationToken
    ) =>
        (
            await Task.WhenAll(
                requests.Chunk(EtcdRowStore.DefaultOperations).Select(batch => SendBatchAsync(batch, cancellationToken))
            )
        ).SelectMany(responses => responses);

    // The requests may not fit in one transaction. Send the first batch, then send the remaining requests at the revision that the first
    // batch read, so that all results are consistent.
    private async Task<IEnumerable<RangeResponse>> SendAtOneRevisionAsync(
        RangeRequest[] requests,
        CancellationToken cancellationToken
    )
    {
        var transaction = await TrySendTransactionAsync(
            requests.Take(EtcdRowStore.DefaultOperations),
            cancellationToken
        );
        RangeResponse[] first = transaction is null
            ? [await client.RangeAsync(requests[0], cancellationToken)]
            : RangesOf(transaction);
        var rest = requests[first.Length..];
        foreach (var request in rest)
        {
            request.Revision = (transaction?.Header ?? first[0].Header).Revision;
        }

        try
        {
            return first.Concat(await SendAsync(rest, cancellationToken));
        }
        catch (RowStoreException e) when (e.InnerException is RpcException { StatusCode: StatusCode.OutOfRange })
        {
            // etcd compacted the revision between the requests. A retry reads a newer one.
            throw new RowStoreException(RowStoreFault.Unavailable, e.Message, e);
        }
    }

    private async Task<RangeResponse[]> SendBatchAsync(RangeRequest[] batch, CancellationToken cancellationToken) =>
        batch.Length > 1 && await TrySendTransactionAsync(batch, cancellationToken) is { } transaction
            ? RangesOf(transaction)
            : await Task.WhenAll(batch.Select(range => client.RangeAsync(range, cancellationToken)));

    private async Task<TxnResponse?> TrySendTransactionAsync(
        IEnumerable<RangeRequest> batch,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var request = new TxnRequest
            {
                Success = { batch.Select(range => new RequestOp { RequestRange = range }) },
            };
            return await client.ReadAsync(
                (invoker, options) => new KV.KVClient(invoker).TxnAsync(request, options),
                static response => response.Header,
                cancellationToken
            );
        }
        catch (RowStoreException e) when (e.Fault == RowStoreFault.Full)
        {
            // When its storage quota is exceeded, etcd 3.4 rejects even read-only transactions, but it still serves plain reads.
            return null;
        }
    }

    private static RangeResponse[] RangesOf(TxnResponse transaction) =>
        [.. transaction.Responses.Select(response => response.ResponseRange)];
}
