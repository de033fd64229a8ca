using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Tests.Admin.Disks;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Moves;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Status;

/// <summary>Each test breaks a real store, finds the breakage first in <c>bleepstore status</c>, and cures it with the finding's action.</summary>
[Part(Parts.Slow)]
public sealed class BreakageTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private TestDeployment _store;
    private TestServerOptions _onDisk = new();
    private TestServer? _provider;

    public BreakageTests() => _store = At("data");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        await (_provider?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Dispose();
    }

    [Fact]
    public async Task The_root_key_file_is_moved_away()
    {
        await _store.StartAsync();
        var key = Path.Join(_store.Home, "root.key");
        File.Move(key, _directory.Join("key"));

        await ShouldCureAsync(StatusKinds.RestartWouldFail, () => File.Move(_directory.Join("key"), key));
    }

    [Fact]
    public async Task The_configuration_gets_an_invalid_value()
    {
        await _store.StartAsync();
        _onDisk.Set("storage.min_free", "plenty");

        await ShouldCureAsync(StatusKinds.RestartWouldFail, () => _onDisk.Set("storage.min_free", "0"));
    }

    [Fact]
    public async Task A_setting_is_changed_without_a_restart()
    {
        await _store.StartAsync();
        _store.Settings["server.domains"] = "s3.example.com";
        _onDisk.Set("server.domains", "s3.example.com");

        await _store.RunSuccessfullyAsync("status");
        (await _store.RunSuccessfullyAsync("status", "--wait", "--timeout", StatusProbe.WaitLimit)).ShouldContain(
            "server.domains"
        );
        await ShouldCureAsync(StatusKinds.RestartPending, _store.StartAsync);
    }

    [Fact]
    public async Task A_pending_setting_does_not_advise_a_restart_that_would_fail()
    {
        await _store.StartAsync();
        _onDisk.Set("server.domains", "s3.example.com");
        File.Move(Path.Join(_store.Home, "root.key"), _directory.Join("key"));

        var pending = await _store.Server.WaitForFindingAsync(StatusKinds.RestartPending);

        pending.Action.Text.ShouldContain("restart only after");
        await ShouldCureAsync(StatusKinds.RestartWouldFail, () =>
            File.Move(_directory.Join("key"), Path.Join(_store.Home, "root.key"))
        );
    }

    [Fact]
    public async Task A_KMS_key_gets_other_material()
    {
        const string Setting = "encryption.kms.keys.0.material";
        _store.Settings["encryption.kms.keys.0.id"] = "documents";
        _store.Settings[Setting] = Convert.ToBase64String(new byte[32]);
        await _store.StartAsync();
        _onDisk.Set(Setting, Convert.ToBase64String([1, .. new byte[31]]));

        await ShouldCureAsync(StatusKinds.RestartUncertain, () => _onDisk.Set(Setting, _store.Settings[Setting]));
    }

    [Fact]
    public async Task The_disk_has_less_space_than_the_reserve()
    {
        _store.Settings["storage.min_free"] = "900TiB";
        await _store.StartAsync();
        _store.Settings["storage.min_free"] = "0";

        await _store.Server.WaitForFindingAsync(StatusKinds.MetadataDiskFull);
        await ShouldCureAsync(StatusKinds.StorageFull, _store.StartAsync);
    }

    [Fact]
    public async Task The_storage_is_unmounted()
    {
        await _store.StartAsync();
        (await _store.Server.ReadOverviewAsync()).Servers!.Single().Restart.ShouldBe("ok");
        TestFiles.Move(_store.Objects, _directory.Join("pulled"));

        await TestTimeout.UntilAsync(async () => (await _store.Server.ReadOverviewAsync()).Health == "unavailable");
        (await _store.Server.ReadOverviewAsync()).Servers!.Single().Restart.ShouldNotBe("ok");
        var ownership = _store.Server.Services.GetRequiredService<StorageOwnership>();
        (await ownership.VerifyAsync(Token)).ShouldBeFalse("deletions must stop");
        (await _store.Server.RunCommandAsync("status")).Output.ShouldNotMatch("ownership_mismatch|credentials");
        await ShouldCureAsync(StatusKinds.StorageUnavailable, () =>
            TestFiles.Move(_directory.Join("pulled"), _store.Objects)
        );
    }

    [Fact]
    public async Task The_database_is_replaced_by_an_older_copy()
    {
        await _store.StartAsync();
        _store.CopyDatabase(_directory.Join("old.db"));
        await _store.PutAsync("later", new byte[300_000]);
        await _store.SwapDatabaseAsync(_directory.Join("old.db"));
        await _store.StartAsync();

        await ShouldCureAsync(StatusKinds.OwnershipMismatch, () => _store.RunSuccessfullyAsync("storage", "claim"));
    }

    [Fact]
    public async Task A_blob_is_corrupted()
    {
        await _store.StartAsync();
        await _store.PutAsync("key", new byte[300_000]);
        InProcessCluster.FlipBit(InProcessCluster.BlobFiles(_store).Single(), offset: 1000);
        await Should.ThrowAsync<Exception>(() => _store.ShouldHaveAsync("key", new byte[300_000]));

        (await _store.Server.WaitForCauseAsync(StatusKinds.ObjectDataCorrupt)).Message.ShouldContain("files/key");
        (await _store.Server.CreateHttpClient().GetStringAsync("/health", Token)).ShouldNotContain("files/key");
        await ShouldCureAsync(StatusKinds.ObjectDataCorrupt, () => _store.DeleteAsync("key"));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(3)]
    public async Task A_certificate_expires(int daysLeft)
    {
        // A declared bucket would send an event, whose failure would be the first finding.
        _store.Settings.Remove("server.buckets.0");
        UseWebhook("https://127.0.0.1:1/");
        _store.Settings["queue.webhook.ca_file"] = WriteCertificate(daysLeft);
        await _store.StartAsync();

        await ShouldCureAsync(daysLeft < 0 ? StatusKinds.CertificateExpired : StatusKinds.CertificateExpiring, () =>
        {
            // The server would otherwise take a minute to read the file again.
            WriteCertificate(daysLeft: 90);
            return _store.StartAsync();
        });
    }

    [Fact]
    public async Task A_bucket_key_is_about_to_expire()
    {
        await _store.StartAsync();
        (
            await _store.Server.RunCommandAsync("bucket", "create", "shared", "--key", "read", "--expires", "2d")
        ).ExitCode.ShouldBe(0);

        await ShouldCureAsync(StatusKinds.UserAccessExpiring);
    }

    [Fact]
    public async Task A_declared_key_is_about_to_expire()
    {
        const string Setting = "auth.users.0.expires_at";
        var tomorrow = TimeProvider.System.GetUtcNow().AddDays(1).UtcDateTime;
        _store.Configure += options =>
            options.Set("auth.users.0.access_key", "app").Set("auth.users.0.secret_key", "the-secret-of-the-app");
        _store.Settings[Setting] = tomorrow.ToString("s", CultureInfo.InvariantCulture) + "Z";
        await _store.StartAsync();
        _store.Settings.Remove(Setting);

        await ShouldCureAsync(StatusKinds.DeclaredKeyExpiring, _store.StartAsync);
    }

    [Fact]
    public async Task An_earlier_release_has_stored_an_invalid_policy()
    {
        await _store.StartAsync();
        var metadata = _store.Server.Services.GetRequiredService<IMetadataStore>();
        const string Policy = """
            {"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:ListBucket","Resource":"*","Condition":{"IpAddress":{"aws:SourceIp":"10.1/16"}}}}
            """;
        var command = new SetBucketConfiguration
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = TestDeployment.Bucket,
            BucketId = (await metadata.FindBucketAsync(TestDeployment.Bucket, Token))!.BucketId,
            Name = "policy",
            Document = Policy,
        };
        await metadata.ExecuteAsync(command, Token);
        await _store.StartAsync();

        await ShouldCureAsync(StatusKinds.PolicyInvalid, () =>
            _store.Server.Client.DeleteBucketPolicyAsync(TestDeployment.Bucket, Token)
        );
    }

    [Fact]
    public async Task The_backup_target_is_not_a_directory()
    {
        var target = _directory.Join("backups");
        await File.WriteAllTextAsync(target, "", Token);
        _store.Settings["backup.target"] = target;
        _store.Settings["backup.interval"] = "1d";
        await _store.StartAsync();
        (await _store.Server.RunCommandAsync("backup")).ExitCode.ShouldNotBe(0);

        (await _store.Server.WaitForCauseAsync(StatusKinds.BackupFailed)).Message.ShouldContain(target);
        (await _store.Server.CreateHttpClient().GetStringAsync("/health", Token)).ShouldNotContain(target);
        await ShouldCureAsync(StatusKinds.BackupFailed, () => File.Delete(target));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Verification_finds_a_damaged_backup(bool isConfigured)
    {
        var target = _directory.Join("backups");
        if (isConfigured)
        {
            _store.Settings["backup.target"] = target;
        }

        await _store.StartAsync();
        await _store.Server.RunCommandAsync("backup", target);
        await _store.StopAsync();
        Directory.Delete(Path.Join(target, "metadata"), recursive: true);
        (await _store.RunAsync("backup", "verify", target)).ExitCode.ShouldBe(ExitCodes.DamageFound);
        await _store.StartAsync();

        (await _store.Server.RunCommandAsync("backup", "status")).ExitCode.ShouldBe(ExitCodes.Failure);
        TestFiles.Move(target, target + "-unplugged");
        (await _store.Server.RunCommandAsync("backup", "status")).ExitCode.ShouldBe(ExitCodes.Failure);
        TestFiles.Move(target + "-unplugged", target);
        await ShouldCureAsync(StatusKinds.BackupDamaged, () => _store.Server.RunCommandAsync("backup", target));
    }

    [Theory]
    [InlineData(HttpStatusCode.Unauthorized)]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    [InlineData(HttpStatusCode.BadRequest)]
    public async Task The_event_target_fails(HttpStatusCode response)
    {
        var kind = response == HttpStatusCode.BadRequest ? StatusKinds.EventsUndelivered : StatusKinds.EventsPaused;
        using var webhook = new HttpListener();
        webhook.Prefixes.Add($"http://127.0.0.1:{TestPorts.Allocate()}/");
        webhook.Start();
        _ = Task.Run(RespondAsync, Token);
        UseWebhook(webhook.Prefixes.Single());
        _store.Settings["queue.max_attempts"] = "1";
        await _store.StartAsync();
        await _store.PutAsync("key", [1]);

        if (response == HttpStatusCode.Unauthorized)
        {
            (await _store.Server.WaitForFindingAsync(kind)).Action.Text.ShouldContain("password");
        }

        await ShouldCureAsync(kind, () => response = HttpStatusCode.OK);

        async Task RespondAsync()
        {
            while (webhook.IsListening)
            {
                var context = await webhook.GetContextAsync();
                context.Response.StatusCode = (int)response;
                context.Response.Close();
            }
        }
    }

    [Fact]
    public async Task An_event_target_is_left_out_of_the_configuration()
    {
        await _store.StartAsync();
        const string document =
            "<NotificationConfiguration><QueueConfiguration><Queue>arn:bleepstore:sqs::hook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>";
        var skip = ("x-amz-skip-destination-validation", "true");
        await _store.Server.SendAsync("PUT", $"/{TestDeployment.Bucket}?notification", document, headers: skip);
        await _store.StartAsync();

        await ShouldCureAsync(StatusKinds.EventTargetMissing, () =>
        {
            _store.Settings["queue.targets.0.name"] = "hook";
            _store.Settings["queue.targets.0.type"] = "webhook";
            _store.Settings["queue.targets.0.url"] = $"http://127.0.0.1:{TestPorts.Allocate()}/";
            _store.Settings["queue.targets.0.allow_private"] = "true";
            return _store.StartAsync();
        });
    }

    [Fact]
    public async Task A_tier_is_unmounted()
    {
        var path = _directory.Join("tier");
        _store.Configure += options => options.AddLocalTier("cold", "STANDARD_IA", path);
        await _store.StartAsync();
        await PutInTierAsync("key");

        TestFiles.Move(path, path + "-pulled");
        var broken = await _store.Server.ReadOverviewAsync();
        TestFiles.Move(path + "-pulled", path);
        var cured = await _store.Server.ReadOverviewAsync();

        broken.Findings![0].Code.ShouldBe(StatusKinds.TierUnavailable.Code);
        broken.Restart!.Obstacles.ShouldBeEmpty("a restart would not make the outage worse");
        cured.Problems.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_working_tier_gets_a_wrong_path()
    {
        var path = _directory.Join("tier");
        _store.Configure += options => options.AddLocalTier("cold", "STANDARD_IA", path);
        await _store.StartAsync();
        await PutInTierAsync("key");
        _onDisk.Set("storage.tiers.0.local.root_dir", _directory.Join("typo"));

        (await _store.Server.WaitForFindingAsync(StatusKinds.RestartWouldFail)).BlocksRestart.ShouldBeTrue();
        await ShouldCureAsync(StatusKinds.RestartWouldFail, () => _onDisk.Set("storage.tiers.0.local.root_dir", path));
    }

    [Fact]
    public async Task A_drive_of_a_pool_is_lost()
    {
        await using var pool = new PoolDeployment(disks: 3, "2+1");
        await pool.StartAsync();
        await pool.PutAsync("key", 300_000);
        pool.Unmount(pool.Disks[1]);

        await pool.Server.WaitForFindingAsync(StatusKinds.DiskOffline);
        var (exitCode, output) = await pool.Server.RunCommandAsync("check", "--deep");
        exitCode.ShouldBe(ExitCodes.Failure, output);
        output.Split(pool.Disks[1]).Length.ShouldBe(2, $"the check must name the disk once: {output}");
        (await pool.Server.RunCommandAsync("status", "--wait", "--timeout", "1s")).ExitCode.ShouldBe(1);
        await StatusProbe.ShouldCureAsync(() => pool.Server, StatusKinds.DiskOffline);
        await pool.RunAsync(0, "status", "--wait", "--timeout", StatusProbe.WaitLimit);
    }

    [Fact]
    public async Task Replication_is_left_paused()
    {
        await StartWithProviderAsync();
        await _store.RunSuccessfullyAsync("replication", "pause");

        await ShouldCureAsync(StatusKinds.ReplicationPaused);
    }

    [Fact]
    public async Task The_replica_bucket_is_deleted()
    {
        var provider = await StartWithProviderAsync();
        await provider.DeleteBucketAsync(MovingStore.ReplicaBucket, Token);
        await _store.PutAsync("key", [1]);

        await ShouldCureAsync(StatusKinds.ReplicationFailing, () =>
            provider.PutBucketAsync(
                new PutBucketRequest { BucketName = MovingStore.ReplicaBucket, ObjectLockEnabledForBucket = true },
                Token
            )
        );
    }

    [Fact]
    public async Task The_store_is_moved()
    {
        await StartWithProviderAsync();
        await PutInTierAsync("key");
        await _store.WaitForReplicationAsync();
        await _store.StopAsync();
        await StartCopyAsync(Copy());

        await ShouldCureAsync(StatusKinds.StoreHeldBack);
        await ShouldCureAsync(StatusKinds.TierUnchecked);
    }

    [Fact]
    public async Task An_outdated_copy_is_claimed_after_the_original_has_deleted_tiered_data()
    {
        await StartWithProviderAsync();
        await _store.RunSuccessfullyAsync("replication", "pause");
        var version = await PutInTierAsync("deleted");
        await PutInTierAsync("kept");
        await _store.StopAsync();
        var copy = Copy();
        await _store.StartWithoutWatchAsync();
        await DeleteAsync();
        await _store.RunMaintenanceAsync();
        await _store.StopAsync();
        await StartCopyAsync(copy);
        await _store.RunSuccessfullyAsync("storage", "claim", "--all");
        await _store.StartWithoutWatchAsync();

        var finding = await _store.Server.WaitForCauseAsync(StatusKinds.TierUnchecked);
        var (exitCode, output) = await _store.Server.RunCommandAsync(finding.Action.Command!);

        exitCode.ShouldNotBe(0, output);
        output.ShouldContain("deleted");
        await _store.Server.WaitForCauseAsync(StatusKinds.ObjectDataCorrupt);
        await _store.Server.WaitForFindingAsync(StatusKinds.TierUnchecked);
        await ShouldCureAsync(StatusKinds.ObjectDataCorrupt, DeleteAsync);
        await _store.Server.RunCommandAsync(finding.Action.Command!);
        var left = (await _store.Server.ReadOverviewAsync()).Findings!;
        left.ShouldNotContain(each => each.Code == finding.Code);

        Task DeleteAsync() => _store.Server.Client.DeleteObjectAsync(TestDeployment.Bucket, "deleted", version, Token);
    }

    private TestDeployment At(string name) =>
        new(Directory.CreateDirectory(_directory.Join(name)).FullName)
        {
            Configure = options =>
            {
                options.HasRestartCheck = true;
                _onDisk = options;
            },
        };

    private TestDeployment Copy()
    {
        var copy = _store.At(_directory.Join("copy"));
        TestDeployment.CopyDirectory(_store.Home, copy.Home);
        return copy;
    }

    private Task StartCopyAsync(TestDeployment copy)
    {
        _store = copy;
        return copy.StartWithoutWatchAsync();
    }

    private Task ShouldCureAsync(StatusKind kind, Func<Task>? manualStep = null) =>
        StatusProbe.ShouldCureAsync(() => _store.Server, kind, manualStep);

    private Task ShouldCureAsync(StatusKind kind, Action manualStep) =>
        ShouldCureAsync(kind, () => Task.Run(manualStep, Token));

    private async Task<IAmazonS3> StartWithProviderAsync()
    {
        _provider = await TestServer.StartAsync(options =>
            options
                .Set("server.buckets.0.name", MovingStore.TierBucket)
                .Set("server.buckets.1.name", MovingStore.ReplicaBucket)
                .Set("server.buckets.1.versioning", "true")
        );
        _store.UseTierAndTarget(_provider.Endpoint, _provider.AccessKey, _provider.SecretKey);
        await _store.StartWithoutWatchAsync();
        await _store.PutRuleAsync();
        await _store.WaitForReplicationAsync();
        return _provider.Client;
    }

    private async Task<string> PutInTierAsync(string key)
    {
        var response = await _store.Server.Client.PutObjectAsync(
            new()
            {
                BucketName = TestDeployment.Bucket,
                Key = key,
                ContentBody = new string('x', 300_000),
                StorageClass = S3StorageClass.StandardInfrequentAccess,
            },
            Token
        );
        return response.VersionId;
    }

    private void UseWebhook(string url)
    {
        _store.Settings["queue.enabled"] = "true";
        _store.Settings["queue.backend"] = "webhook";
        _store.Settings["queue.webhook.url"] = url;
        _store.Settings["queue.webhook.allow_private"] = "true";
    }

    private string WriteCertificate(int daysLeft)
    {
        var now = TimeProvider.System.GetUtcNow();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=authority", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(now.AddDays(-30), now.AddDays(daysLeft));
        File.WriteAllText(_directory.Join("ca.pem"), certificate.ExportCertificatePem());
        return _directory.Join("ca.pem");
    }
}
