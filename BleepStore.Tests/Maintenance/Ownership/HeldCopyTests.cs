using BleepStore.Events;
using BleepStore.Events.Delivery;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store;
using BleepStore.Tests.Admin.Status;
using BleepStore.Tests.Events;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>A copy of a store does not speak for the original: it holds its events, and leaves gateway storage alone (ADR 24).</summary>
[Part(Parts.Slow)]
public sealed class HeldCopyTests : IAsyncDisposable
{
    private static readonly byte[] Body = TestBucket.Bytes(20_000);

    private readonly TemporaryDirectory _directory = new();
    private readonly ScriptedSink _sink = new();
    private readonly List<TestDeployment> _stores = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Backups => _directory.Join("backups");

    private string[] Delivered =>
        [
            .. _sink
                .Taken.Where(message => message.Subject.Contains('/'))
                .Select(message => $"{message.Type} {message.Subject}"),
        ];

    public async ValueTask DisposeAsync()
    {
        foreach (var store in _stores)
            await store.DisposeAsync();

        await _sink.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_copy_holds_its_events_until_the_claim_and_then_delivers_them_in_order()
    {
        var copy = await CopyWithWaitingEventAsync();
        await copy.StartAsync();
        var live = copy.Server.Services.GetRequiredService<LiveEvents>().Subscribe();
        await copy.DeleteAsync("a");
        (await live.ReadAsync(Token).AsTask().WaitAsync(TestTimeout.Limit, Token)).Rows[0].Key.ShouldBe("a");
        await copy.RunAsync("replication", "resume");
        await copy.StartAsync();

        (await copy.RunAsync("status")).Output.ShouldContain("events release");
        await copy.RunSuccessfullyAsync("storage", "claim", "--all", "--dry-run");
        Delivered.ShouldBeEmpty();

        (await copy.RunSuccessfullyAsync("storage", "claim", "--all")).ShouldContain("Resumed event delivery");
        await DrainAsync(copy);
        Delivered.ShouldBe(["object.created files/a", "object.deleted files/a"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_release_frees_one_target_of_this_copy_and_can_drop_the_inherited_events(bool drops)
    {
        var copy = await CopyWithWaitingEventAsync();
        await copy.StartAsync();
        await copy.DeleteAsync("a");
        (await copy.RunAsync("events", "release", "typo")).ExitCode.ShouldNotBe(0);

        await copy.RunSuccessfullyAsync(["events", "release", "queue", .. drops ? ["--drop-inherited"] : (string[])[]]);

        await DrainAsync(copy);
        Delivered.ShouldBe(drops ? ["object.deleted files/a"] : ["object.created files/a", "object.deleted files/a"]);
        await copy.StartAsync();
        HeldBy(copy).ShouldBe(["hook"]);

        await copy.StopAsync();
        var further = Create("further");
        TestDeployment.CopyDirectory(copy.Home, further.Home);
        await further.StartAsync();
        HeldBy(further).ShouldBe(["hook", "queue"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_target_that_is_declared_as_the_stores_own_is_never_held()
    {
        var copy = await CopyWithWaitingEventAsync();
        copy.Settings["queue.own"] = "true";
        copy.Settings["queue.targets.0.own"] = "true";

        await copy.StartAsync();

        await DrainAsync(copy);
        Delivered.ShouldBe(["object.created files/a"]);
        (await copy.GetHealthAsync()).ShouldBe("ok");
    }

    [Fact]
    public async Task A_renamed_directory_keeps_its_events()
    {
        Assert.SkipWhen(DirectoryPlace.Of(_directory.Path).Inode is null, "Requires a file system with stable inodes.");
        var original = await StoreWaitingEventAsync();
        var moved = Create("moved");
        TestFiles.Move(original.Home, moved.Home);

        await moved.StartAsync();

        await DrainAsync(moved);
        Delivered.ShouldBe(["object.created files/a"]);
    }

    [Fact]
    public async Task The_mark_of_an_earlier_release_holds_nothing()
    {
        var store = Create("original");
        await store.StartAsync();
        var mark = new UpdateProperty
        {
            Time = DateTimeOffset.UnixEpoch,
            Name = ReplicationProgress.RestoredProperty,
            Expected = null,
            Value = "copied",
        };
        (await MetadataOf(store).ExecuteAsync(mark, Token)).ShouldBeTrue();

        await store.StartAsync();
        await store.PutAsync("a", Body);

        await DrainAsync(store);
        Delivered.ShouldBe(["object.created files/a"]);
    }

    [Fact]
    public async Task A_restored_store_names_the_release_and_fails_instead_of_waiting_for_a_held_backlog()
    {
        var original = await StoreWaitingEventAsync();
        await original.StartAsync();
        await original.RunSuccessfullyAsync("backup", Backups, "--with-root-key");
        await original.StopAsync();
        var restored = Create("restored");
        restored.Settings["queue.max_pending"] = "1";

        (await restored.RunSuccessfullyAsync("restore", Backups)).ShouldContain("events release");

        await restored.StartAsync();
        await restored.DeleteAsync("a");
        await TestTimeout.UntilAsync(() => restored.Server.Services.GetRequiredService<EventDelivery>().IsFull);
        var rejected = await restored.Server.SendAsync("PUT", "/files/b", "text");
        rejected.Status.ShouldBe(503);
        rejected.Text.ShouldContain("events release queue");
        var finding = await restored.Server.WaitForFindingAsync(StatusKinds.EventBacklogFull);
        finding.Action.Text.ShouldContain("events release queue");
        var (exitCode, output) = await restored.RunAsync("restore", Backups, "--bucket", "files");
        exitCode.ShouldNotBe(0);
        output.ShouldContain("events release queue");
        Delivered.ShouldNotContain("object.deleted files/a");
    }

    [Fact]
    public async Task A_copy_leaves_gateway_storage_to_an_original_that_it_cannot_see()
    {
        await using var provider = await TestServer.StartAsync();
        var (original, copy) = await CopyGatewayAsync(provider);

        await copy.StartAsync();
        await copy.DeleteAsync("a");
        await copy.RunMaintenanceAsync();

        await copy.Server.WaitForFindingAsync(StatusKinds.StoreHeldBack);
        await copy.RunSuccessfullyAsync("backup", Backups, "--keep", "1");
        await copy.StopAsync();
        await original.StartAsync();
        await original.RunSuccessfullyAsync("storage", "status");
        await original.ShouldHaveAsync("a", Body);
        await original.StopAsync();
    }

    [Fact]
    public async Task A_claimed_copy_deletes_from_gateway_storage()
    {
        await using var provider = await TestServer.StartAsync();
        var (_, copy) = await CopyGatewayAsync(provider);
        await copy.StartAsync();

        await copy.RunSuccessfullyAsync("storage", "claim");

        await copy.StartAsync();
        await copy.DeleteAsync("a");
        await copy.RunMaintenanceAsync();
        (await copy.ListBlobsAsync()).ShouldBeEmpty();
        await copy.StopAsync();
    }

    private static IMetadataStore MetadataOf(TestDeployment store) =>
        store.Server.Services.GetRequiredService<IMetadataStore>();

    private static string[] HeldBy(TestDeployment store) =>
        [.. store.Server.Services.GetRequiredService<HeldTargets>().Names];

    private static Task DrainAsync(TestDeployment store) =>
        TestTimeout.UntilAsync(async () => (await MetadataOf(store).CountEventsAsync(Token)).Events == 0);

    private TestDeployment Create(string name)
    {
        var store = new TestDeployment(_directory.Join(name))
        {
            Configure = options => ScriptedTargets.Use(options, "hook", _ => _sink),
        };
        foreach (var (key, value) in ScriptedTargets.Settings("hook"))
            store.Settings[key] = value;

        _stores.Add(store);
        return store;
    }

    private async Task<TestDeployment> StoreWaitingEventAsync()
    {
        _sink.Before = _ => Task.FromException(new EventSinkUnavailableException("The broker is down."));
        var original = Create("original");
        await original.StartAsync();
        await original.PutAsync("a", Body);
        await original.StopAsync();
        _sink.Before = _ => Task.CompletedTask;
        return original;
    }

    private async Task<TestDeployment> CopyWithWaitingEventAsync()
    {
        var original = await StoreWaitingEventAsync();
        var copy = Create("copy");
        TestDeployment.CopyDirectory(original.Home, copy.Home);
        return copy;
    }

    // The original is out of sight, as on another host.
    private async Task<(TestDeployment Original, TestDeployment Copy)> CopyGatewayAsync(TestServer provider)
    {
        Assert.SkipWhen(DirectoryPlace.Of(_directory.Path).Inode is null, "Requires a file system with stable inodes.");
        await using var first = new TestDeployment(_directory.Join("first"));
        await first.UseProviderAsync(provider);
        await first.StartAsync();
        await first.PutAsync("a", Body);
        await first.StopAsync();
        var original = first.At(_directory.Join("original"));
        var copy = first.At(_directory.Join("copy"));
        _stores.AddRange([original, copy]);
        TestDeployment.CopyDirectory(first.Home, copy.Home);
        TestFiles.Move(first.Home, original.Home);
        return (original, copy);
    }
}
