using System.Globalization;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Events;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Metadata;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>Tests the <c>bleepstore events</c> commands against a running server.</summary>
public sealed class EventCommandTests : IAsyncDisposable
{
    private readonly ScriptedSink _sink = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rejected_events_can_be_listed_with_the_reason_resent_and_dropped()
    {
        _sink.Before = _ => Task.FromException(new EventRefusedException("too large"));
        await using var server = await StartAsync();
        using var s3 = server.CreateClient(server.AccessKey, server.SecretKey);
        await s3.PutBucketAsync("photos", Token);
        await PutAsync(s3, "a", "b");
        await TestTimeout.UntilAsync(async () =>
            (await AskAsync(server, "show"))["dead_letters"]!.GetValue<long>() == 3
        );

        var letters = (await AskAsync(server, "dead-letters"))["dead_letters"]!.AsArray();
        letters
            .Select(letter => $"{letter!["type"]} {letter["key"]} {letter["reason"]} {letter["target"]}")
            .ShouldBe([
                "bucket.created  too large sink",
                "object.created a too large sink",
                "object.created b too large sink",
            ]);
        (await AskAsync(server, "drop", letters[0]!["letter"]!.GetValue<string>()))["taken"]!
            .GetValue<int>()
            .ShouldBe(1);
        _sink.Before = _ => Task.CompletedTask;
        (await AskAsync(server, "redrive"))["taken"]!.GetValue<int>().ShouldBe(2);
        await TestTimeout.UntilAsync(() => _sink.Taken.Length == 2);
        _sink.Taken.Select(message => message.Subject).ShouldBe(["photos/a", "photos/b"], ignoreOrder: true);
        await TestTimeout.UntilAsync(async () => (await AskAsync(server, "show"))["pending"]!.GetValue<long>() == 0);
    }

    [Fact]
    public async Task A_stuck_event_can_be_seen_and_dropped_and_its_key_then_continues()
    {
        _sink.Before = message =>
            message.Type == EventTypes.ObjectCreated
                ? Task.FromException(new EventSinkUnavailableException("it returned 500") { MayBeCausedByEvent = true })
                : Task.CompletedTask;
        await using var server = await StartAsync();
        await server.Client.PutBucketAsync("photos", Token);
        await PutAsync(server.Client, "a");
        await server.Client.DeleteObjectAsync("photos", "a", Token);
        await TestTimeout.UntilAsync(async () => (await AskAsync(server, "show"))["stuck"]!.AsArray().Count > 0);

        var stuck = (await AskAsync(server, "show"))["stuck"]!.AsArray().ShouldHaveSingleItem()!;
        $"{stuck["type"]} {stuck["key"]} {stuck["reason"]}".ShouldBe("object.created a it returned 500");
        var waiting = (await server.Services.GetRequiredService<IMetadataStore>().ReadOutboxAsync(0, 10, Token))[^1];
        ((int)(await AskAsync(server, "drop", $"{waiting.Sequence}.0"))["taken"]!).ShouldBe(0);
        ((int)(await AskAsync(server, "drop", (string)stuck["letter"]!))["taken"]!).ShouldBe(1);

        (await AskAsync(server, "show"))["stuck"]!.AsArray().ShouldBeEmpty();
        await TestTimeout.UntilAsync(() => _sink.Taken.Any(message => message.Type == EventTypes.ObjectDeleted));
    }

    [Theory]
    [InlineData(false, null, false, true)]
    [InlineData(true, "y", false, true)]
    [InlineData(true, "n", true, true)]
    [InlineData(true, "", false, false)]
    [InlineData(true, null, false, false)]
    public async Task Dropping_all_dead_letters_needs_confirmation_only_in_a_terminal(
        bool isTerminal,
        string? answer,
        bool passesYes,
        bool drops
    )
    {
        _sink.Before = _ => Task.FromException(new EventRefusedException("too large"));
        await using var server = await StartAsync();
        await server.Client.PutBucketAsync("photos", Token);
        await TestTimeout.UntilAsync(async () =>
            (await AskAsync(server, "show"))["dead_letters"]!.GetValue<long>() == 1
        );
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        string[] arguments = ["events", "drop", "--url", server.AdminEndpoint!.ToString()];

        var exitCode = await CommandLineApp.RunAsync(
            passesYes ? [.. arguments, "--yes"] : arguments,
            new Dictionary<string, string>(),
            output,
            errors,
            isTerminal ? () => answer : null
        );

        exitCode.ShouldBe(drops ? ExitCodes.Success : ExitCodes.Failure);
        errors.ToString().Contains("[y/N]", StringComparison.Ordinal).ShouldBe(isTerminal && !passesYes);
        errors.ToString().ShouldContain(drops ? "deleted all dead letters" : "no dead letters were deleted");
        (await AskAsync(server, "show"))["dead_letters"]!.GetValue<long>().ShouldBe(drops ? 0 : 1);
        if (drops)
            JsonNode.Parse(output.ToString())!["taken"]!.GetValue<int>().ShouldBe(1);
    }

    [Fact]
    public async Task Events_are_replayed_for_existing_objects_since_a_given_time()
    {
        await using var server = await StartAsync();
        using var s3 = server.CreateClient(server.AccessKey, server.SecretKey);
        await s3.PutBucketAsync("photos", Token);
        await PutAsync(s3, "a", "b", "c");
        await s3.DeleteObjectAsync("photos", "b", Token);
        await TestTimeout.UntilAsync(() => _sink.Taken.Length == 5);
        var since = (
            await s3.ListObjectsV2Async(new ListObjectsV2Request { BucketName = "photos", Prefix = "c" }, Token)
        )
            .S3Objects[0]
            .LastModified!
            .Value;

        (
            await AskAsync(
                server,
                "replay",
                "photos",
                "--since",
                since.ToUniversalTime().AddDays(1).ToString("O", CultureInfo.InvariantCulture)
            )
        )["taken"]!
            .GetValue<int>()
            .ShouldBe(0);
        (await AskAsync(server, "replay", "photos", "--prefix", "c"))["taken"]!.GetValue<int>().ShouldBe(1);
        (await AskAsync(server, "replay", "photos"))["taken"]!.GetValue<int>().ShouldBe(2);
        await TestTimeout.UntilAsync(() => _sink.Taken.Length == 8);
        _sink
            .Taken.Skip(5)
            .Select(message => message.Subject)
            .Order(StringComparer.Ordinal)
            .ShouldBe(["photos/a", "photos/c", "photos/c"]);
    }

    [Fact]
    public async Task Watching_events_needs_no_broker()
    {
        await using var server = await TestServer.StartAsync();
        using var s3 = server.CreateClient(server.AccessKey, server.SecretKey);
        await s3.PutBucketAsync("photos", Token);
        using var client = new AdminClient(
            ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()),
            server.AdminEndpoint!.ToString()
        );
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var seen = new List<string>();
        var watching = Task.Run(
            async () =>
            {
                await foreach (var line in client.ReadLinesAsync("/admin/events/stream", end.Token))
                {
                    lock (seen)
                        seen.Add(line);
                }
            },
            Token
        );
        await TestTimeout.UntilAsync(async () =>
        {
            await PutAsync(s3, "a");
            lock (seen)
                return seen.Count > 0;
        });
        await end.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => watching);
        JsonNode.Parse(seen[0])!["data"]!["key"]!.GetValue<string>().ShouldBe("a");
    }

    public ValueTask DisposeAsync() => _sink.DisposeAsync();

    private static async Task PutAsync(AmazonS3Client s3, params string[] keys)
    {
        foreach (var key in keys)
        {
            await s3.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = "photos",
                    Key = key,
                    ContentBody = key,
                },
                Token
            );
        }
    }

    private static async Task<JsonNode> AskAsync(TestServer server, params string[] arguments)
    {
        await using var output = new StringWriter();
        (await RunAsync(server, output, arguments)).ShouldBe(ExitCodes.Success);
        return JsonNode.Parse(output.ToString())!;
    }

    private static Task<int> RunAsync(TestServer server, TextWriter output, params string[] arguments) =>
        CommandLineApp.RunAsync(
            ["events", .. arguments, "--url", server.AdminEndpoint!.ToString()],
            new Dictionary<string, string>(),
            output,
            output
        );

    private Task<TestServer> StartAsync()
    {
        var delivery = new DeliverySettings([("sink", () => _sink)], "sink", new DispatchSettings { MaxAttempts = 1 });
        return TestServer.StartAsync(options =>
            options.ConfigureServices = services => services.AddSingleton(delivery)
        );
    }
}
