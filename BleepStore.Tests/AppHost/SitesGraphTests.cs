using Amazon.S3;
using Aspire.Hosting.ApplicationModel;

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the <c>sites</c> profile under Aspire.</summary>
[Part(Parts.Integrations)]
public sealed class SitesGraphTests
{
    private const string Bucket = "replicated";

    [Fact]
    public async Task Both_sites_replicate_to_each_other_and_again_after_a_restart_on_other_ports()
    {
        using var data = new TemporaryDirectory();
        foreach (var run in (string[])["first", "second"])
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
            limit.CancelAfter(3 * TestTimeout.Limit);
            var builder = await TestGraph.CreateAsync(data, "--profile=sites");
            using var log = new GraphLog(builder.Services);
            await using var graph = await builder.BuildAsync(limit.Token);
            await graph.StartAsync(limit.Token);
            foreach (var job in (string[])["bleepstore-replication", "bleepstore-b-replication"])
            {
                (
                    await graph.ResourceNotifications.WaitForResourceAsync(
                        job,
                        KnownResourceStates.TerminalStates,
                        limit.Token
                    )
                ).ShouldBe(KnownResourceStates.Finished);
            }

            using var a = graph.CreateS3Client("bleepstore");
            using var b = graph.CreateS3Client("bleepstore-b");
            foreach (var (source, destination, key) in new[] { (a, b, $"{run}-a"), (b, a, $"{run}-b") })
            {
                await source.PutSampleAsync(Bucket, key);
                await TestTimeout.UntilAsync(async () =>
                    (await source.GetObjectMetadataAsync(Bucket, key, limit.Token)).ReplicationStatus
                    == ReplicationStatus.Completed
                );
                await destination.ShouldHaveSampleAsync(Bucket, key);
            }

            await b.ShouldHaveSampleAsync(Bucket, "first-a");
            await graph.StopAsync(limit.Token);
        }
    }
}
