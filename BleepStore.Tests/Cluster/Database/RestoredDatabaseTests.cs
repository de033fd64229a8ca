using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Cluster.Database.DatabaseCluster;

namespace BleepStore.Tests.Cluster.Database;

/// <summary>Servers that meet an incomplete or older copy of their PostgreSQL database.</summary>
[Part(Parts.Cluster)]
public sealed class RestoredDatabaseTests
{
    private static readonly byte[] Body = TestBytes.Make(50_000);

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task A_half_restored_database_is_rejected_and_left_as_it_is(bool isCluster, bool isGateway)
    {
        await using var provider = isGateway ? await TestServer.StartAsync() : null;
        await using var cluster = await CreateAsync(count: 1);
        var (node, dump) = (cluster.Nodes[0], NewSchema());
        node.Settings["cluster.enabled"] = isCluster ? "true" : "false";
        node.Variables["BLEEPSTORE_ROOT_KEY"] = new string('a', 64);
        if (provider is not null)
        {
            await node.UseProviderAsync(provider);
        }

        await node.StartAsync();
        await node.PutAsync("key", Body);
        await node.StopAsync();
        await cluster.CopyAsync(cluster.Schema, dump);

        await cluster.Postgres.QueryAsync($"TRUNCATE {cluster.Schema}.rows");
        await ShouldFailAsync(node, "restored only in part");
        (await cluster.Postgres.QueryAsync($"SELECT count(*) FROM {cluster.Schema}.rows")).ShouldBe(0L);

        await cluster.CopyAsync(dump, cluster.Schema);
        await cluster.Postgres.QueryAsync($"ALTER TABLE {cluster.Schema}.rows DROP CONSTRAINT rows_pkey");
        await ShouldFailAsync(node, "has no primary key");

        await cluster.Postgres.QueryAsync($"ALTER TABLE {cluster.Schema}.rows ADD PRIMARY KEY (key)");
        await node.StartAsync();
        await node.ShouldHaveAsync("key", Body);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task A_server_finds_its_objects_after_restoring_a_dump_that_is_older_than_all_its_disks()
    {
        await using var database = await CreateAsync(count: 1);
        var (node, dump) = (database.Nodes[0], NewSchema());
        var (old, added, key) = (
            Path.Join(node.Home, "old"),
            Path.Join(node.Home, "added"),
            Path.Join(node.Home, "shared.key")
        );
        Array.ForEach([old, added], path => Directory.CreateDirectory(path));
        await File.WriteAllTextAsync(key, new string('a', 64), TestContext.Current.CancellationToken);
        (
            node.Settings["cluster.enabled"],
            node.Settings["storage.disks.0"],
            node.Settings["encryption.root_key_file"]
        ) = ("false", old, key);
        await node.StartAsync();
        await node.PutAsync("key", Body);
        await database.CopyAsync(database.Schema, dump);
        await node.RunSuccessfullyAsync("disk", "code", "1+0");
        await node.RunSuccessfullyAsync("disk", "add", added);
        await node.RunSuccessfullyAsync("disk", "drain", old, "--force", "--wait", "--timeout", "100s");
        await node.StopAsync();
        Directory.Delete(old, recursive: true);
        node.Settings["storage.disks.0"] = added;
        await database.CopyAsync(dump, database.Schema);

        await ShouldFailAsync(node, "bleepstore storage claim --offline --force");
        await node.RunSuccessfullyAsync("storage", "claim", "--offline", "--force");
        await node.StartAsync();

        await TestTimeout.UntilAsync(async () =>
            await Record.ExceptionAsync(() => node.ShouldHaveAsync("key", Body)) is null
        );
    }

    [Fact]
    public async Task A_node_recovers_a_dump_that_lists_only_nodes_that_are_gone()
    {
        await using var cluster = await CreateAsync(count: 1);
        var (gone, node, dump) = (cluster.Nodes[0], cluster.CreateNode(), NewSchema());
        await gone.StartAsync();
        await gone.PutAsync("key", [1]);
        await cluster.CopyAsync(cluster.Schema, dump);
        (await node.RunAsync("cluster", "recover")).Output.ShouldContain("has never been a member");
        await gone.RunSuccessfullyAsync("cluster", "add", AddressOf(node));
        await node.StartAsync();
        await cluster.StopAsync();
        (await node.RunAsync("cluster", "recover")).Output.ShouldContain("Start this node normally");

        await cluster.CopyAsync(dump, cluster.Schema);
        await ShouldFailAsync(node, "bleepstore cluster recover");
        await node.RunSuccessfullyAsync("cluster", "recover");
        await node.StartAsync();

        await node.ShouldHaveAsync("key", [1]);
    }

    [Fact]
    public async Task A_confirmed_conversion_stays_confirmed_after_an_older_dump_is_restored()
    {
        await using var database = await CreateAsync(count: 0);
        await using var cluster = new InProcessCluster(1);
        var (node, dump) = (cluster.Nodes[0], NewSchema());
        await node.StartAsync();
        await node.PutAsync("key", Body);
        UseDatabase(node, database.Postgres.ConnectionString, database.Schema);
        await node.StartAsync();
        await database.CopyAsync(database.Schema, dump);
        await TestTimeout.UntilAsync(async () =>
            (await node.RunAsync("cluster", "conversion", "confirm")).ExitCode == ExitCodes.Success
        );

        // The second round stands for a node that has joined since, and has only its disks as proof.
        foreach (var hasFence in (bool[])[true, false])
        {
            await node.StopAsync();
            await database.CopyAsync(dump, database.Schema);
            Array.ForEach<string>(hasFence ? [] : ["conversion", "store-conflict"], name =>
                File.Delete(Path.Join(node.Settings["cluster.data_dir"], name))
            );
            (await node.RunAsync("cluster", "conversion", "undo")).Output.ShouldContain("can no longer be undone");
            await node.StartAsync();

            await node.RunSuccessfullyAsync("cluster", "conversion", "confirm");
            await node.ShouldHaveAsync("key", Body);
            await node.PutAsync("later", Body);
        }
    }

    private static async Task ShouldFailAsync(TestDeployment node, string reason)
    {
        var error = await Should.ThrowAsync<CommandException>(node.StartAsync);
        error.Message.ShouldContain(reason);
        error.ExitCode.ShouldBe(ExitCodes.StoreUnavailable);
    }
}
