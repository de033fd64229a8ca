using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using BleepStore.Events;
using BleepStore.Storage;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.ServiceDefaults;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Admin.Observability;

/// <summary>One trace follows a request into the database, to other nodes and to the broker. Trace listeners affect the whole process.</summary>
[Collection(nameof(NonParallel))]
public sealed class TracePropagationTests
{
    private static readonly ActivitySource Source = new("BleepStore");

    private readonly ConcurrentQueue<Activity> _spans = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Services)]
    [InlineData("write-through")]
    [InlineData("async")]
    public async Task A_PUT_is_traced_into_PostgreSQL_and_through_the_outbox_to_Redis(string consistency)
    {
        var postgres = await SharedServers.GetPostgresAsync();
        using var directory = new TemporaryDirectory();
        await using var redis = await RedisBroker.StartAsync(Token);
        await using var collector = await OtlpReceiver.StartAsync();
        using var listener = Listen(ActivitySamplingResult.None);
        await using (
            var server = await TestServer.StartAsync(options =>
            {
                options
                    .Set("metadata.engine", "postgres")
                    .Set("metadata.postgres.connection_string", postgres.ConnectionString)
                    .Set("metadata.postgres.schema", SharedEngines.NewName("traces"))
                    .Set("encryption.root_key_file", directory.Join("root.key"))
                    .Set("server.buckets", "photos")
                    .Set("queue.enabled", "true")
                    .Set("queue.redis.url", redis.Url)
                    .Set("queue.format", "cloudevents")
                    .Set("queue.consistency", consistency);
                options.Variables["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = collector.Url + "/v1/traces";
                options.Variables["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf";
            })
        )
        {
            using (Source.StartActivity("client"))
                await server.Client.PutObjectAsync(
                    new()
                    {
                        BucketName = "photos",
                        Key = "a",
                        ContentBody = "x",
                    },
                    Token
                );
            await TestTimeout.UntilAsync(() => _spans.Any(span => span.Kind == ActivityKind.Producer));
        }

        var send = _spans.Single(span => span.Kind == ActivityKind.Producer);
        var events = await redis.ReadAsync("bleepstore", Token);
        var received = events.Where(each => each.Type == "object.created").ShouldHaveSingleItem();
        received.TraceParent.ShouldBe(send.Id);
        JsonNode.Parse(received.Data)!["traceparent"]!.GetValue<string>().ShouldBe(send.ParentId);
        PathOf(send).ShouldMatch("^client > .* > PutObject > send queue$");
        send.GetTagItem("messaging.system").ShouldBe("redis");
        _spans.Select(PathOf).ShouldContain(PathOf(send) + " > XADD");
        _spans
            .Where(span => span.Source.Name == "Npgsql")
            .Select(PathOf)
            .ShouldContain(path =>
                path.StartsWith("client > ", StringComparison.Ordinal)
                && path.Contains(" > database commit > ", StringComparison.Ordinal)
            );
        _spans
            .Where(span => span is { Recorded: true, Kind: ActivityKind.Client } && span.ParentSpanId == default)
            .ShouldBeEmpty("background calls must not become traces");
        collector["traces"].ShouldContain("send queue");
    }

    [Fact]
    public async Task A_blob_write_is_traced_on_the_other_nodes()
    {
        await using var nodes = new StorageNodes(2);
        await nodes.StartAllAsync();
        using var listener = Listen(ActivitySamplingResult.AllDataAndRecorded);
        await using var content = new MemoryStream(new byte[100]);

        using (Source.StartActivity("client"))
            await nodes[0]
                .Pool.WriteAsync(new BlobAddress("photos", "a", new BlobId(1)), content, content.Length, Token);

        await TestTimeout.UntilAsync(() =>
            _spans.Any(span => PathOf(span).StartsWith("client > PUT > peer PUT", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void Nothing_is_stored_when_tracing_is_off()
    {
        using var request = new Activity("request");
        request.Start();

        EventTracing.Capture().ShouldBe((null, null));
    }

    [Theory]
    [InlineData("a=b", 1, true)]
    [InlineData("a=b,", 200, false)]
    [InlineData("a=b\r\nheader: value", 1, false)]
    [InlineData("a=ö", 1, false)]
    public void Only_a_tracestate_that_is_safe_in_a_header_is_stored(string state, int repeats, bool isStored)
    {
        using var listener = Listen(ActivitySamplingResult.AllDataAndRecorded);
        using var request = Source.StartActivity("request")!;
        request.TraceStateString = string.Concat(Enumerable.Repeat(state, repeats));

        EventTracing.Capture().ShouldBe((request.Id, isStored ? state : null));
    }

    private string PathOf(Activity span) =>
        _spans.FirstOrDefault(other => other.SpanId == span.ParentSpanId) is { } parent
            ? $"{PathOf(parent)} > {span.DisplayName}"
            : span.DisplayName;

    /// <summary>Collects finished spans. With <see cref="ActivitySamplingResult.None"/>, it sees only those that the server itself records.</summary>
    private ActivityListener Listen(ActivitySamplingResult sampling)
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = _ => true,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => sampling,
            ActivityStopped = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }
}
