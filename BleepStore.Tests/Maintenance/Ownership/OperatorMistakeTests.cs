using System.Net;
using Amazon.S3;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>Stale metadata, clones, rollbacks, and missing disks, and the commands that recover from them.</summary>
public sealed class OperatorMistakeTests : IAsyncLifetime
{
    private static readonly byte[] Body = [.. Enumerable.Range(0, 300_000).Select(index => (byte)(index % 251))];

    private readonly TemporaryDirectory _directory = new();
    private readonly TestDeployment _store;

    public OperatorMistakeTests() => _store = new TestDeployment(PathOf("production"));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Stale_metadata_deletes_nothing_and_the_newer_metadata_can_be_put_back()
    {
        await StartOnStaleMetadataAsync();
        await _store.DeleteAsync("old");
        await _store.StartAsync();
        await _store.RunMaintenanceAsync();
        (await _store.GetHealthAsync()).ShouldBe("degraded");
        var (exitCode, status) = await _store.RunAsync("storage", "status");
        exitCode.ShouldBe(ExitCodes.Failure);
        status.ShouldContain("bleepstore storage claim");
        (await _store.RunAsync("orphans", "purge", "--include-foreign")).ExitCode.ShouldBe(ExitCodes.Failure);

        await _store.SwapDatabaseAsync(PathOf("copy.db"));
        await _store.StartAsync();
        (await _store.GetHealthAsync()).ShouldBe("ok");
        await _store.ShouldHaveAsync("old", Body);
        await _store.ShouldHaveAsync("new", Body);
    }

    [Fact]
    public async Task A_claim_resumes_collection_but_keeps_the_blobs_of_the_lost_history_until_they_are_purged()
    {
        await StartOnStaleMetadataAsync();
        var blobs = await _store.ListBlobsAsync();
        await _store.DeleteAsync("old");
        await _store.RunSuccessfullyAsync("storage", "claim");
        (await _store.GetHealthAsync()).ShouldBe("ok");
        await _store.StartAsync();
        await _store.RunMaintenanceAsync();
        await _store.RunSuccessfullyAsync("orphans", "purge");
        await _store.RunSuccessfullyAsync("orphans", "purge", "--include-foreign", "--dry-run");
        (await _store.ListBlobsAsync()).ShouldBe([blobs[1]]);
        (await _store.RunSuccessfullyAsync("orphans", "list")).ShouldContain(
            $"\"{blobs[1]}\",\"bytes\":300000,\"state\":\"foreign\""
        );

        await _store.RunSuccessfullyAsync("orphans", "purge", "--include-foreign");
        (await _store.ListBlobsAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_token_advances_while_the_server_runs()
    {
        await _store.StartAsync();
        var path = Path.Join(_store.Objects, "owner.json");
        var before = await File.ReadAllTextAsync(path, Token);
        await _store.PutAsync("key", []);
        await TestTimeout.UntilAsync(async () => await File.ReadAllTextAsync(path, Token) != before);
        (await _store.GetHealthAsync()).ShouldBe("ok");
    }

    [Fact]
    public async Task Purge_deletes_quarantined_orphans_but_not_uncommitted_blobs_of_the_running_server()
    {
        _store.Settings.Remove("storage.orphan_quarantine");
        await _store.StartAsync();
        var orphan = await WriteUncommittedAsync();
        await _store.StartAsync();
        var inFlight = await WriteUncommittedAsync();
        await _store.RunMaintenanceAsync();
        (await _store.RunSuccessfullyAsync("orphans", "list")).ShouldContain(
            $"\"{orphan}\",\"bytes\":300000,\"state\":\"quarantined\""
        );

        await _store.RunSuccessfullyAsync("orphans", "purge", "--include-foreign");
        (await _store.ListBlobsAsync()).ShouldBe([inFlight]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_clone_that_starts_first_does_not_take_over_a_bucket(bool isDatabaseOnly)
    {
        await using var provider = await TestServer.StartAsync(_ => { });
        await _store.UseProviderAsync(provider);
        await StoreOneObjectAsync();
        await using var clone = _store.At(PathOf("staging"));
        TestDeployment.CopyDirectory(_store.Home, clone.Home);
        if (isDatabaseOnly)
        {
            // As on another host, where the original is not visible.
            File.Delete(Path.Join(clone.Home, "instance.id"));
            TestFiles.Move(_store.Home, PathOf("moved"));
        }

        await clone.StartAsync();
        await clone.DeleteAsync("key");
        await clone.RunMaintenanceAsync();
        (await clone.GetHealthAsync()).ShouldBe("degraded");

        await using var original = _store.At(isDatabaseOnly ? PathOf("moved") : _store.Home);
        await original.StartAsync();

        // Only stable inodes tell a renamed directory from a copy.
        var looksCopied = isDatabaseOnly && DirectoryPlace.Of(original.Home).Inode is null;
        (await original.GetHealthAsync()).ShouldBe(looksCopied ? "degraded" : "ok");
        await original.ShouldHaveAsync("key", Body);
    }

    [Fact]
    public async Task A_data_directory_can_be_moved_and_replaced_by_a_link()
    {
        TestLinks.RequireSymbolicLinks();
        _store.Settings["storage.local.root_dir"] = PathOf("disk");
        await StoreOneObjectAsync();
        await using var moved = _store.At(PathOf("moved"));
        TestFiles.Move(_store.Home, moved.Home);
        Directory.CreateSymbolicLink(_store.Home, moved.Home);
        await moved.StartAsync();
        (await moved.GetHealthAsync()).ShouldBe("ok");
    }

    [Fact]
    public async Task Copies_of_a_whole_data_directory_are_independent_and_never_share_a_new_blob_id()
    {
        await StoreOneObjectAsync();
        await using var copy = _store.At(PathOf("copy"));
        TestDeployment.CopyDirectory(_store.Home, copy.Home);
        var ids = new HashSet<BlobId>();
        foreach (var store in new[] { copy, _store })
        {
            await store.StartAsync();
            (await store.GetHealthAsync()).ShouldBe("ok");
            await store.PutAsync("next", Body);
            ids.UnionWith(await store.ListBlobsAsync());
        }

        ids.Count.ShouldBe(3);
    }

    [Fact]
    public async Task An_unmounted_disk_is_rejected_untouched_until_the_operator_forces_a_claim()
    {
        await StoreOneObjectAsync();
        TestFiles.Move(_store.Objects, PathOf("disk"));
        Directory.CreateDirectory(_store.Objects);
        (await Should.ThrowAsync<CommandException>(_store.StartAsync)).ExitCode.ShouldBe(ExitCodes.StoreUnavailable);
        (await _store.RunAsync("check", "--repair")).Output.ShouldContain("mounted");
        (await _store.RunAsync("storage", "claim", "--offline")).ExitCode.ShouldBe(ExitCodes.StoreUnavailable);
        Directory.GetFileSystemEntries(_store.Objects).ShouldBeEmpty();

        await _store.RunSuccessfullyAsync("storage", "claim", "--offline", "--force");
        (await _store.RunAsync("check")).Output.ShouldContain("blob-missing: files/key");
        await _store.StartAsync();
        await _store.PutAsync("key", Body);
        (await _store.GetHealthAsync()).ShouldBe("ok");
    }

    [Fact]
    public async Task A_disk_that_disappears_under_a_running_server_cannot_be_claimed()
    {
        await _store.StartAsync();
        TestFiles.Move(_store.Objects, PathOf("disk"));
        (await _store.RunAsync("storage", "claim")).ExitCode.ShouldBe(ExitCodes.Failure);
        TestFiles.Move(PathOf("disk"), _store.Objects);
        (await _store.RunSuccessfullyAsync("storage", "status")).ShouldContain("\"owned\": true");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_missing_blob_degrades_health_until_a_scrub_finds_no_errors()
    {
        await _store.StartAsync();
        await _store.PutAsync("key", Body);
        File.Delete(
            Directory.GetFiles(_store.Objects, $"{(await _store.ListBlobsAsync())[0]}", SearchOption.AllDirectories)[0]
        );
        await Should.ThrowAsync<AmazonS3Exception>(() => _store.ShouldHaveAsync("key", Body));
        (await _store.GetHealthAsync()).ShouldBe("degraded");

        await _store.PutAsync("key", Body);
        _store
            .Server.Services.GetRequiredService<IntegrityChecks>()
            .TryStartScrub(bytesPerSecond: 0, withChecksums: false, fromStart: true)
            .ShouldNotBeNull();
        await TestTimeout.UntilAsync(async () => await _store.GetHealthAsync() == "ok");
    }

    [Fact]
    public async Task A_mistyped_prefix_at_a_provider_is_rejected()
    {
        await using var provider = await TestServer.StartAsync(_ => { });
        await _store.UseProviderAsync(provider);
        await StoreOneObjectAsync();
        _store.Settings["storage.aws.prefix"] = "typo/";
        (await Should.ThrowAsync<CommandException>(_store.StartAsync)).Message.ShouldContain("store.json");
    }

    [Fact]
    public async Task Files_of_other_programs_in_the_storage_root_are_kept()
    {
        var file = Path.Join(Directory.CreateDirectory(Path.Join(_store.Objects, ".tmp")).FullName, "notes.txt");
        await File.WriteAllTextAsync(file, "keep", Token);
        await StoreOneObjectAsync();
        File.Exists(file).ShouldBeTrue();
    }

    [Fact]
    public async Task A_read_only_server_serves_reads_and_changes_nothing()
    {
        await StoreOneObjectAsync();
        string[] files =
        [
            _store.Database,
            Path.Join(_store.Objects, "store.json"),
            Path.Join(_store.Objects, "owner.json"),
        ];
        var before = Array.ConvertAll(files, File.ReadAllBytes);
        _store.Settings["server.read_only"] = "true";
        await _store.StartAsync();
        await _store.ShouldHaveAsync("key", Body);
        (await _store.GetHealthAsync()).ShouldBe("ok");
        (
            await Should.ThrowAsync<AmazonS3Exception>(() => _store.PutAsync("other", new byte[5000]))
        ).StatusCode.ShouldBe(HttpStatusCode.Forbidden);
        (await Should.ThrowAsync<AmazonS3Exception>(() => _store.DeleteAsync("key"))).Message.ShouldContain(
            "read-only"
        );
        (await new QueryClient(_store.Server).IamAsync("CreateUser", ("UserName", "new"))).Status.ShouldBe(403);
        (await _store.RunAsync("key", "rotate")).Output.ShouldContain("read-only");
        (await _store.ListBlobsAsync()).Count.ShouldBe(1);
        await _store.StopAsync();
        Array.ConvertAll(files, File.ReadAllBytes).ShouldBe(before);
    }

    private string PathOf(string name) => Path.Join(_directory.Path, name);

    private async Task StoreOneObjectAsync()
    {
        await _store.StartAsync();
        await _store.PutAsync("key", Body);
        await _store.StopAsync();
    }

    private async Task StartOnStaleMetadataAsync()
    {
        await _store.StartAsync();
        await _store.PutAsync("old", Body);
        _store.CopyDatabase(PathOf("copy.db"));
        await _store.PutAsync("new", Body);
        await _store.SwapDatabaseAsync(PathOf("copy.db"));
        await _store.StartAsync();
    }

    private async Task<BlobId> WriteUncommittedAsync()
    {
        var services = _store.Server.Services;
        var address = new BlobAddress(TestDeployment.Bucket, "key", services.GetRequiredService<BlobIdSource>().Next());
        using var content = new MemoryStream(Body);
        return (
            await services.GetRequiredService<IObjectStorage>().WriteAsync(address, content, Body.Length, Token)
        ).Id;
    }
}
