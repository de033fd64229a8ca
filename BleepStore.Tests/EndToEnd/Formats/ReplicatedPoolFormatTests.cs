using System.Net;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Rules.Clones;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>
/// Verifies that a pool with a tier and replication stays the original after an upgrade, and that its unclaimed copy stays a copy. The tests
/// share a fixed port, so they belong in one class.
/// </summary>
public sealed class ReplicatedPoolFormatTests
{
    private const string Original = "replicated-pool-1/stopped";
    private const string Copy = "replicated-pool-1/copy";
    private const string Bucket = "replicated";
    private const string TierTokens = OwnershipLedger.TierRoot + "cold/" + OwnershipLedger.Property;

    // The fixture's target contains this port.
    private const string StandbyPort = "20904";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_original_replicates_and_writes_to_its_tier_without_a_claim()
    {
        using var fixture = new FormatFixture(Original);
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: false);
        (await FindPropertyAsync(fixture, ReplicationProgress.RestoredProperty)).ShouldBeNull();
        (await FindPropertyAsync(fixture, TierTokens)).ShouldNotBeNull();
        await MoveHomeAsync(fixture);

        await using var standby = await StartStandbyAsync(fixture);
        await using var server = await FormatFixture.StartAsync(GetSettings(fixture));

        await fixture.VerifyResponsesAsync(server.Endpoint);
        (await RunAsync(server, "storage", "status")).ShouldNotContain("held_back");
        await VerifyOwnerAsync(fixture, server, standby);
    }

    [Fact]
    public async Task The_copy_holds_back_its_tier_and_replication_until_they_are_claimed()
    {
        using var fixture = new FormatFixture(Copy);
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: false);
        (await FindPropertyAsync(fixture, ReplicationProgress.RestoredProperty)).ShouldBe("copied");
        (await FindPropertyAsync(fixture, TierTokens)).ShouldBeNull();
        await MoveHomeAsync(fixture);
        var tier = ReadTier(fixture);

        await using var standby = await StartStandbyAsync(fixture);
        await using var server = await FormatFixture.StartAsync(GetSettings(fixture));
        await fixture.VerifyResponsesAsync(server.Endpoint);
        var rejection = await Should.ThrowAsync<AmazonS3Exception>(() => WriteToTierAsync(server));

        rejection.StatusCode.ShouldBe(HttpStatusCode.ServiceUnavailable);
        ReadTier(fixture).ShouldBe(tier);
        (await GetStatusAsync(server)).State.ShouldBe("paused");
        (await ListAsync(standby)).ShouldBe(["delivered", "tiered"]);

        (await RunAsync(server, "storage", "claim", "--all")).ShouldMatch("(?s)Claimed tier cold.*Resumed");
        await VerifyOwnerAsync(fixture, server, standby);
    }

    [Fact]
    public async Task The_export_carries_the_erasure_code_and_the_drained_disk()
    {
        using var fixture = new FormatFixture(Original);
        var settings = GetSettings(fixture);
        var export = JsonNode.Parse(await File.ReadAllTextAsync(fixture.Join("export.json"), Token))!;
        VerifyLayout((string?)export["bleepstore_export"]!["properties"]![PoolRows.Map]);
        Directory.Delete(fixture.Join("metadata"), recursive: true);

        await FormatFixture.RunAsync(settings, "meta", "import", fixture.Join("export.json"));

        await using var standby = await StartStandbyAsync(fixture);
        await using var server = await FormatFixture.StartAsync(settings);
        await fixture.VerifyResponsesAsync(server.Endpoint);
        VerifyLayout(await server.Services.GetRequiredService<IMetadataStore>().FindPropertyAsync(PoolRows.Map, Token));

        static void VerifyLayout(string? stored)
        {
            var map = PoolMap.Parse(stored.ShouldNotBeNull());
            map.Code.ShouldBe("3+2");
            map.Disks.Where(disk => disk.State == DiskState.Drained).ShouldHaveSingleItem().Path.ShouldEndWith("d6");
        }
    }

    private static Dictionary<string, string?> GetSettings(FormatFixture fixture) =>
        fixture.AddTier(fixture.GetPoolSettings());

    private static Task<TestServer> StartStandbyAsync(FormatFixture fixture) =>
        FormatFixture.StartAsync(fixture.GetSettings("standby"), options => options.Set("server.port", StandbyPort));

    private static Task<string> RunAsync(TestServer server, params string[] arguments) =>
        FormatFixture.RunAsync(ExitCodes.Success, [], [.. arguments, "--url", server.AdminEndpoint!.ToString()]);

    private static async Task<string?> FindPropertyAsync(FormatFixture fixture, string name)
    {
        await using var metadata = fixture.OpenSqlite();
        return await metadata.FindPropertyAsync(name, Token);
    }

    // Extracting a fixture makes a copy of it. This hides that copy, so that only the state that the release stored can hold anything back.
    private static async Task MoveHomeAsync(FormatFixture fixture)
    {
        var home = StoreHome.Of(new DatabaseIdentity(Id: null, fixture.Join("metadata", "metadata.db"))).Value;
        await using var metadata = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = fixture.Join("metadata"), ReserveBytes = 0 }
        );
        var stored = (await metadata.FindPropertyAsync(CloneGuard.Property, Token)).ShouldNotBeNull();
        var previous = stored.Split(' ', 2)[1];
        await ReplaceAsync(CloneGuard.Property, stored, stored.Replace(previous, home, StringComparison.Ordinal));

        var (queue, progress) = await metadata.EnumerateProgressAsync(Token).SingleAsync(Token);
        if (progress.Home == previous)
        {
            var before = await metadata.FindPropertyAsync(queue.Progress, Token);
            await ReplaceAsync(queue.Progress, before, (progress with { Home = home }).Format());
        }

        async Task ReplaceAsync(string name, string? expected, string value)
        {
            var update = new UpdateProperty
            {
                Time = DateTimeOffset.UnixEpoch,
                Name = name,
                Expected = expected,
                Value = value,
            };
            (await metadata.ExecuteAsync(update, Token)).ShouldBeTrue();
        }
    }

    /// <summary>Verifies that the server writes to its tier and delivers its backlog, and that the store is intact afterward.</summary>
    private static async Task VerifyOwnerAsync(FormatFixture fixture, TestServer server, TestServer standby)
    {
        var blobs = CountTierBlobs();
        await WriteToTierAsync(server);
        CountTierBlobs().ShouldBeGreaterThan(blobs);

        await TestTimeout.UntilAsync(async () => await GetStatusAsync(server) is { Pending: 0, IsCounted: true });
        (await ListAsync(standby)).ShouldBe(await ListAsync(server));
        await RunAsync(server, "replication", "verify", Bucket, "--read-data");
        await RunAsync(server, "check", "--deep", "--online", "--tiers");

        int CountTierBlobs() =>
            Directory.GetDirectories(fixture.Join("tier"), "??").SelectMany(Directory.GetFiles).Count();
    }

    private static async Task WriteToTierAsync(TestServer server)
    {
        await server.RunJobAsync("tier_check");
        var request = new PutObjectRequest
        {
            BucketName = Bucket,
            Key = "written",
            InputStream = new MemoryStream(new byte[30_000]),
            StorageClass = S3StorageClass.StandardInfrequentAccess,
        };
        await server.Client.PutObjectAsync(request, Token);
    }

    private static List<string> ReadTier(FormatFixture fixture) =>
        [
            .. Directory
                .GetFiles(fixture.Join("tier"), "*", SearchOption.AllDirectories)
                .Where(path => !Path.GetFileName(path).Contains("lock", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
            File.ReadAllText(fixture.Join("tier", "owner.json")),
        ];

    private static async Task<DestinationStatus> GetStatusAsync(TestServer server)
    {
        var bucket = await server.Services.GetRequiredService<IMetadataStore>().FindBucketAsync(Bucket, Token);
        var reporter = server.Services.GetRequiredService<ReplicationReporter>();
        return (await reporter.ListAsync(bucket!, TestTimeout.Limit, Token)).ShouldHaveSingleItem();
    }

    private static async Task<List<string>> ListAsync(TestServer server) =>
        [.. (await server.Client.ListVersionsAsync(Bucket, Token)).Versions.Select(version => version.Key)];
}
