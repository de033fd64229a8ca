using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that the replication targets, rules and backlog of an earlier release keep working.</summary>
public sealed class ReplicationFormatTests
{
    // The fixture's targets contain this port.
    private const string DestinationPort = "20905";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Fixtures => FormatFixture.List("replication-");

    [Theory]
    [MemberData(nameof(Fixtures))]
    public async Task The_backlog_is_delivered_and_the_earlier_copies_are_recognized(string name)
    {
        using var fixture = new FormatFixture(name);
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: true);
        await using var destination = await FormatFixture.StartAsync(fixture.GetSettings("upstream"), options =>
            options.Set("server.port", DestinationPort)
        );
        await using var source = await FormatFixture.StartAsync(fixture.GetSettings());
        await fixture.VerifyResponsesAsync(source.Endpoint);

        // The fixture is a copy of the store, so replication starts paused.
        (await RunAsync("status")).ShouldMatch(@"(?s)paused.*Backlog +at least 5 changes");
        await RunAsync("resume");

        // --wait would also wait a minute for the rechecks that follow a restart.
        var bucket = (await source.Services.GetRequiredService<IMetadataStore>().FindBucketAsync("replicated", Token))!;
        await TestTimeout.UntilAsync(async () =>
            (
                await source
                    .Services.GetRequiredService<ReplicationReporter>()
                    .ListAsync(bucket, TestTimeout.Limit, Token)
            ).All(status => status is { Pending: 0, IsCounted: true })
        );
        await RunAsync("verify", "replicated", "--read-data");

        var versions = await ListAsync(source, "replicated");
        versions.Count.ShouldBe(8);
        (await ListAsync(source, "local-copy")).ShouldBe(versions);
        (await ListAsync(destination, "native-copy")).ShouldBe(versions);
        (await ListAsync(destination, "plain-copy"))
            .Select(version => version with { Id = "" })
            .ShouldBe(versions.Select(version => version with { Id = "" }));
        var tags = await destination.Client.GetObjectTaggingAsync(
            new GetObjectTaggingRequest { BucketName = "native-copy", Key = "tagged" },
            Token
        );
        tags.Tagging.ShouldHaveSingleItem().Value.ShouldBe("late");

        Task<string> RunAsync(params string[] arguments) =>
            FormatFixture.RunAsync(0, [], ["replication", .. arguments, "--url", source.AdminEndpoint!.ToString()]);
    }

    [Fact]
    public async Task A_deleted_key_that_the_destination_still_serves_stays_in_the_status()
    {
        using var fixture = new FormatFixture("served-key-1/stopped");
        await using var server = await FormatFixture.StartAsync(fixture.GetSettings());
        string[] url = ["--url", server.AdminEndpoint!.ToString()];
        await fixture.VerifyResponsesAsync(server.Endpoint);

        var listed = await FormatFixture.RunAsync(0, [], ["replication", "differences", "replicated", .. url]);

        listed.ShouldContain("the destination still served an object");
    }

    private static async Task<List<ListedVersion>> ListAsync(TestServer server, string bucket) =>
        [
            .. (await server.Client.ListVersionsAsync(bucket, Token)).Versions.Select(version => new ListedVersion(
                version.Key,
                version.VersionId,
                version.Size,
                version.IsLatest,
                version.IsDeleteMarker
            )),
        ];

    private sealed record ListedVersion(string Key, string Id, long? Size, bool? IsLatest, bool? IsDeleteMarker);
}
