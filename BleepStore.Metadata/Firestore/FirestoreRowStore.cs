using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using BleepStore.Metadata.Firestore.Api;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Net.Client;
using FirestoreClient = BleepStore.Metadata.Firestore.Api.Firestore.FirestoreClient;
using Query = BleepStore.Metadata.Firestore.Api.StructuredQuery;
using RowValue = BleepStore.Metadata.Firestore.Api.Value;

namespace BleepStore.Metadata.Firestore;

/// <summary>
/// Stores rows as documents in one Firestore collection. Document ids are hashes of the row keys, which avoids hotspots in the id index.
/// The row's key and value are document fields. Firestore indexes both fields automatically. To avoid hotspots in those indexes too, each
/// field starts with a hash-based prefix (see <see cref="RowLayout"/>). Firestore cannot make a commit conditional on a field's value. The
/// store therefore remembers the document's update time along with the value, and makes the commit conditional on that time.
/// </summary>
internal sealed class FirestoreRowStore : IRowStore, IReferenceClock
{
    private const string Key = "k";
    private const string Value = "v";
    private const string Layout = "l";

    // The id of the head document, which holds the store's ID and format. No row can have this id, because row ids are longer hashes.
    private const string HeadName = "head";

    private readonly GrpcChannel _channel;
    private readonly FirestoreClient _client;
    private readonly Func<CancellationToken, ValueTask<string>>? _tokens;
    private readonly string _database;
    private readonly string _routing;
    private readonly string _collection;
    private readonly RowVersionCache _versions;
    private volatile RowLayout? _layout;

    /// <summary>Creates the store. The connection opens on first use.</summary>
    public FirestoreRowStore(FirestoreOptions options)
    {
        _database = $"projects/{options.Project}/databases/{options.Database}";
        _routing =
            $"project_id={Uri.EscapeDataString(options.Project)}&database_id={Uri.EscapeDataString(options.Database)}";
        _collection = options.Collection;
        _tokens = options.TokenProvider;
        _channel = GrpcChannel.ForAddress(
            options.Emulator is { } address ? $"http://{address}" : "https://firestore.googleapis.com",
            new GrpcChannelOptions
            {
                MaxReceiveMessageSize = 32 << 20,
                MaxReconnectBackoff = TimeSpan.FromSeconds(1),
                DisposeHttpClient = true,

                // All requests share one connection. Without pings, they would keep timing out on a dead one until TCP gives up.
                HttpHandler = new SocketsHttpHandler
                {
                    ConnectTimeout = RequestTimeout,
                    EnableMultipleHttp2Connections = true,
                    KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
                    KeepAlivePingDelay = TimeSpan.FromSeconds(3),
                    KeepAlivePingTimeout = RequestTimeout,
                },
            }
        );
        _client = new FirestoreClient(_channel);
        _versions = new RowVersionCache((keys, token) => ReadVersionsAsync(keys, readTime: null, token));
    }

    /// <inheritdoc/>
    public string Name => "firestore";

    // Firestore limits: 1 MiB per document and 10 MiB per request.

    /// <inheritdoc/>
    public RowLimits Limits { get; } =
        new(RowsPerCommit: 500, BytesPerCommit: 8 << 20, BytesPerRow: 1_000_000, InlineBytes: 0);

    /// <inheritdoc/>
    public bool HasAtomicReads => true;

    /// <summary>Snapshots remain readable for one hour.</summary>
    public bool HasSnapshots => true;

    private string Documents => $"{_database}/documents";

    private static TimeSpan RequestTimeout => Deadlines.Scale(TimeSpan.FromSeconds(5));

    /// <inheritdoc/>
    public ValueTask<string> ReadIdentityAsync(CancellationToken cancellationToken) =>
        ValueTask.FromResult($"{Name} {_database}/{_collection}");

    /// <inheritdoc/>
    public async ValueTask<DateTimeOffset?> ReadTimeAsync(CancellationToken cancellationToken)
    {
        Timestamp? now = null;
        await GetAsync([NameOf(HeadName)], readTime: null, response => now = response.ReadTime, cancellationToken);
        return now?.ToDateTimeOffset();
    }

    /// <inheritdoc/>
    public ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
        ReadHeadAsync(readTime: null, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        bool withCompanions,
        CancellationToken cancellationToken
    ) => ReadAsync(keys, readTime: null, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
        ScanAsync(from, to, limit, readTime: null, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<IRowReader> OpenSnapshotAsync(CancellationToken cancellationToken)
    {
        Timestamp? now = null;
        await GetAsync([NameOf(HeadName)], readTime: null, response => now = response.ReadTime, cancellationToken);
        return new Snapshot(this, now!);
    }

    /// <inheritdoc/>
    public async ValueTask<bool> TryReplaceHeadAsync(
        long expectedVersion,
        ReadOnlyMemory<byte> head,
        CancellationToken cancellationToken
    )
    {
        var layout = expectedVersion == 0 ? RowLayout.Spread : await GetLayoutAsync(cancellationToken);
        var write = new Write
        {
            Update = new Document
            {
                Name = NameOf(HeadName),
                Fields =
                {
                    [Value] = Bytes([], head),
                    [Layout] = new RowValue { IntegerValue = layout.Id },
                },
            },
            CurrentDocument = PreconditionOf(expectedVersion),
        };
        return await TryWriteAsync([write], cancellationToken) is not null;
    }

    /// <inheritdoc/>
    public async ValueTask<bool> TryCommitAsync(RowCommit commit, CancellationToken cancellationToken)
    {
        var layout = await GetLayoutAsync(cancellationToken);
        if (await _versions.ResolveAsync(commit.Conditions, cancellationToken) is not { } versions)
        {
            return false;
        }

        var writes = new List<Write>(commit.Changes.Count);
        foreach (var (key, change) in commit.Changes)
        {
            var prefix = layout.PrefixOf(key);
            var write = change.Value is { } value
                ? new Write
                {
                    Update = new Document
                    {
                        Name = NameOf(key),
                        Fields = { [Key] = Bytes(prefix, key.Bytes), [Value] = Bytes(prefix, value) },
                    },
                }
                : new Write { Delete = NameOf(key) };
            write.CurrentDocument = versions.TryGetValue(key, out var version) ? PreconditionOf(version) : null;
            writes.Add(write);
        }

        if (await TryWriteAsync(writes, cancellationToken) is not { } response)
        {
            return false;
        }

        foreach (
            var (change, result) in commit
                .Changes.Zip(response.WriteResults)
                .Where(write => versions.ContainsKey(write.First.Key))
        )
        {
            _versions.Add(
                change.Key,
                new VersionedValue(
                    change.Value.Value!.Value.ToArray(),
                    VersionOf(result.UpdateTime ?? response.CommitTime)
                )
            );
        }

        return true;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _channel.Dispose();
        return ValueTask.CompletedTask;
    }

    private static DateTime Deadline() => TimeProvider.System.GetUtcNow().UtcDateTime + RequestTimeout;

    private static RowValue Bytes(byte[] prefix, ReadOnlyMemory<byte> value)
    {
        byte[] bytes = [.. prefix, .. value.Span];
        return new() { BytesValue = UnsafeByteOperations.UnsafeWrap(bytes) };
    }

    private static Precondition PreconditionOf(long version) =>
        version == 0 ? new Precondition { Exists = false } : new Precondition { UpdateTime = TimeOf(version) };

    // Firestore timestamps have microsecond precision.
    private static long VersionOf(Timestamp time) => (time.Seconds * 1_000_000) + (time.Nanos / 1000);

    private static Timestamp TimeOf(long version) =>
        new() { Seconds = version / 1_000_000, Nanos = (int)(version % 1_000_000) * 1000 };

    private string NameOf(RowKey key) => NameOf(Base64Url.EncodeToString(SHA256.HashData(key.Bytes)));

    private string NameOf(string document) =>
        string.Create(CultureInfo.InvariantCulture, $"{Documents}/{_collection}/{document}");

    /// <summary>Returns null if a precondition failed.</summary>
    private async Task<CommitResponse?> TryWriteAsync(List<Write> writes, CancellationToken cancellationToken)
    {
        try
        {
            return await _client.CommitAsync(
                new CommitRequest { Database = _database, Writes = { writes } },
                await HeadersAsync(cancellationToken),
                Deadline(),
                cancellationToken
            );
        }
        catch (RpcException e)
            when (e.StatusCode is StatusCode.FailedPrecondition or StatusCode.AlreadyExists or StatusCode.NotFound)
        {
            return null;
        }
        catch (Exception e) when (FirestoreFaults.Translate(e, isCommit: true, cancellationToken) is { } fault)
        {
            throw fault;
        }
    }

    private async ValueTask<HeadRow?> ReadHeadAsync(Timestamp? readTime, CancellationToken cancellationToken)
    {
        Document? head = null;
        await GetAsync([NameOf(HeadName)], readTime, response => head ??= response.Found, cancellationToken);
        if (head is null)
        {
            return null;
        }

        _layout = head.Fields.TryGetValue(Layout, out var id) ? RowLayout.FromId(id.IntegerValue) : RowLayout.Ordered;
        return new HeadRow(VersionOf(head.UpdateTime), head.Fields[Value].BytesValue.Memory);
    }

    private async ValueTask<RowLayout> GetLayoutAsync(CancellationToken cancellationToken)
    {
        if (_layout is null)
        {
            await ReadHeadAsync(cancellationToken);
        }

        return _layout ?? RowLayout.Spread;
    }

    private async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
        IReadOnlyList<RowKey> keys,
        Timestamp? readTime,
        CancellationToken cancellationToken
    ) => [.. (await ReadVersionsAsync(keys, readTime, cancellationToken)).Select(row => new FoundRow(row?.Value))];

    private async Task<VersionedValue?[]> ReadVersionsAsync(
        IReadOnlyList<RowKey> keys,
        Timestamp? readTime,
        CancellationToken cancellationToken
    )
    {
        var layout = await GetLayoutAsync(cancellationToken);
        var positions = keys.Index().ToDictionary(key => NameOf(key.Item), key => key.Index, StringComparer.Ordinal);
        var found = new VersionedValue?[keys.Count];
        await GetAsync(
            [.. positions.Keys],
            readTime,
            response =>
            {
                if (response.Found is { } document)
                {
                    var position = positions[document.Name];
                    found[position] = Observe(keys[position], document, layout.PrefixLength, readTime);
                }
            },
            cancellationToken
        );
        return found;
    }

    /// <summary>Decodes a document, and remembers its update time for a later commit.</summary>
    private VersionedValue Observe(RowKey key, Document document, int prefixLength, Timestamp? readTime)
    {
        var row = new VersionedValue(
            document.Fields[Value].BytesValue.Memory[prefixLength..],
            VersionOf(document.UpdateTime)
        );
        if (readTime is null)
        {
            _versions.Add(key, row);
        }

        return row;
    }

    /// <summary>Reads documents at a single consistent timestamp.</summary>
    private async ValueTask GetAsync(
        IReadOnlyList<string> names,
        Timestamp? readTime,
        Action<BatchGetDocumentsResponse> onResponse,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using var call = _client.BatchGetDocuments(
                new BatchGetDocumentsRequest
                {
                    Database = _database,
                    Documents = { names },
                    ReadTime = readTime,
                },
                await HeadersAsync(cancellationToken),
                Deadline(),
                cancellationToken
            );
            await foreach (var response in call.ResponseStream.ReadAllAsync(cancellationToken))
            {
                onResponse(response);
            }
        }
        catch (Exception e) when (FirestoreFaults.Translate(e, isCommit: false, cancellationToken) is { } fault)
        {
            throw fault;
        }
    }

    private async ValueTask<RowPage> ScanAsync(
        RowKey from,
        RowKey to,
        int limit,
        Timestamp? readTime,
        CancellationToken cancellationToken
    ) =>
        await MergedScan.ScanAsync(
            await GetLayoutAsync(cancellationToken),
            new RowRange(from, to, limit),
            (prefix, range) => QueryAsync(prefix, range, readTime, cancellationToken)
        );

    private async Task<RowPage> QueryAsync(
        byte[] prefix,
        RowRange range,
        Timestamp? readTime,
        CancellationToken cancellationToken
    )
    {
        var (from, to, limit) = range;
        var key = new Query.Types.FieldReference { FieldPath = Key };
        var query = new Query
        {
            From = { new Query.Types.CollectionSelector { CollectionId = _collection } },
            Where = new Query.Types.Filter
            {
                CompositeFilter = new Query.Types.CompositeFilter
                {
                    Op = Query.Types.CompositeFilter.Types.Operator.And,
                    Filters =
                    {
                        Bound(Query.Types.FieldFilter.Types.Operator.GreaterThanOrEqual, from),
                        Bound(Query.Types.FieldFilter.Types.Operator.LessThan, to),
                    },
                },
            },
            OrderBy =
            {
                new Query.Types.Order { Field = key, Direction = Query.Types.Direction.Ascending },
            },
            Limit = limit,
        };
        var rows = new List<StoredRow>();
        try
        {
            using var call = _client.RunQuery(
                new RunQueryRequest
                {
                    Parent = Documents,
                    StructuredQuery = query,
                    ReadTime = readTime,
                },
                await HeadersAsync(cancellationToken),
                Deadline(),
                cancellationToken
            );
            await foreach (var response in call.ResponseStream.ReadAllAsync(cancellationToken))
            {
                if (response.Document is { } document)
                {
                    var rowKey = new RowKey(document.Fields[Key].BytesValue.Span[prefix.Length..].ToArray());
                    rows.Add(new StoredRow(rowKey, Observe(rowKey, document, prefix.Length, readTime).Value));
                }
            }
        }
        catch (Exception e) when (FirestoreFaults.Translate(e, isCommit: false, cancellationToken) is { } fault)
        {
            throw fault;
        }

        return new RowPage(rows, rows.Count == limit);

        Query.Types.Filter Bound(Query.Types.FieldFilter.Types.Operator op, RowKey bound) =>
            new()
            {
                FieldFilter = new Query.Types.FieldFilter
                {
                    Field = key,
                    Op = op,
                    Value = Bytes(prefix, bound.Bytes),
                },
            };
    }

    private async ValueTask<Grpc.Core.Metadata> HeadersAsync(CancellationToken cancellationToken)
    {
        var token = _tokens is null ? "owner" : await _tokens(cancellationToken);
        return new Grpc.Core.Metadata
        {
            { "google-cloud-resource-prefix", _database },
            { "x-goog-request-params", _routing },
            { "authorization", $"Bearer {token}" },
        };
    }

    /// <summary>Reads at a fixed timestamp within the last hour.</summary>
    private sealed class Snapshot(FirestoreRowStore store, Timestamp readTime) : IRowReader
    {
        public bool HasAtomicReads => true;

        public ValueTask<HeadRow?> ReadHeadAsync(CancellationToken cancellationToken) =>
            store.ReadHeadAsync(readTime, cancellationToken);

        public ValueTask<IReadOnlyList<FoundRow>> ReadAsync(
            IReadOnlyList<RowKey> keys,
            bool withCompanions,
            CancellationToken cancellationToken
        ) => store.ReadAsync(keys, readTime, cancellationToken);

        public ValueTask<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken) =>
            store.ScanAsync(from, to, limit, readTime, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
