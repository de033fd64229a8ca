using System.Text.RegularExpressions;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Events;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Transfer.Replication;
using BleepStore.Transfer.Rewind;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Rewind;

/// <summary><c>bucket rewind</c> with concurrent writers, faults, limits and incomplete history.</summary>
public sealed class BucketRewindTests : RewindTest
{
    [Fact]
    public async Task Invalid_requests_are_explained_and_change_nothing()
    {
        await StartAsync();
        await PutAsync("a");
        await S3.PutBucketAsync("plain", Token);

        (await RewindAsync(2, "yesterday")).ShouldContain("Add Z or an offset to a time");
        (await RewindAsync(1, "2999-01-01T01:00+01:00")).ShouldContain("2999-01-01T00:00:00Z is in the future");
        (await RewindAsync(1, "2001-01-01T00:00:00Z")).ShouldContain(
            "keep    a: uncertain, because the bucket did not exist at that time"
        );
        (await RewindAsync(1, Now, "--keep-after", "2001-01-01T00:00:00Z")).ShouldContain("must not be earlier");
        (await RunAsync(1, ["rewind", "missing", "--to", Now], Token)).ShouldContain("Bucket missing does not exist");
        (await RunAsync(1, ["rewind", "plain", "--to", Now], Token)).ShouldContain("never had versioning");
        (await RunAsync(1, ["rewind", $"s3://{Bucket}/typo/", "--to", Now], Token)).ShouldContain(
            "No key starts with the prefix"
        );
        await SetVersioningAsync(VersionStatus.Suspended);
        (await RewindAsync(1, Now)).ShouldContain("Versioning is suspended");
        (await ListVersionsAsync()).ShouldHaveSingleItem();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_multipart_object_keeps_its_parts_and_the_printed_time_undoes_the_rewind()
    {
        await StartAsync();
        await IntegrityFixture.PutPartsAsync(S3, "parts", 3, 1, 3);
        var (good, time) = (await DescribeAsync(), Now);
        await PutAsync("parts");
        await PutAsync("note");
        var bad = await DescribeAsync();

        // A crash leaves the upload of an earlier attempt behind.
        var bucket = (await Store.FindBucketAsync(Bucket, Token))!;
        var left = new UploadRecord
        {
            UploadId = new string('0', 36) + "726577696e64",
            BucketId = bucket.BucketId,
            Key = "parts",
            InitiatorId = bucket.OwnerId,
            Acl = bucket.Acl,
        };
        await Store.ExecuteAsync(
            new CreateUpload
            {
                Time = TimeProvider.System.GetUtcNow(),
                Bucket = Bucket,
                Upload = left,
            },
            Token
        );
        var own = await S3.InitiateMultipartUploadAsync(Bucket, "parts", Token);
        var output = await RewindAsync(0, time);

        (await DescribeAsync()).ShouldBe(good);
        (
            await S3.GetObjectMetadataAsync(
                new GetObjectMetadataRequest
                {
                    BucketName = Bucket,
                    Key = "parts",
                    PartNumber = 1,
                },
                Token
            )
        ).PartsCount.ShouldBe(2);
        (await S3.ListMultipartUploadsAsync(Bucket, Token))
            .MultipartUploads.ShouldHaveSingleItem()
            .UploadId.ShouldBe(own.UploadId);
        output.ShouldContain("a rewind can neither detect nor undo them");
        await RewindAsync(0, output.Split("To undo this, rewind to ")[1].Split(".\n")[0]);
        (await DescribeAsync()).ShouldBe(bad);
        await ShouldBeConsistentAsync();
    }

    [Fact]
    public async Task Writes_during_the_rewind_are_kept_and_reported()
    {
        await StartAsync();
        await PutAsync("deleted", length: BlobBytes);
        await PutAsync("same-etag", length: BlobBytes);
        await PutAsync("unchanged");
        var time = Now;
        await DeleteAsync("deleted");
        await PutAsync("same-etag", seed: 2);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var waits = Storage.Waits;
        Storage.Gate = gate.Task;
        var rewind = RewindAsync(1, time);
        await TestTimeout.UntilAsync(() => Storage.Waits == waits + 2);

        await DeleteAsync("deleted");
        await PutAsync("same-etag", seed: 2);
        await PutAsync("unchanged", seed: 3);
        await PutAsync("new\u001b\n");
        var count = (await Store.CountAllAsync(Token)).Bytes;
        gate.SetResult();

        var output = await rewind;
        output.ShouldContain("0 restored");
        Regex
            .Count(output, "^skip .*written while the rewind ran$", RegexOptions.Multiline, TestTimeout.Limit)
            .ShouldBe(4, output);
        output.ShouldNotContain("\u001b");
        (await Store.CountAllAsync(Token)).Bytes.ShouldBe(count);
        await ShouldBeConsistentAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_interrupted_rewind_resumes_without_duplicates(bool isSuspended)
    {
        await StartAsync();
        await PutAsync("blob", length: BlobBytes);
        await PutAsync("inline");
        var (good, time) = (await DescribeAsync(), Now);
        await DeleteAsync("blob");
        await DeleteAsync("inline");
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Storage.Gate = gate.Task;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var started = Now;
        var rewind = RunAsync(isSuspended ? 1 : 130, ["rewind", Bucket, "--to", time], stop.Token);
        await TestTimeout.UntilAsync(async () => (await ListVersionsAsync()).Count == 5);

        if (isSuspended)
        {
            await SetVersioningAsync(VersionStatus.Suspended);
            gate.SetResult();
        }
        else
        {
            await stop.CancelAsync();
        }

        (await rewind).ShouldContain("To resume, run the same command again");
        await Server.Log.WaitForAsync("ended (stopped)");
        gate.TrySetResult();
        await SetVersioningAsync(VersionStatus.Enabled);
        await PutAsync("later");
        (await RewindAsync(1, time, "--keep-after", started)).ShouldContain("0 deleted, 1 unchanged, 1 skipped");
        (await RewindAsync(0, time)).ShouldContain("0 restored (0 B), 1 deleted");
        (await DescribeAsync()).ShouldBe(good);
        (await ListVersionsAsync()).Count.ShouldBe(8);
    }

    [Fact]
    public async Task Keys_that_cannot_be_restored_are_skipped_and_the_others_are_restored()
    {
        await StartAsync(options => options.Set("encryption.allow_customer_keys_over_http", "true"));
        await PutAsync("sse-c", configure: put =>
            (put.ServerSideEncryptionCustomerMethod, put.ServerSideEncryptionCustomerProvidedKey) = (
                ServerSideEncryptionCustomerMethod.AES256,
                Convert.ToBase64String(new byte[32])
            )
        );
        await PutAsync("large", length: BlobBytes);
        await PutAsync("small");
        var time = Now;
        await Task.WhenAll(DeleteAsync("sse-c"), DeleteAsync("large"), DeleteAsync("small"));
        await RunAsync(0, ["quota", "set", Bucket, "--max-bytes", "30000"], Token);

        foreach (var output in new[] { await RewindAsync(1, time, "--dry-run"), await RewindAsync(1, time) })
        {
            output.ShouldMatch("skip +sse-c .*SSE-C");
            output.ShouldMatch("skip +large .*quota");
        }

        await RunAsync(0, ["quota", "set", Bucket, "--max-bytes", "1MiB"], Token);
        Storage.Failure = new BlobCorruptException(default, "checksum mismatch");
        (await RewindAsync(1, time)).ShouldMatch("skip +large .*checksum mismatch");
        Storage.Failure = new StorageFullException("full");
        (await RewindAsync(1, time)).ShouldContain("The rewind did not finish");
        (await DescribeAsync()).Keys.ShouldBe(["small"]);
    }

    [Fact]
    public async Task Locks_are_kept_events_are_published_and_blocked_public_ACLs_are_dropped()
    {
        await StartAsync(hasLock: true);
        await S3.DeletePublicAccessBlockAsync(new() { BucketName = Bucket }, Token);
        await S3.DeleteBucketOwnershipControlsAsync(new() { BucketName = Bucket }, Token);
        var held = await PutAsync("a", configure: put =>
            (put.ObjectLockLegalHoldStatus, put.CannedACL) = (ObjectLockLegalHoldStatus.On, S3CannedACL.PublicRead)
        );
        var time = Now;
        var rule = new ObjectLockRule
        {
            DefaultRetention = new() { Mode = ObjectLockRetentionMode.Compliance, Days = 1 },
        };
        await S3.PutObjectLockConfigurationAsync(
            new()
            {
                BucketName = Bucket,
                ObjectLockConfiguration = new() { ObjectLockEnabled = "Enabled", Rule = rule },
            },
            Token
        );
        await S3.PutPublicAccessBlockAsync(
            new()
            {
                BucketName = Bucket,
                PublicAccessBlockConfiguration = new() { BlockPublicAcls = true },
            },
            Token
        );
        await PutAsync("a", seed: 2);
        await PutAsync("b");
        using var admin = new AdminClient(
            ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()),
            Server.AdminEndpoint!.ToString()
        );
        var subscribers = Server.Services.GetRequiredService<EventSubscribers>();
        var tail = admin.ReadLinesAsync("/admin/events/stream", Token).Take(2).ToListAsync(Token).AsTask();
        await TestTimeout.UntilAsync(() => !subscribers.All().IsEmpty);

        (await RewindAsync(0, time)).ShouldContain("default retention applies");

        var events = string.Join('\n', await tail.WaitAsync(TestTimeout.Limit, Token));
        events.ShouldContain(EventTypes.ObjectCreated);
        events.ShouldContain(EventTypes.ObjectDeleted);
        var bucket = (await Store.FindBucketAsync(Bucket, Token))!;
        var restored = (await Store.FindObjectAsync(bucket.BucketId, "a", Token))!;
        (restored.Lock.Mode, restored.Lock.LegalHold, restored.Acl.Grants.Length).ShouldBe(
            (RetentionMode.Compliance, LegalHold.Unset, 1)
        );
        (await Store.FindVersionAsync(bucket.BucketId, "a", held, Token))!.Lock.LegalHold.ShouldBe(LegalHold.On);
        (await RewindAsync(0, time)).ShouldContain("2 unchanged");
    }

    [Fact]
    public async Task A_rewind_is_replicated()
    {
        await using var source = await ReplicationSource.StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(ReplicationSource.Rule());
        await source.PutAsync("a", "good");
        var time = RewindSettings.Format(TimeProvider.System.GetUtcNow());
        await source.PutAsync("a", "bad");
        await source.PutAsync("note");
        await using var output = new StringWriter();
        string[] command =
        [
            "bucket",
            "rewind",
            ReplicationSource.Bucket,
            "--to",
            time,
            "--url",
            source.Server.AdminEndpoint!.ToString(),
        ];

        (await CommandLineApp.RunAsync(command, new Dictionary<string, string>(), output, output)).ShouldBe(
            0,
            output.ToString()
        );

        await TestTimeout.UntilAsync(async () =>
            (await source.Server.Client.ListVersionsAsync("copy", Token)).Versions?.Count == 5
        );
        var copied = (
            await source.Server.Client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = "copy" }, Token)
        ).S3Objects.ShouldHaveSingleItem();
        (copied.Key, copied.Size).ShouldBe(("a", 4));
    }

    [Fact]
    public async Task A_replica_that_arrived_after_the_time_is_uncertain_unless_arrivals_count()
    {
        await using var source = await ReplicationSource.StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(ReplicationSource.Rule());
        await source.PutAsync("a", "first");
        await source.PutAsync("b");
        await source.DrainAsync();
        await source.RunAsync(0, "pause");
        await source.PutAsync("a", "late");
        var time = RewindSettings.Format(TimeProvider.System.GetUtcNow());
        await source.RunAsync(0, "resume", "--wait");

        (await RewindCopyAsync(1)).ShouldContain("2 unchanged, 0 skipped, 1 uncertain");
        (await source.Root.S3TextAsync("GET", "/copy/a")).ShouldBe("late");
        await RewindCopyAsync(0, "--by-arrival");
        (await source.Root.S3TextAsync("GET", "/copy/a")).ShouldBe("first");

        async Task<string> RewindCopyAsync(int exitCode, params string[] options)
        {
            await using var output = new StringWriter();
            string[] command =
            [
                "bucket",
                "rewind",
                "copy",
                "--to",
                time,
                .. options,
                "--url",
                source.Server.AdminEndpoint!.ToString(),
            ];
            (await CommandLineApp.RunAsync(command, new Dictionary<string, string>(), output, output)).ShouldBe(
                exitCode,
                output.ToString()
            );
            return output.ToString();
        }
    }

    [Fact]
    public async Task A_key_whose_version_may_have_expired_is_not_deleted()
    {
        await StartAsync(options => options.Set("lifecycle.day", "1m"));
        var expired = await PutAsync("logs/a");
        var time = Now;
        await PutAsync("logs/a", seed: 2);
        await PutAsync("other/new");
        var rule = new LifecycleRule
        {
            Id = "old",
            Status = LifecycleRuleStatus.Enabled,
            Filter = new() { LifecycleFilterPredicate = new LifecyclePrefixPredicate { Prefix = "logs/" } },
            NoncurrentVersionExpiration = new() { NoncurrentDays = 5 },
        };
        await S3.PutLifecycleConfigurationAsync(Bucket, new() { Rules = [rule] }, Token);
        (await RewindAsync(0, time, "--dry-run")).ShouldContain("0 uncertain");
        Advance(TimeSpan.FromMinutes(7));
        await S3.DeleteObjectAsync(Bucket, "logs/a", expired, Token);

        await RunAsync(0, ["rewind", $"{Bucket}/other/", "--to", time], Token);
        var output = await RewindAsync(1, time);

        output.ShouldContain("keep    logs/a: uncertain, because lifecycle rule 'old' may have removed");
        output.ShouldContain("Keys that it removed entirely cannot be listed");
        (await DescribeAsync()).Keys.ShouldBe(["logs/a"]);
        await RewindAsync(1, time, "--delete-uncertain");
        (await DescribeAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_key_that_was_overwritten_without_versioning_is_not_deleted()
    {
        await StartAsync();
        await SetVersioningAsync(VersionStatus.Suspended);
        await PutAsync("a");
        var time = Now;
        await PutAsync("a", seed: 2);
        await SetVersioningAsync(VersionStatus.Enabled);

        (await RewindAsync(1, time)).ShouldContain(
            "keep    a: uncertain, because it was written while versioning was off or suspended"
        );
        (await ListVersionsAsync()).ShouldHaveSingleItem();
    }

    [Fact]
    public async Task Histories_that_span_pages_are_read_one_page_at_a_time()
    {
        await StartAsync();
        var bucket = (await Store.FindBucketAsync(Bucket, Token))!;
        await AddMarkersAsync("b", 5000);
        await Task.WhenAll(PutAsync("a"), PutAsync("b"), PutAsync("c"));
        var (good, time) = (await DescribeAsync(), Now);
        await AddMarkersAsync("b", 2000);
        await DeleteAsync("c");

        var settings = new RewindSettings(Bucket, "", Timestamp.Parse(time)!.Value);
        var batches = await KeyHistory.ReadAsync(Store, bucket.BucketId, settings, Token).ToListAsync(Token);
        batches.ConvertAll(batch => string.Concat(batch.Select(key => key.Key))).ShouldBe(["a", "", "b", "c"]);
        await RewindAsync(0, time);
        (await DescribeAsync()).ShouldBe(good);

        async Task AddMarkersAsync(string key, int count) =>
            await Store.ExecuteAsync(
                new DeleteObjects
                {
                    Time = Timestamp.Parse(Now)!.Value,
                    Bucket = Bucket,
                    BucketId = bucket.BucketId,
                    Keys = [.. Enumerable.Repeat(new ObjectToDelete(key), count)],
                },
                Token
            );
    }
}
