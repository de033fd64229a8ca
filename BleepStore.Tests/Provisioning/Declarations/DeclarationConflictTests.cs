using BleepStore.Configuration;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Clones;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>A declaration does not override another account, or a server with another configuration.</summary>
public sealed class DeclarationConflictTests : IAsyncDisposable
{
    private const string Target =
        "replication: {targets: [{name: far, url: 'http://127.0.0.1:1', access_key: key, secret_key: secret, accounts: ['*']}]}\n";

    private readonly IMetadataStore _metadata = SharedEngines.Open(
        new FaultyRowStore(seed: 1, isBad: false).Open(),
        new() { CacheTtl = TimeSpan.Zero }
    );
    private readonly TemporaryDirectory _directory = new();
    private readonly RootKey _rootKey = RootKey.Generate();
    private readonly TimeProvider _time = TimeProvider.System;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _metadata.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_server_that_restarts_with_the_older_file_does_not_restore_a_revoked_key()
    {
        var older = $"auth: {{users: [{DeclaredSite.User("ann")}, {DeclaredSite.User("bob")}]}}";
        var newer = $"auth: {{users: [{DeclaredSite.User("ann")}]}}";
        (await SeedAsync(older, port: "9100")).ShouldBeTrue();
        (await SeedAsync(newer, port: "9200")).ShouldBeTrue();
        await AddServerAsync(ServerFeatures.Current);

        var isApplied = await SeedAsync(older, port: "9100");

        (await _metadata.FindCredentialAsync("bob", Token) is { Active: true }).ShouldBeFalse();
        isApplied.ShouldBeFalse();

        Task<bool> SeedAsync(string yaml, string port)
        {
            var options = new TestServerOptions().Set("server.port", port);
            var boot = new NodeBoot(Node: 0, Boot: 1000) { StartedAt = DateTimeOffset.UnixEpoch };
            return new StoreSeeding(ScopeOf(yaml, options), boot, options.ToEnvironment()).SeedAsync(Token);
        }
    }

    [Fact]
    public async Task A_bucket_does_not_replicate_to_itself()
    {
        await Should.ThrowAsync<ConfigurationException>(() => ApplyAsync(Replicate("one")));

        (await _metadata.FindBucketAsync("one", Token)).ShouldBeNull();
    }

    [Fact]
    public async Task A_bucket_does_not_replicate_into_the_replicas_of_another_account()
    {
        await ApplyAsync(Target);
        var account = new AccountRecord("tenant", "tenant", Email: null);
        await _metadata.ExecuteAsync(new PutAccount { Time = _time.GetUtcNow(), Account = account }, Token);
        await _metadata.ExecuteAsync(
            new UpdateProperty
            {
                Time = _time.GetUtcNow(),
                Name = RemoteBucketOwners.Root + "far/copy",
                Expected = null,
                Value = account.Id,
            },
            Token
        );

        await Should.ThrowAsync<ConfigurationException>(() => ApplyAsync(Target + Replicate("far/copy")));

        ReplicationPlan.Of(await GetBucketAsync("one")).ShouldBeNull();
    }

    [Fact]
    public async Task A_bucket_that_passes_to_another_account_after_the_plan_is_not_replicated()
    {
        await ApplyAsync(Target + "server: {buckets: [{name: one, versioning: true}]}");
        var plan = await new DeclarationApplier(ScopeOf(Target + Replicate("far/copy"), new())).PlanAsync(Token);
        var bucket = await GetBucketAsync("one");
        var change = new OwnerChange(bucket.OwnerId, "tenant");
        await _metadata.ExecuteAsync(
            new ReassignBucket("one", bucket.BucketId, change) { Time = _time.GetUtcNow() },
            Token
        );

        var isComplete = await plan.ExecuteAsync(static _ => { }, Token);

        ReplicationPlan.Of(await GetBucketAsync("one")).ShouldBeNull();
        isComplete.ShouldBeFalse();
    }

    private static string Replicate(string destination) =>
        "server: {buckets: [{name: one, versioning: true, replication: [{Status: Enabled, Filter: {}, "
        + $"DeleteMarkerReplication: {{Status: Enabled}}, Destination: {{Bucket: 'arn:aws:s3:::{destination}'}}}}]}}]}}";

    private DeclarationScope ScopeOf(string yaml, TestServerOptions options)
    {
        options.ConfigFile = _directory.Join("bleepstore.yaml");
        File.WriteAllText(options.ConfigFile, yaml);
        var clones = new CloneGuard(_metadata, new("home"), () => null, _time);
        return new DeclarationScope(
            _metadata,
            _rootKey,
            options.Load(ownedDirectory: null),
            options.AccessKey,
            clones,
            _time
        );
    }

    private Task<DeclarationReport?> ApplyAsync(string yaml) =>
        new DeclarationApplier(ScopeOf(yaml, new())).ApplyAsync(Token);

    private async Task<BucketRecord> GetBucketAsync(string name) =>
        (await _metadata.FindBucketAsync(name, Token)).ShouldNotBeNull();

    private async Task AddServerAsync(int featureLevel)
    {
        var server = new ServerRecord
        {
            Boot = 0,
            Beat = 1,
            Name = Environment.MachineName,
            ProcessId = Environment.ProcessId,
            StartedAt = DateTimeOffset.UnixEpoch,
            FeatureLevel = featureLevel,
        };
        await _metadata.ExecuteAsync(
            new StartBoot
            {
                Time = _time.GetUtcNow(),
                Node = 0,
                RootHighestBoot = 0,
                Server = server,
            },
            Token
        );
    }
}
