using System.Net;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.EndToEnd.Formats;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.S3.Operations.Pairs;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>
/// Replaces the previous release with this build, one server at a time, while clients write to a replicated bucket through every server.
/// When you add a shared format, make this test write it while both releases run.
/// </summary>
[Part(Parts.Upgrades)]
public sealed class RollingUpgradeTests(ITestOutputHelper output)
{
    private const string ReplicaBucket = "replica";
    private const int ChangesPerStep = 40;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_is_upgraded_one_node_at_a_time_without_losing_a_write(bool usesPostgres)
    {
        var previous = await PreviousRelease.GetExecutableAsync();
        Dictionary<string, string?> database = !usesPostgres
            ? []
            : new()
            {
                ["BLEEPSTORE__METADATA__ENGINE"] = "postgres",
                ["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = (
                    await SharedServers.GetPostgresAsync()
                ).ConnectionString,
                ["BLEEPSTORE__METADATA__POSTGRES__SCHEMA"] = SharedEngines.NewName("upgrade"),
            };
        await using var cluster = await ThreeNodeCluster.StartAsync(Token, options =>
            options with
            {
                Executable = previous,
                Environment = options.Environment.Concat(database).ToDictionary(),
            }
        );

        await UpgradeAsync(cluster.Servers, server =>
            RunAsync(server, "cluster", "status", "--wait", "--timeout", "180s")
        );
    }

    [Fact]
    public async Task Stateless_servers_are_upgraded_one_at_a_time_without_losing_a_write()
    {
        var previous = await PreviousRelease.GetExecutableAsync();
        await using var upstream = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?> { ["BLEEPSTORE__SERVER__BUCKETS"] = "blobs,archive" },
            },
            Token
        );
        var settings = TwoServers.Settings(
            (await SharedServers.GetPostgresAsync()).ConnectionString,
            SharedEngines.NewName("upgrade"),
            upstream
        );
        var tier = TieredBucket.S3TierSettings(
            upstream.S3Url,
            ServerProcess.AccessKey,
            ServerProcess.SecretKey,
            prefix: ""
        );
        tier["storage.tiers.0.aws.bucket"] = "archive";
        tier.Remove("storage.tiers.0.aws.prefix");
        foreach (var (key, value) in tier)
        {
            settings["BLEEPSTORE__" + key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant()] = value;
        }

        var options = new ServerProcessOptions { Executable = previous, Environment = settings };
        await using var first = await ServerProcess.StartAsync(options, Token);
        await using var second = await ServerProcess.StartAsync(options, Token);
        using var archive = new CrashClient { Endpoint = upstream.S3Url, Name = "archive" };

        await UpgradeAsync([first, second], async _ =>
        {
            await UseTierAsync(first, [first, second], archive);
            await UseTierAsync(second, [first, second], archive);
        });
    }

    private static Task<string> RunAsync(ServerProcess server, params string[] arguments) =>
        FormatFixture.RunAsync(0, [], [.. arguments, "--url", server.AdminUrl!.ToString()]);

    private static async Task CreateBucketsAsync(CrashClient client)
    {
        foreach (var bucket in (string[])[CrashClient.Bucket, ReplicaBucket])
        {
            await PutAsync($"/{bucket}", "");
            await PutAsync(
                $"/{bucket}?versioning",
                "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            );
        }

        await PutAsync(
            $"/{CrashClient.Bucket}?replication",
            $"""
            <ReplicationConfiguration><Role>arn:aws:iam::123456789012:role/unused</Role><Rule><Priority>1</Priority><Status>Enabled</Status><Filter/>
            <DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>
            <Destination><Bucket>arn:aws:s3:::{ReplicaBucket}</Bucket></Destination></Rule></ReplicationConfiguration>
            """
        );

        async Task PutAsync(string target, string body) =>
            (await client.SendAsync("PUT", target, Encoding.UTF8.GetBytes(body), Token)).Expect(HttpStatusCode.OK);
    }

    // Removing a delete marker makes the key's previous version current again.
    private static async Task UndeleteAsync(CrashClient client, string key)
    {
        (await client.PutAsync(key, [1], Token)).Expect(HttpStatusCode.OK);
        var marker = (await client.DeleteAsync(key, Token)).Expect(HttpStatusCode.NoContent).VersionId;
        (await client.DeleteAsync($"{key}?versionId={marker}", Token)).Expect(HttpStatusCode.NoContent);
        (await client.GetAsync(key, Token)).ShouldBe([1]);
        (await client.DeleteAsync(key, Token)).Expect(HttpStatusCode.NoContent);
    }

    // In a cluster, a large copy is a link, which must outlive its source on the nodes of both releases.
    private static async Task RenameAsync(CrashClient client, CrashClient[] readers)
    {
        byte[] body = [.. Enumerable.Range(0, 3 << 20).Select(index => (byte)(index % 251))];
        (await client.PutAsync("before-rename", body, Token)).Expect(HttpStatusCode.OK);
        (await client.CopyAsync("renamed", "before-rename", Token)).Expect(HttpStatusCode.OK);
        (await client.DeleteAsync("before-rename", Token)).Expect(HttpStatusCode.NoContent);
        foreach (var reader in readers)
        {
            (await reader.GetAsync("renamed", Token)).ShouldBe(body);
        }

        (await client.DeleteAsync("renamed", Token)).Expect(HttpStatusCode.NoContent);
    }

    // Both releases accept transitions, write to the tier that they share, and read what the other has written there.
    private static async Task UseTierAsync(ServerProcess writer, ServerProcess[] servers, CrashClient archive)
    {
        const string Rules = """
            <LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Transition><Days>30</Days><StorageClass>STANDARD_IA</StorageClass></Transition></Rule></LifecycleConfiguration>
            """;
        using var client = new CrashClient { Endpoint = writer.S3Url };
        var rules = Encoding.UTF8.GetBytes(Rules);
        var checksum = Convert.ToBase64String(SHA256.HashData(rules));
        (
            await client.SendAsync(
                "PUT",
                $"/{CrashClient.Bucket}?lifecycle",
                rules,
                Token,
                ("x-amz-checksum-sha256", checksum)
            )
        ).Expect(HttpStatusCode.OK);

        // A server that has just started must check the tier before it writes there.
        var earlier = await archive.ListAsync(Token);
        var body = SeededBytes.Create(300_000, seed: earlier.Count);
        await TestTimeout.UntilAsync(async () =>
            (
                await client.SendAsync(
                    "PUT",
                    $"/{CrashClient.Bucket}/tiered",
                    body,
                    Token,
                    ("x-amz-storage-class", TieredBucket.Infrequent)
                )
            ).Status == HttpStatusCode.OK
            && (await archive.ListAsync(Token))
                .Except(earlier)
                .Any(name => !name.EndsWith(".json", StringComparison.Ordinal))
        );
        foreach (var server in servers)
        {
            using var reader = new CrashClient { Endpoint = server.S3Url };
            (await reader.GetAsync("tiered", Token)).ShouldBe(body);
        }

        (await client.DeleteAsync("tiered", Token)).Expect(HttpStatusCode.NoContent);
    }

    private async Task UpgradeAsync(ServerProcess[] servers, Func<ServerProcess, Task> finishStep)
    {
        var clients = servers.Select(server => new CrashClient { Endpoint = server.S3Url }).ToArray();
        await CreateBucketsAsync(clients[0]);
        await new ReplicatedAttributes(servers[0], servers[0]).CreateBucketsAsync(
            $"arn:aws:s3:::{ReplicatedAttributes.ReplicaBucket}"
        );
        var workload = new CrashWorkload(clients, seed: 20261228, pause: TimeSpan.FromMilliseconds(100));
        foreach (var (server, client) in servers.Zip(clients))
        {
            workload.Start(Token);
            var earlier = await UploadsInFlight.StartAsync(clients[0], Token);
            await workload.WaitForAsync(ChangesPerStep);
            (await server.StopAsync(Token)).ShouldBe(0, server.Log.Tail(20));
            await server.RestartAsync(Token, options => options with { Executable = RepositoryPaths.ServerExecutable });
            client.Endpoint = server.S3Url;
            await workload.EndAsync();
            await workload.VerifyAsync(Token);

            // Both releases now write, and each reads what the other wrote.
            var before = workload.Acknowledged;
            workload.Start(Token);
            await earlier.FinishAsync(clients[^1], Token);
            var later = await UploadsInFlight.StartAsync(client, Token);
            await later.FinishAsync(clients[^1], Token);
            foreach (var writer in clients)
            {
                await UndeleteAsync(writer, "undeleted");
                await RenameAsync(writer, clients);
            }

            foreach (var writer in servers)
            {
                await new ReplicatedAttributes(writer, servers[^1]).ShouldArriveAsync();
            }

            await workload.WaitForAsync(ChangesPerStep);
            await workload.EndAsync();
            (workload.Acknowledged - before).ShouldBeGreaterThanOrEqualTo(ChangesPerStep);
            await workload.VerifyAsync(Token);
            await finishStep(server);
            await new ReplicatedAttributes(servers[0], servers[^1]).ShouldKeepHoldOfReplicaAsync();
        }

        await RunAsync(servers[0], "replication", "status", "--wait", "--timeout", "180s");
        using var replica = new CrashClient { Endpoint = servers[0].S3Url, Name = ReplicaBucket };
        var keys = await clients[0].ListAsync(Token);
        (await replica.ListAsync(Token)).ShouldBe(keys);
        foreach (var key in keys)
        {
            (await replica.GetAsync(key, Token)).ShouldBe(await clients[0].GetAsync(key, Token), key);
        }

        await workload.VerifyListingsAsync(output, Token);
    }
}
