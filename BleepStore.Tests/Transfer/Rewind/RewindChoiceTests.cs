using System.Globalization;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Admin.Routes;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Tests.Transfer.Rewind;

/// <summary>The times that a rewind accepts, its mode for deleted keys, and lifecycle rules that have changed.</summary>
public sealed class RewindChoiceTests : RewindTest
{
    [Theory]
    [InlineData("2030-01-31T12:00:00Z", false)]
    [InlineData("2030-01-31t13:00+01:00", false)]
    [InlineData("2030-01-31T07:00:00.000-0500", false)]
    [InlineData("2030-01-31 12:00:00", true)]
    [InlineData("2030.01.31T12:00", true)]
    [InlineData("[2030-01-31 13:00:00 CET]", false)]
    [InlineData("2030-01-31 12:00:00 UTC", false)]
    [InlineData("2030-01-31 11:00:00 -01", false)]
    [InlineData("2030-01-31 17:30:00 +0530 IST", false)]
    [InlineData("2030-01-31 20:00:00 CST", false)]
    [InlineData("Thu, 31 Jan 2030 12:00:00 GMT", false)]
    [InlineData("Thu, 31 Jan 2030 13:00:00 +0100", false)]
    [InlineData("Thursday, 31-Jan-30 12:00:00 GMT", false)]
    [InlineData("Thu Jan 31 12:00:00 2030", true)]
    [InlineData("Thu Jan 31 07:00:00 EST 2030", false)]
    [InlineData("36h", false)]
    [InlineData("1d11h60m", false)]
    [InlineData("1.5d ago", false)]
    public void The_times_that_other_tools_print_are_accepted(string text, bool lacksZone)
    {
        var noon = new DateTimeOffset(2030, 1, 31, 12, 0, 0, TimeSpan.Zero);

        var parsed = PastedTime
            .Parse(text, TimeZoneInfo.CreateCustomTimeZone("Asia/Shanghai", TimeSpan.FromHours(8), "China", "CST"))
            .ShouldNotBeNull();

        (parsed.Resolve(noon.AddHours(36)), parsed.LacksZone).ShouldBe((noon, lacksZone));
    }

    [Theory]
    [InlineData("")]
    [InlineData("2")]
    [InlineData("1M")]
    [InlineData("999999999w")]
    [InlineData("01/02/2030")]
    [InlineData("2030-01-31 12:00:00 CST")]
    [InlineData("2030-01-31 01:00:00 PM")]
    [InlineData("2030-01-31T12:00:00+99")]
    [InlineData("2030-01-31T12:00:00+01:00Z")]
    [InlineData("Fri, 31 Jan 2030 12:00:00 GMT")]
    public void An_invalid_or_ambiguous_time_is_rejected(string text) => PastedTime.Parse(text).ShouldBeNull();

    [Fact]
    public async Task A_time_without_an_offset_is_rejected_outside_UTC()
    {
        await StartAsync();

        var output = await RewindAsync(2, "2020-07-01 12:00:00", "--dry-run");

        output.ShouldMatch(@"pass --to 2020-07-01T12:00:00\+02:00\. For UTC, pass --to 2020-07-01T12:00:00Z");
        (await RewindAsync(1, "2020-07-01 12:00:00 CEST", "--dry-run")).ShouldStartWith(
            "Dry run: rewinding bucket photos to 2020-07-01T10:00:00Z"
        );
    }

    [Fact]
    public async Task Only_deleted_keys_come_back_in_that_mode()
    {
        await StartAsync();
        await Task.WhenAll(PutAsync("deleted"), PutAsync("edited"), PutAsync("deleted-before"));
        await DeleteAsync("deleted-before");
        var before = await DescribeAsync();
        Advance(TimeSpan.FromMinutes(10));
        await Task.WhenAll(PutAsync("deleted", seed: 2), PutAsync("edited", seed: 2), PutAsync("new"));
        await DeleteAsync("deleted");
        var expected = await DescribeAsync();
        expected["deleted"] = before["deleted"];

        (await RewindAsync(1, "5m", "--only-deleted", "--delete-uncertain")).ShouldContain("cannot be combined");
        (await RewindAsync(0, "5m", "--only-deleted")).ShouldContain("4 keys checked, 1 restored");

        (await DescribeAsync()).ShouldBe(expected);
    }

    [Theory]
    [InlineData("longer")]
    [InlineData("other prefix")]
    [InlineData("deleted")]
    [InlineData("declared")]
    [InlineData("changed often")]
    public async Task A_rule_that_has_changed_still_makes_its_keys_uncertain(string change)
    {
        await StartAsync(options => options.Set("lifecycle.day", "1m").Set("lifecycle.enabled", "false"));
        await PutRuleAsync(days: 1);
        var expired = await PutAsync("logs/a");
        var time = Now;
        await PutAsync("logs/a", seed: 2);
        Advance(TimeSpan.FromMinutes(3));
        await S3.DeleteObjectAsync(Bucket, "logs/a", expired, Token);

        var bucket = (await Store.FindBucketAsync(Bucket, Token))!;
        var removal = BucketSettings.None with
        {
            Configurations = BucketSettings.None.Configurations.Add("lifecycle", null),
        };
        await (
            change switch
            {
                "other prefix" => PutRuleAsync(days: 1, "other/"),
                "deleted" => S3.DeleteLifecycleConfigurationAsync(Bucket, Token),
                "declared" => Store
                    .ExecuteAsync(
                        new ApplyBucketSettings(Bucket, bucket.BucketId, removal)
                        {
                            Time = Timestamp.Parse(Now)!.Value,
                        },
                        Token
                    )
                    .AsTask(),
                _ => PutRuleAsync(days: 3650),
            }
        );
        for (var edit = 0; change == "changed often" && edit < 20; edit++)
        {
            await PutRuleAsync(days: 3650, edit.ToString(CultureInfo.InvariantCulture).PadRight(1000, 'x'));
        }

        (await RewindAsync(1, time)).ShouldContain("keep    logs/a: uncertain, because lifecycle");
        (await DescribeAsync()).Keys.ShouldBe(["logs/a"]);
        (await Store.FindBucketAsync(Bucket, Token))!
            .Configurations[FormerLifecycle.Configuration]
            .Length.ShouldBeLessThan(17 << 10);
        await RewindAsync(0, Now);
    }

    [Fact]
    public async Task A_rule_that_was_deleted_before_it_could_remove_anything_leaves_no_doubt()
    {
        await StartAsync(options => options.Set("lifecycle.day", "1m"));
        await PutRuleAsync(days: 2);
        var time = Now;
        await PutAsync("logs/new");
        await S3.DeleteLifecycleConfigurationAsync(Bucket, Token);
        Advance(TimeSpan.FromMinutes(10));

        await RewindAsync(0, time);

        (await DescribeAsync()).ShouldBeEmpty();
    }

    private async Task PutRuleAsync(int days, string prefix = "logs/")
    {
        var rule = new LifecycleRule
        {
            Id = "old",
            Status = LifecycleRuleStatus.Enabled,
            Filter = new() { LifecycleFilterPredicate = new LifecyclePrefixPredicate { Prefix = prefix } },
            NoncurrentVersionExpiration = new() { NoncurrentDays = days },
        };
        await S3.PutLifecycleConfigurationAsync(Bucket, new() { Rules = [rule] }, Token);
    }
}
