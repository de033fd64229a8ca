using Amazon.S3;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Transfer.Moves;

namespace BleepStore.Tests.EndToEnd.Documentation;

/// <summary>
/// Runs every command of "Move a store", with a real MinIO as tier and replica. Each host is a directory, and <c>systemctl</c> controls a
/// server in the test process.
/// </summary>
[Part(Parts.Clients)]
public sealed class MoveGuideTests : IAsyncLifetime
{
    private const string ClaimSection = "Claim the store";

    private readonly TemporaryDirectory _directory = new();
    private readonly ILookup<string, GuideStep> _sections = Guide
        .ListSteps("operate/move.md")
        .ToLookup(step => step.Heading, StringComparer.Ordinal);
    private readonly TieredBucket _bucket;
    private TestDeployment _store;
    private MinioServer? _minio;
    private AmazonS3Client? _provider;

    public MoveGuideTests()
    {
        _store = new TestDeployment(_directory.Join("first", "data"));
        _bucket = new TieredBucket(() => _store.Server.Endpoint);
    }

    private string Backups => _directory.Join("backups");

    public async ValueTask InitializeAsync()
    {
        TestRequirement.Program("rsync", "Debian's rsync");
        _minio = await MinioServer.StartAsync();
        _provider = _minio.Connect();
        _store.UseTierAndTarget(_minio.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey);
        await _store.StartWithoutWatchAsync();
        await _store.PutRuleAsync();
        await ShouldWorkAsync("first");
    }

    public async ValueTask DisposeAsync()
    {
        _bucket.Dispose();
        await _store.DisposeAsync();
        _provider?.Dispose();
        await (_minio?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Dispose();
    }

    [Fact]
    public async Task Each_move_takes_one_command_and_a_clone_becomes_healthy_without_changing_the_original()
    {
        Directory.CreateDirectory(_directory.Join("disk"));
        await RunAsync("To a new disk");
        await ClaimAsync(_directory.Join("disk", "data"));

        await RunAsync("To a new host");
        await ClaimAsync(_directory.Join("host", "data"));

        await RunCloneAsync();

        await _store.StopAsync();
        var key = Path.Join(_store.Home, "root.key");
        _store = _store.At(Directory.CreateDirectory(_directory.Join("restored", "data")).FullName);
        File.Copy(key, Path.Join(_store.Home, "root.key"));
        (await _store.RunSuccessfullyAsync("restore", Backups)).ShouldContain("storage claim --all");
        await ClaimAsync(_store.Home);

        _sections
            .Select(section => section.Key)
            .ShouldBe(["To a new disk", "To a new host", ClaimSection, "Run a clone"]);
        _sections[ClaimSection]
            .SelectMany(step => step.Commands)
            .Count(line => line.StartsWith("bleepstore ", StringComparison.Ordinal))
            .ShouldBe(2);
    }

    private async Task ClaimAsync(string home)
    {
        _store = _store.At(home);
        await _store.StartWithoutWatchAsync();
        (await _store.GetHealthAsync()).ShouldBe("degraded");
        await _store.StopAsync();

        await RunAsync(ClaimSection);

        await ShouldWorkAsync(Path.GetFileName(Path.GetDirectoryName(home))!);
    }

    /// <summary>Requires that the tier, the replica and the retention of backups all work, and that no object was lost.</summary>
    private async Task ShouldWorkAsync(string key)
    {
        await _bucket.PutAsync(key, TieredBucket.Infrequent);
        await _bucket.ShouldBeIntactAsync();
        await _store.WaitForReplicationAsync();
        (await _provider!.DescribeAsync(MovingStore.ReplicaBucket)).Length.ShouldBe(_bucket.Objects.Count);
        await _store.RunSuccessfullyAsync("backup", Backups, "--keep", "1");
        MovingStore.ListSnapshots(Backups).Length.ShouldBe(1);
    }

    private async Task RunCloneAsync()
    {
        await using var original = _store;
        await original.StopAsync();
        var before = await DescribeProviderAsync();
        var snapshots = MovingStore.ListSnapshots(Backups);
        _store = original.At(_directory.Join("clone", "data"));
        TestDeployment.CopyDirectory(original.Home, _store.Home);
        await _store.StartWithoutWatchAsync();
        await _store.PutAsync("only-in-the-clone", [1]);

        await RunAsync("Run a clone");
        _store.RemoveTier();
        await _store.StartAsync();

        (await _store.GetHealthAsync()).ShouldBe("ok");
        await _store.RunMaintenanceAsync();
        await _store.RunSuccessfullyAsync("status");
        await _store.RunSuccessfullyAsync("check", "--online");
        await _bucket.ShouldBeIntactAsync("STANDARD");
        await _store.RunSuccessfullyAsync("backup", Backups, "--keep", "1");
        (await DescribeProviderAsync()).ShouldBe(before);
        var manifest = MovingStore.ListSnapshots(Backups).Except(snapshots).Single() + ".json";
        File.Delete(Path.Join(Backups, "snapshots", manifest));
        File.Delete(Path.Join(Backups, "copies", "snapshots", manifest));
        MovingStore.ListSnapshots(Backups).ShouldBe(snapshots);
        await _store.StopAsync();
        _store = original;
    }

    private async Task<string[]> DescribeProviderAsync() =>
        [
            .. await _provider!.DescribeAsync(MovingStore.TierBucket),
            .. await _provider!.DescribeAsync(MovingStore.ReplicaBucket),
        ];

    private async Task RunAsync(string section)
    {
        foreach (var step in _sections[section])
        {
            var parts = step.Commands.ShouldHaveSingleItem().Split("# prints ", StringSplitOptions.TrimEntries);
            var command = parts[0]
                .Replace("new-host:/var/lib/bleepstore", _directory.Join("host"), StringComparison.Ordinal)
                .Replace("/var/lib/bleepstore", Path.GetDirectoryName(_store.Home), StringComparison.Ordinal)
                .Replace("/mnt/new", _directory.Join("disk"), StringComparison.Ordinal);
            var output = await RunCommandAsync(command);
            output.ShouldContain(parts.ElementAtOrDefault(1) ?? "");
            foreach (var pattern in step.Patterns)
            {
                output.ShouldMatch("(?m)" + pattern);
            }
        }
    }

    private async Task<string> RunCommandAsync(string command)
    {
        switch (command.Split(' '))
        {
            case ["bleepstore", .. var arguments]:
                return await _store.RunSuccessfullyAsync(arguments);
            case ["systemctl", "enable", "--now", "bleepstore"]:
                await _store.StartWithoutWatchAsync();
                return "";
            case ["systemctl", "stop", "bleepstore"] or ["systemctl", "disable", "--now", "bleepstore"]:
                await _store.StopAsync();
                return "";
            default:
                command.ShouldStartWith("rsync ");
                var result = await ToolProcess.RunAsync(
                    new ToolCommand("/bin/sh", "-c", command),
                    TestContext.Current.CancellationToken
                );
                result.ExitCode.ShouldBe(0, result.Describe());
                return result.StandardOutput;
        }
    }
}
