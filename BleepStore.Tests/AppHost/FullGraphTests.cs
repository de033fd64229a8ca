using System.Text;
using System.Text.Json.Nodes;
using Amazon.S3;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.AppHost.Services;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using RabbitMQ.Client;
using StackExchange.Redis;

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the <c>full</c> profile with local processes. It runs alone because it starts more than twenty of them.</summary>
[Collection(nameof(NonParallel))]
[Part(Parts.LongClusters)]
public sealed class FullGraphTests
{
    private static readonly string[] Brokers = ["redis", "rabbitmq"];

    // The servers of each store.
    private static readonly string[][] Stores =
    [
        ["bleepstore", "bleepstore-2", "bleepstore-3"],
        ["gateway", "gateway-2"],
        ["cloud"],
        ["cloud-azure"],
        ["cloud-google"],
    ];

    [Fact]
    public async Task Every_store_serves_objects_and_publishes_events_and_the_cluster_survives_a_stopped_peer()
    {
        RequirePrograms();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(4 * TestTimeout.Limit);
        using var data = new TemporaryDirectory();
        var builder = await TestGraph.CreateAsync(data, "--profile=full", "--containers=false");
        var services = builder.GetServices();
        services.Where(service => !service.HasAnnotationOfType<HealthCheckAnnotation>()).ShouldBeEmpty();
        services
            .OfType<ProjectResource>()
            .Select(server => server.Name)
            .ShouldBe(Stores.SelectMany(servers => servers));

        // The servers are short-lived, so recompiling hot methods costs more than it saves.
        foreach (var server in services.OfType<ProjectResource>())
            builder.CreateResourceBuilder(server).WithEnvironment("DOTNET_TC_CallCounting", "0");

        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        await Parallel.ForEachAsync(
            services,
            new ParallelOptions { MaxDegreeOfParallelism = services.Length, CancellationToken = limit.Token },
            async (service, token) =>
                await graph.ResourceNotifications.WaitForResourceHealthyAsync(
                    service.Name,
                    WaitBehavior.StopOnResourceUnavailable,
                    token
                )
        );

        var kafka = await graph.ResourceNotifications.WaitForResourceAsync("kafka", _ => true, limit.Token);
        kafka.Snapshot.State!.Text.ShouldBe("Skipped");
        kafka
            .Snapshot.Properties.Select(property => property.Value)
            .ShouldContain("Runs only as a container, but --containers is false");

        await Task.WhenAll(Stores.Select(servers => WriteThroughEachServerAsync(graph, servers, limit.Token)));
        await WaitForEventsAsync(graph, [.. Stores.SelectMany(servers => servers)], limit.Token);
        await WriteWhilePeerIsStoppedAsync(graph, limit.Token);
    }

    private static void RequirePrograms()
    {
        if (
            !NodeEmulator.IsInstalled
            || !Directory.Exists("/usr/lib/postgresql")
            || Array.Exists(["etcd", "redis-server", "rabbitmq-server"], program =>
                InstalledPrograms.Find(program, "/usr/lib/rabbitmq/bin") is null
            )
        )
        {
            TestRequirement.Missing(
                "The full profile requires etcd, Redis, RabbitMQ, PostgreSQL and the emulators' npm packages. Run ./test.sh --full to install them."
            );
        }
    }

    /// <summary>Creates one bucket per broker. Each server writes an object with its own name, which the store's first server reads.</summary>
    private static async Task WriteThroughEachServerAsync(
        DistributedApplication graph,
        string[] servers,
        CancellationToken cancellationToken
    )
    {
        using var first = graph.CreateS3Client(servers[0]);
        foreach (var broker in Brokers)
        {
            await first.PutBucketAsync(broker, cancellationToken);
            await first.PutBucketNotificationAsync(
                new()
                {
                    BucketName = broker,
                    QueueConfigurations =
                    [
                        new()
                        {
                            Queue = $"arn:aws:sqs:us-east-1:000000000000:{broker}",
                            Events = [EventType.ObjectCreatedPut],
                        },
                    ],
                },
                cancellationToken
            );
            foreach (var server in servers)
            {
                using var s3 = graph.CreateS3Client(server);
                await s3.PutSampleAsync(broker, server, ServerSideEncryptionMethod.AES256);
                await first.ShouldHaveSampleAsync(broker, server);
            }
        }
    }

    private static async Task WriteWhilePeerIsStoppedAsync(
        DistributedApplication graph,
        CancellationToken cancellationToken
    )
    {
        const string key = "written-during-outage";
        await graph.RunCommandAsync("bleepstore-3", KnownResourceCommands.StopCommand, cancellationToken);
        await graph.ResourceNotifications.WaitForResourceAsync(
            "bleepstore-3",
            KnownResourceStates.TerminalStates,
            cancellationToken
        );
        using var stopped = new HttpClient { BaseAddress = graph.GetEndpoint("bleepstore-3", "s3") };
        await Should.ThrowAsync<HttpRequestException>(() => stopped.GetAsync("/healthz", cancellationToken));

        using var writer = graph.CreateS3Client("bleepstore");
        using var reader = graph.CreateS3Client("bleepstore-2");
        foreach (var bucket in Brokers)
        {
            await writer.PutSampleAsync(bucket, key);
            await reader.ShouldHaveSampleAsync(bucket, key);
            await reader.ShouldHaveSampleAsync(bucket, "bleepstore-3");
        }

        await graph.RunCommandAsync("bleepstore-3", KnownResourceCommands.StartCommand, cancellationToken);
        await graph.ResourceNotifications.WaitForResourceHealthyAsync(
            "bleepstore-3",
            WaitBehavior.WaitOnResourceUnavailable,
            cancellationToken
        );
        using var restarted = graph.CreateS3Client("bleepstore-3");
        await restarted.ShouldHaveSampleAsync(Brokers[0], key);
        await WaitForEventsAsync(graph, [key], cancellationToken);
    }

    /// <summary>Waits until each key has a server-wide event in Redis and a bucket notification in both brokers.</summary>
    private static async Task WaitForEventsAsync(
        DistributedApplication graph,
        string[] keys,
        CancellationToken cancellationToken
    )
    {
        await using var redis = await ConnectionMultiplexer.ConnectAsync(
            (await graph.GetConnectionStringAsync("redis", cancellationToken))!
        );
        foreach (var stream in (string[])["bleepstore:events", "notifications:events"])
        {
            await TestTimeout.UntilAsync(
                async () =>
                    !keys.Except(
                            (await redis.GetDatabase().StreamRangeAsync(stream)).Select(entry =>
                                FindKey(entry["data"].ToString())
                            )
                        )
                        .Any(),
                $"events for {string.Join(", ", keys)} in {stream}"
            );
        }

        var factory = new ConnectionFactory
        {
            Uri = new Uri((await graph.GetConnectionStringAsync("rabbitmq", cancellationToken))!),
        };
        await using var rabbitMq = await factory.CreateConnectionAsync(cancellationToken);
        await using var channel = await rabbitMq.CreateChannelAsync(cancellationToken: cancellationToken);
        await channel.QueueDeclareAsync(
            "bleepstore-events",
            durable: true,
            exclusive: false,
            autoDelete: false,
            cancellationToken: cancellationToken
        );
        var missing = new HashSet<string?>(keys, StringComparer.Ordinal);
        await TestTimeout.UntilAsync(
            async () =>
            {
                while (
                    await channel.BasicGetAsync("bleepstore-events", autoAck: true, cancellationToken) is { } message
                )
                {
                    missing.Remove(FindKey(Encoding.UTF8.GetString(message.Body.Span)));
                }

                return missing.Count == 0;
            },
            $"events for {string.Join(", ", keys)} in RabbitMQ"
        );
    }

    private static string? FindKey(string json)
    {
        var message = JsonNode.Parse(json)!;
        return (string?)(message["Records"]?[0]!["s3"]!["object"] ?? message["data"])?["key"];
    }
}
