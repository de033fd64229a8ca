using System.Text.Json.Nodes;
using BleepStore.Events.Delivery;
using BleepStore.Tests.Events;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.Tiering;

/// <summary>The period of a restore, and its events.</summary>
[Part(Parts.Slow)]
public sealed class RestorePeriodTests
{
    private const string Notification =
        "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:us-east-1:000000000000:hook</Queue><Event>s3:ObjectRestore:*</Event>"
        + "</QueueConfiguration></NotificationConfiguration>";

    [Fact]
    public async Task A_restore_lasts_until_midnight_can_be_extended_and_publishes_its_events()
    {
        var time = new FakeTimeProvider(new DateTimeOffset(2030, 1, 1, 10, 30, 0, TimeSpan.Zero));
        var sink = new ScriptedSink();
        using var tier = new TemporaryDirectory();
        await using var server = await TestServer.StartAsync(options =>
        {
            (options.IsDurable, options.Time) = (true, time);
            options.Set("server.buckets", "files").AddLocalTier("cold", "GLACIER", tier.Path);
            options
                .Set("queue.targets.0.name", "hook")
                .Set("queue.targets.0.type", "webhook")
                .Set("queue.targets.0.url", "https://hooks.invalid/");
            options.ConfigureServices = services => services.AddSingleton(new HostedSink("hook", () => sink));
        });
        (await SendAsync("PUT", "/files?notification", Notification)).Outcome.ShouldBe("200");
        (
            await SendAsync("PUT", "/files/a/b", new string('x', 5000), ("x-amz-storage-class", "GLACIER"))
        ).Outcome.ShouldBe("200");

        (
            await SendAsync("POST", "/files/a/b?restore", "<RestoreRequest><Days>1</Days></RestoreRequest>")
        ).Outcome.ShouldBe("202");
        (
            await SendAsync("POST", "/files/a/b?restore", "<RestoreRequest><Days>3</Days></RestoreRequest>")
        ).Outcome.ShouldBe("200");
        time.SetUtcNow(new DateTimeOffset(2030, 1, 4, 23, 0, 0, TimeSpan.Zero));
        (await SendAsync("GET", "/files/a/b"))
            .Header("x-amz-restore")
            .ShouldBe("ongoing-request=\"false\", expiry-date=\"Sat, 05 Jan 2030 00:00:00 GMT\"");
        time.Advance(TimeSpan.FromHours(1));
        (await SendAsync("GET", "/files/a/b")).Outcome.ShouldBe("403 InvalidObjectState");
        (await SendAsync("HEAD", "/files/a/b")).Header("x-amz-restore").ShouldBeNull();

        await server.RunJobAsync("restore_expiration");
        await TestTimeout.StepUntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return Records().Length == 4;
            },
            "the events"
        );
        Records()
            .Select(record => (string?)record["eventName"])
            .ShouldBe(["ObjectRestore:Post", "ObjectRestore:Completed", "ObjectRestore:Post", "ObjectRestore:Delete"]);
        Records()[1]["glacierEventData"]!["restoreEventData"]!
            .ToJsonString()
            .ShouldBe(
                """{"lifecycleRestorationExpiryTime":"2030-01-03T00:00:00.000Z","lifecycleRestoreStorageClass":"GLACIER"}"""
            );

        JsonNode[] Records() =>
            [.. sink.Taken.Select(message => JsonNode.Parse(message.Body.Span)!["Records"]?[0]).OfType<JsonNode>()];

        Task<RawClientResponse> SendAsync(
            string method,
            string target,
            string body = "",
            params (string Name, string Value)[] headers
        )
        {
            var request = headers
                .Aggregate(new TestRequest(method, target, server.Endpoint.Authority), (made, header) =>
                    made.With(header.Name, header.Value)
                )
                .WithBody(body);
            new TestSigner(server.AccessKey, server.SecretKey, server.Region).SignHeader(request, time.GetUtcNow());
            return RawClient.SendAsync(server.Endpoint, request.ToBytes(), TestContext.Current.CancellationToken);
        }
    }
}
