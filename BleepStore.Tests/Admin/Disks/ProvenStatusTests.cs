using System.Text.Json.Nodes;
using BleepStore.Admin.Disks;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A healthy status and exit code 0 are true of the shards on the disks, whatever happened to those disks.</summary>
public sealed class ProvenStatusTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("rolled back", false)]
    [InlineData("rolled back", true)]
    [InlineData("truncated", false)]
    [InlineData("deleted", true)]
    public async Task A_mirror_is_healthy_only_after_the_shards_that_a_disk_lost_are_rebuilt(
        string loss,
        bool isRunning
    )
    {
        await using var store = new PoolDeployment(disks: 2);
        await store.StartAsync();
        var (disk, copy) = (store.Disks[0], store.CreateDirectory("copy"));
        await store.PutAsync("early", 20_000);
        await store.PauseSnapshotsAsync();
        foreach (var name in new[] { "disk.json", "store.json" })
        {
            File.Copy(Path.Join(disk, name), Path.Join(copy, name));
        }

        await store.PutAsync("packed", 20_000);
        await store.PutAsync("large", 300_000);
        if (!isRunning)
        {
            await store.StopAsync(isClean: false);
        }

        if (loss == "rolled back")
        {
            TestFiles.Move(disk, disk + "-newer");
            TestFiles.Move(copy, disk);
        }
        else
        {
            Array.ForEach(
                ShardFilesOf(disk),
                loss == "truncated" ? Truncate : file => Directory.Delete(Path.GetDirectoryName(file)!, recursive: true)
            );
        }

        if (!isRunning)
        {
            await store.StartAsync();
        }

        var reporter = store.Server.Services.GetRequiredService<DiskReporter>();
        await TestTimeout.UntilAsync(async () =>
            await reporter.VerifyAsync(Token) is { Repair.IsCounting: false, Redundancy.Survives.Disks: 1 }
        );

        store.Unmount(store.Disks[1]);
        await store.Server.Services.GetRequiredService<LocalDiskSet>().RefreshAsync(testsWrites: false, Token);
        await store.ShouldHaveAsync("early", "packed", "large");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_check_finds_shards_that_were_lost_a_moment_ago_and_a_read_only_server_reports_them()
    {
        await using var store = new PoolDeployment(disks: 2);
        await store.StartAsync();
        await store.PutAsync("packed", 20_000);
        await store.PutAsync("large", 300_000);
        await store.StopAsync(isClean: false);
        await store.RunAsync(ExitCodes.Success, "check");
        File.Delete(ShardFilesOf(store.Disks[0])[0]);
        (await store.RunAsync(ExitCodes.DamageFound, "check")).ShouldMatch(
            "(?s)shard-damaged.*1 shard was corrupt or missing.*: 1 damaged"
        );

        // The pool is scrubbed by default even if only the data directory lists its disks.
        store.Settings.Remove("storage.disks.0");
        store.Settings.Remove("storage.disks.1");
        (await store.RunAsync(ExitCodes.Success, "storage", "claim", "--offline")).ShouldMatch(
            "\"storage\": \"[^\"]*d0, [^\"]*d1\""
        );
        store.Settings["server.read_only"] = "true";
        await store.StartAsync();
        (await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldContain("lack 1 of their shards");
        await store.StopAsync(isClean: false);

        store.Settings.Remove("server.read_only");
        await store.StartAsync();
        store.Server.Services.GetRequiredService<ScrubOptions>().Interval.ShouldBe(TimeSpan.FromDays(30));
        await TestTimeout.UntilAsync(async () => (await store.ListAsync())["problems"]!.AsArray().Count == 0);
        Array.ForEach([.. store.Disks.SelectMany(ShardFilesOf)], Truncate);

        // The repair reads each damaged shard again, which must not count as another error.
        await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check");
        await foreach (var blob in store.Pool.Context.ListRepairsAsync(TestContext.Current.CancellationToken))
        {
            await store.Pool.Repairer.RepairAsync(blob.Id, TestContext.Current.CancellationToken);
        }

        var list = JsonNode.Parse(await store.RunAsync(ExitCodes.Failure, "disk", "list", "--check", "--json"))!;
        ((int)list["repair"]!["lost"]!["blobs"]!, (int)list["redundancy"]!["survives"]!["disks"]!).ShouldBe((2, 0));
        list["disks"]!
            .AsArray()
            .ShouldAllBe(disk => (int)disk!["checksum_errors"]! == 2 && (int)disk["read_errors"]! == 0);
        (await store.GetAsync("/metrics")).ShouldMatch(
            @"\nbleepstore_disk_errors_total\{[^}]*type=""checksum""[^}]*\} [1-9]"
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_replacement_rebuilds_the_missing_disk_after_the_paths_have_shifted()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);
        var dead = store.Pool.Context.Layout.Map.Disks.Single(disk => disk.Path == store.Disks[1]).Id.ToString();
        await store.StopAsync(isClean: false);
        Directory.Delete(store.Disks[1], recursive: true);
        TestFiles.Move(store.Disks[2], store.Disks[1]);
        Directory.CreateDirectory(store.Disks[2]);
        await store.StartAsync();

        (await store.RunAsync(ExitCodes.Failure, "disk", "replace", dead, "--wait")).ShouldContain(
            "the paths of the disks have changed"
        );
        await store.RunAsync(ExitCodes.Success, "disk", "replace", store.Disks[2], "--wait", "--timeout", "100s");

        store.Unmount(store.Disks[0]);
        await store.Server.Services.GetRequiredService<LocalDiskSet>().RefreshAsync(testsWrites: false, Token);
        await store.ShouldHaveAsync("large");
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_wait_for_a_rebuild_fails_while_objects_have_shards_on_another_offline_disk()
    {
        await using var store = new PoolDeployment(disks: 4, "2+2");
        await store.StartAsync();
        await store.PutAsync("large", 600_000);
        await store.RunAsync(ExitCodes.Success, "disk", "add", store.CreateDirectory("spare"));
        Array.ForEach(store.Disks[..2], store.Unmount);
        await store.Server.Services.GetRequiredService<LocalDiskSet>().RefreshAsync(testsWrites: false, Token);

        foreach (var action in new[] { "fail", "replace" })
        {
            (
                await store.RunAsync(ExitCodes.Failure, "disk", action, store.Disks[0], "--wait", "--timeout", "100s")
            ).ShouldContain("objects still have shards on an offline disk");
        }

        await store.RunAsync(ExitCodes.Success, "disk", "replace", store.Disks[1], "--wait", "--timeout", "100s");
        Array.ForEach(store.Disks[2..], store.Unmount);
        await store.ShouldHaveAsync("large");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_forced_claim_lets_a_server_continue_after_the_loss_of_all_its_disks()
    {
        await using var store = new PoolDeployment(disks: 2);
        await store.StartAsync();
        await store.PutAsync("lost", 300_000);
        await store.StopAsync(isClean: true);
        Array.ForEach(store.Disks, store.Unmount);
        (await Should.ThrowAsync<CommandException>(store.StartAsync)).Message.ShouldContain(
            "storage claim --offline --force"
        );

        await store.RunAsync(ExitCodes.Success, "storage", "claim", "--offline", "--force");
        await store.StartAsync();

        await TestTimeout.UntilAsync(async () => (int)(await store.ListAsync())["repair"]!["lost"]!["blobs"]! == 1);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "lost", Token);
        await store.PutAsync("new", 300_000);
        await store.ShouldHaveAsync("new");
    }

    private static string[] ShardFilesOf(string disk) =>
        [
            .. Directory.GetDirectories(disk, "??").SelectMany(Directory.GetFiles),
            .. Directory.GetFiles(Path.Join(disk, "packs"), "*.pack"),
        ];

    private static void Truncate(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.SetLength(file, RandomAccess.GetLength(file) - 4096);
    }
}
