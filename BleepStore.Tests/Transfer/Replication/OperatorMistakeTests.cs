using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Accounts;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Replication;
using BleepStore.Tests.Transfer.Replication.Destinations;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>After an operator's mistake, no status or exit code may claim that the data has arrived.</summary>
public sealed class OperatorMistakeTests
{
    private const string Peer = "peer/" + Bucket;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(RemoteTarget.AutoProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task A_target_that_is_replaced_with_the_source_rejects_every_delivery(string protocol)
    {
        await using var source = await StartAsync(_ => { });
        await using var peer = await StartAsync(_ => { });
        await SetTargetAsync(source, peer.Server.Endpoint, protocol);
        await source.PutRulesAsync(Rule(Peer));
        var delivered = await source.PutAsync("delivered");
        await source.DrainAsync();

        await SetTargetAsync(source, source.Server.Endpoint, protocol);
        await source.PutAsync("new");
        await source.Server.Client.DeleteObjectAsync(Bucket, "marked", Token);

        var status = await source.UntilAsync(status => status.Failed == 2);
        status.Failures.ShouldAllBe(failure =>
            failure.Reason.Contains("leads back", StringComparison.Ordinal) && status.RecoveryPoint <= failure.ChangedAt
        );
        (await RunStatusAsync(source)).ShouldMatch(
            "(?s)WARNING replication_failing .*leads back.*Replication 1 destination failing.*2 changes pending, 2 failures"
        );
        (await source.RunAsync(1, "verify", Bucket)).ShouldContain("leads back");
        var link = new ReplicaLink(source.Server, Bucket, "arn:aws:s3:::" + Peer, source.Server.Client, Bucket);
        var (destination, job) = (await link.OpenAsync(), await link.JobAsync("delivered", delivered));
        (await destination.DeleteAsync(job, Token)).Outcome.ShouldBe(DeliveryOutcome.Rejected);
        (await destination.RecheckAsync(job, Token)).Outcome.ShouldBe(DeliveryOutcome.Rejected);
        (await link.ListAsync()).Count.ShouldBe(3);

        await SetTargetAsync(source, peer.Server.Endpoint, protocol);
        await source.RunAsync(0, "resume", "--wait");
        await source.RunAsync(0, "verify", Bucket);
    }

    [Fact]
    public async Task Every_server_of_a_store_knows_its_origin_but_a_copied_or_restored_store_does_not()
    {
        await using var source = await StartAsync(_ => { });
        var (metadata, otherNode) = (source.Metadata, Open(source.Metadata, "database"));
        (await otherNode.IsOwnAsync(origin: null, Bucket, Token)).ShouldBeFalse();
        var origin = await Open(metadata, "database").IdentifyAsync(Bucket, Token);

        (await otherNode.IsOwnAsync(origin, Bucket, Token)).ShouldBeTrue();
        (await otherNode.IsOwnAsync(origin, "other-bucket", Token)).ShouldBeFalse();
        (await Open(metadata, "copied database").IsOwnAsync(origin, Bucket, Token)).ShouldBeFalse();

        // A restored store has the same store ID and may have the same home, but it has no properties.
        var stored = await metadata.FindPropertyAsync(ReplicaOrigin.Property, Token);
        var remove = new UpdateProperty
        {
            Time = TimeProvider.System.GetUtcNow(),
            Name = ReplicaOrigin.Property,
            Expected = stored,
            Value = null,
        };
        await metadata.ExecuteAsync(remove, Token);
        var restored = Open(metadata, "database");
        (await restored.IsOwnAsync(origin, Bucket, Token)).ShouldBeFalse();
        (await restored.IdentifyAsync(Bucket, Token)).ShouldNotBe(origin, StringComparer.Ordinal);

        static ReplicaOrigin Open(IMetadataStore store, string home) =>
            new(store, new ReplicationHome(home), new ReadOnlyMode(IsEnabled: false), TimeProvider.System);
    }

    [Fact]
    public async Task A_data_directory_that_is_replaced_in_place_has_another_home()
    {
        using var directory = new TemporaryDirectory();
        var data = Directory.CreateDirectory(Path.Join(directory.Path, "data")).FullName;
        var database = new DatabaseIdentity(Id: null, Path.Join(data, "metadata.db"));
        var home = StoreHome.Of(database);
        await File.WriteAllTextAsync(database.Path!, "data", Token);
        StoreHome.Of(database).ShouldBe(home);

        // ext4 reuses the inode. Its timestamps are coarse, so the first replacement may have the same birth time.
        if (OperatingSystem.IsLinux() && new DriveInfo(data).DriveFormat.StartsWith("ext", StringComparison.Ordinal))
        {
            var birthTime = LinuxCalls.FindBirthTime(data).ShouldNotBeNull();
            DateTime
                .UnixEpoch.AddTicks((long)(birthTime / 100))
                .ShouldBeLessThanOrEqualTo(Directory.GetLastWriteTimeUtc(data));
            await TestTimeout.UntilAsync(() =>
            {
                Directory.Delete(data, recursive: true);
                Directory.CreateDirectory(data);
                return LinuxCalls.FindBirthTime(data) > birthTime;
            });
            StoreHome.Of(database).ShouldNotBe(home);
        }
    }

    [Fact]
    public async Task A_backfill_names_resync_and_verify_rejects_a_prefix_that_matches_nothing()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(Rule());
        await source.RunAsync(0, "verify", Bucket);
        var id = await source.PutAsync("in/key");
        await source.DrainAsync();
        await source.Server.Client.DeleteObjectAsync("copy", "in/key", id, Token);
        await source.PutAsync("extra/key", bucket: "copy");

        (await source.RunAsync(0, "backfill", Bucket, "--wait")).ShouldMatch("already delivered.*replication resync");
        (await source.RunAsync(1, "verify", Bucket + "/typo/")).ShouldContain(
            "No key on either side starts with the prefix."
        );
        await source.RunAsync(1, "resync", Bucket + "/typo/");
        await source.RunAsync(0, "verify", Bucket + "/extra/");
        (await source.RunAsync(0, "resync", Bucket + "/in/")).ShouldContain("1 queued");
    }

    [Fact]
    public async Task Waiting_fails_while_every_rule_of_a_bucket_is_disabled()
    {
        await using var source = await StartAsync(_ => { }, "copy", "other");
        (await RunStatusAsync(source)).ShouldNotContain("Replication");
        var disabled = Rule()
            .Replace("</Filter><Status>Enabled", "</Filter><Status>Disabled", StringComparison.Ordinal);
        await source.PutRulesAsync(disabled);
        await source.PutAsync("key");

        (await source.RunAsync(0, "status")).ShouldContain("bleepstore replication backfill");
        (await source.RunAsync(1, "status", "--wait")).ShouldContain("its rules are disabled");
        (await source.RunAsync(0, "status")).ShouldMatch("(?s)Recovery point +unknown.*Differing +unknown");
        (await RunStatusAsync(source)).ShouldContain("Replication 1 destination disabled");

        await source.PutRulesAsync(disabled, Rule("other", priority: 2));
        await source.RunAsync(0, "status", "--wait");
        await source.RunAsync(1, "status", "--wait", "--destination", "arn:aws:s3:::copy");
    }

    [Fact]
    public async Task The_status_names_a_failed_TLS_handshake_and_a_removed_target()
    {
        await using var source = await StartAsync(_ => { });
        await using var peer = await StartAsync(_ => { });
        await SetTargetAsync(source, peer.Server.Endpoint);
        await source.PutRulesAsync(Rule(Peer));

        await SetTargetAsync(source, new UriBuilder("https", peer.Server.Endpoint.Host, peer.Server.Endpoint.Port).Uri);
        await source.PutAsync("key");
        (await source.UntilAsync(status => status.State == "outage"))
            .Reason.ShouldNotBeNull()
            .ShouldMatch("TLS handshake.*serves HTTPS");

        await source.RunAsync(0, "pause");
        await source.RunAsync(0, "target", "remove", "peer", "--force");
        (await source.RunAsync(0, "status")).ShouldMatch(
            "paused: The remote target peer does not exist.*target add.*replication resume"
        );
        (await RunStatusAsync(source)).ShouldContain("Replication 1 destination paused");
    }

    private static async Task SetTargetAsync(
        ReplicationSource source,
        Uri url,
        string protocol = RemoteTarget.AutoProtocol
    )
    {
        var server = source.Server;
        var target = new RemoteTarget("peer", url.ToString(), server.AccessKey, [server.AccessKey])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = protocol,
            RecheckSeconds = 1,
        };
        (
            await server
                .Services.GetRequiredService<RemoteTargets>()
                .PutAsync(target, server.SecretKey, replaces: true, Token)
        ).ShouldBeNull();
    }

    private static async Task<string> RunStatusAsync(ReplicationSource source)
    {
        await using var output = new StringWriter();
        var environment = new Dictionary<string, string>(StringComparer.Ordinal);
        var exitCode = await CommandLineApp.RunAsync(
            ["status", "--url", source.Server.AdminEndpoint!.ToString()],
            environment,
            output,
            output
        );
        exitCode.ShouldBe(0, output.ToString());
        return string.Join(' ', output.ToString().Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
    }
}
