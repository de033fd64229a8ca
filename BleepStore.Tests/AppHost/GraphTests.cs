using System.Globalization;
using System.Text.Json;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.Api.Server.CommandLine;
using BleepStore.Api.Server.Configuration;
using BleepStore.Tests.Processes;
using BleepStore.Tests.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.AppHost;

/// <summary>The default graph, run by Aspire itself with its real server.</summary>
public sealed class GraphTests
{
    // Covers a whole test, which starts several dependent processes in sequence.
    private static readonly TimeSpan GraphTimeout = 3 * TestTimeout.Limit;

    [Fact]
    public async Task An_object_comes_back_as_it_was_put()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(GraphTimeout);
        var data = Directory.CreateTempSubdirectory("bleepstore-graph-");
        try
        {
            var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.BleepStore_AppHost>(
                ["--no-dashboard", "--s3:port=0", "--admin:port=0", "--Parameters:secret-key=a-secret-of-the-graph", $"--data:directory={data}"], limit.Token);
            using var log = new GraphLog(builder.Services);
            await using var graph = await builder.BuildAsync(limit.Token);
            await graph.StartAsync(limit.Token);
            await graph.ResourceNotifications.WaitForResourceHealthyAsync("bleepstore", limit.Token);

            var scrub = await graph.Services.GetRequiredService<ResourceCommandService>().ExecuteCommandAsync("bleepstore", "scrub", limit.Token);
            scrub.Success.ShouldBeTrue(scrub.Message);

            using var s3 = new AmazonS3Client(
                new BasicAWSCredentials("bleepstore", "a-secret-of-the-graph"),
                new AmazonS3Config { ServiceURL = graph.GetEndpoint("bleepstore", "s3").ToString(), ForcePathStyle = true });
            await s3.PutBucketAsync("graph", limit.Token);
            await s3.PutObjectAsync(new PutObjectRequest { BucketName = "graph", Key = "a", ContentBody = "hello" }, limit.Token);
            using var answer = await s3.GetObjectAsync("graph", "a", limit.Token);
            using var reader = new StreamReader(answer.ResponseStream);
            (await reader.ReadToEndAsync(limit.Token)).ShouldBe("hello");
            File.Exists(Path.Combine(data.FullName, "metadata.db")).ShouldBeTrue();
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_notification_of_a_bucket_reaches_a_broker_of_the_graph()
    {
        foreach (var program in (string[])["/usr/bin/redis-server", "/usr/lib/rabbitmq/bin/rabbitmq-server"])
        {
            if (!File.Exists(program))
                TestRequirement.Missing($"{program} was not found. Install the redis-server and rabbitmq-server packages.");
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(GraphTimeout);
        var data = Directory.CreateTempSubdirectory("bleepstore-graph-");
        try
        {
            var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.BleepStore_AppHost>(
                ["--no-dashboard", "--profile=events", "--containers=false", "--s3:port=0", "--admin:port=0", $"--data:directory={data}"], limit.Token);
            using var log = new GraphLog(builder.Services);
            await using var graph = await builder.BuildAsync(limit.Token);
            await graph.StartAsync(limit.Token);
            await graph.ResourceNotifications.WaitForResourceHealthyAsync("bleepstore", limit.Token);

            using var s3 = new AmazonS3Client(
                new BasicAWSCredentials("bleepstore", "bleepstore-secret"),
                new AmazonS3Config { ServiceURL = graph.GetEndpoint("bleepstore", "s3").ToString(), ForcePathStyle = true });
            await s3.PutBucketAsync("graph", limit.Token);
            await s3.PutBucketNotificationAsync(
                new PutBucketNotificationRequest
                {
                    BucketName = "graph",
                    QueueConfigurations = [.. new[] { "redis", "rabbitmq" }.Select(name => new QueueConfiguration
                    {
                        Id = name,
                        Queue = $"arn:aws:sqs:us-east-1:000000000000:{name}",
                        Events = [name == "redis" ? EventType.ObjectCreatedPut : EventType.ObjectRemovedDelete],
                    })],
                },
                limit.Token);
            await s3.PutObjectAsync(new PutObjectRequest { BucketName = "graph", Key = "a", ContentBody = "hello" }, limit.Token);
            await s3.DeleteObjectAsync("graph", "a", limit.Token);

            // Each was tried when it was configured, and then told what it asked for.
            using var admin = new AdminClient(ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()), graph.GetEndpoint("bleepstore", "admin").ToString());
            await TestTimeout.UntilAsync(async () =>
            {
                using var events = JsonDocument.Parse(await admin.SendAsync("GET", "/admin/events", body: null, limit.Token));
                var delivered = events.RootElement.GetProperty("targets").EnumerateArray().ToDictionary(target => target.GetProperty("name").GetString()!, target => target.GetProperty("delivered").GetInt64());
                return delivered["redis"] == 2 && delivered["rabbitmq"] == 2 && delivered["queue"] == 3;
            });
            var redis = graph.GetEndpoint("redis", "tcp");
            var read = await ToolProcess.RunSuccessfullyAsync(
                new ToolCommand("redis-cli", ["-p", redis.Port.ToString(CultureInfo.InvariantCulture), "XRANGE", "notifications:events", "-", "+"]), limit.Token);
            read.StandardOutput.ShouldContain("\"eventName\":\"ObjectCreated:Put\"");
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Two_servers_of_the_graph_share_a_store()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(GraphTimeout);
        if (!Directory.Exists("/usr/lib/postgresql"))
            TestRequirement.Missing("/usr/lib/postgresql was not found. Install the postgresql package.");
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.BleepStore_AppHost>(
            ["--no-dashboard", "--profile=gateway", "--containers=false", "--s3:port=0", "--admin:port=0"], limit.Token);
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        var clients = new List<AmazonS3Client>();
        foreach (var name in (string[])["bleepstore", "bleepstore-2"])
        {
            await graph.ResourceNotifications.WaitForResourceHealthyAsync(name, limit.Token);
            clients.Add(new AmazonS3Client(
                new BasicAWSCredentials("bleepstore", "bleepstore-secret"),
                new AmazonS3Config { ServiceURL = graph.GetEndpoint(name, "s3").ToString(), ForcePathStyle = true }));
        }

        await clients[0].PutBucketAsync("graph", limit.Token);
        await clients[0].PutObjectAsync(new PutObjectRequest { BucketName = "graph", Key = "a", InputStream = new MemoryStream(TestBytes.Make(1 << 20)) }, limit.Token);
        using var answer = await clients[1].GetObjectAsync("graph", "a", limit.Token);
        answer.ContentLength.ShouldBe(1 << 20);
        clients.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task A_server_of_the_graph_serves_on_each_cloud()
    {
        if (!Directory.Exists(Path.Combine(RepositoryPaths.Root, "BleepStore.Emulators", "node", "node_modules")))
            TestRequirement.Missing("The npm packages in BleepStore.Emulators/node are missing. Run ./test.sh to install them.");

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(GraphTimeout);
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.BleepStore_AppHost>(
            ["--no-dashboard", "--profile=clouds", "--s3:port=0", "--admin:port=0"], limit.Token);
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        foreach (var name in (string[])["bleepstore", "bleepstore-azure", "bleepstore-google"])
        {
            await graph.ResourceNotifications.WaitForResourceHealthyAsync(name, limit.Token);
            using var client = new AmazonS3Client(
                new BasicAWSCredentials("bleepstore", "bleepstore-secret"),
                new AmazonS3Config { ServiceURL = graph.GetEndpoint(name, "s3").ToString(), ForcePathStyle = true });
            await client.PutBucketAsync("graph", limit.Token);
            await client.PutObjectAsync(new PutObjectRequest { BucketName = "graph", Key = "a", InputStream = new MemoryStream(TestBytes.Make(1 << 20)) }, limit.Token);
            using var answer = await client.GetObjectAsync("graph", "a", limit.Token);
            answer.ContentLength.ShouldBe(1 << 20);
        }
    }
}
