using System.Collections.Concurrent;
using System.Net;
using Amazon.S3;
using BleepStore.Events;
using BleepStore.Metadata;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Events;

/// <summary>A consumer that follows the manual ends with exactly the readable objects, in both formats, despite duplicates and reordering.</summary>
public sealed class RebuildFromEventsTests : IDisposable
{
    private const int ChangesPerRound = 25;

    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentQueue<(string Target, EventMessage Message)> _received = [];
    private volatile bool _losesAcknowledgments;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1, "write-through")]
    [InlineData(2, "sync")]
    public async Task A_consumer_rebuilds_the_buckets_of_one_server(int seed, string consistency)
    {
        await using var server = new TestDeployment(Directory.CreateDirectory(_directory.Join("data")).FullName);
        server.Settings["queue.consistency"] = consistency;
        await RunAsync([server], seed, rounds: 9);
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task A_consumer_rebuilds_the_buckets_of_a_cluster()
    {
        await using var cluster = new InProcessCluster(3);
        await RunAsync(cluster.Nodes, seed: 3, rounds: 4);
    }

    private static async Task<string?> FindETagAsync(TestDeployment node, string bucket, string key)
    {
        try
        {
            return (await node.Server.Client.GetObjectMetadataAsync(bucket, key, Token)).ETag.Trim('"');
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private static async Task<string[]> ListReadableAsync(TestDeployment node)
    {
        List<string> lines = [];
        foreach (var bucket in RandomChanges.Buckets)
        {
            var page = await node.Server.Client.ListObjectsV2Async(new() { BucketName = bucket }, Token);
            lines.AddRange((page.S3Objects ?? []).Select(entry => $"{bucket}/{entry.Key} {entry.ETag.Trim('"')}"));
        }

        return [.. lines.Order(StringComparer.Ordinal)];
    }

    private async Task RunAsync(TestDeployment[] nodes, int seed, int rounds)
    {
        TestContext.Current.TestOutputHelper!.WriteLine($"Seed: {seed}");
        var random = new Random(seed);
        Array.ForEach(nodes, Configure);
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        var changes = new RandomChanges(nodes, _directory.Join("backups"), random);
        await changes.PrepareAsync("index");
        var consumers = ((string[])["queue", "index"]).ToDictionary(
            target => target,
            _ => new IndexingConsumer((bucket, key) => FindETagAsync(nodes[0], bucket, key))
        );
        for (var round = 0; round < rounds; round++)
        {
            // The server stops with events that the consumer has but has not acknowledged, and with others that were never sent.
            _losesAcknowledgments = round == 2;
            for (var change = 0; change < ChangesPerRound; change++)
                await changes.ChangeAsync();

            if (_losesAcknowledgments)
            {
                await nodes[0].StopAsync();
                _losesAcknowledgments = false;
                await nodes[0].StartAsync();
            }

            await ShouldAgreeAsync(nodes[0], consumers, new Random(random.Next()));
            await changes.OperateAsync(round);
            await ShouldAgreeAsync(nodes[0], consumers, new Random(random.Next()));
        }
    }

    private void Configure(TestDeployment node)
    {
        node.Settings["lifecycle.day"] = "200ms";
        node.Settings["queue.retry_delay"] = "10ms";
        node.Configure = options => ScriptedTargets.Use(options, "index", CreateSink);
    }

    private ScriptedSink CreateSink(string target) =>
        new()
        {
            Before = message =>
            {
                _received.Enqueue((target, message));
                return _losesAcknowledgments
                    ? Task.FromException(new EventSinkUnavailableException("The connection was lost."))
                    : Task.CompletedTask;
            },
        };

    // Replication and lifecycle rules keep changing the buckets for a moment.
    private async Task ShouldAgreeAsync(
        TestDeployment node,
        Dictionary<string, IndexingConsumer> consumers,
        Random random
    )
    {
        string[] readable = [];
        try
        {
            await TestTimeout.UntilAsync(async () =>
            {
                if (
                    (await node.Server.Services.GetRequiredService<IMetadataStore>().CountEventsAsync(Token)).Events > 0
                )
                    return false;

                List<(string Target, EventMessage Message)> batch = [];
                while (_received.TryDequeue(out var next))
                    batch.AddRange(Enumerable.Repeat(next, random.Next(1, 3)));

                foreach (var (target, message) in batch.OrderBy(_ => random.Next()))
                    await consumers[target].ApplyAsync(message);

                readable = await ListReadableAsync(node);
                return consumers.Values.All(consumer => consumer.Objects.SequenceEqual(readable));
            });
        }
        catch (TimeoutException)
        {
            foreach (var (target, consumer) in consumers)
                consumer.Objects.ShouldBe(readable, target);

            throw;
        }
    }
}
