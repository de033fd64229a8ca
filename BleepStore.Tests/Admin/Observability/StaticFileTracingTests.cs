using System.Collections.Concurrent;
using System.Diagnostics;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Admin.Observability;

/// <summary>Pages and their files do not bury the traces of S3 requests. Trace listeners affect the whole process.</summary>
[Collection(nameof(NonParallel))]
public sealed class StaticFileTracingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Only_the_S3_request_is_recorded()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Microsoft.AspNetCore",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var server = await TestServer.StartAsync(options => options.Set("server.admin_port", "0"));
        using var http = new HttpClient();
        Uri[] files =
        [
            new(server.AdminEndpoint!, "/console"),
            new(server.AdminEndpoint!, "/console/index.html"),
            new(server.AdminEndpoint!, "/console/settings.json"),
        ];

        foreach (var file in files)
            (await http.GetByteArrayAsync(file, Token)).ShouldNotBeEmpty();
        await server.Client.ListBucketsAsync(Token);

        // The first file is a redirect.
        await TestTimeout.UntilAsync(() => spans.Count >= files.Length + 2);
        spans.Where(span => span.Recorded).Select(span => span.DisplayName).ShouldBe(["ListBuckets"]);
    }
}
