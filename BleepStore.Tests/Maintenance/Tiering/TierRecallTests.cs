using System.Text.Json.Nodes;
using Amazon.S3.Model;
using BleepStore.S3.Content.Writing;
using BleepStore.Tests.Admin.Disks;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Tiering;

/// <summary><c>bleepstore tier recall</c> on a disk pool with two local tiers and a declared transition.</summary>
[Part(Parts.Slow)]
public sealed class TierRecallTests : IAsyncLifetime
{
    private const string Bucket = PoolDeployment.Bucket;
    private const string Declared = """
        [{"ID": "old", "Status": "Enabled", "Filter": {"ObjectSizeGreaterThan": 0}, "Transitions": [{"Days": 1, "StorageClass": "GLACIER_IR"}]}]
        """;

    private static readonly string[] Keys = ["a/inline", "a/large", "b/packed"];

    private readonly PoolDeployment _store = new(disks: 3, "2+1");
    private long? _freeBytes;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        foreach (var (index, (name, storageClass)) in new[] { ("cold", "GLACIER_IR"), ("warm", "STANDARD_IA") }.Index())
        {
            var tier = $"storage.tiers.{index}";
            (_store.Settings[$"{tier}.name"], _store.Settings[$"{tier}.classes.0"]) = (name, storageClass);
            (_store.Settings[$"{tier}.backend"], _store.Settings[$"{tier}.local.root_dir"]) = (
                "local",
                _store.CreateDirectory(name)
            );
        }

        _store.Settings.Remove("server.buckets.0");
        (_store.Settings["server.buckets.0.name"], _store.Settings["server.buckets.0.lifecycle"]) = (Bucket, Declared);
        (_store.Settings["lifecycle.day"], _store.Settings["storage.delete_grace_period"]) = ("100ms", "0");
        _store.Configure = options =>
            options.ConfigureServices = services =>
                services.AddSingleton(
                    new FreeSpaceGuard(
                        () => new DiskSpace(_freeBytes, Total: null),
                        () => new DiskSpace(null, Total: null),
                        minFree: 0,
                        new SteppingClock()
                    )
                );
        await _store.StartAsync();
        await _store.PutAsync(Keys[0], 100);
        await _store.PutAsync(Keys[1], 400_000, isEncrypted: true);
        await _store.PutAsync(Keys[2], 50_000);
        await TestTimeout.UntilAsync(async () => await ListClassesAsync() == "GLACIER_IR GLACIER_IR GLACIER_IR");
    }

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Fact]
    public async Task A_recall_checks_first_then_moves_a_prefix_and_the_rest_until_the_tier_can_be_removed()
    {
        (await RecallAsync(ExitCodes.Failure, "cold", "files/a/")).ShouldContain(
            "rule 'old' of bucket files would move the recalled data out again"
        );
        (await RecallAsync(ExitCodes.Failure, "cold")).ShouldContain("would move data to tier cold again");
        (await RecallAsync(ExitCodes.Failure, "ice")).ShouldContain("storage.tiers has cold, warm");
        await RemoveRuleAsync();
        _freeBytes = 449_000;
        (await RecallAsync(ExitCodes.Failure, "cold")).ShouldContain("lacks the free space for 450000 bytes");
        _freeBytes = null;
        (await RecallAsync(ExitCodes.Success, "cold", "--dry-run")).ShouldContain("3 versions (439.5 KiB) would move");
        (await ListClassesAsync()).ShouldBe("GLACIER_IR GLACIER_IR GLACIER_IR");

        (await RecallAsync(ExitCodes.Success, "cold", "files/a/", "--to", "warm", "--rate", "100MiB")).ShouldContain(
            "moved 2 versions"
        );
        (await ListClassesAsync()).ShouldBe("STANDARD_IA STANDARD_IA GLACIER_IR");
        await _store.ShouldHaveAsync(Keys);

        var upload = new InitiateMultipartUploadRequest
        {
            BucketName = Bucket,
            Key = "open",
            StorageClass = "GLACIER_IR",
        };
        await _store.Server.Client.InitiateMultipartUploadAsync(upload, Token);
        (await RecallAsync(ExitCodes.Failure, "cold")).ShouldContain("such as files/open");
        (await RecallAsync(ExitCodes.Success, "cold", "--abort-uploads")).ShouldContain("Aborted multipart uploads: 1");
        var summary = JsonNode.Parse(
            (await RecallAsync(ExitCodes.Success, "warm", "--json")).TrimEnd().Split('\n')[^1]
        )!["summary"]!;
        ((int)summary["moved_versions"]!, (int)summary["moved_bytes"]!, (bool)summary["complete"]!).ShouldBe(
            (2, 400_000, true)
        );
        foreach (var tier in new[] { "cold", "warm" })
        {
            await TestTimeout.UntilAsync(async () =>
                (await RecallAsync(ExitCodes.Success, tier)).Contains("You can remove it", StringComparison.Ordinal)
            );
        }

        await TestTimeout.UntilAsync(async () =>
            JsonNode.Parse(await _store.RunAsync(ExitCodes.Success, "tier", "list"))!["tiers"]!
                .AsArray()
                .Count(tier => (bool)tier!["removable"]!) == 2
        );
        await _store.StopAsync(isClean: true);
        _store
            .Settings.Keys.Where(key => key.StartsWith("storage.tiers", StringComparison.Ordinal))
            .ToList()
            .ForEach(key => _store.Settings.Remove(key));
        _store.Settings["server.buckets.0.lifecycle"] = Declared;
        (await Should.ThrowAsync<Exception>(_store.StartAsync)).Message.ShouldContain(
            "No storage tier serves the storage class GLACIER_IR"
        );
        _store.Settings.Remove("server.buckets.0.lifecycle");
        await _store.StartAsync();
        (await ListClassesAsync()).ShouldBe("STANDARD STANDARD STANDARD");
        await _store.ShouldHaveAsync(Keys);
    }

    [Fact]
    public async Task A_recall_moves_the_other_versions_and_fails_if_one_is_corrupt_in_the_tier()
    {
        await RemoveRuleAsync();
        await CorruptTierAsync();

        var output = await RecallAsync(ExitCodes.Failure, "cold");

        output.ShouldContain("Failed to move files/a/large");
        output.ShouldContain("incomplete, with 1 version");
        (await ListClassesAsync()).ShouldBe("STANDARD GLACIER_IR STANDARD");
    }

    [Fact]
    public async Task A_scheduled_scrub_finds_corruption_in_a_tier_if_it_is_told_to_read_tiers()
    {
        await _store.StopAsync(isClean: true);
        await CorruptTierAsync();
        (_store.Settings["scrub.interval"], _store.Settings["scrub.tiers"]) = ("1s", "true");

        await _store.StartAsync();

        await TestTimeout.UntilAsync(async () =>
            (string?)JsonNode.Parse(await _store.GetAsync("/health"))!["checks"]?["object_data"]?["status"]
            == "degraded"
        );
    }

    private async Task RemoveRuleAsync()
    {
        await _store.StopAsync(isClean: true);
        _store.Settings.Remove("server.buckets.0.lifecycle");
        await _store.StartAsync();
    }

    private async Task CorruptTierAsync()
    {
        var blob = Directory
            .GetDirectories(_store.CreateDirectory("cold"), "??")
            .SelectMany(Directory.GetFiles)
            .Single(path => new FileInfo(path).Length > 400_000);
        var bytes = await File.ReadAllBytesAsync(blob, Token);
        bytes[300_000] ^= 1;
        await File.WriteAllBytesAsync(blob, bytes, Token);
    }

    private Task<string> RecallAsync(int exitCode, params string[] arguments) =>
        _store.RunAsync(exitCode, ["tier", "recall", .. arguments]);

    private async Task<string> ListClassesAsync() =>
        string.Join(
            ' ',
            (
                await _store.Server.Client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token)
            ).S3Objects.Select(found => found.StorageClass.Value)
        );

    /// <summary>Outdates each measurement of the free space at once.</summary>
    private sealed class SteppingClock : TimeProvider
    {
        private long _timestamp;

        public override long GetTimestamp() => Interlocked.Add(ref _timestamp, TimestampFrequency);
    }
}
