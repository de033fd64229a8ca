using System.Collections.Concurrent;
using System.Net;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>This build delivers the events that the previous release queued, also in a copy that was never claimed.</summary>
[Part(Parts.Upgrades)]
public sealed class EventUpgradeTests
{
    private readonly ConcurrentQueue<(string Id, string Type)> _received = [];
    private volatile bool _isAvailable;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    // An event can arrive twice.
    private string[] ObjectEvents =>
        [.. _received.Distinct().Select(entry => entry.Type).Where(type => type != "bucket.created")];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Queued_events_arrive_in_order_after_the_upgrade(bool isCopy)
    {
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            var headers = context.Request.Headers;
            if (_isAvailable)
                _received.Enqueue((headers["webhook-id"].ToString(), headers["bleepstore-event-type"].ToString()));
            else
                context.Response.StatusCode = 503;

            return Task.CompletedTask;
        });
        using var directory = new TemporaryDirectory();
        var home = Directory.CreateDirectory(directory.Join("original")).FullName;
        var options = new ServerProcessOptions
        {
            Executable = await PreviousRelease.GetExecutableAsync(),
            DataDirectory = home,
            Environment = new Dictionary<string, string?>
            {
                ["BLEEPSTORE__QUEUE__ENABLED"] = "true",
                ["BLEEPSTORE__QUEUE__BACKEND"] = "webhook",
                ["BLEEPSTORE__QUEUE__WEBHOOK__URL"] = receiver.Urls.First(),
                ["BLEEPSTORE__QUEUE__WEBHOOK__ALLOW_PRIVATE"] = "true",
            },
        };
        using var client = new CrashClient();
        await using (var first = await ServerProcess.StartAsync(options, Token))
        {
            client.Endpoint = first.S3Url;
            await client.CreateBucketAsync(Token);
            (await client.PutAsync("a", [1], Token)).Expect(HttpStatusCode.OK);
            await first.StopAsync(Token);
        }

        if (isCopy)
        {
            options = options with { DataDirectory = directory.Join("copy") };
            TestDeployment.CopyDirectory(home, directory.Join("copy"));
        }

        await using var server = await ServerProcess.StartAsync(options, Token);
        client.Endpoint = server.S3Url;
        (await client.DeleteManyAsync(["a"], Token)).Expect(HttpStatusCode.OK);
        await server.KillAsync(Token);
        _isAvailable = true;

        await server.RestartAsync(Token, old => old with { Executable = RepositoryPaths.ServerExecutable });
        client.Endpoint = server.S3Url;
        (await client.PutAsync("a", [2], Token)).Expect(HttpStatusCode.OK);

        await TestTimeout.UntilAsync(() => ObjectEvents.Length >= 3);
        ObjectEvents.ShouldBe(["object.created", "objects.deleted", "object.created"]);
    }
}
