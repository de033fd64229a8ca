using BleepStore.Metadata.Local;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Metadata.Sqlite;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Quotas;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that stores, backups and exports written by earlier releases open intact. <c>make.py</c> generates the fixtures.</summary>
[LongRun]
public sealed class FormatTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Fixtures(string prefix) => FormatFixture.List(prefix);

    [Theory]
    [MemberData(nameof(Fixtures), "")]
    public async Task A_SQLite_store_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await FormatFixture.VerifyRecordsAsync(
            fixture.OpenSqlite(),
            hasEvents: !name.StartsWith("1/", StringComparison.Ordinal)
        );
        await fixture.VerifyUpgradeAsync(fixture.GetSettings());
    }

    [Theory]
    [Part(Parts.Slow)]
    [MemberData(nameof(Fixtures), "pool-")]
    public async Task A_six_disk_pool_opens_intact_and_survives_the_loss_of_two_disks(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = fixture.GetPoolSettings();
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: true);
        await fixture.VerifyUpgradeAsync(settings);

        Directory.Delete(fixture.Join("d2"), recursive: true);
        Directory.Delete(fixture.Join("d5"), recursive: true);
        await using var server = await FormatFixture.StartAsync(settings);
        await fixture.VerifyResponsesAsync(server.Endpoint);
    }

    [Theory]
    [InlineData("pool-2/killed")]
    [InlineData("pool-3/killed")]
    public async Task The_metadata_of_a_pool_is_restored_from_its_log(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = fixture.GetPoolSettings();
        Directory.Delete(fixture.Join("metadata"), recursive: true);

        (await FormatFixture.RunAsync(ExitCodes.Success, settings, "disk", "restore-metadata")).ShouldMatch(
            @"(?s) [1-9]\d+ log records.*Every acknowledged change"
        );

        await using var server = await FormatFixture.StartAsync(settings);
        await fixture.VerifyResponsesAsync(server.Endpoint);
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("1/killed")]
    [InlineData("2/stopped")]
    public async Task A_single_directory_store_that_gains_disks_stays_intact_and_converts(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = new Dictionary<string, string?>(fixture.GetSettings())
        {
            ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(
                ',',
                fixture.Join("objects"),
                fixture.Join("d2"),
                fixture.Join("d3")
            ),
        };
        await using (var server = await FormatFixture.StartAsync(settings))
        {
            // The server is healthy only after every blob has been converted.
            await fixture.VerifyAsync(server.Endpoint);
            await server.StopAsync(Token);
        }

        // Offline commands find the disks without the setting.
        await FormatFixture.RunAsync(fixture.GetSettings(), "check", "--deep");
        Directory.Delete(fixture.Join("objects"), recursive: true);

        // The check fails because a disk is offline. Its last line would count the damaged objects if there were any.
        (await FormatFixture.RunAsync(ExitCodes.DamageFound, fixture.GetSettings(), "check", "--deep")).ShouldMatch(
            @"(?s)offline disks.* read: incomplete"
        );
    }

    [Fact]
    public async Task The_versions_and_open_uploads_of_an_earlier_release_are_counted()
    {
        using var fixture = new FormatFixture("2/stopped");
        await using var store = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = fixture.Join("metadata"), ReserveBytes = 0 }
        );
        var quotas = new BucketQuotas(store, new ReadOnlyMode(IsEnabled: false), TimeProvider.System);
        var counted = new List<BucketUsage>();
        foreach (var bucket in await store.ListBucketsAsync(ownerId: null, "", after: null, 100, Token))
        {
            counted.Add(await quotas.GetUsageAsync(bucket, Token));
            (counted[^1].Objects, counted[^1].Bytes).ShouldBe(
                await VersionRules.SumUsageAsync(store, bucket.BucketId, Token),
                bucket.Name
            );
        }

        counted.ShouldContain(usage => usage.UploadBytes > 0);
        counted.ShouldContain(usage => usage.NoncurrentVersions > 0);
    }

    [Theory]
    [MemberData(nameof(Fixtures), "journal-")]
    public async Task A_JSONL_store_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await FormatFixture.VerifyRecordsAsync(
            SharedEngines.Open(new LocalRowStore(fixture.Join("metadata"), SharedEngines.FailTheTest)),
            hasEvents: true
        );
        await fixture.VerifyUpgradeAsync(
            new(fixture.GetSettings())
            {
                ["BLEEPSTORE__METADATA__ENGINE"] = "local",
                ["BLEEPSTORE__METADATA__LOCAL__ROOT_DIR"] = fixture.Join("metadata"),
            }
        );
    }

    [Theory]
    [MemberData(nameof(Fixtures), "sqlite-storage-")]
    public async Task A_store_with_blobs_in_SQLite_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await fixture.VerifyUpgradeAsync(
            new(fixture.GetSettings())
            {
                ["BLEEPSTORE__STORAGE__BACKEND"] = "sqlite",
                ["BLEEPSTORE__STORAGE__SQLITE__PATH"] = fixture.Join("blobs.db"),
            }
        );
    }

    [Theory]
    [MemberData(nameof(Fixtures), "gateway-")]
    public async Task A_gateway_with_key_naming_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        await using var upstream = await StartUpstreamAsync(fixture);
        var settings = GetGatewaySettings(fixture, upstream);
        settings["BLEEPSTORE__STORAGE__AWS__NAMING"] = "key";

        // The fixture is extracted to another path, so it counts as a copy, which must claim its gateway storage.
        await using (var copy = await FormatFixture.StartAsync(settings))
        {
            await fixture.VerifyResponsesAsync(copy.Endpoint);
            await FormatFixture.RunAsync(settings, "storage", "claim", "--url", copy.AdminEndpoint!.ToString());
            await copy.StopAsync(Token);
        }

        await fixture.VerifyUpgradeAsync(settings);
    }

    [Theory]
    [Part(Parts.Smoke)]
    [MemberData(nameof(Fixtures), "postgres-")]
    public async Task A_PostgreSQL_store_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        var rootKey = new string('a', 64);
        var (connectionString, schema) = await fixture.RestoreDumpAsync();
        await FormatFixture.VerifyRecordsAsync(
            SharedEngines.Open(await PostgresRowStore.OpenAsync(connectionString, schema, Token)),
            hasEvents: true
        );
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
    [Part(Parts.Services)]
    [MemberData(nameof(Fixtures), "dynamodb-")]
    [MemberData(nameof(Fixtures), "firestore-")]
    public async Task A_cloud_store_opens_intact_and_keeps_its_layout_until_it_is_exported_and_imported(string name)
    {
        using var fixture = new FormatFixture(name);
        var (engine, rootKey, export) = (name.Split('-')[0], new string('a', 64), fixture.Join("export.json"));
        var (old, imported) = (await CloudTable.CreateAsync(engine), await CloudTable.CreateAsync(engine));
        await old.LoadAsync(await File.ReadAllTextAsync(fixture.Join("items.json"), Token));
        await using var upstream = await StartUpstreamAsync(fixture, rootKey);
        Dictionary<string, string?> SettingsOf(CloudTable table) =>
            new(GetGatewaySettings(fixture, upstream).Concat(table.Settings)) { ["BLEEPSTORE_ROOT_KEY"] = rootKey };

        await FormatFixture.VerifyRecordsAsync(SharedEngines.Open(await old.OpenRowsAsync()), hasEvents: true);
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
            await using var server = await FormatFixture.StartAsync(SettingsOf(table));
            await fixture.VerifyAsync(server.Endpoint);
            await server.StopAsync(Token);
        }
    }

    [Theory]
    [Part(Parts.Slow)]
    [MemberData(nameof(Fixtures), "backup-")]
    public async Task A_backup_restores_intact_and_accepts_new_snapshots(string name)
    {
        using var fixture = new FormatFixture(name);
        var (settings, target) = (fixture.GetSettings(), fixture.Join("backup"));
        await FormatFixture.RunAsync(settings, "backup", "verify", target);
        await FormatFixture.RunAsync(settings, "restore", target);
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: false);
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
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: false);
        await fixture.VerifyUpgradeAsync(fixture.GetSettings());
    }

    // Loading a dump creates a copy of the database, which must claim the storage. The first fixtures predate that check.
    private static Task ClaimCopyAsync(string name, Dictionary<string, string?> settings) =>
        name.Contains("-1/", StringComparison.Ordinal)
            ? Task.CompletedTask
            : FormatFixture.RunAsync(settings, "storage", "claim", "--offline");

    private static Task<TestServer> StartUpstreamAsync(FormatFixture fixture, string? rootKey = null) =>
        FormatFixture.StartAsync(new(fixture.GetSettings("upstream")) { ["BLEEPSTORE_ROOT_KEY"] = rootKey });

    private static Dictionary<string, string?> GetGatewaySettings(FormatFixture fixture, TestServer upstream) =>
        new(fixture.GetSettings())
        {
            ["BLEEPSTORE__STORAGE__BACKEND"] = "aws",
            ["BLEEPSTORE__STORAGE__AWS__BUCKET"] = "blobs",
            ["BLEEPSTORE__STORAGE__AWS__ENDPOINT_URL"] = upstream.Endpoint.ToString(),
            ["BLEEPSTORE__STORAGE__AWS__ACCESS_KEY_ID"] = upstream.AccessKey,
            ["BLEEPSTORE__STORAGE__AWS__SECRET_ACCESS_KEY"] = upstream.SecretKey,
        };
}
