using System.Net;
using BleepStore.Admin.Status;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Status;

/// <summary>A server whose clients keep failing is not healthy, even if every check passes.</summary>
public sealed class RequestFailureTests
{
    private Exception? _fault;
    private StatusFinding[] _others = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    // In a history, F is a failure, s a success, and a dot one minute.
    [Theory]
    [InlineData("F", 8, "", false)]
    [InlineData("F", 9, "", true)]
    [InlineData("F", 9, "s", false)]
    [InlineData("F", 9, ".", false)]
    [InlineData("sssF", 9, "ssss", true)]
    [InlineData("sssF", 9, "sssssss", false)]
    [InlineData("...F", 9, "....", true)]
    [InlineData("...F", 9, "......", false)]
    [InlineData("sss...F", 9, "FFFFFFFFFs", false)]
    public void Failures_count_until_their_pattern_ends(string pattern, int repeats, string end, bool isSustained)
    {
        var time = new FakeTimeProvider();
        var request = new FailedRequest("id", "cause", Subject: null);
        var series = new FailureSeries(request, time);

        foreach (var step in string.Concat(Enumerable.Repeat(pattern, repeats)) + end)
        {
            Action apply = step switch
            {
                'F' => () => series.AddFailure(request),
                's' => series.AddSuccess,
                _ => () => time.Advance(TimeSpan.FromMinutes(1)),
            };
            apply();
        }

        series.IsSustained.ShouldBe(isSustained);
    }

    [Fact]
    public async Task An_unforeseen_failure_is_named_but_affects_neither_readiness_nor_restarts()
    {
        await using var server = await StartAsync();
        await UploadAsync(server, new InvalidOperationException("Nobody expected this."));

        var finding = await server.WaitForCauseAsync(StatusKinds.RequestsFailing);

        finding.Message.ShouldMatch("PutObject.*InternalError: Nobody expected this");
        (await server.ReadOverviewAsync()).Restart!.IsSafe.ShouldBeTrue();
        using var ready = await server.CreateHttpClient().GetAsync("/readyz", Token);
        ready.StatusCode.ShouldBe(HttpStatusCode.OK);
        await UploadAsync(server, fault: null);
        (await server.ReadOverviewAsync()).Problems.ShouldBeEmpty();
    }

    [Fact]
    public async Task Throttling_and_the_mistakes_of_clients_do_not_count()
    {
        await using var server = await StartAsync();

        await UploadAsync(server, new StorageUnavailableException("Too fast.", isThrottled: true));
        await UploadAsync(server, fault: null, "/missing/key");

        (await server.ReadOverviewAsync()).Problems.ShouldBeEmpty();
    }

    [Fact]
    public async Task Explained_failures_end_with_their_cause_and_return_if_it_was_not_the_only_one()
    {
        await using var server = await StartAsync();
        _others = [StatusKinds.StorageFull.Create("It is full.")];
        await UploadAsync(server, new StorageFullException("No space left on device"));
        (await server.WaitForFindingAsync(StatusKinds.RequestsFailing)).CausedBy.ShouldBe("storage_full");

        _others = [];

        (await server.ReadOverviewAsync()).Problems.ShouldBeEmpty();
        _fault = new StorageFullException("Disk quota exceeded");
        await new QueryClient(server).S3Async("PUT", "/files/key", new string('x', 5000));
        (await server.WaitForCauseAsync(StatusKinds.RequestsFailing)).Message.ShouldContain("quota");
    }

    [Fact]
    public async Task The_end_of_a_cause_does_not_hide_later_failures_of_another_kind()
    {
        await using var server = await StartAsync();
        _others = [StatusKinds.StorageFull.Create("It is full.")];
        await UploadAsync(server, new StorageFullException("No space left on device"));
        await server.WaitForFindingAsync(StatusKinds.RequestsFailing);

        _others = [];
        await UploadAsync(server, new StorageUnavailableException("The cable is loose."));

        (await server.ReadOverviewAsync()).Problems.ShouldHaveSingleItem().ShouldContain("cable");
    }

    private Task<TestServer> StartAsync() =>
        TestServer.StartAsync(options =>
            options.Set("server.buckets", "files").ConfigureServices = services =>
                services
                    .AddSingleton<IHealthCondition>(new OtherFindings(this))
                    .AddSingleton<IObjectStorage>(provider => new FailingStorage(
                        provider.GetRequiredService<OpenedStore>().Storage,
                        this
                    ))
        );

    // The server observes a request after its response, so the last one may not count yet.
    private async Task UploadAsync(TestServer server, Exception? fault, string path = "/files/key")
    {
        _fault = fault;
        var client = new QueryClient(server);
        for (var count = 0; count <= FailureSeries.MinFailures; count++)
        {
            await client.S3Async("PUT", path, new string('x', 5000));
        }
    }

    private sealed class OtherFindings(RequestFailureTests test) : IHealthCondition
    {
        public string Name => "example";

        public IEnumerable<StatusFinding> ListFindings() => test._others;
    }

    private sealed class FailingStorage(IObjectStorage inner, RequestFailureTests test) : ForwardingObjectStorage(inner)
    {
        public override ValueTask<StoredBlob> WriteAsync(
            BlobAddress address,
            Stream content,
            long? length,
            CancellationToken cancellationToken
        ) => test._fault is { } fault ? throw fault : base.WriteAsync(address, content, length, cancellationToken);
    }
}
