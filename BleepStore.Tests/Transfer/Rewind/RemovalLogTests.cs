using System.Globalization;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Rewind;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Rewind;

/// <summary>A rewind knows about permanent deletions, and never hides an object because of one.</summary>
public sealed class RemovalLogTests : RewindTest
{
    [Fact]
    public async Task Only_the_keys_that_lost_their_state_of_that_time_are_uncertain()
    {
        await StartAsync();
        var (replaced, purged, older) = (
            await PutAsync("replaced"),
            await PutAsync("purged"),
            await PutAsync("tidied")
        );
        await PutAsync("tidied", seed: 2);
        await PutAsync("undeleted");
        var marker = (await S3.DeleteObjectAsync(Bucket, "undeleted", Token)).VersionId;
        var time = Now;
        await PutAsync("replaced", seed: 2);
        await PutAsync("new");
        (string, string)[] removed =
        [
            ("replaced", replaced),
            ("purged", purged),
            ("tidied", older),
            ("undeleted", marker),
            ("new", await PutAsync("new")),
        ];
        foreach (var (key, versionId) in removed)
        {
            await S3.DeleteObjectAsync(Bucket, key, versionId, Token);
        }

        var output = await RewindAsync(1, time);

        output.ShouldMatch("keep +replaced: uncertain.*permanently deleted");
        output.ShouldMatch("keep +purged: uncertain.*all of its versions");
        output.ShouldContain("1 deleted, 4 unchanged, 0 skipped, 3 uncertain");
        (await DescribeAsync()).Keys.ShouldBe(["replaced", "tidied", "undeleted"]);
        await RunAsync(0, ["rewind", $"{Bucket}/tidied", "--to", time], Token);
        await RewindAsync(0, Now);
    }

    [Fact]
    public async Task A_long_key_is_logged_in_a_short_form_that_identifies_it()
    {
        await StartAsync();
        var folder = new string('k', 900);
        var first = await PutAsync(folder + "/a");
        await PutAsync(folder + "/b");
        var time = Now;
        await PutAsync(folder + "/a", seed: 2);
        await S3.DeleteObjectAsync(Bucket, folder + "/a", first, Token);

        (await ListAsync()).ShouldHaveSingleItem().Key.Length.ShouldBeLessThan(256);
        (await RunAsync(1, ["rewind", $"{Bucket}/{folder}/", "--to", time], Token)).ShouldContain(
            "0 deleted, 2 unchanged, 0 skipped, 1 uncertain"
        );
    }

    [Fact]
    public async Task A_bucket_from_a_snapshot_still_knows_that_its_history_has_a_gap()
    {
        await StartAsync();
        var time = await ReplaceAndPurgeAsync();
        var rows = await SnapshotRows.ReadAsync(Store, Token).ToListAsync(Token);
        var bucket = rows.Select(row => row.Record).OfType<BucketRecord>().Single(record => record.Name == Bucket) with
        {
            Name = "restored",
            BucketId = 1000,
        };
        SnapshotRow[] copied =
        [
            new(SnapshotRowKind.Bucket, bucket),
            rows.Single(row => row.Record is ObjectRecord) with
            {
                BucketId = bucket.BucketId,
            },
        ];
        await Store.ExecuteAsync(new RestoreRows { Time = Timestamp.Parse(Now)!.Value, Rows = [.. copied] }, Token);

        (await RunAsync(1, ["rewind", "restored", "--to", time], Token)).ShouldMatch(
            "keep +key: uncertain.*permanent deletion before"
        );
        await RunAsync(0, ["rewind", "restored", "--to", Now], Token);
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_trimmed_log_leaves_the_time_before_it_uncertain(bool isTooOld)
    {
        await StartAsync();
        var time = await ReplaceAndPurgeAsync();
        var (bucket, after) = ((await Store.FindBucketAsync(Bucket, Token))!, Now);
        var keys = Enumerable
            .Range(0, isTooOld ? 0 : RemovalEntry.Limit)
            .Select(number => new ObjectToDelete(number.ToString(CultureInfo.InvariantCulture)))
            .ToList();
        var delete = new DeleteObjects
        {
            Time = Timestamp.Parse(Now)!.Value,
            Bucket = Bucket,
            BucketId = bucket.BucketId,
            Keys = [.. keys],
        };
        var markers = await Store.ExecuteAsync(delete, Token);
        await Store.ExecuteAsync(
            delete with
            {
                Keys = [.. keys.Zip(markers, (key, marker) => key with { VersionId = marker.VersionId })],
            },
            Token
        );

        await TrimAsync(isTooOld ? RemovalLogTrimmer.Lifetime + TimeSpan.FromDays(1) : TimeSpan.Zero);

        var entries = await ListAsync();
        (entries.Count, entries[^1].Kind, entries[^1].Key).ShouldBe((keys.Count + 1, RemovalKind.Discarded, ""));
        (await RewindAsync(1, time)).ShouldMatch("keep +key: uncertain.*may have been permanently deleted");
        await RewindAsync(0, after);
    }

    [Fact]
    public async Task The_log_of_a_deleted_bucket_is_deleted()
    {
        await StartAsync();
        await S3.DeleteObjectAsync(Bucket, "key", await PutAsync("key"), Token);
        (await ListAsync()).ShouldHaveSingleItem();
        await S3.DeleteBucketAsync(Bucket, Token);
        await S3.PutBucketAsync(Bucket, Token);

        await TrimAsync(TimeSpan.Zero);

        (await ListAsync()).ShouldBeEmpty();
    }

    // Returns a time at which the purged version was current.
    private async Task<string> ReplaceAndPurgeAsync()
    {
        var (first, time) = (await PutAsync("key"), Now);
        await PutAsync("key", seed: 2, length: 0);
        await S3.DeleteObjectAsync(Bucket, "key", first, Token);
        return time;
    }

    private async Task TrimAsync(TimeSpan later)
    {
        TimeProvider time = new FakeTimeProvider(Timestamp.Parse(Now)!.Value + later);
        using var trimmer = ActivatorUtilities.CreateInstance<RemovalLogTrimmer>(Server.Services, time);
        await trimmer.TrimAsync(Token);
    }

    private ValueTask<List<RemovalEntry>> ListAsync() =>
        Store
            .EnumeratePropertiesAsync(RemovalEntry.Root, after: null, Token)
            .Select(row => RemovalEntry.Parse(row.Value))
            .ToListAsync(Token);
}
