using System.Text.Json.Nodes;
using Amazon.S3;
using BleepStore.Api.CommandLine;
using BleepStore.Aspire.Client;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Provisioning.RootKeys.KeySteps;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>A protected root key rotates while clients work, on one server and on several.</summary>
public sealed class ServiceRotationTests : IDisposable
{
    private readonly TemporaryDirectory _home = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _home.Dispose();

    [Fact]
    [Part(Parts.Services)]
    public async Task The_old_key_opens_sessions_after_a_restart_until_they_have_expired()
    {
        await using var vault = await VaultServer.StartAsync("main");
        await using var store = new TestDeployment(_home.Path);
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        vault.Configure(store.Settings, VaultServer.Root, "main");
        store.Configure = options => options.Time = time;
        await store.StartAsync();
        var session = RootKeyOf(store).Wrap([1], "session");

        await store.RunSuccessfullyAsync("key", "rotate");
        await store.StartAsync();

        RootKeyOf(store).IsWrappedByCurrentKey(session).ShouldBeFalse();
        RootKeyOf(store).Unwrap(session, "session").ShouldBe(new byte[] { 1 });
        time.Advance(ServiceRotation.OldKeyLifetime);
        await store.Server.Services.GetRequiredService<ServiceRotation>().StepAsync(mayAdvance: true, Token);
        Should.Throw<RootKeyException>(() => RootKeyOf(store).Unwrap(session, "session"));
    }

    [Fact]
    public async Task A_new_store_key_encrypts_only_new_objects()
    {
        await using var store = new TestDeployment(_home.Path);
        await store.StartAsync();
        (await TryPutAsync(store.Server.Client, "s3/old")).ShouldBe(Ok);

        await store.RunSuccessfullyAsync("key", "rotate", "--store-key");
        (await TryPutAsync(store.Server.Client, "s3/new")).ShouldBe(Ok);
        await store.Server.Client.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = "built-in",
                ContentBody = "text",
                ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS,
            },
            Token
        );
        await store.StartAsync();

        (await TryGetAsync(store.Server.Client, "s3/old", "s3/new")).ShouldBe(Ok);
        await store.ShouldHaveAsync("built-in", "text"u8.ToArray());
        (await StoreKeyOfAsync(store, "s3/old"), await StoreKeyOfAsync(store, "s3/new")).ShouldBe(("1", "2"));
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Servers_that_share_a_database_convert_and_rotate_under_load()
    {
        await using var vault = await VaultServer.StartAsync("main");
        await using var provider = await TestServer.StartAsync(_ => { });
        await using var one = new TestDeployment(Directory.CreateDirectory(_home.Join("one")).FullName);
        await one.UseProviderAsync(provider);
        one.Settings["metadata.engine"] = "postgres";
        one.Settings["metadata.postgres.connection_string"] = (await SharedServers.GetPostgresAsync()).ConnectionString;
        one.Settings["metadata.postgres.schema"] = SharedEngines.NewName("keys");
        one.Settings["encryption.root_key_file"] = _home.Join("root.key");
        await using var two = one.At(Directory.CreateDirectory(_home.Join("two")).FullName);
        await two.StartAsync();
        vault.Configure(one.Settings, VaultServer.Root, "main");
        await one.StartAsync();

        (await one.RunAsync("key", "protect")).Output.ShouldContain("runs without encryption.root_key_service");
        FindProblem(one.Server).ShouldBeNull();
        vault.Configure(two.Settings, VaultServer.Root, "main");
        await two.StartAsync();
        await RunUnderLoadAsync([one, two], "key", "protect");

        File.Delete(_home.Join("root.key"));
        await using var reader = two.At(Directory.CreateDirectory(_home.Join("reader")).FullName);
        reader.Settings["server.read_only"] = "true";
        await reader.StartAsync();
        await two.StopAsync();
        await one.RunSuccessfullyAsync("key", "rotate");
        await TestTimeout.UntilAsync(() => RootKeyOf(reader).Id == RootKeyOf(one).Id);
        await two.StartAsync();
        (await TryGetAsync(two.Server.Client, "s3/protect-0")).ShouldBe(Ok);
    }

    [Theory]
    [Part(Parts.LongClusters)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_rotates_under_load_and_while_a_node_is_down(bool isConverted)
    {
        await using var vault = await VaultServer.StartAsync("main");
        await using var cluster = new InProcessCluster(count: 3);
        if (isConverted)
        {
            await cluster.StartAsync();
        }

        foreach (var node in cluster.Nodes)
        {
            vault.Configure(node.Settings, VaultServer.Root, "main");
            if (isConverted)
            {
                await node.StartAsync();
            }
        }

        if (!isConverted)
        {
            await cluster.StartAsync();
        }

        await cluster.Nodes[0].RunSuccessfullyAsync("cluster", "status", "--wait");
        (await cluster.Nodes[0].RunSuccessfullyAsync("key", "protect")).ShouldContain(
            isConverted ? "cluster.secret" : "No plaintext copy"
        );
        await RunUnderLoadAsync(cluster.Nodes, "key", "rotate", "--store-key");

        await cluster.Nodes[2].StopAsync();
        await TestTimeout.UntilAsync(async () =>
            (await cluster.Nodes[1].RunAsync("key", "rotate")).ExitCode == ExitCodes.Success
        );
        await cluster.Nodes[2].StartAsync();
        RootKeyOf(cluster.Nodes[2]).Id.ShouldBe(RootKeyOf(cluster.Nodes[0]).Id);
        await TestTimeout.UntilAsync(async () =>
            await TryGetAsync(cluster.Nodes[2].Server.Client, "s3/rotate-0") == Ok
        );
    }

    [Theory]
    [Part(Parts.Integrations)]
    [InlineData("protect")]
    [InlineData("rotate")]
    public Task A_server_that_is_killed_at_each_step_loses_no_secret(string command) =>
        KillAsync(command, "published", "switched", "rewrapped", "store-key", "finished");

    [Fact]
    [Part(Parts.Lengthy)]
    public Task A_server_that_is_killed_after_the_switch_finishes_the_conversion_without_its_key_file() =>
        KillAsync("protect", "switched");

    private static RootKey RootKeyOf(TestDeployment server) => server.Server.Services.GetRequiredService<RootKey>();

    private static async Task<string> StoreKeyOfAsync(TestDeployment server, string name)
    {
        var metadata = server.Server.Services.GetRequiredService<IMetadataStore>();
        return (await metadata.FindObjectAsync((await metadata.FindBucketAsync(Bucket, Token))!.BucketId, name, Token))!
            .Encryption!
            .KeyId;
    }

    // Each round creates a secret and an object on one server, and uses both on the next.
    private static async Task RunUnderLoadAsync(TestDeployment[] servers, params string[] command)
    {
        var (oldId, round) = (RootKeyOf(servers[0]).Id, 0);
        var running = servers[0].RunSuccessfullyAsync(command);
        do
        {
            var (writer, reader, name) = (
                servers[(round + 1) % servers.Length],
                servers[round % servers.Length],
                $"{command[1]}-{round++}"
            );
            await writer.RunSuccessfullyAsync("user", "create", name);
            var key = JsonNode.Parse(await writer.RunSuccessfullyAsync("user", "key", "create", name))!;
            (await TryPutAsync(writer.Server.Client, "s3/" + name)).ShouldBe(Ok);
            (await TryGetAsync(reader.Server.Client, "s3/" + name)).ShouldBe(Ok);
            (
                await TryGetAsync(
                    reader.Server.CreateClient((string)key["access_key"]!, (string)key["secret_key"]!),
                    "s3/" + name
                )
            ).ShouldBe("AccessDenied");
        } while (!running.IsCompleted);

        await running;
        var rootKey = RootKeyOf(servers[0]);
        servers.Select(server => RootKeyOf(server).Id).Distinct().ShouldHaveSingleItem().ShouldNotBe(oldId);
        (
            await servers[0]
                .Server.Services.GetRequiredService<IMetadataStore>()
                .ListCredentialsAsync(after: null, limit: 1000, Token)
        )
            .Count(credential => !rootKey.IsWrappedByCurrentKey(credential.WrappedSecret.ToArray()))
            .ShouldBe(0);
        await TestTimeout.UntilAsync(
            async () =>
                await TryPutAsync(servers[^1].Server.Client, "s3/last") == Ok
                && await StoreKeyOfAsync(servers[^1], "s3/last") != "1",
            "the new store key"
        );
    }

    // The command reaches the first step, and each restarted server continues to the next one by itself.
    private async Task KillAsync(string command, params string[] steps)
    {
        await using var vault = await VaultServer.StartAsync("main");
        await using (var store = new TestDeployment(_home.Path))
        {
            vault.Configure(command == "rotate" ? store.Settings : [], VaultServer.Root, "main");
            await store.StartAsync();
            (await TryPutAsync(store.Server.Client, "s3/a")).ShouldBe(Ok);
        }

        await using var server = await ServerProcess.StartAsync(At(steps[0]), Token);
        (await RunAsync(command == "rotate" ? ["key", command, "--store-key"] : ["key", command])).ExitCode.ShouldBe(
            ExitCodes.Failure
        );
        foreach (var (step, next) in steps.Zip(steps.Skip(1).Append(null)))
        {
            (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(137, server.Log.Tail(20));
            if (step == "switched")
            {
                File.Delete(_home.Join("root.key"));
            }

            server.Relaunch(_ => At(next));
        }

        await server.WaitUntilReadyAsync(Token);
        await TestTimeout.UntilAsync(async () =>
            JsonNode.Parse((await RunAsync(["key", "show"])).Output) is { } shown && !(bool)shown["rotating"]!
        );
        ((int)JsonNode.Parse((await RunAsync(["key", "show"])).Output)!["store_key"]!).ShouldBe(2);
        using var client = new EndpointS3Client(
            ServerProcess.AccessKey,
            ServerProcess.SecretKey,
            new EndpointS3Config(server.S3Url, ServerProcess.Region)
        );
        (await TryGetAsync(client, "s3/a")).ShouldBe(Ok);

        ServerProcessOptions At(string? step)
        {
            var environment = vault
                .Configure(new() { ["server.admin_port"] = "0" }, VaultServer.Root, "main")
                .ToDictionary(
                    setting =>
                        "BLEEPSTORE__" + setting.Key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant(),
                    string? (setting) => setting.Value
                );
            environment[ProcessCrashPoints.Variable] = step is null ? null : $"key-service.{step}:1";
            return new ServerProcessOptions { DataDirectory = _home.Path, Environment = environment };
        }

        async Task<(int ExitCode, string Output)> RunAsync(string[] arguments)
        {
            await using var output = new StringWriter();
            return (
                await CommandLineApp.RunAsync(
                    [.. arguments, "--url", server.AdminUrl!.ToString()],
                    new Dictionary<string, string>(),
                    output,
                    output
                ),
                output.ToString()
            );
        }
    }
}
