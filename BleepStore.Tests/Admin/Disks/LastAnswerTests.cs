using System.Text.Json.Nodes;
using BleepStore.Tests.Maintenance.Ownership;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>No test write probes an idle disk, so the disk list shows when each disk last answered.</summary>
public sealed class LastAnswerTests
{
    [Fact]
    [Part(Parts.Slow)]
    public async Task The_disks_of_a_pool_show_their_last_sync()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PutAsync("key", 300_000);

        CountAnswered(await store.ListAsync()).ShouldBe(3);
        (await store.RunAsync(ExitCodes.Success, "disk", "list")).ShouldContain("Answered:");
    }

    [Fact]
    public async Task A_single_disk_shows_its_last_sync()
    {
        using var directory = new TemporaryDirectory();
        await using var store = new TestDeployment(directory.Join("data"));
        await store.StartAsync();
        await store.PutAsync("key", new byte[300_000]);

        CountAnswered(JsonNode.Parse(await store.RunSuccessfullyAsync("disk", "list", "--json"))!).ShouldBe(1);
        (await store.RunSuccessfullyAsync("disk", "list")).ShouldContain("Answered:");
    }

    private static int CountAnswered(JsonNode list) =>
        list["disks"]!.AsArray().Count(disk => disk!["answered_at"] is not null);
}
