using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Provisioning.RootKeys.KeySteps;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>SSE-KMS keys follow their key service's denials and outages, and their restrictions to accounts.</summary>
public sealed class ProtectedKmsKeyTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _home = new();
    private readonly TestDeployment _store;

    public ProtectedKmsKeyTests() =>
        _store = new TestDeployment(Directory.CreateDirectory(_home.Join("data")).FullName);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client Client => _store.Server.Client;

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _home.Dispose();
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task A_key_ends_at_the_check_after_its_revocation_and_outlasts_only_a_short_outage()
    {
        await using var vault = await VaultServer.StartAsync("kept", "revoked");
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        vault.ConfigureKms(vault.Configure(_store.Settings, VaultServer.Root, "kept"), "kept", "revoked");
        (_store.Settings["encryption.kms.max_outage"], _store.Configure) = ("2m", options => options.Time = time);
        await _store.StartAsync();
        var (monitor, jobs) = (
            _store.Server.Services.GetRequiredService<KeyServiceMonitor>(),
            _store.Server.Services.GetRequiredService<JobRunner>()
        );
        await TestTimeout.UntilAsync(() => jobs.List().Any(job => job is { Name: "key_check", LastSuccess: not null }));

        // The test runs the checks from here on.
        await monitor.StopAsync(Token);
        (await TryPutAsync(Client, "s3/a", "kept/a", "revoked/a")).ShouldBe(Ok);
        await vault.AllowAsync("kept");
        time.Advance(KeyServiceMonitor.CheckInterval);
        await monitor.CheckAsync(includesAll: false, Token);

        (await TryGetAsync(Client, "revoked/a")).ShouldBe(Disabled);
        (await TryPutAsync(Client, "revoked/b")).ShouldBe(Disabled);
        (await TryGetAsync(Client, "s3/a", "kept/a")).ShouldBe(Ok);
        (await _store.GetHealthAsync()).ShouldBe("degraded");
        await vault.AllowAsync("*");
        await CheckAsync(_store.Server);
        FindProblem(_store.Server).ShouldBeNull();

        await vault.SealAsync();
        time.Advance(TimeSpan.FromSeconds(119));
        await CheckAsync(_store.Server);
        FindProblem(_store.Server).ShouldNotBeNull().ShouldContain("could not restart");
        (await TryPutAsync(Client, "kept/b")).ShouldBe(Ok);
        (await TryGetAsync(Client, "kept/b", "revoked/a")).ShouldBe(Ok);
        time.Advance(TimeSpan.FromSeconds(2));

        (await TryGetAsync(Client, "kept/a")).ShouldBe(Unavailable);
        (await TryPutAsync(Client, "kept/c")).ShouldBe(Unavailable);
        (await TryGetAsync(Client, "s3/a")).ShouldBe(Ok);
        (
            await Client.GetObjectMetadataAsync(Bucket, "kept/a", Token)
        ).ServerSideEncryptionKeyManagementServiceKeyId.ShouldBe("kept");
        await _store.DeleteAsync("kept/b");
        (await Client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token)).KeyCount.ShouldBe(3);
        using var ready = await _store.Server.CreateHttpClient().GetAsync("/readyz", Token);
        ready.StatusCode.ShouldBe(HttpStatusCode.OK);
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Background_work_treats_an_outage_as_an_outage()
    {
        await using var vault = await VaultServer.StartAsync("documents");
        vault.ConfigureKms(_store.Settings, "documents");
        await _store.StartAsync();
        await Client.PutBucketAsync("copy", Token);
        await Storage.Gateways.MinioServer.SetVersioningAsync(Client, Bucket, VersionStatus.Enabled);
        await Storage.Gateways.MinioServer.SetVersioningAsync(Client, "copy", VersionStatus.Enabled);
        (await TryPutAsync(Client, "documents/a", "documents/deleted")).ShouldBe(Ok);
        await vault.SealAsync();
        await _store.StartAsync();
        string[] rewind = ["bucket", "rewind", Bucket, "--to", $"{TimeProvider.System.GetUtcNow():O}", "--yes"];
        string[] restore = ["restore", _home.Join("backups"), "--bucket", Bucket, "--to-bucket", "restored"];
        (await TryGetAsync(Client, "documents/a")).ShouldBe(Unavailable);

        await _store.RunSuccessfullyAsync("backup", _home.Join("backups"));
        await _store.DeleteAsync("documents/deleted");
        await CheckShouldLackKeyAsync();
        foreach (var command in new[] { rewind, restore })
        {
            var (exitCode, output) = await _store.RunAsync(command);
            exitCode.ShouldBe(ExitCodes.Failure, output);
            output.ShouldContain("key service of key 'documents' is unavailable");
        }

        await ReplicateAsync();
        await TestTimeout.UntilAsync(async () =>
            (await _store.RunAsync("replication", "status", Bucket)).Output.Contains(
                "key service",
                StringComparison.Ordinal
            )
        );
        await vault.UnsealAsync();
        await TestTimeout.UntilAsync(() => FindProblem(_store.Server) is null);

        await _store.RunSuccessfullyAsync(rewind);
        await _store.RunSuccessfullyAsync(restore);
        (await TryGetFromAsync(Client, "restored", "documents/a", "documents/deleted")).ShouldBe(Ok);
        await TestTimeout.UntilAsync(async () =>
            await TryGetFromAsync(Client, "copy", "documents/a", "documents/deleted") == Ok
        );
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task A_bucket_restore_skips_an_object_if_only_the_key_of_this_store_is_denied()
    {
        await using var vault = await VaultServer.StartAsync("documents");
        vault.ConfigureKms(_store.Settings, "documents");
        await _store.StartAsync();
        (await TryPutAsync(Client, "documents/a", "s3/a")).ShouldBe(Ok);
        await _store.RunSuccessfullyAsync("backup", _home.Join("backups"), "--with-root-key");

        // The server remembers the denial, but the snapshot's key unwraps again.
        await _store.Server.Services.GetRequiredService<KeyServiceMonitor>().StopAsync(Token);
        await vault.AllowAsync("other");
        await CheckAsync(_store.Server);
        await vault.AllowAsync("*");

        var (exitCode, output) = await _store.RunAsync(
            "restore",
            _home.Join("backups"),
            "--bucket",
            Bucket,
            "--to-bucket",
            "restored"
        );

        exitCode.ShouldNotBe(ExitCodes.Success, output);
        output.ShouldContain("its encryption key is unavailable");
        (await TryGetFromAsync(Client, "restored", "s3/a")).ShouldBe(Ok);
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task A_key_service_does_not_replace_the_material_of_a_used_key()
    {
        const string setting = "encryption.kms.keys.0.material";
        await using var vault = await VaultServer.StartAsync("documents");
        var material = Convert.ToBase64String(SeededBytes.Create(32, seed: 1));
        (_store.Settings["encryption.kms.keys.0.id"], _store.Settings[setting]) = ("documents", material);
        await _store.StartAsync();
        (await TryPutAsync(Client, "documents/old")).ShouldBe(Ok);
        await _store.StopAsync();
        vault.ConfigureKms(_store.Settings, "documents");

        _store.Settings.Remove(setting);
        await CheckShouldLackKeyAsync();
        (await Should.ThrowAsync<Exception>(() => _store.StartAsync())).Message.ShouldContain("has other material");
        _store.Settings[setting] = Convert.ToBase64String(SeededBytes.Create(32, seed: 2));
        (await Should.ThrowAsync<Exception>(() => _store.StartAsync())).Message.ShouldContain("has other material");

        _store.Settings[setting] = material;
        await _store.StartAsync();
        (await TryGetAsync(Client, "documents/old")).ShouldBe(Ok);
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Material_that_was_removed_too_early_is_reported_and_can_be_added_again()
    {
        const string setting = "encryption.kms.keys.0.material";
        await using var vault = await VaultServer.StartAsync("documents");
        var material = Convert.ToBase64String(SeededBytes.Create(32, seed: 1));
        (_store.Settings["encryption.kms.keys.0.id"], _store.Settings[setting]) = ("documents", material);
        await _store.StartAsync();
        (await TryPutAsync(Client, "documents/old")).ShouldBe(Ok);
        _store.Settings.Remove(setting);
        vault.ConfigureKms(_store.Settings, "documents");

        // Release 0.9.0 recorded no fingerprint, so it started with these settings, and generated new material.
        var ledger = new KmsKeyLedger(_store.Server.Services.GetRequiredService<IMetadataStore>(), TimeProvider.System);
        var (id, fingerprint) = (await ledger.ReadAsync(Token)).ShouldHaveSingleItem();
        (await ledger.UpdateAsync(id, fingerprint, null, Token)).ShouldBeTrue();
        var withService = new Dictionary<string, string>();
        vault.ConfigureKms(withService, "documents");
        var cache = _store.Server.Services.GetRequiredService<KmsKeyCache>();
        (await cache.CheckAsync(Load(withService).Encryption.KmsKeys[0], mayCreate: true, Token)).ShouldBeNull();
        await _store.StartAsync();
        (await TryPutAsync(Client, "documents/new")).ShouldBe(Ok);
        (await _store.RunAsync("check", "--deep", "--online")).Output.ShouldContain("No material of key documents");

        var (exitCode, output) = await _store.RunAsync("key", "protect");

        exitCode.ShouldBe(ExitCodes.Failure, output);
        output.ShouldContain("does not open 1 version or upload, such as files/documents/old");
        _store.Settings[setting] = material;
        await _store.StartAsync();
        await _store.RunSuccessfullyAsync("key", "protect");
        _store.Settings.Remove(setting);
        await _store.StartAsync();
        (await TryGetAsync(Client, "documents/old", "documents/new")).ShouldBe(Ok);
    }

    [Fact]
    public async Task A_restricted_key_serves_only_its_accounts()
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .AddUser("ann", "ann-secret")
                .AddUser("bob", "bob-secret")
                .Set("encryption.kms.keys.0.id", "ann")
                .Set("encryption.kms.keys.0.accounts", "ann")
                .Set("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]))
        );
        var (ann, bob) = (server.CreateClient("ann", "ann-secret"), server.CreateClient("bob", "bob-secret"));
        await ann.PutBucketAsync(Bucket, Token);
        await ann.PutBucketPolicyAsync(
            Bucket,
            """{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::files/*"}]}""",
            Token
        );
        (await TryPutAsync(ann, "ann/a", "s3/a")).ShouldBe(Ok);

        (await TryGetAsync(ann, "ann/a")).ShouldBe(Ok);
        (await TryGetAsync(bob, "s3/a")).ShouldBe(Ok);
        (await TryGetAsync(bob, "ann/a")).ShouldBe("AccessDenied");
        (await TryPutAsync(bob, "ann/b")).ShouldBe("AccessDenied");
        (
            await Should.ThrowAsync<AmazonS3Exception>(bob.CopyObjectAsync(Bucket, "ann/a", Bucket, "copy", Token))
        ).ErrorCode.ShouldBe("AccessDenied");
        using var anonymous = await server.CreateHttpClient().GetAsync("/files/ann/a", Token);
        anonymous.StatusCode.ShouldBe(HttpStatusCode.Forbidden);

        // The bucket policy also lets bob store a replication rule.
        var (metadata, sources) = (
            server.Services.GetRequiredService<IMetadataStore>(),
            server.Services.GetRequiredService<SourceVersions>()
        );
        var bucket = (await metadata.FindBucketAsync(Bucket, Token))!;
        var version = (await metadata.FindLatestVersionAsync(bucket.BucketId, "ann/a", Token))!;
        using var allowed = await sources.OpenAsync(bucket, version, "ann", Token);
        (
            await Should.ThrowAsync<S3Exception>(() => sources.OpenAsync(bucket, version, "bob", Token))
        ).Error.Code.ShouldBe("AccessDenied");

        // The bucket's owner needs the key too, even if ann is the rule's author.
        var bucketOfBob = bucket with { OwnerId = "bob" };
        var denial = await Should.ThrowAsync<S3Exception>(() => sources.OpenAsync(bucketOfBob, version, "ann", Token));
        denial.Error.Code.ShouldBe("AccessDenied");
    }

    [Fact]
    public async Task A_key_can_be_restricted_to_the_root_account_by_its_alias()
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .AddUser("bob", "bob-secret")
                .Set("encryption.kms.keys.0.id", "own")
                .Set("encryption.kms.keys.0.accounts", "root")
                .Set("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]))
        );
        var bob = server.CreateClient("bob", "bob-secret");
        await server.Client.PutBucketAsync(Bucket, Token);
        await server.Client.PutBucketPolicyAsync(
            Bucket,
            """{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::files/*"}]}""",
            Token
        );

        (await TryPutAsync(server.Client, "own/a", "s3/a")).ShouldBe(Ok);

        (await TryGetAsync(server.Client, "own/a")).ShouldBe(Ok);
        (await TryGetAsync(bob, "s3/a")).ShouldBe(Ok);
        (await TryGetAsync(bob, "own/a")).ShouldBe("AccessDenied");
    }

    private async Task ReplicateAsync()
    {
        var rule = new ReplicationRule
        {
            Status = ReplicationRuleStatus.Enabled,
            Priority = 1,
            Filter = new ReplicationRuleFilter { Prefix = "documents/" },
            DeleteMarkerReplication = new DeleteMarkerReplication { Status = DeleteMarkerReplicationStatus.Enabled },
            SourceSelectionCriteria = new SourceSelectionCriteria
            {
                SseKmsEncryptedObjects = new() { SseKmsEncryptedObjectsStatus = SseKmsEncryptedObjectsStatus.Enabled },
            },
            Destination = new ReplicationDestination
            {
                BucketArn = "arn:aws:s3:::copy",
                EncryptionConfiguration = new() { ReplicaKmsKeyID = "documents" },
            },
        };
        var configuration = new ReplicationConfiguration
        {
            Role = "arn:aws:iam::123456789012:role/unused",
            Rules = [rule],
        };
        await Client.PutBucketReplicationAsync(
            new PutBucketReplicationRequest { BucketName = Bucket, Configuration = configuration },
            Token
        );
        await _store.RunSuccessfullyAsync("replication", "backfill", Bucket);
    }

    private async Task CheckShouldLackKeyAsync()
    {
        var (exitCode, output) = await _store.RunAsync("check", "--deep");
        exitCode.ShouldBe(ExitCodes.Failure, output);
        output.ShouldContain("an SSE-KMS key is not available");
    }
}
