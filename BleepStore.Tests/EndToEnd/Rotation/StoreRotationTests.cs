using System.Text.Json.Nodes;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.S3.Identities.Ldap;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.CloudCredentials;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd.Rotation;

/// <summary>Runs the steps of <c>docs/operate/rotation.md</c> for databases, storage providers and the directory, under writes.</summary>
public sealed class StoreRotationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Services)]
    public async Task PostgreSQL_gets_a_new_password_and_then_a_new_role()
    {
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await postgres.WriteFileAsync(
            "pg_hba.conf",
            "host all bleep all trust\nhost all all all scram-sha-256\n",
            Token
        );
        await postgres.QueryAsync(
            "SELECT pg_reload_conf()",
            "CREATE ROLE app LOGIN PASSWORD 'first'",
            "CREATE DATABASE store OWNER app"
        );
        await using var site = new RotationSite();
        await site.StartAsync(options =>
            options
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string_file", Write("app:first"))
        );

        site.Write("database", "");
        await site.ReloadAsync();
        site.Write("database", "postgres://app:sec");
        await site.ReloadAsync();
        await site.Server.Log.WaitForAsync("Ignored a secret file");
        Write("app:second");
        await site.ReloadAsync();
        await site.Server.Log.WaitForAsync("Failed to log in with the new metadata.postgres.connection_string");

        await postgres.QueryAsync(
            "ALTER ROLE app PASSWORD 'second'",
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"
        );
        await site.Server.Log.WaitForAsync("Switched to the new metadata.postgres.connection_string");

        await postgres.QueryAsync("CREATE ROLE next LOGIN PASSWORD 'third' IN ROLE app");
        Write("next:third");
        await site.ReloadAsync();
        await TestTimeout.UntilAsync(async () =>
            await postgres.QueryAsync("SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'") is 0L
        );
        await postgres.QueryAsync("ALTER ROLE app NOLOGIN");
        await site.FinishAsync();
        string.Join('\n', site.Server.Log.Lines).ShouldNotContain("app:sec");

        string Write(string user) => site.Write("database", $"postgres://{user}@{postgres.Address}/store");
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Etcd_gets_a_new_password()
    {
        await using var etcd = await EtcdServer.StartWithAsync("--max-txn-ops=8192", "--bcrypt-cost=4");
        foreach (
            var command in new[]
            {
                "user add root:pw",
                "user add store:first",
                "role add store",
                "role grant-permission store --prefix=true readwrite bleepstore/",
                "user grant-role store store",
                "auth enable",
            }
        )
            await etcd.ControlAsync(command);
        await using var site = new RotationSite();
        await site.StartAsync(options =>
            options
                .Set("metadata.engine", "etcd")
                .Set("metadata.etcd.endpoints", etcd.Endpoint.ToString())
                .Set("metadata.etcd.username", "store")
                .Set("metadata.etcd.password_file", site.Write("password", "first"))
        );

        site.Write("password", "second");
        using var http = new HttpClient { BaseAddress = etcd.Endpoint };
        using var login = await http.PostAsJsonAsync(
            "/v3/auth/authenticate",
            new { name = "root", password = "pw" },
            Token
        );
        var token = (string?)(await login.Content.ReadFromJsonAsync<JsonObject>(Token))!["token"];
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", token);
        using var change = await http.PostAsJsonAsync(
            "/v3/auth/user/changepw",
            new { name = "store", password = "second" },
            Token
        );
        change.EnsureSuccessStatusCode();

        await site.Server.Log.WaitForAsync("Switched to the new metadata.etcd.password");
        await site.FinishAsync();
    }

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("storage")]
    [InlineData("storage.tiers.0")]
    public async Task An_S3_provider_gets_a_new_key_whose_two_files_change_one_after_the_other(string section)
    {
        await using var provider = await TestServer.StartAsync(options => options.Set("server.buckets", "blobs"));
        var root = new QueryClient(provider);
        var first = await CreateKeyAsync("first");
        var second = await CreateKeyAsync("second");
        await using var site = new RotationSite();
        await site.StartAsync(options =>
        {
            options.HasOwnStore = true;
            options
                .Set(section + ".backend", "aws")
                .Set(section + ".aws.bucket", "blobs")
                .Set(section + ".aws.endpoint_url", provider.Endpoint.ToString())
                .Set(section + ".aws.access_key_id_file", site.Write("id", first.AccessKey))
                .Set(section + ".aws.secret_access_key_file", site.Write("secret", first.Secret));
            if (section != "storage")
                options.Set(section + ".name", "cold").Set(section + ".classes", "STANDARD_IA");
        });

        site.Write("id", second.AccessKey);
        await site.ReloadAsync();
        await site.Server.Log.WaitForAsync("Failed to log in with the new " + section);
        site.Write("secret", second.Secret);
        await site.WaitForWritesAsync();
        (await root.IamAsync("DeleteAccessKey", ("UserName", "first"), ("AccessKeyId", first.AccessKey))).Ok();

        await site.Server.Log.WaitForAsync("Switched to the new " + section);
        await site.FinishAsync();

        async Task<(string AccessKey, string Secret)> CreateKeyAsync(string user)
        {
            var key = await root.CreateUserWithKeyAsync(user);
            (
                await root.IamAsync(
                    "PutUserPolicy",
                    ("UserName", user),
                    ("PolicyName", "all"),
                    ("PolicyDocument", QueryClient.Allow("s3:*"))
                )
            ).Ok();
            return key;
        }
    }

    // The emulators know only one key, so the clients must go to another one and come back.
    [Fact]
    [Part(Parts.Services)]
    public async Task Cosmos_DB_and_Blob_Storage_try_a_new_key_and_return_to_the_one_that_works()
    {
        await using var azurite = new Azurite();
        await azurite.InitializeAsync();
        azurite.Require();
        var cosmos = (await SharedServers.GetCosmosAsync()).CosmosConnectionString;
        await using var site = new RotationSite();
        await site.StartAsync(options =>
            options
                .Set("metadata.engine", "cosmos")
                .Set("metadata.cosmos.container", SharedEngines.NewName("c"))
                .Set("metadata.cosmos.connection_string_file", site.Write("cosmos", cosmos))
                .Set("storage.backend", "azure")
                .Set("storage.azure.container", azurite.Container)
                .Set("storage.azure.connection_string_file", site.Write("blobs", azurite.ConnectionString))
        );

        site.Write("cosmos", cosmos.Replace("C2y6", "AAAA", StringComparison.Ordinal));
        site.Write("blobs", azurite.ConnectionString.Replace("Eby8", "AAAA", StringComparison.Ordinal));
        await site.ReloadAsync();

        await site.Server.Log.WaitForAsync("Failed to log in with the new metadata.cosmos.connection_string");
        await site.Server.Log.WaitForAsync("Failed to log in with the new storage.azure.connection_string");
        await site.FinishAsync();
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task DynamoDB_gets_new_keys_from_the_AWS_credentials_file()
    {
        await using var proxy = await AccessProxy.StartAsync((await SharedServers.GetDynamoAsync()).Endpoint.Port);
        await using var site = new RotationSite();
        await site.StartAsync(options =>
        {
            options.Variables["AWS_SHARED_CREDENTIALS_FILE"] = Write("first");
            options
                .Set("metadata.engine", "dynamodb")
                .Set("metadata.dynamodb.region", "us-east-1")
                .Set("metadata.dynamodb.table", SharedEngines.NewName("t"))
                .Set("metadata.dynamodb.endpoint_url", proxy.Url.ToString());
        });

        Write("second");
        proxy.Authenticate = request =>
            request.Headers.Authorization.ToString().Contains("Credential=second/", StringComparison.Ordinal);

        await site.FinishAsync();

        string Write(string key) =>
            site.Write("credentials", $"[default]\naws_access_key_id = {key}\naws_secret_access_key = secret");
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task The_directory_gets_a_new_lookup_password()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        using var files = new TemporaryDirectory();
        await File.WriteAllTextAsync(files.Join("password"), OpenLdapServer.LookupPassword, Token);
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Remove("auth.ldap.bind_password").Set("auth.ldap.bind_password_file", files.Join("password"))
        );
        await site.AllowAsync("--user", "ann");
        var session = await site.SignInAsync("ann");

        await File.WriteAllTextAsync(files.Join("password"), "second", Token);
        await ExpectAccessAsync();
        await ldap.SetAsync(OpenLdapServer.Lookup, "userPassword", "second");
        await ExpectAccessAsync();
        await site.Server.Log.WaitForAsync("Switched to the new auth.ldap.bind_password");

        await File.WriteAllTextAsync(files.Join("password"), "sec", Token);
        site.Server.Own.Secrets.Reload();
        await ExpectAccessAsync();

        async Task ExpectAccessAsync()
        {
            await site.SignInAsync("ann");
            await site.SyncAsync();
            (await LdapSite.CanWriteAsync(session)).ShouldBeTrue();
        }
    }
}
