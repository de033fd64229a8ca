using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Routes;
using BleepStore.Cluster;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>The <c>disk</c> commands against a running server.</summary>
public sealed class DiskCommandTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task The_list_suggests_a_wider_code_until_it_is_in_use()
    {
        await using var store = new PoolDeployment(disks: 9);
        await store.StartAsync();

        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldContain(
            "Suggestion:  The code 6+2 would store objects over 256 KiB in 11% less space"
        );
        ((string?)(await store.ListAsync())["suggested_code"]!["code"]).ShouldBe("6+2");

        await store.RunAsync(ExitCodes.Success, "disk", "code", "6+2");
        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldNotContain("Suggestion");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_disk_is_added_and_another_is_drained_until_it_is_safe_to_remove()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);
        await store.PutAsync("packed", 20_000);
        await store.Server.Log.WaitForAsync("Erasure code 2+1 on 3 disks survives the loss of any 1 disk.");
        (await store.RunAsync(ExitCodes.Success, "disk", "list", "--check")).ShouldMatch(
            @"(?s)share a device.*same device as the metadata.*up to 4 KiB are stored in the metadata"
        );

        (await store.RunAsync(ExitCodes.Failure, "disk", "drain", store.Disks[0])).ShouldContain("too few disks");
        (await store.RunAsync(ExitCodes.Failure, "disk", "drain", "no\u001b[2Jdisk")).ShouldMatch(
            @"No disk is named no[^\x1b]+disk"
        );
        (await store.RunAsync(ExitCodes.Failure, "disk", "add", "relative")).ShouldContain("absolute path");
        (await store.RunAsync(ExitCodes.Failure, "disk", "fail", store.Disks[0])).ShouldContain("is online");
        await store.RunAsync(ExitCodes.Usage, "disk", "drain", store.Disks[0], "--timeout", "1m");

        var path = store.CreateDirectory("new");
        var added = (string)
            JsonNode.Parse(await store.RunAsync(ExitCodes.Success, "disk", "add", path, "--json"))!["id"]!;
        store.Settings["storage.disks.3"] = path;
        (await store.RunAsync(ExitCodes.Success, "disk", "drain", added)).ShouldContain("drain");
        (await store.RunAsync(ExitCodes.Success, "disk", "drain", added, "--cancel")).ShouldContain("is active");
        (
            await store.RunAsync(
                ExitCodes.Success,
                "disk",
                "drain",
                store.Disks[0] + "/",
                "--wait",
                "--timeout",
                "100s"
            )
        ).ShouldContain("safe to remove");
        (await store.GetAsync("/metrics")).ShouldMatch(
            $@"\nbleepstore_disk_state\{{[^}}]*location=""{store.Disks[0]}""[^}}]*state=""drained""[^}}]*\}} 1\n"
        );

        // After a clean stop without the drained disk, the store survives the loss of the metadata and one more disk.
        await store.StopAsync(isClean: true);
        store.Unmount(store.Disks[0]);
        store.Unmount(store.Disks[1]);
        Directory.Delete(store.Data, recursive: true);
        await store.RunAsync(ExitCodes.Success, "disk", "restore-metadata");
        await store.StartAsync();
        await store.ShouldHaveAsync("large", "packed");
        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldContain("remove the path from storage.disks");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Offline_disks_degrade_the_server_until_they_are_replaced_or_rebuilt()
    {
        await using var store = new PoolDeployment(disks: 4, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);

        store.Unmount(store.Disks[0]);
        await TestTimeout.UntilAsync(async () =>
            (await store.GetAsync("/health")).Contains("1 offline disk", StringComparison.Ordinal)
        );
        (await store.GetAsync("/health")).ShouldNotContain(store.Disks[0]);
        await store.GetAsync("/readyz");
        (await store.GetAsync("/metrics")).ShouldMatch(
            $@"\nbleepstore_disk_online\{{[^}}]*location=""{store.Disks[0]}""[^}}]*\}} 0\n"
        );
        (await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldMatch(
            $@"offline +- +-( +\d+){{3}} +{store.Disks[0]}"
        );
        (await store.RunAsync(ExitCodes.Failure, "orphans", "list")).ShouldContain("is offline");
        (
            await store.RunAsync(ExitCodes.Success, "disk", "fail", store.Disks[0], "--wait", "--timeout", "100s")
        ).ShouldContain("The repair is complete.");

        (await store.RunAsync(ExitCodes.Failure, "disk", "replace", store.Disks[1])).ShouldContain("is online");
        await store.RunAsync(ExitCodes.Success, "disk", "replace", store.Disks[0], "--wait", "--timeout", "100s");
        await TestTimeout.UntilAsync(async () =>
            await store.ListAsync() is var list
            && list["problems"]!.AsArray().Count == 0
            && list["disks"]!.AsArray().Count == 4
        );
        store.Unmount(store.Disks[1]);
        await store.ShouldHaveAsync("large");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_drain_warns_that_the_code_changes_and_a_removed_disk_is_forgotten_without_a_restart()
    {
        await using var store = new PoolDeployment(disks: 5);
        await store.StartAsync();
        var added = store.CreateDirectory("new");
        await store.RunAsync(ExitCodes.Success, "disk", "add", added);

        (await store.RunAsync(ExitCodes.Success, "disk", "drain", added)).ShouldContain(
            "warning: The erasure code changes from 4+2 to 2+2"
        );
        await TestTimeout.UntilAsync(() => store.Pool.Status.Disks.Any(disk => disk.State == DiskState.Drained));
        store.Unmount(added);

        await TestTimeout.UntilAsync(async () =>
            await store.ListAsync() is var list
            && list["problems"]!.AsArray().Count == 0
            && list["disks"]!.AsArray().Count == 5
        );
        store.Server.Services.GetRequiredService<LocalDiskSet>().Unusable.ShouldBeEmpty();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_replacement_needs_a_mounted_drive_and_can_be_repeated()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);
        var old = store.Pool.Context.Layout.Map.Disks.Single(disk => disk.Path == store.Disks[0]);
        store.Unmount(old.Path);
        await TestTimeout.UntilAsync(() => !store.Pool.Context.Layout.IsOnline(old.Id));

        // The guard applies only to a directory on the root file system.
        if (old.Device == DiskDevice.Of("/"))
        {
            await store.Pool.Context.UpdateAsync(map => map.With(old with { Device = "another drive" }), Token);
            (await store.RunAsync(ExitCodes.Failure, "disk", "replace", old.Path)).ShouldContain(
                "Mount the new drive first"
            );
            Directory.EnumerateFileSystemEntries(old.Path).ShouldBeEmpty();
            await store.Pool.Context.UpdateAsync(map => map.With(old), Token);
        }

        (await store.RunAsync(ExitCodes.Success, "disk", "replace", old.Path)).ShouldNotContain("already replaced");
        foreach (var name in new[] { old.Path, old.Id.ToString() })
        {
            (
                await store.RunAsync(ExitCodes.Success, "disk", "replace", name, "--wait", "--timeout", "100s")
            ).ShouldMatch("(?s)already replaced.*The repair is complete");
        }

        // A drive that was swapped a moment ago is not mistaken for the replacement.
        TestFiles.Move(old.Path, old.Path + "-second");
        Directory.CreateDirectory(old.Path);
        (await store.RunAsync(ExitCodes.Success, "disk", "replace", old.Path)).ShouldNotContain("already replaced");
    }

    [Theory]
    [InlineData("10.0.0.1", "It is gone.", "b")]
    [InlineData("10.0.0.1", null, null)]
    [InlineData("10.0.0.2", "It is gone.", null)]
    public void The_path_of_an_offline_disk_belongs_to_its_node_only_on_the_same_host(
        string host,
        string? problem,
        string? owner
    )
    {
        var cluster = new ClusterSettings
        {
            Self = new("a", "10.0.0.1", 9100),
            Others = [new("b", host, 9200)],
            BindHost = "",
            Directory = "",
            Secret = "",
        };
        var status = new PoolStatus(
            new ErasureCode(1, 1),
            default,
            [new DiskReport(new DiskId(1), DiskState.Active, new DiskStatus("b", "/mnt/d1") { Problem = problem })]
        );

        DiskRoutes.FindOwnerOnThisHost(cluster, status, "/mnt/d1").ShouldBe(owner);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Checks_fail_if_the_metadata_file_is_gone_or_a_disk_is_offline()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);
        await store.PauseSnapshotsAsync();
        var database = Path.Join(store.Data, "metadata.db");
        TestFiles.Move(database, database + ".away");
        (await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldContain("was deleted or moved");
        TestFiles.Move(database + ".away", database);
        await store.StopAsync(isClean: true);

        await store.RunAsync(ExitCodes.Success, "check");
        store.Unmount(store.Disks[0]);
        foreach (
            var command in (string[][])
                [
                    ["check"],
                    ["check", "--deep", "--checksums"],
                ]
        )
        {
            (await store.RunAsync(ExitCodes.DamageFound, command)).ShouldMatch(
                $"(?s)offline disks {store.Disks[0]}.*incomplete"
            );
        }
    }

    [Fact]
    public async Task A_store_without_a_pool_lists_its_directory_and_explains_how_to_get_several_disks()
    {
        using var home = new TemporaryDirectory();
        await using var store = new TestDeployment(home.Path);
        await store.StartAsync();

        (await store.RunSuccessfullyAsync("disk", "list", "--check")).ShouldMatch(
            $@"(?s)active .*{Regex.Escape(store.Objects)}.*Object data: It has one copy.*Metadata: +It has one copy"
        );
        foreach (var verb in new[] { "add", "drain", "replace", "fail" })
        {
            var (exitCode, output) = await store.RunAsync("disk", verb, home.Path);
            exitCode.ShouldBe(ExitCodes.Failure);
            output.ShouldContain("storage.disks");
        }

        await store.StopAsync();
        (await store.RunAsync("disk", "restore-metadata")).ExitCode.ShouldBe(ExitCodes.Usage);
    }

    [Theory]
    [InlineData("0000000A", "0000000a")]
    [InlineData("b:/mnt/d1/", "0000000b")]
    [InlineData("/mnt/d2", "0000000d")]
    [InlineData("/mnt/d1", "several disks")]
    [InlineData("c:/mnt/d1", "No disk")]
    public void A_name_selects_exactly_one_disk(string name, string expected)
    {
        DiskView[] disks =
        [
            Disk("0000000a", "a", "/mnt/d1"),
            Disk("0000000b", "b", "/mnt/d1"),
            Disk("0000000c", "b", "/mnt/d2") with
            {
                State = "draining",
                Online = false,
            },
            Disk("0000000d", "b", "/mnt/d2"),
        ];
        string? found = null;

        var error = Record.Exception(() => found = DiskNames.Resolve(disks, name).Id);

        (found ?? error!.Message).ShouldContain(expected);

        static DiskView Disk(string id, string node, string path) =>
            new(id, node, null, path, null, "active", true, null, 1, 1, false);
    }

    [Theory]
    [InlineData("-", "on 1 node and needs a quorum of 1, so it does not survive the loss of a node.")]
    [InlineData("----", "quorum of 3, so it survives the loss of any 1 node.")]
    [InlineData("aab", "any 1 node. It does not survive the loss of a zone.")]
    [InlineData("aabbc", "any 2 nodes. It survives the loss of any 1 zone.")]
    [InlineData("--!", "1 node is unreachable, so it does not survive the loss of a node at the moment.")]
    [InlineData("abcd!", "any 1 node at the moment. It survives the loss of any 1 zone.")]
    [InlineData("-!!", "2 nodes are unreachable, so the cluster has no quorum.")]
    public void Cluster_metadata_survives_the_losses_that_leave_a_quorum(string zones, string expected) =>
        RedundancyText
            .OfQuorum([.. zones.Select(zone => (zone is '-' or '!' ? null : $"{zone}", zone != '!'))])
            .ShouldEndWith(expected);

    [Fact]
    public void A_cluster_states_the_disks_nodes_and_zones_that_object_data_survives()
    {
        var disks = Enumerable
            .Range(1, 6)
            .Select(number => new DiskReport(
                new DiskId((uint)number),
                DiskState.Active,
                new DiskStatus($"n{number % 3}", "/d") { Zone = "z" }
            ));

        RedundancyText
            .OfPool(
                new PoolStatus(new ErasureCode(4, 2), new FailureTolerance(2, 2, 1, 0), [.. disks]),
                isCluster: true
            )
            .ShouldBe(
                "Erasure code 4+2 on 6 disks survives the loss of any 2 disks. It survives the loss of any 1 node. It does not survive the loss of a zone."
            );
    }
}
