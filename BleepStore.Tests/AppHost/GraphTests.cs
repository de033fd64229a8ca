using Aspire.Hosting.ApplicationModel;

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the default profile under Aspire.</summary>
[Part(Parts.Processes)]
public sealed class GraphTests
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task The_default_profile_uses_the_given_credentials_and_data_directory()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(3 * TestTimeout.Limit);
        using var data = new TemporaryDirectory();
        var builder = await TestGraph.CreateAsync(data, "--Parameters:secret-key=a-custom-secret-key");
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        await graph.ResourceNotifications.WaitForResourceHealthyAsync("bleepstore", limit.Token);

        await graph.RunCommandAsync("bleepstore", "scrub", limit.Token);
        using var s3 = graph.CreateS3Client("bleepstore", "a-custom-secret-key");
        await s3.PutBucketAsync("graph", limit.Token);
        await s3.PutSampleAsync("graph", "a");
        await s3.ShouldHaveSampleAsync("graph", "a");
        File.Exists(data.Join("metadata.db")).ShouldBeTrue();

        await graph.RunCommandAsync("bleepstore", "upload-samples", limit.Token);
        (await s3.ListObjectsV2Async(new() { BucketName = "samples" }, limit.Token)).KeyCount.ShouldBe(3);
        await s3.PutSampleAsync("samples", "hello.txt");
        await graph.RunCommandAsync("bleepstore", "upload-samples", limit.Token);
        await s3.ShouldHaveSampleAsync("samples", "hello.txt");
        var samples = await s3.ListObjectsV2Async(new() { BucketName = "samples" }, limit.Token);
        samples.KeyCount.ShouldBe(4, "Each upload must cause an event.");

        var links = builder.Resources.SelectMany(resource => resource.Annotations.OfType<ResourceUrlAnnotation>());
        links.Single(link => link.DisplayText == "Console").Url.ShouldNotContain("secret");
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_stop_cancels_a_restart_of_the_main_server_as_it_does_in_a_group()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(3 * TestTimeout.Limit);
        using var data = new TemporaryDirectory();
        var builder = await TestGraph.CreateDefaultAsync(data, "--containers=false");
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        await graph.ResourceNotifications.WaitForResourceHealthyAsync("bleepstore", limit.Token);

        var stopping = graph.ResourceNotifications.WaitForResourceAsync(
            "bleepstore",
            KnownResourceStates.Stopping,
            limit.Token
        );
        var restart = graph.ResourceCommands.ExecuteCommandAsync(
            "bleepstore",
            KnownResourceCommands.RestartCommand,
            limit.Token
        );
        await stopping;
        await graph.RunCommandAsync("bleepstore", KnownResourceCommands.StopCommand, limit.Token);

        (await restart).Canceled.ShouldBeTrue();
        await graph.RunCommandAsync("bleepstore", KnownResourceCommands.StartCommand, limit.Token);
        using var s3 = graph.CreateS3Client("bleepstore");
        await s3.PutBucketAsync("graph", limit.Token);
    }
}
