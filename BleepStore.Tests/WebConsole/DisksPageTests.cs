using BleepStore.Tests.Admin.Disks;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>The Disks tab of the server page.</summary>
[Part(Parts.Clients)]
public sealed class DisksPageTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task A_store_without_a_pool_shows_no_redundancy_and_no_actions()
    {
        await SignInAsync("#/server/disks");

        await Page.GetByText("This store has no disk pool.").WaitForAsync();
        var redundancy = await Page.GetByRole(AriaRole.Region, new() { Name = "Redundancy" }).InnerTextAsync();
        redundancy.ShouldStartWith("No redundancy");
        redundancy.ShouldNotContain("Healthy");
        (
            await Page.GetByRole(AriaRole.Region, new() { Name = "Disks" }).GetByRole(AriaRole.Button).CountAsync()
        ).ShouldBe(0);
    }

    [Fact]
    public async Task Disks_are_added_drained_and_replaced()
    {
        await using var store = new PoolDeployment(disks: 2, "1+1");
        await store.StartAsync();
        Console = store.Server.AdminEndpoint!;
        await SignInAsync("#/server/disks", store.Server.AccessKey, store.Server.SecretKey);
        await Page.GetByText("on 2 disks survives the loss of any 1 disk").WaitForAsync();

        await Button("Pause: rebalancing").ClickAsync();
        await Button("Resume: rebalancing").ClickAsync();
        await Page.GetByRole(AriaRole.Region, new() { Name = "Rebalancing" })
            .GetByText("Balanced", new() { Exact = true })
            .WaitForAsync();

        await Button($"Drain: {store.Disks[0]}").ClickAsync();
        await Dialog.GetByText("Add a disk first").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();

        var added = store.CreateDirectory("<b>new");
        await Button("Add disk").ClickAsync();
        await Dialog.GetByLabel("Path").FillAsync(added);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Continue" }).ClickAsync();
        await Dialog.GetByText("Code 1+1 survives the loss of 1 disk").WaitForAsync();
        Directory.EnumerateFileSystemEntries(added).ShouldBeEmpty();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Add" }).ClickAsync();
        await Button($"Drain: {added}").ClickAsync();
        await Dialog.GetByText("of it free").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Drain" }).ClickAsync();
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Detached });
        store.Unmount(store.Disks[1]);
        await Page.GetByText("Safe to remove", new() { Exact = true }).WaitForAsync();
        await Page.GetByRole(AriaRole.Region, new() { Name = "Problems" }).GetByText("is offline").WaitForAsync();
        (await FindBarriersAsync("disks")).ShouldBeEmpty();

        await Button($"Replace: {store.Disks[1]}").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Replace" }).ClickAsync();
        await Button($"Use again: {added}").ClickAsync();
        await Button($"Drain: {added}").WaitForAsync();
        await Page.GetByRole(AriaRole.Region, new() { Name = "Problems" })
            .WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }
}
