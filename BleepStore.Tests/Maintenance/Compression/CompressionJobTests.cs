using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Compression;
using BleepStore.Metadata.Commands;
using BleepStore.Storage;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Maintenance.Compression;

/// <summary>Tests what is compressed and when, and that the status is true.</summary>
public sealed class CompressionJobTests : CompressionTest
{
    [Fact]
    public async Task The_job_compresses_after_an_hour_and_keeps_only_the_original_for_another()
    {
        await StartAsync();
        await Store.PutAsync("deleted", Text);
        var original = new BlobId((await GetSegmentAsync()).BlobId);
        await RunAsync("on");
        await RunJobsAfterAsync(minutes: 30);
        (await GetReportAsync()).Waiting.Count.ShouldBe(2);

        await RunJobsAfterAsync(minutes: 70);
        var deleted = new BlobId((await GetSegmentAsync("deleted")).BlobId);
        await Store.DeleteAsync("deleted");
        await RunJobsAfterAsync(minutes: 120);

        (await GetReportAsync()).Replaced.Count.ShouldBe(2);
        (await Store.ListBlobsAsync()).ShouldContain(original);
        (await Store.ListBlobsAsync()).ShouldNotContain(deleted);

        await RunJobsAfterAsync(minutes: 140);

        (await Store.ListBlobsAsync()).ShouldHaveSingleItem().ShouldNotBe(original);
        await Store.ShouldHaveAsync("text", Text);
    }

    [Fact]
    public async Task The_estimate_the_status_and_the_metric_give_the_saving_and_each_reason_to_skip()
    {
        await StartAsync();
        await Store.PutAsync("small", Text[..10_000]);
        await Store.PutAsync("random", SeededBytes.Create(300_000, seed: 1));
        var encrypted = new PutObjectRequest
        {
            BucketName = Bucket,
            Key = "encrypted",
            ContentBody = new string('a', 50_000),
            ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256,
        };
        await Store.Server.Client.PutObjectAsync(encrypted, Token);
        var estimate = (long)JsonNode.Parse(await RunAsync("on", "--dry-run", "--json"))!["saved_bytes"]!;
        (await GetStatusAsync()).State.ShouldBe("off");

        (await RunAsync("on", "--wait")).ShouldContain("Skipped, encrypted");

        var report = await GetReportAsync();
        report.Skipped.ShouldBe(new SkippedData(new(1, 10_000), new(1, 50_000), new(1, 300_000), default, default));
        report.SavedBytes.ShouldBe(Text.Length - (await GetSegmentAsync()).Compression!.Length);
        ((double)estimate / report.SavedBytes).ShouldBe(1, tolerance: 0.05);
        var client = Store.Server.CreateHttpClient();
        await TestTimeout.UntilAsync(async () =>
            (await client.GetStringAsync("/metrics", Token)).Contains(
                $"bleepstore_compression_bytes{{state=\"saved\"}} {report.SavedBytes}",
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public async Task Off_has_finished_only_when_the_blobs_of_deleted_versions_are_gone_too()
    {
        Store.Settings["storage.delete_grace_period"] = "24h";
        await StartAsync();
        await RunAsync("on", "--wait");
        await Store.DeleteAsync("text");

        await RunAsync("off");
        await RunJobsAfterAsync(minutes: 70);

        (await RunAsync()).ShouldContain("Not yet deleted: 1 compressed blob.");
        Store.Settings["storage.delete_grace_period"] = "0";
        await Store.StartAsync();
        await Store.Server.RunJobAsync("garbage_collection");
        (await RunAsync("off", "--wait")).ShouldContain("The store has no compressed data.");
    }

    [Theory]
    [InlineData("on", "Free space is low")]
    [InlineData("off", "would not fit")]
    public async Task Compression_pauses_while_clients_can_still_upload(string state, string reason)
    {
        await StartAsync();
        await RunAsync(state == "on" ? "off" : "on", "--wait");
        FreeBytes = 200 << 20;

        await RunAsync(state);
        await RunJobsAfterAsync(minutes: 70);

        (await GetReportAsync()).Pause.ShouldNotBeNull().ShouldContain(reason);
        await Store.PutAsync("small", [1]);
        FreeBytes = long.MaxValue;
        await RunJobsAfterAsync(minutes: 70);
        (await GetReportAsync()).Waiting.Count.ShouldBe(0);
    }

    [Fact]
    public async Task Rewrites_that_wait_for_their_turn_do_not_count_on_the_same_space()
    {
        await StartAsync();
        foreach (var key in (string[])["a", "b", "c", "d", "e"])
            await Store.PutAsync(key, Text);
        FreeBytes = (256 << 20) + Text.Length;
        OnCrashPoint = name =>
        {
            if (name == "compression.copied")
                FreeBytes -= Text.Length;
        };

        await RunAsync("on");
        await RunJobsAfterAsync(minutes: 70);

        (await GetReportAsync()).Compressed.Count.ShouldBe(1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_large_object_needs_space_only_for_its_copy_even_if_its_start_misleads(bool shrinks)
    {
        await Store.StartAsync();
        var body = shrinks ? new byte[40 << 20] : SeededBytes.Create(40 << 20, seed: 1);
        body.AsSpan(0, 8 << 20).Clear();
        await Store.PutAsync("text", body);
        FreeBytes = (256 + 20) << 20;
        UsedBytes = () => CountLargeFiles() > 1 ? 16 << 20 : 0;

        await RunAsync("on");
        await RunJobsAfterAsync(minutes: 70);

        var report = await GetReportAsync();
        report.Compressed.Count.ShouldBe(shrinks ? 1 : 0);
        (report.Pause ?? "").Contains("needs about 16 MiB", StringComparison.Ordinal).ShouldBe(!shrinks);

        int CountLargeFiles() =>
            new DirectoryInfo(Store.Objects)
                .EnumerateFiles("*", SearchOption.AllDirectories)
                .Count(file => file.Length > 8 << 20);
    }

    [Fact]
    public async Task On_says_that_default_encryption_prevents_compression()
    {
        await Store.StartAsync();
        var rule = new ServerSideEncryptionRule
        {
            ServerSideEncryptionByDefault = new() { ServerSideEncryptionAlgorithm = ServerSideEncryptionMethod.AES256 },
        };
        var request = new PutBucketEncryptionRequest
        {
            BucketName = Bucket,
            ServerSideEncryptionConfiguration = new() { ServerSideEncryptionRules = [rule] },
        };
        (await RunAsync("on")).ShouldNotContain("encrypts");

        await Store.Server.Client.PutBucketEncryptionAsync(request, Token);

        (await RunAsync("on", "--wait")).ShouldContain("encrypts new objects by default");
    }

    [Fact]
    public async Task The_sqlite_backend_rejects_the_setting_and_skips_its_declaration()
    {
        Store.Settings["storage.backend"] = "sqlite";
        Store.Settings["storage.sqlite.path"] = Scratch.Join("blobs.db");
        Store.Settings.Remove("server.buckets.0");
        Store.Settings["server.buckets.0.name"] = Bucket;
        Store.Settings["server.buckets.0.compression"] = "true";
        await Store.StartAsync();

        (await Store.RunAsync("bucket", "compression", Bucket, "on")).Output.ShouldContain(
            CompressionLimits.SqliteReason
        );

        (await GetStatusAsync()).State.ShouldBe("off");
    }

    [Fact]
    public async Task The_estimate_promises_no_saving_for_a_linked_copy()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The server links copies only on Linux.");
        await StartAsync();
        await Store.Server.Client.CopyObjectAsync(Bucket, "text", Bucket, "copy", Token);

        var estimate = JsonNode.Parse(await RunAsync("--dry-run", "--json"))!;

        ((long)estimate["copies"]!["bytes"]!).ShouldBe(Text.Length);
        ((long)estimate["saved_bytes"]!).ShouldBeLessThan(Text.Length * 2 / 3);
    }

    [Fact]
    public async Task A_damaged_copy_is_deleted_and_the_original_stays()
    {
        await StartAsync();
        var originals = InProcessCluster.BlobFiles(Store);
        OnCrashPoint = name =>
        {
            if (name == "compression.copied")
                InProcessCluster.FlipBit(InProcessCluster.BlobFiles(Store).Except(originals).Single(), offset: 200_000);
        };

        var (exitCode, output) = await Store.RunAsync("bucket", "compression", Bucket, "on", "--wait");

        exitCode.ShouldBe(ExitCodes.Failure);
        output.ShouldContain("The copy failed verification");
        InProcessCluster.BlobFiles(Store).ShouldBe(originals);
        await Store.ShouldHaveAsync("text", Text);
    }

    [Fact]
    public async Task A_damaged_version_is_named_and_does_not_stop_the_others()
    {
        await StartAsync();
        InProcessCluster.FlipBit(InProcessCluster.BlobFiles(Store).Single(), offset: 1000);
        await Store.PutAsync("z", Text);

        var (exitCode, output) = await Store.RunAsync("bucket", "compression", Bucket, "on", "--wait");

        exitCode.ShouldBe(ExitCodes.Failure);
        output.ShouldContain("Failed to compress files/text");
        (await GetSegmentAsync("z")).Compression.ShouldNotBeNull();
    }

    [Fact]
    public async Task An_upload_during_compression_wins()
    {
        await StartAsync();

        await InterruptAsync(
            "compression.verified",
            () => RunAsync("on", "--wait"),
            () => Store.PutAsync("text", [1, 2])
        );

        await Store.ShouldHaveAsync("text", [1, 2]);
        (await GetStatusAsync()).Store.Blobs.ShouldBe(0);
    }

    [Fact]
    public async Task A_declaration_turns_compression_on_and_off()
    {
        Store.Settings.Remove("server.buckets.0");
        Store.Settings["server.buckets.0.name"] = Bucket;
        Store.Settings["server.buckets.0.compression"] = "false";
        await StartAsync();
        (await GetStatusAsync()).Store.ShouldBe(default);

        Store.Settings["server.buckets.0.compression"] = "true";
        await Store.StartAsync();
        await RunAsync("--wait");
        (await GetSegmentAsync()).Compression.ShouldNotBeNull();

        Store.Settings["server.buckets.0.compression"] = "false";
        await Store.StartAsync();
        await RunJobsAfterAsync(minutes: 0);
        (await GetStatusAsync()).State.ShouldBe("expanding");
        await RunJobsAfterAsync(minutes: 70);
        (await GetStatusAsync()).Store.ShouldBe(default);
        await Store.ShouldHaveAsync("text", Text);
    }

    [Fact]
    public async Task A_gateway_rejects_the_setting_with_its_reason()
    {
        await using var provider = await TestServer.StartAsync(_ => { });
        await Store.UseProviderAsync(provider);
        await Store.StartAsync();

        (await Store.RunAsync("bucket", "compression", Bucket, "on")).Output.ShouldContain(
            CompressionLimits.GatewayReason
        );

        (await GetStatusAsync()).State.ShouldBe("off");
    }

    [Fact]
    public async Task A_check_finds_and_repairs_a_wrong_counter()
    {
        await StartAsync();
        await RunAsync("on", "--wait");
        await Metadata.ExecuteAsync(new AdjustCompressedBlobs(-1) { Time = Store.Time.GetUtcNow() }, Token);
        await Store.StopAsync();

        (await Store.RunAsync("check", "--repair")).Output.ShouldContain("compressed blobs shows 0, but found 1");

        await Store.StartAsync();
        (await GetStatusAsync()).Store.Blobs.ShouldBe(1);
    }
}
