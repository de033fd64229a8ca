using System.Globalization;
using BleepStore.Api.Startup;
using BleepStore.Events;
using BleepStore.Metadata;
using BleepStore.Metadata.Local;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Metadata.Sqlite;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Quotas;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using Npgsql;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that stores, backups and exports written by earlier releases open intact. <c>make.py</c> generates the fixtures.</summary>
public sealed class FormatTests
{
    // The cluster fixture's etcd data contains these addresses.
    private static readonly string[] PeerAddresses = ["127.0.0.1:20910", "127.0.0.1:20913", "127.0.0.1:20916"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Fixtures(string prefix) => FormatFixture.List(prefix);

    [Theory]
    [MemberData(nameof(Fixtures), "")]
    public async Task A_SQLite_store_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await VerifyRecordsAsync(OpenSqlite(fixture), hasEvents: !name.StartsWith("1/", StringComparison.Ordinal));
        await fixture.VerifyUpgradeAsync(fixture.GetSettings());
    }

    [Theory]
    [MemberData(nameof(Fixtures), "pool-")]
    public async Task A_six_disk_pool_opens_intact_and_survives_the_loss_of_two_disks(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = GetPoolSettings(fixture);
        await VerifyRecordsAsync(OpenSqlite(fixture), hasEvents: true);
        await fixture.VerifyUpgradeAsync(settings);

        Directory.Delete(fixture.Join("d2"), recursive: true);
        Directory.Delete(fixture.Join("d5"), recursive: true);
        await using var server = await ServerProcess.StartAsync(new ServerProcessOptions { Environment = settings }, Token);
        await fixture.VerifyResponsesAsync(server);
    }

    [Fact]
    public async Task The_metadata_of_a_pool_is_restored_from_its_log()
    {
        using var fixture = new FormatFixture("pool-2/killed");
        var settings = GetPoolSettings(fixture);
        Directory.Delete(fixture.Join("metadata"), recursive: true);

        (await FormatFixture.RunAsync(ExitCodes.Success, settings, "disk", "restore-metadata"))
            .ShouldMatch(@"(?s) [1-9]\d+ log records.*Every acknowledged change");

        await using var server = await ServerProcess.StartAsync(new ServerProcessOptions { Environment = settings }, Token);
        await fixture.VerifyResponsesAsync(server);
    }

    [Theory]
    [InlineData("1/killed")]
    [InlineData("2/stopped")]
    public async Task A_single_directory_store_that_gains_disks_stays_intact_and_converts(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = new Dictionary<string, string?>(fixture.GetSettings())
        {
            ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', fixture.Join("objects"), fixture.Join("d2"), fixture.Join("d3")),
        };
        await using (var server = await ServerProcess.StartAsync(new ServerProcessOptions { Environment = settings }, Token))
        {
            // The server is healthy only after every blob has been converted.
            await fixture.VerifyAsync(server);
            (await server.StopAsync(Token)).ShouldBe(0);
        }

        // Offline commands find the disks without the setting.
        await FormatFixture.RunAsync(fixture.GetSettings(), "scrub");
        Directory.Delete(fixture.Join("objects"), recursive: true);

        // The check fails because a disk is offline. Its last line would count the damaged objects if there were any.
        (await FormatFixture.RunAsync(ExitCodes.DamageFound, fixture.GetSettings(), "fsck", "--deep")).ShouldMatch(@"(?s)offline disks.* read: did not complete");
    }

    [Fact]
    public async Task The_versions_and_open_uploads_of_an_earlier_release_are_counted()
    {
        using var fixture = new FormatFixture("2/stopped");
        await using var store = new SqliteMetadataStore(new SqliteMetadataOptions { Path = fixture.Join("metadata"), ReserveBytes = 0 });
        var quotas = new BucketQuotas(store, new ReadOnlyMode(IsEnabled: false), TimeProvider.System);
        var counted = new List<BucketUsage>();
        foreach (var bucket in await store.ListBucketsAsync(ownerId: null, "", after: null, 100, Token))
        {
            counted.Add(await quotas.GetUsageAsync(bucket, Token));
            (counted[^1].Objects, counted[^1].Bytes).ShouldBe(await VersionRules.SumUsageAsync(store, bucket.BucketId, Token), bucket.Name);
        }

        counted.ShouldContain(usage => usage.UploadBytes > 0);
        counted.ShouldContain(usage => usage.NoncurrentVersions > 0);
    }

    [Theory]
    [MemberData(nameof(Fixtures), "journal-")]
    public async Task A_JSONL_store_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await VerifyRecordsAsync(SharedEngines.Open(new LocalRowStore(fixture.Join("metadata"), SharedEngines.FailTheTest)), hasEvents: true);
        await fixture.VerifyUpgradeAsync(new(fixture.GetSettings()) { ["BLEEPSTORE__METADATA__ENGINE"] = "local" });
    }

    [Theory]
    [MemberData(nameof(Fixtures), "sqlite-storage-")]
    public async Task A_store_with_blobs_in_SQLite_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await fixture.VerifyUpgradeAsync(new(fixture.GetSettings())
        {
            ["BLEEPSTORE__STORAGE__BACKEND"] = "sqlite",
            ["BLEEPSTORE__STORAGE__SQLITE__PATH"] = fixture.Join("blobs.db"),
        });
    }

    [Theory]
    [MemberData(nameof(Fixtures), "gateway-")]
    public async Task A_gateway_with_key_naming_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await using var upstream = await StartUpstreamAsync(fixture);
        await fixture.VerifyUpgradeAsync(new(GetGatewaySettings(fixture, upstream)) { ["BLEEPSTORE__STORAGE__AWS__NAMING"] = "key" });
    }

    [Theory]
    [MemberData(nameof(Fixtures), "postgres-")]
    public async Task A_PostgreSQL_store_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        var connectionString = (await SharedServers.GetPostgresAsync()).ConnectionString;
        var rootKey = new string('a', 64);
        var schema = SharedEngines.NewName("format");
        var dump = await File.ReadAllTextAsync(fixture.Join("dump.sql"), Token);
        await using (var database = NpgsqlDataSource.Create(connectionString))
        {
            await using var restore = database.CreateCommand(dump.Replace("format_fixture", schema, StringComparison.Ordinal));
            await restore.ExecuteNonQueryAsync(Token);
        }

        await VerifyRecordsAsync(SharedEngines.Open(await PostgresRowStore.OpenAsync(connectionString, schema, Token)), hasEvents: true);
        await using var upstream = await StartUpstreamAsync(fixture, rootKey);
        var settings = new Dictionary<string, string?>(GetGatewaySettings(fixture, upstream))
        {
            ["BLEEPSTORE_ROOT_KEY"] = rootKey,
            ["BLEEPSTORE__METADATA__ENGINE"] = "postgres",
            ["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = connectionString,
            ["BLEEPSTORE__METADATA__POSTGRES__SCHEMA"] = schema,
        };
        await ClaimCopyAsync(name, settings);
        await fixture.VerifyUpgradeAsync(settings);
    }

    [Theory]
    [MemberData(nameof(Fixtures), "dynamodb-")]
    [MemberData(nameof(Fixtures), "firestore-")]
    public async Task A_cloud_store_opens_intact_and_keeps_its_layout_until_it_is_exported_and_imported(string name)
    {
        using var fixture = new FormatFixture(name);
        var (engine, rootKey, export) = (name.Split('-')[0], new string('a', 64), fixture.Join("export.json"));
        var (old, imported) = (await CloudTable.CreateAsync(engine), await CloudTable.CreateAsync(engine));
        await old.LoadAsync(await File.ReadAllTextAsync(fixture.Join("items.json"), Token));
        await using var upstream = await StartUpstreamAsync(fixture, rootKey);
        Dictionary<string, string?> SettingsOf(CloudTable table) => new(GetGatewaySettings(fixture, upstream).Concat(table.Settings)) { ["BLEEPSTORE_ROOT_KEY"] = rootKey };

        await VerifyRecordsAsync(SharedEngines.Open(await old.OpenRowsAsync()), hasEvents: true);
        await ClaimCopyAsync(name, SettingsOf(old));
        await VerifyServerAsync(old);
        await FormatFixture.RunAsync(SettingsOf(old), "meta", "export", export, "--include-credentials");
        await FormatFixture.RunAsync(SettingsOf(imported), "meta", "import", export);
        await FormatFixture.RunAsync(SettingsOf(imported), "storage", "claim", "--offline");
        await VerifyServerAsync(imported);

        var layout = name.Contains("-1/", StringComparison.Ordinal) ? RowLayout.Ordered : RowLayout.Spread;
        (await old.ReadLayoutAsync(), await imported.ReadLayoutAsync()).ShouldBe((layout.Id, RowLayout.Spread.Id));

        async Task VerifyServerAsync(CloudTable table)
        {
            await using var server = await ServerProcess.StartAsync(new ServerProcessOptions { Environment = SettingsOf(table) }, Token);
            await fixture.VerifyAsync(server);
            (await server.StopAsync(Token)).ShouldBe(0);
        }
    }

    [Theory]
    [MemberData(nameof(Fixtures), "cluster-")]
    public async Task A_cluster_opens_intact_on_every_node(string name)
    {
        ThreeNodeCluster.RequireEtcd();
        using var fixture = new FormatFixture(name);
        await using var first = LaunchNode(fixture, "n0");
        await using var second = LaunchNode(fixture, "n1");
        await using var third = LaunchNode(fixture, "n2");
        ServerProcess[] nodes = [first, second, third];
        await Task.WhenAll(nodes.Select(node => node.WaitUntilReadyAsync(Token)));
        foreach (var node in nodes)
        {
            await fixture.VerifyAsync(node);
        }
    }

    [Fact]
    [Release]
    public async Task A_cluster_converts_to_PostgreSQL_intact()
    {
        ThreeNodeCluster.RequireEtcd();
        using var fixture = new FormatFixture("cluster-2/stopped");
        var (connectionString, schema) = ((await SharedServers.GetPostgresAsync()).ConnectionString, SharedEngines.NewName("converted"));
        await using ServerProcess first = Launch("n0"), second = Launch("n1"), third = Launch("n2");
        await Task.WhenAll(first.WaitUntilReadyAsync(Token), second.WaitUntilReadyAsync(Token), third.WaitUntilReadyAsync(Token));
        await fixture.VerifyResponsesAsync(third);
        await VerifyRecordsAsync(
            SharedEngines.Open(await PostgresRowStore.OpenAsync(connectionString, schema, Token), new() { IsReadOnly = true }), hasEvents: true);

        await FormatFixture.RunAsync(SettingsOf("n0"), "cluster", "conversion", "confirm");
        await fixture.VerifyAsync(second);

        ServerProcess Launch(string id) => ServerProcess.Launch(new ServerProcessOptions { Environment = SettingsOf(id), ReadyTimeout = 3 * TestTimeout.Limit });

        Dictionary<string, string?> SettingsOf(string id) => new(GetNodeSettings(fixture, id))
        {
            ["BLEEPSTORE__METADATA__ENGINE"] = "postgres",
            ["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = connectionString,
            ["BLEEPSTORE__METADATA__POSTGRES__SCHEMA"] = schema,
        };
    }

    [Theory]
    [MemberData(nameof(Fixtures), "backup-")]
    public async Task A_backup_restores_intact_and_accepts_new_snapshots(string name)
    {
        using var fixture = new FormatFixture(name);
        var (settings, target) = (fixture.GetSettings(), fixture.Join("backup"));
        await FormatFixture.RunAsync(settings, "backup", "verify", target);
        await FormatFixture.RunAsync(settings, "restore", target);
        await VerifyRecordsAsync(OpenSqlite(fixture), hasEvents: false);
        await fixture.VerifyUpgradeAsync(settings);

        await FormatFixture.RunAsync(settings, "backup", target, "--with-root-key", "--keep", "1");
        await FormatFixture.RunAsync(fixture.GetSettings("second"), "restore", target);
        await fixture.VerifyUpgradeAsync(fixture.GetSettings("second"));
    }

    [Theory]
    [MemberData(nameof(Fixtures), "export-")]
    public async Task A_metadata_export_imports_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await FormatFixture.RunAsync(fixture.GetSettings(), "meta", "import", fixture.Join("export.json"));
        await FormatFixture.RunAsync(fixture.GetSettings(), "storage", "claim", "--offline");
        await VerifyRecordsAsync(OpenSqlite(fixture), hasEvents: false);
        await fixture.VerifyUpgradeAsync(fixture.GetSettings());
    }

    /// <summary>Verifies the records that the S3 API does not expose, then closes the store.</summary>
    private static async Task VerifyRecordsAsync(IMetadataStore opened, bool hasEvents)
    {
        await using var store = opened;
        var account = (await store.ListCredentialsAsync(null, 10, Token))[0].AccountId;
        foreach (var (kind, name) in new[] { (IdentityKind.User, "alice"), (IdentityKind.Group, "writers"), (IdentityKind.Role, "reader"), (IdentityKind.Policy, "everything") })
        {
            (await store.FindIdentityAsync(account, kind, name, Token)).ShouldNotBeNull(name);
        }

        (await store.ListStoreKeysAsync(Token)).ShouldNotBeEmpty();
        if (hasEvents)
        {
            var pending = await store.ReadOutboxAsync(0, 100, Token);
            var letters = await store.ListDeadLettersAsync(after: null, 1000, Token);
            (await store.CountEventsAsync(Token)).ShouldBe(new OutboxCounters(pending.Length, letters.Length));
            pending.ShouldContain(row => row.Intent.Type == EventTypes.ObjectCreated && row.Target == "queue");
            letters.ShouldContain(letter => letter.Event.Bucket == "plain" && letter.Event.Intent.Name == "s3:ObjectCreated:Put" && letter.Reason.Length > 0);
        }
    }

    // Loading a dump creates a copy of the database, which must claim the storage. The first fixtures predate that check.
    private static Task ClaimCopyAsync(string name, Dictionary<string, string?> settings)
        => name.Contains("-1/", StringComparison.Ordinal) ? Task.CompletedTask : FormatFixture.RunAsync(settings, "storage", "claim", "--offline");

    private static Dictionary<string, string?> GetPoolSettings(FormatFixture fixture)
    {
        var settings = new Dictionary<string, string?>(fixture.GetSettings())
        {
            ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', Enumerable.Range(1, 6).Select(number => fixture.Join($"d{number}"))),
        };
        settings.Remove("BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR");
        return settings;
    }

    private static SqliteMetadataStore OpenSqlite(FormatFixture fixture) => new(new SqliteMetadataOptions { Path = fixture.Join("metadata"), IsReadOnly = true });

    private static Task<ServerProcess> StartUpstreamAsync(FormatFixture fixture, string? rootKey = null)
        => ServerProcess.StartAsync(
            new ServerProcessOptions { Environment = new Dictionary<string, string?>(fixture.GetSettings("upstream")) { ["BLEEPSTORE_ROOT_KEY"] = rootKey } }, Token);

    private static Dictionary<string, string?> GetGatewaySettings(FormatFixture fixture, ServerProcess upstream) => new(fixture.GetSettings())
    {
        ["BLEEPSTORE__STORAGE__BACKEND"] = "aws",
        ["BLEEPSTORE__STORAGE__AWS__BUCKET"] = "blobs",
        ["BLEEPSTORE__STORAGE__AWS__ENDPOINT_URL"] = upstream.S3Url.ToString(),
        ["BLEEPSTORE__STORAGE__AWS__ACCESS_KEY_ID"] = ServerProcess.AccessKey,
        ["BLEEPSTORE__STORAGE__AWS__SECRET_ACCESS_KEY"] = ServerProcess.SecretKey,
    };

    private static ServerProcess LaunchNode(FormatFixture fixture, string id) => ServerProcess.Launch(new ServerProcessOptions { Environment = GetNodeSettings(fixture, id) });

    private static Dictionary<string, string?> GetNodeSettings(FormatFixture fixture, string id)
    {
        var settings = new Dictionary<string, string?>(fixture.GetSettings(id))
        {
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = id,
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__DATA_DIR"] = fixture.Join(id, "cluster"),
        };
        foreach (var (index, address) in PeerAddresses.Index())
        {
            var number = index.ToString(CultureInfo.InvariantCulture);
            settings[$"BLEEPSTORE__CLUSTER__PEERS__{number}__ID"] = $"n{number}";
            settings[$"BLEEPSTORE__CLUSTER__PEERS__{number}__ADDR"] = address;
        }

        return settings;
    }
}
