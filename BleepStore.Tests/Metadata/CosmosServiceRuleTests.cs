using System.Text.Json.Nodes;
using BleepStore.Metadata;
using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Servers;
using Microsoft.Azure.Cosmos;

namespace BleepStore.Tests.Metadata;

/// <summary>The Cosmos DB engine's handling of substatus codes, throttling and container settings.</summary>
[Part(Parts.Services)]
public sealed class CosmosServiceRuleTests
{
    private static readonly RowKey[] Keys = [.. Enumerable.Range(0, 1000).Select(i => RowKeys.Bucket($"{i}"))];
    private static readonly RowCommit Commit = new(
        [new(RowKeys.Lane(1), null)],
        [new(RowKeys.Lane(1), new RowChange(new byte[1])), new(Keys[0], new RowChange(new byte[1]))]
    );

    private string _container = SharedEngines.NewName("c");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(403, 1014, 0, nameof(RowStoreFault.Full))]
    [InlineData(403, 5301, 0, nameof(RowStoreFault.Rejected))]
    [InlineData(404, 1003, 0, nameof(RowStoreFault.Rejected))]
    [InlineData(404, 1013, 0, nameof(RowStoreFault.Unavailable))]
    [InlineData(429, 3200, 12345, nameof(RowStoreFault.Throttled))]
    public async Task Every_request_reports_the_substatus_and_retry_delay(
        int status,
        int subStatus,
        int retryAfterMs,
        string expected
    )
    {
        await using var single = await CreateStoreAsync(isSinglePartition: true);
        await ControlAsync(
            new
            {
                fault = new
                {
                    status,
                    subStatus,
                    retryAfterMs,
                },
            }
        );
        _container = SharedEngines.NewName("c");
        await using var partitioned = await CreateStoreAsync(isSinglePartition: false);
        await ControlAsync(
            new
            {
                fault = new
                {
                    status,
                    subStatus,
                    retryAfterMs,
                },
            }
        );
        static Func<Task>[] RequestsOf(CosmosRowStore rows) =>
            [
                async () => await rows.ReadHeadAsync(Token),
                async () => await rows.ReadAsync(Keys[..1], withCompanions: false, Token),
                async () => await rows.ReadAsync(Keys[..50], withCompanions: false, Token),
                async () => await rows.ScanAsync(Keys[0], Keys[1], 10, Token),
                async () => await rows.TryReplaceHeadAsync(0, new byte[1], Token),
                async () => await rows.TryCommitAsync(Commit, Token),
            ];

        foreach (var request in RequestsOf(single).Concat(RequestsOf(partitioned)))
        {
            var error = await Should.ThrowAsync<RowStoreException>(request);
            (error.Fault.ToString(), error.RetryAfter).ShouldBe(
                (expected, TimeSpan.FromMilliseconds(retryAfterMs)),
                error.ToString()
            );
        }
    }

    [Fact]
    public async Task A_full_partition_is_recognized_when_only_one_operation_reports_it()
    {
        await using var rows = await CreateStoreAsync(isSinglePartition: true);
        await ControlAsync(new { isFull = true });

        (
            await Should.ThrowAsync<RowStoreException>(async () => await rows.TryCommitAsync(Commit, Token))
        ).Fault.ShouldBe(RowStoreFault.Full);
    }

    [Fact]
    public async Task A_read_of_a_thousand_rows_in_one_partition_takes_four_queries_and_their_plans()
    {
        await using var rows = await CreateStoreAsync(isSinglePartition: true);
        await ControlAsync(new { requests = 0 });

        await rows.ReadAsync(Keys, withCompanions: false, Token);

        ((int)(await ControlAsync(new { }))["requests"]!).ShouldBeInRange(4, 8);
    }

    [Fact]
    public async Task A_partitioned_commit_completes_although_some_of_its_requests_are_always_throttled()
    {
        await using var rows = await CreateStoreAsync(isSinglePartition: false);
        await ControlAsync(
            new
            {
                fault = new
                {
                    status = 429,
                    subStatus = 3200,
                    retryAfterMs = 1,
                    every = 3,
                },
            }
        );

        (await rows.TryCommitAsync(Commit, Token)).ShouldBeTrue();

        (await rows.ReadAsync(Keys[..10], withCompanions: false, Token))
            .Count(row => row.Value is not null)
            .ShouldBe(1);
    }

    [Fact]
    public async Task A_write_whose_response_is_lost_is_not_resent_and_reported_as_a_conflict()
    {
        // The space hides that this is an emulator, for which the SDK never resends.
        var options = await GetOptionsAsync() with
        {
            Service = new(CosmosConnectionMode.Gateway, IsSinglePartition: true),
        };
        await using var rows = await CosmosRowStore.OpenAsync(
            options with
            {
                ConnectionString = options.ConnectionString.Replace("=http", "= http", StringComparison.Ordinal),
            },
            Token
        );
        (await rows.TryReplaceHeadAsync(0, new byte[1], Token)).ShouldBeTrue();
        (await rows.ReadHeadAsync(Token)).ShouldNotBeNull();
        await ControlAsync(new { dropsResponse = true });

        (
            await Should.ThrowAsync<RowStoreException>(async () => await rows.TryCommitAsync(Commit, Token))
        ).Fault.ShouldBe(RowStoreFault.Unknown);

        (await rows.ReadAsync(Keys[..1], withCompanions: false, Token))[0].Value.ShouldNotBeNull();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_store_keeps_the_layout_of_the_server_that_created_it(bool isSinglePartition)
    {
        await using var other = await CosmosRowStore.OpenAsync(
            await GetOptionsAsync() with
            {
                Service = new(IsSinglePartition: !isSinglePartition),
            },
            Token
        );
        (await other.ReadAsync(Keys[..1], withCompanions: false, Token))[0].Value.ShouldBeNull();
        await using var creator = await CreateStoreAsync(isSinglePartition);
        (await other.TryReplaceHeadAsync(0, new byte[1], Token)).ShouldBeFalse();
        (await other.TryReplaceHeadAsync(1, new byte[1], Token)).ShouldBeTrue();

        (await other.TryCommitAsync(Commit, Token)).ShouldBeTrue();

        (await creator.ReadAsync(Keys[..1], withCompanions: false, Token))[0].Value.ShouldNotBeNull();
        ((await ControlAsync(new { }))["writes"]!.AsObject().Count == 1).ShouldBe(isSinglePartition);
    }

    [Fact]
    public async Task A_store_with_an_unknown_layout_is_rejected()
    {
        var options = await GetOptionsAsync();
        await using var rows = await CosmosRowStore.OpenAsync(options, Token);
        using var client = CosmosConnection.CreateClient(options, TimeSpan.FromSeconds(30));
        await client
            .GetContainer(options.Database, _container)
            .CreateItemAsync(
                new
                {
                    id = "head",
                    pk = "rows",
                    n = 1,
                    v = "AQ==",
                    layout = "future",
                },
                cancellationToken: Token
            );

        (
            await Should.ThrowAsync<RowStoreException>(async () => await rows.TryCommitAsync(Commit, Token))
        ).Message.ShouldContain("unknown layout 'future'");
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(700, false)]
    [InlineData(4000, true)]
    public async Task A_new_container_gets_the_configured_throughput(int throughput, bool isAutoscale)
    {
        await using var rows = await CosmosRowStore.OpenAsync(
            await GetOptionsAsync() with
            {
                Service = new(Throughput: throughput, IsAutoscale: isAutoscale),
            },
            Token
        );

        var state = await ControlAsync(new { });
        ((int)state["manual"]!, (int)state["autoscale"]!).ShouldBe(isAutoscale ? (0, throughput) : (throughput, 0));
    }

    [Theory]
    [InlineData(0, false, false, "400 RU/s, which allows about 3 uploads per second")]
    [InlineData(0, false, true, "400 RU/s, which allows about 10 uploads per second")]
    [InlineData(1000, true, false, "1000 RU/s, which allows about 7 uploads per second")]
    [InlineData(1000, false, true, null)]
    [InlineData(4000, true, false, null)]
    public async Task Low_throughput_is_reported_from_the_container_and_not_from_the_settings(
        int throughput,
        bool isAutoscale,
        bool isSingle,
        string? expected
    )
    {
        await using var creator = await CosmosRowStore.OpenAsync(
            await GetOptionsAsync() with
            {
                Service = new(Throughput: throughput, IsAutoscale: isAutoscale, IsSinglePartition: isSingle),
            },
            Token
        );
        await creator.TryReplaceHeadAsync(0, new byte[1], Token);
        await using var rows = await CosmosRowStore.OpenAsync(
            await GetOptionsAsync() with
            {
                Service = new(Throughput: 50_000),
            },
            Token
        );

        var warning = await rows.FindThroughputWarningAsync(Token);

        if (expected is null)
            warning.ShouldBeNull();
        else
            warning.ShouldNotBeNull().ShouldContain(expected);
    }

    [Fact]
    public async Task A_server_warns_about_the_default_throughput_and_a_serverless_account_causes_no_warning()
    {
        var connection = await GetOptionsAsync();
        using var data = new TemporaryDirectory();
        await using (
            var server = await TestServer.StartAsync(options =>
                options
                    .Set("data", data.Path)
                    .Set("metadata.engine", "cosmos")
                    .Set("metadata.cosmos.connection_string", connection.ConnectionString)
                    .Set("metadata.cosmos.container", _container)
            )
        )
        {
            await server.Log.WaitForAsync("400 RU/s, which allows about 3 uploads per second");
        }

        await ControlAsync(new { isServerless = true });
        await using var rows = await CosmosRowStore.OpenAsync(connection, Token);
        (await rows.FindThroughputWarningAsync(Token)).ShouldBeNull();
    }

    [Theory]
    [InlineData("/pk", -1, "/v/?", null, null)]
    [InlineData("/id", -1, "/v/?", null, "partition key /pk")]
    [InlineData("/pk", 3600, "/v/?", null, "after 3600 seconds")]
    [InlineData("/pk", null, "/v/?", null, "time to live to -1")]
    [InlineData("/pk", -1, "/*", null, "include the path /k/?")]
    [InlineData("/pk", -1, "/\"k\"/*", null, "include the path /k/?")]
    [InlineData("/pk", -1, "/v/?", "/k", "unique key")]
    public async Task A_prepared_container_is_validated(
        string partitionKey,
        int? timeToLive,
        string excludedPath,
        string? uniqueKey,
        string? problem
    )
    {
        var options = await GetOptionsAsync();
        var properties = new ContainerProperties(_container, partitionKey) { DefaultTimeToLive = timeToLive };
        properties.IndexingPolicy.ExcludedPaths.Add(new ExcludedPath { Path = excludedPath });
        if (uniqueKey is not null)
            properties.UniqueKeyPolicy.UniqueKeys.Add(new UniqueKey { Paths = { uniqueKey } });
        using var client = CosmosConnection.CreateClient(options, TimeSpan.FromSeconds(30));
        Database database = await client.CreateDatabaseIfNotExistsAsync(options.Database, cancellationToken: Token);
        await database.CreateContainerAsync(properties, cancellationToken: Token);

        var opening = CosmosContainerSetup.OpenAsync(client, options, Token);

        if (problem is null)
            (await opening).ShouldNotBeNull().Id.ShouldBe(_container);
        else
            (await Should.ThrowAsync<MetadataUnavailableException>(opening)).Message.ShouldContain(problem);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(3600)]
    public async Task An_existing_store_opens_unless_its_container_would_expire_rows(int? timeToLive)
    {
        var options = await GetOptionsAsync();
        using var client = CosmosConnection.CreateClient(options, TimeSpan.FromSeconds(30));
        Database database = await client.CreateDatabaseIfNotExistsAsync(options.Database, cancellationToken: Token);
        Container container = await database.CreateContainerAsync(
            new ContainerProperties(_container, "/pk") { DefaultTimeToLive = timeToLive },
            cancellationToken: Token
        );
        await container.CreateItemAsync(
            new
            {
                id = "head",
                pk = "rows",
                n = 7,
                v = "AQ==",
            },
            new PartitionKey("rows"),
            cancellationToken: Token
        );
        // The row of the bucket "0", as releases without layouts stored it.
        await container.CreateItemAsync(
            new
            {
                id = "UtV8fdaVdxxUraDzv4sWtTBw4NJtzqR8jmdzszITeCQ",
                pk = "rows",
                k = "1030",
                v = "Bw==",
                n = 0,
            },
            new PartitionKey("rows"),
            cancellationToken: Token
        );

        var opening = CosmosRowStore.OpenAsync(options, Token).AsTask();

        if (timeToLive is not null)
        {
            (await Should.ThrowAsync<MetadataUnavailableException>(opening)).Message.ShouldContain(
                "after 3600 seconds"
            );
            return;
        }

        await using var rows = await opening;
        (await rows.TryReplaceHeadAsync(7, new byte[1], Token)).ShouldBeTrue();
        (await rows.ReadHeadAsync(Token))!.Version.ShouldBe(8);
        (await rows.ReadAsync(Keys[..1], withCompanions: false, Token))[0].Value!.Value.ToArray().ShouldBe([7]);
        (await rows.TryCommitAsync(Commit, Token)).ShouldBeTrue();
        (await ControlAsync(new { }))["writes"]!.AsObject().Select(partition => partition.Key).ShouldBe(["rows"]);
    }

    [Theory]
    [InlineData("https", nameof(CosmosConnectionMode.Auto), ConnectionMode.Direct)]
    [InlineData("https", nameof(CosmosConnectionMode.Gateway), ConnectionMode.Gateway)]
    [InlineData("http", nameof(CosmosConnectionMode.Auto), ConnectionMode.Gateway)]
    [InlineData("http", nameof(CosmosConnectionMode.Direct), ConnectionMode.Direct)]
    public async Task The_client_uses_the_configured_connection_mode(
        string scheme,
        string mode,
        ConnectionMode expected
    )
    {
        var options = await GetOptionsAsync() with { Service = new(Enum.Parse<CosmosConnectionMode>(mode)) };

        using var client = CosmosConnection.CreateClient(
            options with
            {
                ConnectionString = options.ConnectionString.Replace("http", scheme, StringComparison.Ordinal),
            },
            TimeSpan.FromSeconds(30)
        );

        client.ClientOptions.ConnectionMode.ShouldBe(expected);
    }

    private async Task<CosmosOptions> GetOptionsAsync() =>
        new((await SharedServers.GetCosmosAsync()).CosmosConnectionString, "bleepstore", _container);

    private async Task<CosmosRowStore> CreateStoreAsync(bool isSinglePartition)
    {
        var rows = await CosmosRowStore.OpenAsync(
            await GetOptionsAsync() with
            {
                Service = new(IsSinglePartition: isSinglePartition),
            },
            Token
        );
        (await rows.TryReplaceHeadAsync(0, new byte[1], Token)).ShouldBeTrue();
        (await rows.ReadHeadAsync(Token)).ShouldNotBeNull();
        return rows;
    }

    private Task<JsonNode> ControlAsync(object changes) => ControlAsync(_container, changes);

    /// <summary>Changes and returns the emulator's state for a container.</summary>
    internal static async Task<JsonNode> ControlAsync(string container, object changes)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsJsonAsync(
            $"http://127.0.0.1:{(await SharedServers.GetCosmosAsync()).Port}/_control/{container}",
            changes,
            Token
        );
        return JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!;
    }
}
