using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>One server of a shared store cannot break authentication on the other servers.</summary>
[Part(Parts.Services)]
public sealed class SharedStoreCredentialTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly string _schema = SharedEngines.NewName("keys");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("production-secret")]
    [InlineData(CredentialOptions.DefaultSecretKey)]
    public async Task A_server_without_auth_settings_does_not_start(string secret)
    {
        await using var production = await StartAsync("one", options =>
            options.Set("auth.secret_key", secret).AddUser("app", "app-secret")
        );

        await Should.ThrowAsync<ConfigurationException>(() => StartAsync("one"));

        (await new QueryClient(production).S3Async("GET", "/")).Status.ShouldBe(200);
        (await new QueryClient(production, "app", "app-secret").S3Async("GET", "/")).Status.ShouldBe(200);
        (
            await production.Services.GetRequiredService<IMetadataStore>().ListServersAsync(Token)
        ).Servers.ShouldHaveSingleItem();
    }

    [Fact]
    public async Task Rotation_is_rejected_while_another_server_needs_the_old_key()
    {
        await using var one = await StartAsync("one");
        var rotation = one.Services.GetRequiredService<RootKeyRotation>();
        (await rotation.RotateAsync(force: false, Token)).ShouldBePositive();
        File.Copy(KeyFile("one"), KeyFile("two"));
        await using (var two = await StartAsync("two"))
        {
            (
                await Should.ThrowAsync<RootKeyException>(() => rotation.RotateAsync(force: true, Token))
            ).Message.ShouldContain("2 servers");
            (await new QueryClient(two).S3Async("GET", "/")).Status.ShouldBe(200);
        }

        (
            await Should.ThrowAsync<RootKeyException>(() => rotation.RotateAsync(force: false, Token))
        ).Message.ShouldContain("other servers have used");
        RootKeyFile.IsRotating(KeyFile("one")).ShouldBeFalse();

        await rotation.RotateAsync(force: true, Token);
        File.Copy(KeyFile("one"), KeyFile("two"), overwrite: true);
        await using var restarted = await StartAsync("two");
        (await new QueryClient(restarted).S3Async("GET", "/")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_server_without_the_new_key_does_not_start_during_a_rotation()
    {
        await using var one = await StartAsync("one");
        await new SharedKeyGuard(one.Services.GetRequiredService<IMetadataStore>(), TimeProvider.System).AcquireAsync(
            RootKey.Generate(),
            Token
        );

        (await Should.ThrowAsync<CommandException>(() => StartAsync("one"))).Message.ShouldContain(
            "is rotating the root key"
        );
    }

    [Fact]
    public async Task A_server_with_only_the_secret_does_not_replace_the_root_access_key()
    {
        await using var production = await StartAsync("one", options =>
            options.Set("auth.access_key", "admin").Set("auth.secret_key", "production-secret")
        );

        var error = await Should.ThrowAsync<ConfigurationException>(() =>
            StartAsync("one", options => options.Set("auth.secret_key", "production-secret"))
        );

        error.Message.ShouldContain("auth.access_key is not set");
    }

    [Fact]
    public async Task A_server_with_an_outdated_root_key_is_unhealthy_and_may_not_rejoin()
    {
        await using var writer = await StartAsync("one");
        var key = RootKeyFile.Open(KeyFile("one"), fromEnvironment: null, mayCreate: false);
        var reader = ActivatorUtilities.CreateInstance<BleepStore.Admin.Observability.Health.MetadataHealthCheck>(
            writer.Services,
            key
        );
        await reader.CheckHealthAsync(new(), Token);
        var guard = new SharedKeyGuard(writer.Services.GetRequiredService<IMetadataStore>(), TimeProvider.System);
        await guard.RequireCurrentAsync(key, Token);

        await writer.Services.GetRequiredService<RootKeyRotation>().RotateAsync(force: false, Token);

        await Should.ThrowAsync<BleepStore.S3.Authentication.Signatures.RootKeyException>(() =>
            reader.CheckHealthAsync(new(), Token)
        );
        (await Should.ThrowAsync<IOException>(() => guard.RequireCurrentAsync(key, Token))).Message.ShouldContain(
            "Copy the new key file"
        );
    }

    private string KeyFile(string name) => Path.Join(_directory.Path, name + ".key");

    private async Task<TestServer> StartAsync(string name, Action<TestServerOptions>? configure = null)
    {
        var postgres = await SharedServers.GetPostgresAsync();
        return await TestServer.StartAsync(options =>
        {
            options
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                .Set("metadata.postgres.schema", _schema)
                .Set("encryption.root_key_file", KeyFile(name));
            configure?.Invoke(options);
        });
    }
}
