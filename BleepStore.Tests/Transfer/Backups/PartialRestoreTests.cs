using System.Net;
using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>The stores that <c>restore --partial</c> and <c>restore --without-root-key</c> produce (ADR 18).</summary>
[Part(Parts.Slow)]
public sealed class PartialRestoreTests : IAsyncDisposable
{
    private const string Bucket = TestDeployment.Bucket;
    private const string Secret = "the-secret-of-a-user";
    private const string AllowAll =
        """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]}""";

    private static readonly byte[] Body = Encoding.ASCII.GetBytes(new string('x', 5000));

    private readonly TieredSite _original = new(hasTier: false);
    private readonly TieredSite _restored = new(hasTier: false);

    public PartialRestoreTests()
    {
        foreach (var (index, name) in new[] { "ann", "bob" }.Index())
        {
            Configure(
                new()
                {
                    [$"auth.users.{index}.id"] = name,
                    [$"auth.users.{index}.account"] = "root",
                    [$"auth.users.{index}.access_key"] = name,
                    [$"auth.users.{index}.secret_key"] = Secret,
                    [$"auth.users.{index}.policies.0"] = AllowAll,
                }
            );
        }
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestDeployment Old => _original.Store;

    private TestDeployment New => _restored.Store;

    private string Target => _original.Backups;

    public async ValueTask DisposeAsync()
    {
        await _restored.DisposeAsync();
        await _original.DisposeAsync();
    }

    [Theory]
    [InlineData(false, "recovered-1")]
    [InlineData(true, Bucket)]
    public async Task A_bucket_without_its_record_admits_only_the_root_user(bool hasEarlierSnapshot, string name)
    {
        await Old.StartAsync();
        if (hasEarlierSnapshot)
        {
            await Old.RunSuccessfullyAsync("backup", Target);
        }

        await PutAsync("a", put => put.CannedACL = S3CannedACL.PublicRead);
        await BackUpAndLoseAsync(row => row.Record is BucketRecord);
        var (exitCode, output) = await New.RunAsync("restore", Target);
        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("--partial");
        Directory.GetFileSystemEntries(New.Home).ShouldBeEmpty();

        (await RestoreAsync("--partial")).ShouldContain($"{name}: the bucket's owner and settings are lost");

        (await New.Server.Client.GetObjectMetadataAsync(name, "a", Token)).ContentLength.ShouldBe(Body.Length);
        (await ReadAsAsync("ann", "a", name)).ShouldBe(HttpStatusCode.Forbidden);
        await New.Server.Client.DeleteBucketPolicyAsync(name, Token);
        (await ReadAsAsync("ann", "a", name)).ShouldBe(HttpStatusCode.OK);
        var acl = await New.Server.Client.GetObjectAclAsync(new() { BucketName = name, Key = "a" }, Token);
        acl.Grants.ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("group")]
    [InlineData("user")]
    [InlineData("key")]
    public async Task A_user_stays_closed_if_a_record_that_may_restrict_it_is_lost(string lost)
    {
        await Old.StartAsync();
        await PutAsync("a");
        await Old.RunSuccessfullyAsync("group", "create", "limited");
        await Old.RunSuccessfullyAsync("user", "group", "join", "bob", "limited");
        await BackUpAndLoseAsync(row =>
            (lost, row.Record)
                is
                    ("group", IdentityRecord { Name: "limited" })
                    or
                    ("user", IdentityRecord { Name: "bob" })
                    or
                    ("key", CredentialRecord { AccessKey: "bob" })
        );

        (await RestoreAsync("--partial")).ShouldContain("bob");

        (await ReadAsAsync("ann", "a")).ShouldBe(HttpStatusCode.OK);
        (await ReadAsAsync("bob", "a")).ShouldBe(HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task Unencrypted_objects_survive_the_loss_of_all_keys_and_identities_and_the_last_row()
    {
        await Old.StartAsync();
        await PutAsync("plain");
        await PutAsync("secret", Encrypt);
        await BackUpAndLoseAsync(row => row.Record is not (BucketRecord or ObjectRecord));

        (await RestoreAsync("--partial")).ShouldContain("files/secret: not restored");

        await New.ShouldHaveAsync("plain", Body);
        (await ReadAsAsync("ann", "plain")).ShouldBe(HttpStatusCode.Forbidden);
        await New.RunSuccessfullyAsync("user", "key", "enable", "ann");
        (await ReadAsAsync("ann", "plain")).ShouldBe(HttpStatusCode.OK);
        await New.Server.Client.PutBucketAsync("second", Token);
        (await New.Server.Client.ListObjectsV2Async(new() { BucketName = "second" }, Token)).KeyCount.ShouldBe(0);
    }

    [Fact]
    public async Task The_only_snapshot_is_restored_without_its_manifests()
    {
        await Old.StartAsync();
        await PutAsync("a", Encrypt);
        await RestoreScenario.BackUpWithoutKeyAsync(Old, Target);
        File.Copy(Path.Join(Old.Home, "root.key"), Path.Join(New.Home, "root.key"));
        Directory.Delete(Path.Join(Target, "snapshots"), recursive: true);
        Directory.Delete(Path.Join(Target, "copies", "snapshots"), recursive: true);

        (await _restored.FailAsync("restore", Target)).ShouldContain("--partial");
        await RestoreAsync("--partial");

        await New.ShouldHaveAsync("a", Body);
    }

    [Fact]
    public async Task A_restore_names_a_later_backup_that_has_no_manifest()
    {
        await Old.StartAsync();
        await Old.RunSuccessfullyAsync("backup", Target, "--with-root-key");
        await PutAsync("a");
        await Old.RunSuccessfullyAsync("backup", Target);
        var latest = Directory.GetFiles(Path.Join(Target, "snapshots")).Order(StringComparer.Ordinal).Last();
        File.Delete(latest);
        File.Delete(Path.Join(Target, "copies", "snapshots", Path.GetFileName(latest)));

        var output = await New.RunSuccessfullyAsync("restore", Target);

        output.ShouldContain($"--partial --snapshot {Path.GetFileNameWithoutExtension(latest)}");
    }

    [Fact]
    public async Task Lost_identities_are_replaced_neither_by_defaults_nor_by_external_users()
    {
        _original.Use(new() { ["auth.access_key"] = "admin", ["auth.secret_key"] = Secret });
        await Old.StartAsync();
        await Old.StopAsync();
        await BackUpAndLoseAsync(row => row.Record is CredentialRecord);
        (await _restored.FailAsync("restore", Target, "--partial")).ShouldContain("Set the store's auth.access_key");

        New.Settings["auth.oidc.providers.0.url"] = "https://127.0.0.1:9";
        New.Settings["auth.oidc.providers.0.client_ids.0"] = "app";
        (await _restored.FailAsync("restore", Target, "--partial")).ShouldContain("Remove auth.ldap");

        Directory.GetFileSystemEntries(New.Home).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_declared_role_does_not_replace_one_that_may_be_lost()
    {
        await Old.StartAsync();
        await BackUpAndLoseAsync(row => row.Record is IdentityRecord);
        New.Settings["auth.roles.0.name"] = "reader";
        New.Settings["auth.roles.0.trust_policy"] = """
            {"Version":"2012-10-17","Statement":[
              {"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"AWS":"arn:aws:iam::${root_account}:user/ann"}}]}
            """;

        (await _restored.FailAsync("restore", Target, "--partial")).ShouldContain("auth.roles, and restore again");

        Directory.GetFileSystemEntries(New.Home).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_declared_policy_does_not_reopen_a_bucket_whose_settings_are_lost()
    {
        await Old.StartAsync();
        await Old.RunSuccessfullyAsync("backup", Target);
        await PutAsync("a");
        await BackUpAndLoseAsync(row => row.Record is BucketRecord);
        New.Settings.Remove("server.buckets.0");
        New.Settings["server.buckets.0.name"] = Bucket;
        New.Settings["server.buckets.0.public_read"] = "true";

        (await _restored.FailAsync("restore", Target, "--partial")).ShouldContain($"nothing was restored: {Bucket}.");

        Directory.GetFileSystemEntries(New.Home).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_bucket_restore_needs_consent_only_if_the_damage_touches_its_prefix()
    {
        await Old.StartAsync();
        foreach (var key in new[] { "a", "b", "c" })
        {
            await PutAsync(key);
        }

        await BackUpAndLoseAsync(row => row.Record is ObjectRecord { Key: "a" });
        await New.StartAsync();

        await New.RunSuccessfullyAsync("restore", Target, "--bucket", Bucket, "--prefix", "c");
        (await _restored.FailAsync("restore", Target, "--bucket", Bucket)).ShouldContain("--partial");
        var (exitCode, output) = await New.RunAsync("restore", Target, "--bucket", Bucket, "--partial");

        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("everything between the start of bucket files and files/b");
        await New.ShouldHaveAsync("b", Body);
    }

    [Fact]
    public async Task A_keyless_restore_returns_what_the_key_did_not_encrypt_and_revives_nothing()
    {
        Configure(
            new()
            {
                ["encryption.kms.keys.0.id"] = "named",
                ["encryption.kms.keys.0.material"] = Convert.ToBase64String(Body, 0, 32),
            }
        );
        await Old.StartAsync();
        await Old.Server.Client.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await PutAsync("plain");
        await PutAsync("kms", put => put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS);
        var older = await PutAsync("replaced");
        var newer = await PutAsync("replaced", Encrypt);
        await Old.RunSuccessfullyAsync("user", "key", "disable", "bob");
        await RestoreScenario.BackUpWithoutKeyAsync(Old, Target);
        (await _restored.FailAsync("restore", Target, "--partial")).ShouldContain("--without-root-key");

        (await RestoreAsync("--without-root-key")).ShouldContain($"files/replaced version {newer}: not restored");

        await New.ShouldHaveAsync("plain", Body);
        await New.ShouldHaveAsync("kms", Body);
        (await ReadAsAsync("ann", "replaced")).ShouldBe(HttpStatusCode.NotFound);
        (await New.Server.Client.GetObjectMetadataAsync(Bucket, "replaced", older, Token)).ContentLength.ShouldBe(
            Body.Length
        );
        (await ReadAsAsync("bob", "plain")).ShouldBe(HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task The_options_give_up_nothing_that_is_available()
    {
        await Old.StartAsync();
        await PutAsync("a", Encrypt);
        await Old.RunSuccessfullyAsync("backup", Target, "--with-root-key");

        await New.RunSuccessfullyAsync("restore", Target, "--partial", "--without-root-key");

        await New.StartAsync();
        await New.ShouldHaveAsync("a", Body);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_claim_leaves_the_snapshots_and_the_tier_to_the_original(bool isKeyless)
    {
        Configure(TieredBucket.TierSettings("local", ("root_dir", _original.TierDirectory)));
        await Old.StartAsync();
        await _original.Bucket.PutSamplesAsync("", TieredBucket.Infrequent);
        await RestoreScenario.BackUpWithoutKeyAsync(Old, Target);
        await Old.StopAsync();
        var snapshot = Directory.GetFiles(Path.Join(Target, "snapshots")).Single();
        var ownerFile = Path.Join(_original.TierDirectory, "owner.json");
        var owner = await File.ReadAllTextAsync(ownerFile, Token);
        var blobs = _original.TierFiles;
        if (!isKeyless)
        {
            File.Copy(Path.Join(Old.Home, "root.key"), Path.Join(New.Home, "root.key"));
            Directory.Delete(Path.Join(Target, "packs"), recursive: true);
        }

        (await _restored.FailAsync("restore", Target, "--without-root-key")).ShouldContain("This restore is partial");
        await New.StartAsync();
        (await New.RunSuccessfullyAsync("storage", "claim", "--all")).ShouldContain("The original keeps its tiers");
        (await _restored.FailAsync("storage", "claim", "--tier", "cold")).ShouldContain("only partly restored");
        await _restored.FailAsync("orphans", "purge", "--tier", "cold", "--include-foreign");
        await New.RunAsync("backup", Target, "--keep", "1");

        Directory.GetFiles(Path.Join(Target, "snapshots"), "*.json").Length.ShouldBe(2);
        File.Exists(snapshot).ShouldBeTrue();
        _original.TierFiles.ShouldBe(blobs);
        (await File.ReadAllTextAsync(ownerFile, Token)).ShouldBe(owner);
        (await New.RunSuccessfullyAsync("storage", "claim", "--all", "--adopt-backups")).ShouldContain(
            "The original keeps its tiers"
        );
        (await File.ReadAllTextAsync(ownerFile, Token)).ShouldBe(owner);
        await New.RunSuccessfullyAsync("storage", "claim", "--tier", "cold", "--force");
        _restored.Tier.IsOwned.ShouldBeTrue();
    }

    private static void Encrypt(PutObjectRequest put) =>
        put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256;

    private void Configure(Dictionary<string, string> settings)
    {
        _original.Use(settings);
        _restored.Use(settings);
    }

    private async Task<string> PutAsync(string key, Action<PutObjectRequest>? configure = null)
    {
        var request = new PutObjectRequest
        {
            BucketName = Bucket,
            Key = key,
            InputStream = new MemoryStream(Body),
        };
        configure?.Invoke(request);
        return (await Old.Server.Client.PutObjectAsync(request, Token)).VersionId;
    }

    private async Task BackUpAndLoseAsync(Func<SnapshotRow, bool> isLost)
    {
        await Old.RunSuccessfullyAsync("backup", Target, "--with-root-key");
        await using var target = BackupTargets.Open(Target, () =>
            throw new InvalidOperationException("It is a folder.")
        );
        await SnapshotSurgery.LoseAsync(new BackupRepository(target), isLost);
    }

    private async Task<string> RestoreAsync(string option)
    {
        var (exitCode, output) = await New.RunAsync("restore", Target, option);
        exitCode.ShouldBe(ExitCodes.DamageFound, output);
        await New.RunSuccessfullyAsync("check", "--deep");
        await New.StartAsync();
        return output;
    }

    private async Task<HttpStatusCode> ReadAsAsync(string user, string key, string bucket = Bucket)
    {
        using var client = New.Server.CreateClient(user, Secret);
        try
        {
            return (await client.GetObjectMetadataAsync(bucket, key, Token)).HttpStatusCode;
        }
        catch (AmazonS3Exception e)
        {
            return e.StatusCode;
        }
    }
}
