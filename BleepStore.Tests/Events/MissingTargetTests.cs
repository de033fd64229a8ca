using System.Collections.Immutable;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Admin.Status;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>What happens to the events of a bucket whose notification names a target that the server lacks.</summary>
[Part(Parts.Slow)]
public sealed class MissingTargetTests : IAsyncDisposable
{
    private const int Limit = 5;

    private readonly TemporaryDirectory _directory = new();
    private readonly ScriptedSink _sink = new();
    private DispatchSettings _dispatch = new() { MaxPending = Limit };
    private TestServer? _server;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Server => _server!;

    private IMetadataStore Metadata => Server.Services.GetRequiredService<IMetadataStore>();

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync();
        await _sink.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Events_are_kept_and_the_target_is_named_until_it_returns()
    {
        await RestartAsync(target: "thumbnails");
        await CreateBucketAsync("photos", "thumbnails");
        await WaitForLettersAsync(0);

        await RestartAsync(target: null);
        var finding = await Server.WaitForFindingAsync(StatusKinds.EventTargetMissing);
        finding.Message.ShouldStartWith("Bucket photos sends events to the target 'thumbnails'");
        await PutAsync("photos", count: 1);
        await WaitForLettersAsync(1);
        await Server.Log.WaitForAsync("Moving events for thumbnails");

        await RestartAsync(target: "thumbnails");
        await StatusProbe.ShouldCureAsync(() => Server, StatusKinds.EventsUndelivered);
        await TestTimeout.UntilAsync(() => _sink.Taken.Any(message => message.Subject == "photos/0"));
        (await Server.ReadOverviewAsync()).Findings!.ShouldNotContain(found => found.Code == finding.Code);
    }

    [Fact]
    public async Task A_full_backlog_rejects_the_writes_of_its_target_until_it_is_dropped()
    {
        await RestartAsync(target: null);
        await CreateBucketAsync("photos", "first");
        await CreateBucketAsync("videos", "second");
        await PutAsync("photos", Limit);
        await WaitUntilFullAsync(isFull: true);

        (await Server.SendAsync("PUT", "/photos/late", "text")).Status.ShouldBe(503);
        var finding = await Server.WaitForFindingAsync(StatusKinds.EventBacklogFull);
        finding.Action.Text.ShouldContain("events drop --target");
        await PutAsync("videos", count: 2);
        await WaitForLettersAsync(Limit + 2);

        await RestartAsync(target: null);
        await WaitUntilFullAsync(isFull: true);
        (await Server.RunCommandAsync("events", "drop", "--target", "first", "--yes")).ExitCode.ShouldBe(0);

        (await WaitForLettersAsync(2)).ShouldAllBe(letter => letter.Event.Bucket == "videos");
        await WaitUntilFullAsync(isFull: false);
        await PutAsync("photos", count: 1);

        Task WaitUntilFullAsync(bool isFull) =>
            TestTimeout.UntilAsync(() => Server.Services.GetRequiredService<EventDelivery>().IsFull == isFull);
    }

    [Fact]
    public async Task With_drop_oldest_each_target_keeps_its_newest_events_and_the_rest_are_counted()
    {
        _dispatch = _dispatch with { OnFull = FullOutbox.DropOldest };
        await RestartAsync(target: null);
        await Server.ReadOverviewAsync();
        await CreateBucketAsync("photos", "first");
        await CreateBucketAsync("videos", "second");

        await PutAsync("videos", count: 2);
        await PutAsync("photos", Limit + 3);

        await Server.WaitForFindingsAsync(found =>
            found.Any(finding =>
                finding.Message.EndsWith("discarded 3 events since it started.", StringComparison.Ordinal)
            )
        );
        (await WaitForLettersAsync(Limit + 2))
            .Select(letter => letter.Event.Key)
            .ShouldBe(["0", "1", "3", "4", "5", "6", "7"]);

        foreach (var bucket in (string[])["photos", "videos"])
            await Server.SendAsync("PUT", $"/{bucket}?notification", "<NotificationConfiguration/>");

        await Server.WaitForFindingsAsync(found =>
            found.All(finding => finding.Code != StatusKinds.EventTargetMissing.Code)
        );
    }

    [Fact]
    public async Task The_backlog_of_a_removed_target_is_kept_whole_even_after_a_redrive()
    {
        _sink.Before = _ =>
            Task.FromException(new BleepStore.Events.EventSinkUnavailableException("The broker is down."));
        _dispatch = new DispatchSettings();
        await RestartAsync(target: "thumbnails");
        await CreateBucketAsync("photos", "thumbnails");
        await PutAsync("photos", 2 * Limit);
        _dispatch = _dispatch with { MaxPending = Limit };
        var backlog = (int)(await Metadata.CountEventsAsync(Token)).Events;

        await RestartAsync(target: null);
        await WaitForLettersAsync(backlog);

        await RestartAsync(target: null);
        (await Server.RunCommandAsync("events", "redrive")).ExitCode.ShouldBe(0);
        await WaitForLettersAsync(backlog);
    }

    [Theory]
    [InlineData("somebody-else", 1)]
    [InlineData("bleepstore", 0)]
    public async Task A_redrive_delivers_only_if_the_target_accepts_the_account(string account, int letters)
    {
        await RestartAsync(target: null);
        await CreateBucketAsync("photos", "thumbnails");
        await PutAsync("photos", count: 1);
        await WaitForLettersAsync(1);

        await RestartAsync("thumbnails", account);
        (await Server.RunCommandAsync("events", "redrive")).ExitCode.ShouldBe(0);

        (await WaitForLettersAsync(letters)).ShouldAllBe(letter => letter.Reason.Contains("accounts"));
        _sink.Tried.ShouldBe(1 - letters);
    }

    [Fact]
    public async Task A_stored_rule_for_a_missing_target_blocks_no_change_but_a_new_rule_does()
    {
        await RestartAsync(target: "thumbnails");
        (await Server.SendAsync("PUT", "/photos")).Status.ShouldBe(200);
        await SetRulesAsync(skipsValidation: true, "first:a", "second:b");

        (await SetRulesAsync(skipsValidation: false, "first:a", "second:b", "thumbnails:c")).ShouldBe(200);
        (await SetRulesAsync(skipsValidation: false, "first:a", "thumbnails:c")).ShouldBe(200);
        (await SetRulesAsync(skipsValidation: false, "first:a", "second:b")).ShouldBe(400);
        (await SetRulesAsync(skipsValidation: false, "first:a", "first:d")).ShouldBe(400);

        // A rule is written as its target and its prefix.
        async Task<int> SetRulesAsync(bool skipsValidation, params string[] rules)
        {
            var elements = rules
                .Select(rule => rule.Split(':'))
                .Select(rule =>
                    $"<QueueConfiguration><Queue>arn:bleepstore:sqs::{rule[0]}</Queue><Event>s3:ObjectCreated:*</Event>"
                    + $"<Filter><S3Key><FilterRule><Name>prefix</Name><Value>{rule[1]}</Value></FilterRule></S3Key></Filter></QueueConfiguration>"
                );
            var document = $"<NotificationConfiguration>{string.Concat(elements)}</NotificationConfiguration>";
            var skip = ("x-amz-skip-destination-validation", skipsValidation ? "true" : "false");
            return (await Server.SendAsync("PUT", "/photos?notification", document, headers: skip)).Status;
        }
    }

    [Fact]
    public async Task A_name_with_a_slash_does_not_reach_the_target_before_the_slash()
    {
        await RestartAsync(target: "thumbnails");
        await CreateBucketAsync("photos", "thumbnails/other");

        await PutAsync("photos", count: 1);

        await WaitForLettersAsync(0);
        _sink.Tried.ShouldBe(0);
    }

    [Fact]
    public async Task An_event_for_a_stream_that_no_heartbeat_has_announced_yet_stays_queued()
    {
        await RestartAsync(target: null);
        await CreateBucketAsync("photos", "thumbnails");
        await PutAsync("photos", count: 1);
        var queued = (await WaitForLettersAsync(1))[0].Event;
        var replay = new TellAgain
        {
            Time = queued.Intent.Time,
            Bucket = "photos",
            BucketId = (await Metadata.FindBucketAsync("photos", Token))!.BucketId,
            Objects = [(queued.Key, queued.Order)],
            Event = queued.Intent with { Targets = ["live:99:1:0"] },
        };
        (await Metadata.ExecuteAsync(replay, Token)).ShouldBe(1);

        for (var letters = 2; letters <= 3; letters++)
        {
            await PutAsync("photos", count: 1);
            await TestTimeout.UntilAsync(async () => (await Metadata.CountEventsAsync(Token)).DeadLetters == letters);
        }

        (await Metadata.CountEventsAsync(Token)).Events.ShouldBe(1);
    }

    private async Task RestartAsync(string? target, string? account = null)
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        var settings = DeliverySettings.None with { Dispatch = _dispatch };
        if (target is not null)
            settings = settings with { Targets = [(target, () => _sink)] };

        if (account is not null)
            settings = settings with { TargetAccounts = settings.TargetAccounts.Add(target!, [account]) };

        _server = await TestServer.StartAsync(options =>
        {
            options.IsDurable = true;
            options.DataDirectory = _directory.Path;
            options.ConfigureServices = services => services.AddSingleton(settings);
        });
    }

    private async Task CreateBucketAsync(string bucket, string target)
    {
        var document =
            $"<NotificationConfiguration><QueueConfiguration><Queue>arn:bleepstore:sqs::{target}</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>";
        (await Server.SendAsync("PUT", "/" + bucket)).Status.ShouldBe(200);
        var skip = ("x-amz-skip-destination-validation", "true");
        (await Server.SendAsync("PUT", $"/{bucket}?notification", document, headers: skip)).Status.ShouldBe(200);
    }

    private async Task PutAsync(string bucket, int count)
    {
        for (var key = 0; key < count; key++)
            (await Server.SendAsync("PUT", $"/{bucket}/{key}", "text")).Status.ShouldBe(200);
    }

    /// <summary>Waits until no event is pending, and requires this number of dead letters.</summary>
    private async Task<ImmutableArray<DeadLetter>> WaitForLettersAsync(int count)
    {
        await TestTimeout.UntilAsync(async () => (await Metadata.CountEventsAsync(Token)).Events == 0);
        var letters = await Metadata.ListDeadLettersAsync(after: null, 1000, Token);
        letters.Length.ShouldBe(count);
        return letters;
    }
}
