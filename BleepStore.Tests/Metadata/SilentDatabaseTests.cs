using Amazon.Runtime;
using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Firestore;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using Npgsql;

namespace BleepStore.Tests.Metadata;

/// <summary>Every database request ends when the network goes silent. The engines run concurrently, because each mostly waits for a timeout.</summary>
[Part(Parts.Services)]
[RealDeadlines]
public sealed class SilentDatabaseTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Requests_fail_while_the_network_is_silent_and_succeed_on_new_connections()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        var (dynamo, cosmos) = (await SharedServers.GetDynamoAsync(), await SharedServers.GetCosmosAsync());
        var (firestore, etcd) = (await SharedServers.GetFirestoreAsync(), await SharedServers.GetEtcdAsync());
        var poolerPort = TestPorts.Allocate();
        await using var pooler = await postgres.StartPgBouncerAsync(poolerPort, Token);

        await Task.WhenAll(
            CheckAsync(postgres.Port, async proxy =>
                await OpenPostgresAsync(proxy.Port, "postgres", SharedEngines.NewName("s"))
            ),
            CheckAsync(poolerPort, async proxy =>
                await OpenPostgresAsync(proxy.Port, "transaction", SharedEngines.NewName("s"))
            ),
            CheckAsync(dynamo.Endpoint.Port, OpenDynamoAsync),
            CheckAsync(dynamo.Endpoint.Port, OpenDynamoAsync, stallsBodies: true),
            CheckAsync(cosmos.Port, OpenCosmosAsync),
            CheckAsync(cosmos.Port, OpenCosmosAsync, stallsBodies: true),
            CheckAsync(firestore.Port, proxy =>
                Task.FromResult<IRowStore>(
                    new FirestoreRowStore(
                        new FirestoreOptions("test", "(default)", SharedEngines.NewName("c"), proxy.Endpoint.Authority)
                    )
                )
            ),
            CheckAsync(etcd.Endpoint.Port, async proxy =>
                await EtcdRowStore.OpenAsync(
                    new EtcdOptions([proxy.Endpoint], SharedEngines.NewName("e") + "/"),
                    TimeProvider.System,
                    Token
                )
            )
        );

        static async Task<IRowStore> OpenDynamoAsync(SilentProxy proxy) =>
            await DynamoRowStore.OpenAsync(
                new DynamoOptions(
                    SharedEngines.NewName("t"),
                    "us-east-1",
                    proxy.Endpoint.ToString(),
                    new BasicAWSCredentials("test", "test")
                ),
                Token
            );

        async Task<IRowStore> OpenCosmosAsync(SilentProxy proxy)
        {
            var connection = $"AccountEndpoint={proxy.Endpoint};{cosmos.CosmosConnectionString.Split(';')[1]}";
            return await CosmosRowStore.OpenAsync(
                new CosmosOptions(connection, "bleepstore", SharedEngines.NewName("c")),
                Token
            );
        }
    }

    [Fact]
    public async Task A_PostgreSQL_commit_that_loses_its_last_packet_is_rolled_back_and_does_not_keep_its_locks()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        var poolerPort = TestPorts.Allocate();
        await using var pooler = await postgres.StartPgBouncerAsync(poolerPort, Token);
        await Task.WhenAll(LoseTailAsync(postgres.Port, "postgres"), LoseTailAsync(poolerPort, "transaction"));

        async Task LoseTailAsync(int port, string database)
        {
            var schema = SharedEngines.NewName("s");
            await using var proxy = new SilentProxy(port);
            await using var vanishing = await OpenPostgresAsync(proxy.Port, database, schema);
            await using var other = await OpenPostgresAsync(port, database, schema);
            (await RetryAsync(() => other.TryCommitAsync(Commit(from: null, to: 1), Token))).ShouldBeTrue();

            // The Sync message that ends the transaction has five bytes.
            proxy.Requests = static bytes => bytes.IndexOf("WITH conditions"u8) >= 0 ? bytes.Length - 5 : bytes.Length;
            var lost = vanishing.TryCommitAsync(Commit(from: 1, to: 2), Token).AsTask();
            await TestTimeout.UntilAsync(async () =>
                await postgres.QueryAsync(
                    $"SELECT true FROM pg_stat_activity WHERE wait_event = 'ClientRead' AND state = 'active' AND query LIKE 'WITH%\"{schema}\"%'"
                )
                    is true
            );

            (await RetryAsync(() => other.TryCommitAsync(Commit(from: 1, to: 3), Token))).ShouldBeTrue();
            (await Should.ThrowAsync<RowStoreException>(lost)).Fault.ShouldBe(RowStoreFault.Unknown);
        }
    }

    [Fact]
    public async Task A_slow_PostgreSQL_read_is_not_taken_for_a_lost_one()
    {
        var (postgres, schema) = (await SharedServers.GetPostgresAsync(), SharedEngines.NewName("s"));
        await using var rows = await OpenPostgresAsync(postgres.Port, "postgres", schema);
        await using var administrator = new NpgsqlConnection(postgres.ConnectionString + ";Pooling=false");
        await administrator.OpenAsync(Token);
        await using var transaction = await administrator.BeginTransactionAsync(Token);
        await using var command = new NpgsqlCommand($"LOCK {schema}.head", administrator);
        await command.ExecuteNonQueryAsync(Token);

        var read = rows.ReadHeadAsync(Token).AsTask();
        await TestTimeout.UntilAsync(async () =>
            read.IsCompleted
            || await postgres.QueryAsync(
                $"SELECT true FROM pg_locks WHERE relation = '{schema}.head'::regclass AND waitstart < clock_timestamp() - interval '5.5 s'"
            )
                is true
        );
        await transaction.RollbackAsync(Token);

        (await read).ShouldBeNull();
    }

    private static async Task CheckAsync(int port, Func<SilentProxy, Task<IRowStore>> open, bool stallsBodies = false)
    {
        await using var proxy = new SilentProxy(port);
        await using var rows = await RetryAsync(async () => await open(proxy));
        await RetryAsync(() => rows.TryReplaceHeadAsync(0, "head"u8.ToArray(), Token));
        await RetryAsync(() => rows.TryCommitAsync(Commit(from: null, to: 1), Token));
        await using var snapshot = rows.HasSnapshots ? await RetryAsync(() => rows.OpenSnapshotAsync(Token)) : null;

        (stallsBodies ? proxy.StallBodies : (Action)proxy.DropEverything)();
        Task[] requests =
        [
            rows.TryCommitAsync(Commit(from: 1, to: 2), Token).AsTask(),
            rows.ReadAsync([RowKeys.Lane(1)], withCompanions: false, Token).AsTask(),
            (snapshot ?? rows)
                .ScanAsync(RowKeys.First(RowKind.Bucket), RowKeys.End(RowKind.Bucket), limit: 10, Token)
                .AsTask(),
        ];
        var failures = await Task.WhenAll(
            requests.Select(request =>
                Should.ThrowAsync<RowStoreException>(request.WaitAsync(TestTimeout.Limit, Token), rows.Name)
            )
        );
        failures[1].Fault.ShouldBe(RowStoreFault.Unavailable, rows.Name);

        proxy.Heal();
        var found = await RetryAsync(() => rows.ReadAsync([RowKeys.Lane(1)], withCompanions: false, Token));
        found[0]
            .Value!.Value.Span[0]
            .ShouldBeOneOf(failures[0].Fault == RowStoreFault.Unknown ? [1, 2] : [1], rows.Name);
    }

    private static ValueTask<PostgresRowStore> OpenPostgresAsync(int port, string database, string schema) =>
        PostgresRowStore.OpenAsync(
            FormattableString.Invariant($"postgres://bleep@127.0.0.1:{port}/{database}?sslmode=disable"),
            schema,
            Token
        );

    private static ValueTask<T> RetryAsync<T>(Func<ValueTask<T>> request) =>
        new RowStoreRetryPolicy(TimeProvider.System, TestTimeout.Limit).ReadAsync(_ => request(), Token);

    private static RowCommit Commit(byte? from, byte to) =>
        new(
            [
                new RowCondition(
                    RowKeys.Lane(1),
                    from is { } expected ? new[] { expected } : default(ReadOnlyMemory<byte>?)
                ),
            ],
            [new(RowKeys.Lane(1), new RowChange(new[] { to }))]
        );
}
