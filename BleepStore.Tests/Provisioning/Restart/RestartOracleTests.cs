using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Amazon.S3;
using BleepStore.Provisioning.Restart;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Provisioning.RootKeys;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Provisioning.Restart;

/// <summary>Changes something under a running server, and compares the restart check's prediction with what a restart then does.</summary>
public sealed class RestartOracleTests : IAsyncDisposable
{
    private static readonly Dictionary<string, (string? Step, Action<RestartBed> Apply)> Changes = new()
    {
        ["a syntax error"] = ("configuration", bed => File.AppendAllText(bed.ConfigFile, "\n]: [")),
        ["a misspelled key"] = ("configuration", bed => bed.Edit("server.regoin", "eu-west-1")),
        ["a deleted configuration file"] = ("configuration", bed => File.Delete(bed.ConfigFile)),
        ["a deleted secret file"] = ("configuration", bed => File.Delete(bed.PathOf("secret"))),
        ["a TLS key of another certificate"] = ("listeners", UseMismatchedTls),
        ["a deleted policy file"] = ("configuration", bed => DeclarePolicy(bed, bed.PathOf("none.json"))),
        ["an invalid policy file"] = ("configuration", bed => DeclarePolicy(bed, bed.Write("policy.json", "{}"))),
        ["a CA file without certificates"] = ("configuration", UseEmptyCaFile),
        ["a misspelled key beside a new variable"] = ("configuration", bed =>
        {
            bed.Edit("server.admin_token", "${NEW_TOKEN}");
            bed.Edit("server.regoin", "eu-west-1");
        }),
        ["an unusable metadata lock"] = ("files", bed => ReplaceWithDirectory(bed.PathOf("data", "lock"))),
        ["an unusable storage lock"] = ("files", bed =>
            ReplaceWithDirectory(bed.PathOf("data", "objects", "store.lock"))
        ),
        ["an unusable store.json.next"] = ("files", bed =>
            ReplaceWithDirectory(bed.PathOf("data", "objects", "store.json.next"))
        ),
        ["a file in place of the temporary directory"] = ("files", bed =>
        {
            TestFiles.Move(bed.PathOf("data", "objects", ".tmp"), bed.PathOf("moved"));
            bed.Write("data/objects/.tmp", "");
        }),
        ["a file in place of a new disk"] = ("files", bed =>
            bed.Edit("storage.disks", $"{bed.PathOf("data", "objects")},{bed.PathOf("secret")}")
        ),
        ["a deleted database"] = ("metadata", bed =>
            TestFiles.Move(bed.PathOf("data", "metadata.db"), bed.PathOf("moved.db"))
        ),
        ["an unmounted data directory"] = ("metadata", bed => bed.Unmount("data")),
        ["an unmounted object directory"] = ("storage", bed => bed.Unmount("data", "objects")),
        ["a corrupt store.json"] = ("storage", bed => bed.Write("data/objects/store.json", "{")),
        ["another storage backend"] = ("storage", bed => bed.Edit("storage.backend", "sqlite")),
        ["a code without disks"] = ("storage", bed => bed.Edit("storage.code", "2+1")),
        ["disks that lack the objects"] = ("storage", UseDisks),
        ["a deleted root key"] = ("root_key", bed => File.Delete(bed.PathOf("data", "root.key"))),
        ["another root key"] = ("root_key", bed => bed.Write("data/root.key", new string('a', 64))),
        ["a mistyped root key file"] = ("root_key", bed =>
            bed.Edit("encryption.root_key_file", bed.PathOf("none.key"))
        ),
        ["a new user without a secret"] = ("configuration", bed => bed.Edit("auth.users.0.access_key", "app")),
        ["a removed secret beside a misspelled key"] = ("configuration", bed =>
        {
            bed.Edit("auth.secret_key", value: null);
            bed.Edit("server.regoin", "eu-west-1");
        }),
        ["a group in an unknown account"] = ("declarations", DeclareGroupInUnknownAccount),
        ["a comment"] = (null, bed => File.AppendAllText(bed.ConfigFile, "\n# Reviewed.\n")),
        ["another bucket"] = (null, bed => bed.Edit("server.buckets", "files,more")),
        ["a new root secret"] = (null, bed => bed.Write("secret", "another-secret-of-the-root-user")),
        ["a new TLS certificate"] = (null, UseTls),
        ["a copy of the root key"] = (null, bed =>
            bed.Edit(
                "encryption.root_key_file",
                bed.Write("copy.key", File.ReadAllText(bed.PathOf("data", "root.key")))
            )
        ),
    };

    private readonly RestartBed _bed = new();

    public static TheoryData<string> ChangeNames => [.. Changes.Keys];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _bed.DisposeAsync();

    [Theory]
    [MemberData(nameof(ChangeNames))]
    public async Task Predicts_a_restart_after(string change)
    {
        await StartAsync();

        Changes[change].Apply(_bed);

        await _bed.ShouldPredictAsync(Changes[change].Step);
    }

    [Fact]
    public async Task Predicts_a_restart_on_a_port_that_is_in_use()
    {
        await StartAsync();
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();

        _bed.Configure = options => options.Set("server.port", $"{((IPEndPoint)other.LocalEndpoint).Port}");
        _bed.Configure(_bed.Options);

        await _bed.ShouldPredictAsync("listeners");
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1, null)]
    [InlineData(3, "storage")]
    public async Task Predicts_a_restart_with_unmounted_disks(int count, string? step)
    {
        UseDisks(_bed);
        await StartAsync();

        for (var disk = 0; disk < count; disk++)
        {
            _bed.Unmount($"disk{disk}");
        }

        await _bed.ShouldPredictAsync(step);
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("2+1", null)]
    [InlineData("1+1", null)]
    [InlineData("3+2", "storage")]
    public async Task Predicts_a_restart_with_disks_that_were_not_added_and_the_code(string code, string? step)
    {
        UseDisks(_bed);
        await StartAsync();

        _bed.Edit("storage.disks.3", Directory.CreateDirectory(_bed.PathOf("disk3")).FullName);
        _bed.Edit("storage.disks.4", Directory.CreateDirectory(_bed.PathOf("disk4")).FullName);
        _bed.Edit("storage.code", code);

        await _bed.ShouldPredictAsync(step);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_conversion_to_a_pool_is_unverified()
    {
        await StartAsync();

        _bed.Edit(
            "storage.disks",
            $"{_bed.PathOf("data", "objects")},{Directory.CreateDirectory(_bed.PathOf("disk")).FullName}"
        );

        await _bed.ShouldBeUnverifiedAsync("converts the storage to a disk pool");
    }

    [Theory]
    [InlineData("${NEW_TOKEN}")]
    [InlineData("$NEW_TOKEN")]
    [InlineData("${NEW_TOKEN:?set it}")]
    public async Task A_variable_of_the_next_environment_is_unverified(string placeholder)
    {
        await StartAsync();

        _bed.Edit("server.admin_token", placeholder);
        _bed.Configure = options => options.Variables["NEW_TOKEN"] = "the-next-admin-token";

        await _bed.ShouldBeUnverifiedAsync("has no value for NEW_TOKEN");
    }

    [Theory]
    [InlineData("auth.secret_key", RestartBed.Secret)]
    [InlineData("auth.access_key", "admin")]
    [InlineData("auth.users.0.secret_key", "the-secret-of-the-app")]
    public async Task A_required_setting_that_has_moved_to_the_next_environment_is_unverified(string key, string value)
    {
        _bed.Settings["auth.users.0.id"] = "app";
        _bed.Settings["auth.users.0.access_key"] = "app";
        _bed.Settings["auth.users.0.secret_key"] = "the-secret-of-the-app";
        await StartAsync();

        _bed.Edit(key, value: null);
        var variable = "BLEEPSTORE__" + key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant();
        _bed.Configure = options => options.Variables[variable] = value;

        await _bed.ShouldBeUnverifiedAsync($"no longer has {key}");
        (await _bed.CanReadAsync()).ShouldBeTrue();
    }

    [Fact]
    public async Task A_credential_that_systemd_provides_at_the_next_start_is_unverified()
    {
        var directory = Directory.CreateDirectory(_bed.PathOf("credentials")).FullName;
        _bed.Configure = options => options.Variables["CREDENTIALS_DIRECTORY"] = directory;
        await StartAsync();

        _bed.Edit("auth.secret_key_file", "$CREDENTIALS_DIRECTORY/root");
        _bed.Configure += _ => _bed.Write("credentials/root", RestartBed.Secret);

        await _bed.ShouldBeUnverifiedAsync("a secret is not mounted");
    }

    [Fact]
    public async Task Predicts_the_changes_of_a_restart_after_only_a_named_file_has_changed()
    {
        const string Policy =
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}]}""";
        DeclarePolicy(_bed, _bed.Write("policy.json", Policy));
        await StartAsync();

        _bed.Write("policy.json", Policy.Replace("GetObject", "PutObject", StringComparison.Ordinal));

        (await _bed.CheckAsync())
            .Effects.ShouldHaveSingleItem()
            .ShouldStartWith("A restart would update policy read: document");
        await _bed.ShouldPredictAsync(step: null);
        await _bed.Server.Log.WaitForAsync("Applied the configuration: updated policy read: document");
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Predicts_that_a_restart_cures_a_revoked_database_login()
    {
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await postgres.QueryAsync("CREATE ROLE old LOGIN SUPERUSER");
        _bed.Settings["metadata.engine"] = "postgres";
        _bed.Settings["metadata.postgres.connection_string"] = postgres.ConnectionString.Replace(
            "=bleep",
            "=old",
            StringComparison.Ordinal
        );
        await StartAsync();

        _bed.Edit("metadata.postgres.connection_string", postgres.ConnectionString);
        await postgres.QueryAsync("ALTER ROLE old NOLOGIN");
        await postgres.QueryAsync(
            "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = 'old'"
        );

        var report = await _bed.CheckAsync();
        report.Result.ShouldBe(RestartReport.Ok, report.ToJson());
        report.PendingSettings.ShouldBe(["metadata.postgres.connection_string"]);
        await _bed.RestartAsync();
        (await _bed.CanReadAsync()).ShouldBeTrue();
    }

    [Theory]
    [InlineData("unmounted", "tiers")]
    [InlineData("removed", "storage")]
    public async Task Predicts_a_restart_after_a_tier_with_data_was(string change, string step)
    {
        _bed.Settings["storage.tiers.0.name"] = "cold";
        _bed.Settings["storage.tiers.0.classes"] = "STANDARD_IA";
        _bed.Settings["storage.tiers.0.backend"] = "local";
        _bed.Settings["storage.tiers.0.local.root_dir"] = Directory.CreateDirectory(_bed.PathOf("tier")).FullName;
        await _bed.StartAsync();
        await _bed.PutAsync(request => request.StorageClass = S3StorageClass.StandardInfrequentAccess);
        (await _bed.CheckAsync()).Failures.ShouldBeEmpty();

        if (change == "removed")
        {
            _bed.Edit("storage.tiers", value: null);
        }
        else
        {
            _bed.Unmount("tier");
        }

        await _bed.ShouldPredictAsync(step);
        (await _bed.CanReadAsync()).ShouldBeFalse();
    }

    [Fact]
    public async Task Predicts_a_restart_with_a_wrong_key_for_the_storage_provider()
    {
        await using var provider = await TestServer.StartAsync(options => options.Set("server.buckets", "blobs"));
        _bed.Settings["storage.backend"] = "aws";
        _bed.Settings["storage.aws.bucket"] = "blobs";
        _bed.Settings["storage.aws.endpoint_url"] = provider.Endpoint.AbsoluteUri;
        _bed.Settings["storage.aws.access_key_id"] = provider.AccessKey;
        _bed.Settings["storage.aws.secret_access_key_file"] = _bed.Write("provider", provider.SecretKey);
        await StartAsync();

        _bed.Write("provider", "a-wrong-secret-key");

        await _bed.ShouldPredictAsync("storage");
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Predicts_a_restart_after_the_database_role_has_lost_its_login()
    {
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await postgres.QueryAsync("CREATE ROLE server LOGIN SUPERUSER");
        _bed.Settings["metadata.engine"] = "postgres";
        _bed.Settings["metadata.postgres.connection_string"] = postgres.ConnectionString.Replace(
            "=bleep",
            "=server",
            StringComparison.Ordinal
        );
        await StartAsync();

        await postgres.QueryAsync("ALTER ROLE server NOLOGIN");

        await _bed.ShouldPredictAsync("metadata");
    }

    [Theory]
    [Part(Parts.Services)]
    [InlineData("destroyed", "root_key")]
    [InlineData("replaced", null)]
    [InlineData("limited", null)]
    public async Task Predicts_a_restart_after_the_Vault_secret_ID_was(string change, string? step)
    {
        const string Role = "auth/approle/role/server";
        await using var vault = await VaultServer.StartAsync("main");
        await vault.PostAsync("sys/auth/approle", new() { ["type"] = "approle" });
        await vault.PostAsync(Role, new() { ["role_id"] = "server", ["token_policies"] = "bleepstore,lookup" });
        vault.Configure(_bed.Settings, VaultServer.Root, "main").Remove(VaultServer.Root + ".vault.token_file");
        _bed.Settings[VaultServer.Root + ".vault.approle.role_id"] = "server";
        _bed.Settings[VaultServer.Root + ".vault.approle.secret_id_file"] = await WriteSecretIdAsync([]);
        await StartAsync();

        await vault.PostAsync(
            Role + "/secret-id/destroy",
            new() { ["secret_id"] = await File.ReadAllTextAsync(_bed.PathOf("secret-id"), Token) }
        );
        if (change == "limited")
        {
            await vault.PostAsync(
                "sys/policies/acl/lookup",
                new() { ["policy"] = $$"""path "{{Role}}/secret-id/lookup" { capabilities = ["update"] }""" }
            );
        }

        if (change != "destroyed")
        {
            await WriteSecretIdAsync(new() { ["num_uses"] = change == "limited" ? 1 : 0 });
        }

        await _bed.ShouldPredictAsync(step);

        async Task<string> WriteSecretIdAsync(JsonObject settings) =>
            _bed.Write(
                "secret-id",
                (string)(await vault.PostAsync(Role + "/secret-id", settings))["data"]!["secret_id"]!
            );
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Predicts_a_restart_with_a_mistyped_service_key_of_an_SSE_KMS_key()
    {
        await using var vault = await VaultServer.StartAsync("documents");
        vault.ConfigureKms(_bed.Settings, "documents");
        await _bed.StartAsync();
        await _bed.PutAsync(request => request.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS);

        _bed.Edit("encryption.kms.keys.0.vault.key", "docments");

        await _bed.ShouldPredictAsync("kms_keys");
        (await _bed.CanReadAsync()).ShouldBeFalse();
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Predicts_that_a_key_service_cannot_replace_the_material_of_a_used_key()
    {
        await using var vault = await VaultServer.StartAsync("documents");
        _bed.Settings["encryption.kms.keys.0.id"] = "documents";
        _bed.Settings["encryption.kms.keys.0.material"] = Convert.ToBase64String(new byte[32]);
        await _bed.StartAsync();
        await _bed.PutAsync(request => request.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS);

        vault.ConfigureKms(_bed.Settings, "documents");
        _bed.Edit("encryption.kms.keys.0.material", value: null);

        await _bed.ShouldPredictAsync("kms_keys");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Predicts_that_a_configured_key_cannot_replace_the_built_in_key()
    {
        await _bed.StartAsync();
        await _bed.PutAsync(request => request.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS);

        _bed.Edit("encryption.kms.keys.0.id", "alias/aws/s3");
        _bed.Edit("encryption.kms.keys.0.material", Convert.ToBase64String(new byte[32]));

        await _bed.ShouldPredictAsync("kms_keys");
    }

    private static void DeclarePolicy(RestartBed bed, string file)
    {
        bed.Edit("auth.policies.0.name", "read");
        bed.Edit("auth.policies.0.document", file);
    }

    private static void UseEmptyCaFile(RestartBed bed)
    {
        bed.Edit("queue.targets.0.name", "events");
        bed.Edit("queue.targets.0.type", "redis");
        bed.Edit("queue.targets.0.url", "rediss://127.0.0.1:1");
        bed.Edit("queue.targets.0.ca_file", bed.Write("ca.pem", "empty"));
    }

    private static void ReplaceWithDirectory(string path)
    {
        TestFiles.Move(path, path + ".moved");
        Directory.CreateDirectory(path);
    }

    private static void UseTls(RestartBed bed)
    {
        var (certificate, key) = SelfSignedCertificate.Create(
            Directory.CreateDirectory(bed.PathOf("tls")).FullName,
            TimeProvider.System
        );
        bed.Edit("server.tls.cert", certificate);
        bed.Edit("server.tls.key", key);
    }

    private static void UseMismatchedTls(RestartBed bed)
    {
        UseTls(bed);
        bed.Edit(
            "server.tls.key",
            SelfSignedCertificate
                .Create(Directory.CreateDirectory(bed.PathOf("other")).FullName, TimeProvider.System)
                .Key
        );
    }

    private static void UseDisks(RestartBed bed)
    {
        for (var disk = 0; disk < 3; disk++)
        {
            bed.Edit($"storage.disks.{disk}", Directory.CreateDirectory(bed.PathOf($"disk{disk}")).FullName);
        }
    }

    private static void DeclareGroupInUnknownAccount(RestartBed bed)
    {
        bed.Edit("auth.groups.0.name", "editors");
        bed.Edit("auth.groups.0.account", "nobody");
    }

    private async Task StartAsync()
    {
        await _bed.StartAsync();
        await _bed.PutAsync();
        (await _bed.CheckAsync()).Failures.ShouldBeEmpty();
    }
}
