using System.Text.Json.Nodes;
using Amazon.S3.Model;
using BleepStore.Maintenance.Pool;
using BleepStore.Maintenance.Tiering;
using BleepStore.Storage.FileSystem;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Compression;

/// <summary>Combines compression with the features that handle stored bytes.</summary>
[Part(Parts.Slow)]
public sealed class CompressedStoreTests : CompressionTest
{
    private string Target => Scratch.Join("backups");

    [Fact]
    public async Task A_store_restore_and_a_bucket_restore_keep_the_compressed_bytes()
    {
        await StartAsync();
        await Store.RunSuccessfullyAsync("backup", Target, "--with-root-key");
        await RunAsync("on", "--wait");
        await Store.RunSuccessfullyAsync("backup", Target, "--with-root-key");
        await Store.RunSuccessfullyAsync("backup", "verify", Target);
        var manifests = Directory
            .GetFiles(Path.Join(Target, "snapshots"), "*.json")
            .Select(path => JsonNode.Parse(File.ReadAllText(path))!);
        manifests
            .Select(manifest => ((int)manifest["format"]!, (long?)manifest["saved_bytes"]))
            .Order()
            .ShouldBe([(4, null), (5, (await GetReportAsync()).SavedBytes)]);

        await Store.DeleteAsync("text");
        await Store.RunSuccessfullyAsync("restore", Target, "--bucket", Bucket);
        await Store.ShouldHaveAsync("text", Text);

        await Store.StopAsync();
        Directory.Delete(Store.Home, recursive: true);
        await Store.RunSuccessfullyAsync("restore", Target);
        await Store.StartAsync();
        await Store.ShouldHaveAsync("text", Text);
        (await GetStatusAsync()).Store.ShouldBe(new(Buckets: 1, Blobs: 1));
    }

    [Fact]
    public async Task An_export_gets_a_new_version_only_with_compression_and_is_imported_whole()
    {
        await StartAsync();
        (await ExportAsync("plain.json")).ShouldBe(1);
        await Store.StartAsync();
        await RunAsync("on", "--wait");
        (await ExportAsync("compressed.json")).ShouldBe(2);
        Array.ForEach(Directory.GetFiles(Store.Home, "metadata.db*"), File.Delete);

        await Store.RunSuccessfullyAsync("meta", "import", Scratch.Join("compressed.json"));

        await Store.StartAsync();
        await Store.ShouldHaveAsync("text", Text);
        (await GetStatusAsync()).Store.ShouldBe(new(Buckets: 1, Blobs: 1));

        async Task<int> ExportAsync(string name)
        {
            await Store.StopAsync();
            await Store.RunSuccessfullyAsync("meta", "export", Scratch.Join(name), "--include-credentials");
            return (int)
                JsonNode.Parse(await File.ReadAllTextAsync(Scratch.Join(name), Token))!["bleepstore_export"]![
                    "version"
                ]!;
        }
    }

    [Fact]
    public async Task An_outdated_database_reads_the_original_and_compresses_nothing()
    {
        await StartAsync();
        Store.CopyDatabase(Scratch.Join("old.db"));
        await Store.StartAsync();
        await RunAsync("on", "--wait");
        await RunJobsAfterAsync(minutes: 30);
        await Store.SwapDatabaseAsync(Scratch.Join("old.db"));
        await Store.StartAsync();

        await RunAsync("on");
        await RunJobsAfterAsync(minutes: 70);

        await Store.ShouldHaveAsync("text", Text);
        (await GetSegmentAsync()).Compression.ShouldBeNull();
        (await GetReportAsync()).Pause.ShouldNotBeNull();
    }

    [Fact]
    public async Task Data_stays_compressed_in_a_tier_and_off_needs_its_recall()
    {
        Store.Configure += options =>
            options.AddLocalTier("cold", "GLACIER_IR", Directory.CreateDirectory(Scratch.Join("cold")).FullName);
        await StartAsync();
        await RunAsync("on", "--wait");
        var client = Store.Server.Client;
        var transition = new LifecycleTransition
        {
            Date = new DateTime(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc),
            StorageClass = "GLACIER_IR",
        };
        var rule = new LifecycleRule
        {
            Status = "Enabled",
            Filter = new LifecycleFilter(),
            Transitions = [transition],
        };
        await client.PutLifecycleConfigurationAsync(Bucket, new LifecycleConfiguration { Rules = [rule] }, Token);
        await Store.Server.RunJobAsync("transition_survey");
        await TestTimeout.UntilAsync(async () => (await GetSegmentAsync()).Tier == "cold");
        await Store.ShouldHaveAsync("text", Text);
        await client.DeleteLifecycleConfigurationAsync(Bucket, Token);

        var (exitCode, output) = await Store.RunAsync("bucket", "compression", Bucket, "off", "--wait");

        exitCode.ShouldBe(ExitCodes.Failure);
        output.ShouldContain($"bleepstore tier recall cold {Bucket}");
        await Store.RunSuccessfullyAsync("tier", "recall", "cold", Bucket);
        await RunJobsAfterAsync(minutes: 10);
        (await GetSegmentAsync()).Compression.ShouldBeNull();
        await Store.ShouldHaveAsync("text", Text);
    }

    [Fact]
    public async Task The_plans_of_a_pool_and_of_transitions_count_the_compressed_size()
    {
        Store.Configure += options =>
            options.AddLocalTier("cold", "GLACIER_IR", Directory.CreateDirectory(Scratch.Join("cold")).FullName);
        await StartAsync();
        var body = SeededBytes.CreateText(PartBytes + 100_000, seed: 2);
        await PutPartsAsync("parts", body);
        await RunAsync("on", "--wait");
        var storedBytes = Text.Length + body.Length - (await GetReportAsync()).SavedBytes;

        (await new MetadataPoolCatalog(Metadata, Store.Time).EstimateBytesAsync(Token)).ShouldBe(storedBytes);

        // The transitions are due only for the scan below, whose clock is ahead.
        var rule = new LifecycleRule
        {
            Status = "Enabled",
            Filter = new LifecycleFilter(),
            Transitions = [new LifecycleTransition { Days = 1, StorageClass = "GLACIER_IR" }],
        };
        await Store.Server.Client.PutLifecycleConfigurationAsync(
            Bucket,
            new LifecycleConfiguration { Rules = [rule] },
            Token
        );
        TimeProvider later = new FakeTimeProvider(Store.Time.GetUtcNow().AddDays(3));
        var due = ActivatorUtilities.CreateInstance<DueTransitions>(Store.Server.Services, later);
        var pages = await due.ScanAsync(Bucket, Token).ToListAsync(Token);
        pages.SelectMany(page => page).Sum(move => move.Bytes).ShouldBe(storedBytes);
    }

    [Fact]
    public async Task A_pool_keeps_an_original_whose_shards_are_smaller_than_the_replicas_of_its_copy()
    {
        UseDisks(6);
        await StartAsync();
        await Store.PutAsync("medium", Text[..400_000]);

        await RunAsync("on", "--wait");

        (await GetSegmentAsync("medium")).IsIncompressible.ShouldBeTrue();
        (await GetSegmentAsync()).Compression.ShouldNotBeNull();
    }

    [Fact]
    public async Task A_pool_repairs_a_lost_shard_of_a_compressed_object()
    {
        UseDisks(6);
        await StartAsync();
        await Store.PutAsync("large", SeededBytes.CreateText(3 << 20, seed: 2));
        var originals = ListShards();
        await RunAsync("on", "--wait");
        var shard = ListShards().Except(originals).Single();
        var bytes = await File.ReadAllBytesAsync(shard, Token);
        File.Delete(shard);

        await Store.RunAsync("check", "--deep", "--online");

        await TestTimeout.UntilAsync(() => File.Exists(shard));
        TestFiles.ReadAllBytes(shard).ShouldBe(bytes);

        string[] ListShards() =>
            [.. Directory.GetDirectories(Scratch.Join("disk0"), "??").SelectMany(Directory.GetFiles)];
    }

    [Fact]
    public async Task A_pool_pauses_while_its_disks_are_nearly_full_whatever_its_total_says()
    {
        UseDisks(3);
        Store.Configure += options =>
            options.ConfigureDisks = settings =>
                settings with
                {
                    FileSystemOf = path => Limit(settings.FileSystemOf(path)),
                };
        await StartAsync();

        await RunAsync("on");
        await RunJobsAfterAsync(minutes: 70);

        (await GetSegmentAsync()).Compression.ShouldBeNull();
        (await GetReportAsync()).Pause.ShouldNotBeNull().ShouldContain("Free space is low");

        static IFileSystem Limit(IFileSystem files) =>
            OverriddenCalls.Around(files, (call, _) => call == nameof(files.FreeBytes) ? 200L << 20 : null);
    }

    [Fact]
    public async Task A_degraded_pool_compresses_nothing()
    {
        UseDisks(6);
        await StartAsync();
        await Store.StopAsync();
        TestFiles.Move(Scratch.Join("disk0"), Scratch.Join("unmounted"));
        await Store.StartAsync();

        await RunAsync("on");
        await RunJobsAfterAsync(minutes: 70);

        (await GetSegmentAsync()).Compression.ShouldBeNull();
        (await GetReportAsync()).Pause.ShouldNotBeNull().ShouldContain("The pool is degraded");
    }
}
