using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults;

/// <summary>Only one process can open a store, metadata and object data must match, and restoring older metadata never deletes object data.</summary>
[Part(Parts.Faults)]
public sealed class OneStoreTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("metadata", "objects")]
    [InlineData("metadata", "objects-2")]
    [InlineData("metadata-2", "objects")]
    public async Task A_second_process_on_a_store_exits_and_names_the_lock_holder(string metadata, string objects)
    {
        using var directory = new TemporaryDirectory();
        await using var bed = await FaultFixture.StartAsync(directory.Path, new Dictionary<string, string?>(), Token);
        (await bed.TryPutAsync("key", 70_000, Token)).ShouldBeTrue();
        for (var attempt = 0; attempt < 2; attempt++)
        {
            await RefusedAsync(
                Path.Combine(directory.Path, metadata),
                Path.Combine(directory.Path, objects),
                bed.Server.Id.ToString(CultureInfo.InvariantCulture)
            );
        }

        (await bed.TryPutAsync("key-2", 70_000, Token)).ShouldBeTrue();
        await bed.VerifyAsync(Token);
    }

    [Fact]
    public async Task A_storage_root_of_another_store_is_rejected_and_left_unchanged()
    {
        using var one = new TemporaryDirectory();
        using var other = new TemporaryDirectory();
        await using var bed = await FaultFixture.StartAsync(one.Path, new Dictionary<string, string?>(), Token);
        (await bed.TryPutAsync("key", 70_000, Token)).ShouldBeTrue();
        await bed.Server.KillAsync(Token);
        await using (var second = await FaultFixture.StartAsync(other.Path, new Dictionary<string, string?>(), Token))
        {
            await second.Server.KillAsync(Token);
        }

        var identity = await File.ReadAllTextAsync(Path.Combine(bed.Objects, "store.json"), Token);
        await RefusedAsync(Path.Combine(other.Path, "metadata"), bed.Objects, "belongs to store");

        (await File.ReadAllTextAsync(Path.Combine(bed.Objects, "store.json"), Token)).ShouldBe(identity);
        await bed.RestartAsync(Token);
        await bed.VerifyAsync(Token);
    }

    [Fact]
    public async Task Restored_metadata_logs_a_mismatch_and_no_later_start_sweeps_unknown_blobs()
    {
        using var directory = new TemporaryDirectory();
        await using var bed = await FaultFixture.StartAsync(directory.Path, new Dictionary<string, string?>(), Token);
        (await bed.TryPutAsync("old", 300_000, Token)).ShouldBeTrue();
        await bed.Server.KillAsync(Token);
        var metadata = Path.GetDirectoryName(bed.MetadataPath)!;
        var backup = Directory.CreateDirectory(Path.Combine(directory.Path, "backup")).FullName;
        Copy(metadata, backup);
        await bed.RestartAsync(Token);
        // Write one blob in the boot that the backup knows, and one in a later boot.
        (await bed.Client.PutAsync("new", FaultFixture.BodyOf("new", 300_000), Token)).Expect(
            System.Net.HttpStatusCode.OK
        );
        await bed.Server.KillAsync(Token);
        await bed.RestartAsync(Token);
        (await bed.Client.PutAsync("newer", FaultFixture.BodyOf("newer", 300_000), Token)).Expect(
            System.Net.HttpStatusCode.OK
        );
        await bed.Server.KillAsync(Token);
        var blobs = BlobsOf(bed);
        blobs.Count.ShouldBe(3);

        Directory.Delete(metadata, recursive: true);
        Copy(backup, Directory.CreateDirectory(metadata).FullName);
        await bed.RestartAsync(Token);
        await LogsAsync(bed.Server, "Storage ownership mismatch");
        await bed.VerifyAsync(Token);
        for (var start = 0; start < 2; start++)
        {
            await bed.Server.KillAsync(Token);
            var lines = bed.Server.Log.Lines.Count;
            await bed.RestartAsync(Token);
            await LogsAsync(bed.Server, "Storage ownership mismatch", lines);
            BlobsOf(bed).ShouldBe(blobs);
        }

        await bed.VerifyAsync(Token);
    }

    private static async Task RefusedAsync(string metadata, string objects, string names)
    {
        await using var server = ServerProcess.Launch(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?>
                {
                    ["BLEEPSTORE__METADATA__SQLITE__PATH"] = Path.Combine(metadata, "metadata.db"),
                    ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = objects,
                    ["BLEEPSTORE__STORAGE__MIN_FREE"] = "0",
                },
            }
        );
        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        server.Log.StandardError.ShouldHaveSingleItem().ShouldContain(names);
    }

    private static List<string> BlobsOf(FaultFixture bed) =>
        [
            .. Directory
                .EnumerateFiles(bed.Objects, "*", SearchOption.AllDirectories)
                .Where(file => Path.GetFileName(file).Length == 32)
                .Order(StringComparer.Ordinal),
        ];

    private static void Copy(string from, string to)
    {
        foreach (var file in Directory.EnumerateFiles(from))
        {
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }

    private static async Task LogsAsync(ServerProcess server, string text, int after = 0)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(TestTimeout.Limit);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!server.Log.Lines.Skip(after).Any(line => line.Contains(text, StringComparison.Ordinal)))
        {
            await poll.WaitForNextTickAsync(limit.Token);
        }
    }
}
