using System.Text.RegularExpressions;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Rules.Clones;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>Lists everything that a store can change outside itself, and shows that a copy leaves the original's data alone (ADR 24).</summary>
public sealed partial class OutsideEffectTests : IAsyncDisposable
{
    private const string Files = TestDeployment.Bucket;

    /// <summary>Each effect has the code that connects, and either the test of its guard or the reason why it needs none.</summary>
    private static readonly Effect[] Effects =
    [
        new("Replication", ["Transfer/Replication/"], nameof(A_destination_that_a_copy_gets_later_starts_paused)),
        new(
            "Tiers in use",
            ["Provisioning/Store/Tiers/TierLocation.cs"],
            nameof(A_copy_that_cannot_see_the_original_only_reads_its_tier)
        ),
        new(
            "Tiers that are added later",
            ["Provisioning/Store/Tiers/TierLocation.cs"],
            nameof(A_copy_leaves_a_new_tier_to_the_original)
        ),
        new(
            "Backups and their pruning",
            ["Transfer/Backups/"],
            nameof(A_copy_at_the_same_path_prunes_only_its_own_snapshots)
        ),
        new(
            "Gateway storage",
            ["Storage/Aws/", "Storage/Azure/", "Storage/Gcp/", "Provisioning/Store/Factories/StorageFactory.cs"],
            nameof(HeldCopyTests.A_copy_leaves_gateway_storage_to_an_original_that_it_cannot_see)
        ),
        new(
            "Event sinks",
            ["Events/"],
            nameof(HeldCopyTests.A_copy_holds_its_events_until_the_claim_and_then_delivers_them_in_order)
        ),
        new(
            "Key services",
            ["S3/KeyServices/"],
            Reason: "The store only wraps and unwraps keys. It never creates, rotates or deletes one there."
        ),
        new(
            "Identity providers",
            ["S3/Authentication/", "Storage/CloudCredentials/"],
            Reason: "They are only queried."
        ),
        new(
            "Metadata databases and cluster peers",
            ["Metadata/", "Cluster/"],
            Reason: "They are the store. A server that uses the same ones is not a copy."
        ),
        new(
            "Commands",
            ["Cli/", "Transfer/Import/"],
            Reason: "An operator names the server for each run, and an import only reads its source."
        ),
        new(
            "Connection pools",
            ["Common/Transfers/TransferHandler.cs", "Common/Transfers/BufferingHandler.cs"],
            Reason: "They carry the requests of the other effects."
        ),
        new("Local sockets", ["Configuration/"], Reason: "They send nothing."),
    ];

    private readonly TieredSite _original = new();
    private readonly TemporaryDirectory _directory = new();
    private TestDeployment? _copy;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await (_copy?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _original.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public void Every_outgoing_connection_belongs_to_a_listed_effect()
    {
        string[] others =
        [
            "BleepStore.Tests/",
            "BleepStore.AppHost/",
            "integrations/BleepStore.TestServer/",
            "integrations/BleepStore.Aspire.",
            "tools/",
            "examples/",
        ];
        var sources = RepositoryFiles
            .Find(".cs")
            .Select(RepositoryFiles.Relative)
            .Where(path => !others.Any(other => path.StartsWith(other, StringComparison.Ordinal)))
            .ToList();
        var connecting = sources
            .Where(path => Connects().IsMatch(File.ReadAllText(RepositoryFiles.Absolute(path))))
            .ToList();

        connecting.Count.ShouldBeGreaterThan(15);
        connecting
            .Where(path => !Effects.Any(effect => IsBelow(path, effect.Code)))
            .ShouldBeEmpty("ask CloneGuard, or list the effect with its reason");
        Effects
            .SelectMany(effect => effect.Code)
            .Where(code => !sources.Exists(path => IsBelow(path, code)))
            .ShouldBeEmpty();
        Effects.ShouldAllBe(effect => (effect.Test == null) != (effect.Reason == null));

        static bool IsBelow(string path, params string[] places) =>
            places.Any(place => path.StartsWith("BleepStore." + place, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_destination_that_a_copy_gets_later_starts_paused(bool isDeclared)
    {
        await using var standby = await TestServer.StartAsync(options =>
            options.Set("server.buckets.0.name", Files).Set("server.buckets.0.versioning", "true")
        );
        _original.Store.Settings.Remove("server.buckets.0");
        _original.Use(new() { ["server.buckets.0.name"] = Files, ["server.buckets.0.versioning"] = "true" });
        await _original.Store.StartAsync();
        var copy = await CopyAsync(_directory.Join("staging"));
        await copy.StartAsync();
        copy.Settings["replication.targets.0.name"] = "standby";
        copy.Settings["replication.targets.0.url"] = standby.Endpoint.ToString();
        copy.Settings["replication.targets.0.access_key"] = standby.AccessKey;
        copy.Settings["replication.targets.0.secret_key"] = standby.SecretKey;
        if (isDeclared)
        {
            var file = _directory.Join("bleepstore.yaml");
            await File.WriteAllTextAsync(
                file,
                $"server: {{buckets: [{{name: {Files}, replication: [{{Status: Enabled, Priority: 1, Filter: {{}}, "
                    + $"DeleteMarkerReplication: {{Status: Enabled}}, Destination: {{Bucket: 'arn:aws:s3:::standby/{Files}'}}}}]}}]}}",
                Token
            );
            copy.Configure = options => options.ConfigFile = file;
        }

        await copy.StartAsync();
        if (!isDeclared)
        {
            var client = new QueryClient(copy.Server);
            (
                await client.S3Async(
                    "PUT",
                    $"/{Files}?replication",
                    ReplicationSource.Document(ReplicationSource.Rule("standby/" + Files))
                )
            ).ShouldBe((200, null));
        }

        await copy.PutAsync("key", [1]);
        (await copy.RunAsync("replication", "status", Files)).Output.ShouldContain("restored, copied or moved");
        (await ListAsync()).ShouldBeEmpty();

        await copy.RunSuccessfullyAsync("replication", "resume", Files);
        await TestTimeout.UntilAsync(async () => (await ListAsync()).Count == 1, "the confirmed store to replicate");

        async Task<List<S3Object>> ListAsync() => (await standby.Client.ListObjectsAsync(Files, Token)).S3Objects ?? [];
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_copy_that_cannot_see_the_original_only_reads_its_tier(bool hasRecordedHome)
    {
        await _original.Store.StartAsync();
        await _original.Bucket.PutAsync("key", TieredBucket.Infrequent);
        if (!hasRecordedHome)
        {
            // Release 0.3.0 recorded none.
            var metadata = _original.Store.Server.Services.GetRequiredService<IMetadataStore>();
            var home = await metadata.FindPropertyAsync(CloneGuard.Property, Token);
            var removal = new UpdateProperty
            {
                Time = DateTimeOffset.UnixEpoch,
                Name = CloneGuard.Property,
                Expected = home,
                Value = null,
            };
            (await metadata.ExecuteAsync(removal, Token)).ShouldBeTrue();
        }

        var copy = await CopyAsync(_directory.Join("staging"));
        TestFiles.Move(_original.Store.Home, _original.Join("other-host"));

        await copy.StartAsync();
        await copy.ShouldHaveAsync("key", _original.Bucket.Objects["key"]);
        await copy.DeleteAsync("key");
        await copy.RunMaintenanceAsync();
        await copy.StopAsync();

        TestFiles.Move(_original.Join("other-host"), _original.Store.Home);
        await _original.Store.StartAsync();
        await _original.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
        await _original.Store.RunSuccessfullyAsync("storage", "status");
    }

    [Fact]
    public async Task A_copy_leaves_a_new_tier_to_the_original()
    {
        await _original.Store.StartAsync();
        var copy = await CopyAsync(_directory.Join("staging"));
        _original.Store.Settings["storage.tiers.0.local.root_dir"] = copy.Settings["storage.tiers.0.local.root_dir"] =
            _directory.Join("new");

        await copy.StartAsync();
        (await copy.RunAsync("storage", "status")).Output.ShouldContain("does not take the empty location");
        await copy.StopAsync();
        await _original.Store.StartAsync();
        await _original.Store.RunSuccessfullyAsync("storage", "status");

        copy.Settings["storage.tiers.0.local.root_dir"] = _directory.Join("own");
        await copy.StartAsync();
        await copy.RunSuccessfullyAsync("storage", "claim", "--tier", "cold");
        await copy.RunSuccessfullyAsync("storage", "status");
    }

    [Fact]
    public async Task A_moved_store_without_destinations_can_be_confirmed()
    {
        await _original.Store.StartAsync();
        var moved = await CopyAsync(_directory.Join("moved"));
        moved.Settings["storage.tiers.0.local.root_dir"] = _directory.Join("new");
        await moved.StartAsync();

        await moved.RunSuccessfullyAsync("replication", "resume");

        await moved.RunSuccessfullyAsync("storage", "status");
    }

    [Fact]
    public async Task A_copy_at_the_same_path_prunes_only_its_own_snapshots()
    {
        Assert.SkipUnless(
            BleepStore.Provisioning.Store.StoreHome.Of(new(Id: null, _original.Store.Database)).Value[^1] != ' ',
            "The file system has no stable inodes."
        );
        await _original.Store.StartAsync();
        await _original.Store.RunSuccessfullyAsync("backup", _original.Backups);
        await _original.Store.StopAsync();
        TestFiles.Move(_original.Store.Home, _original.Join("other-host"));
        TestDeployment.CopyDirectory(_original.Join("other-host"), _original.Store.Home);
        var snapshot = ListSnapshots().ShouldHaveSingleItem();

        await _original.Store.RunSuccessfullyAsync("backup", _original.Backups, "--keep", "1");
        await _original.Store.StartAsync();
        await _original.Store.RunSuccessfullyAsync("backup", _original.Backups, "--keep", "1");

        ListSnapshots().Length.ShouldBe(2);
        ListSnapshots().ShouldContain(snapshot);

        string[] ListSnapshots() => Directory.GetFiles(Path.Join(_original.Backups, "snapshots"), "*.json");
    }

    [GeneratedRegex(
        @"new (HttpClient|TransferHandler|TcpClient|Socket|Amazon\w+Client|BlobContainerClient|ProducerBuilder|ConnectionFactory|NatsConnection)\b"
            + @"|ConnectionMultiplexer\.Connect|GrpcChannel\.For|NpgsqlDataSourceBuilder",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Connects();

    private async Task<TestDeployment> CopyAsync(string home)
    {
        await _original.Store.StopAsync();
        TestDeployment.CopyDirectory(_original.Store.Home, home);
        return _copy = _original.Store.At(home);
    }

    private sealed record Effect(string Name, string[] Code, string? Test = null, string? Reason = null);
}
