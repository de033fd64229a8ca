using Amazon.S3.Model;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>A store that was imported from BleepStore replicates to that server's standby.</summary>
[Part(Parts.Slow)]
public sealed class ImportedStandbyTests : IAsyncLifetime
{
    private const string Bucket = StandbyTakeover.Bucket;

    private TestServer _old = null!;
    private TestServer _standby = null!;
    private TestServer _server = null!;
    private StandbyTakeover _takeover = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _old = await TestServer.StartAsync();
        _standby = await TestServer.StartAsync();
        _server = await TestServer.StartAsync();
        _takeover = new StandbyTakeover(Site.Of(_old), Site.Of(_standby), _server);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _standby.DisposeAsync();
        await _old.DisposeAsync();
    }

    [Theory]
    [InlineData(RemoteTarget.BleepStoreProtocol, RemoteTarget.BleepStoreProtocol)]
    [InlineData(RemoteTarget.BleepStoreProtocol, RemoteTarget.S3Protocol)]
    [InlineData(RemoteTarget.S3Protocol, RemoteTarget.S3Protocol)]
    public async Task The_standby_is_taken_over(string oldProtocol, string newProtocol)
    {
        await _takeover.FillAsync();
        await _takeover.ReplicateFromAsync(_old, oldProtocol);

        await _takeover.RunAsync(newProtocol);
    }

    [Fact]
    public async Task A_plain_standby_gets_the_newer_versions_that_it_lacks_but_no_older_one_on_top()
    {
        await _takeover.FillAsync();
        await _takeover.ReplicateFromAsync(_old, RemoteTarget.BleepStoreProtocol);
        await _takeover.Old.PutAsync("changed", "not replicated");
        var hidden = (await _takeover.Standby.ListAsync()).Last(version => version.Key == "deleted");
        await _standby.Client.DeleteObjectAsync(Bucket, hidden.Key, hidden.Id, Token);
        var before = await _takeover.Standby.ListAsync();

        await _takeover.ImportAsync(RemoteTarget.S3Protocol);
        await _takeover.ReplicationAsync(exitCode: null, "backfill", "--wait");

        (await _takeover.Standby.ListAsync()).Except(before).ShouldHaveSingleItem().Key.ShouldBe("changed");
        (await _takeover.Standby.ReadAsync("changed")).ShouldBe("not replicated");
        (await _takeover.ReplicationAsync(1, "verify")).ShouldMatch("(?s)not_replicable: deleted .* 1 differ");
    }

    [Theory]
    [InlineData(RemoteTarget.BleepStoreProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task A_null_version_of_the_standby_counts_only_if_it_has_the_same_data(string protocol)
    {
        foreach (var (site, other) in new[] { (_takeover.Old, "ours"), (_takeover.Standby, "mine") })
        {
            await site.Client.PutBucketAsync(Bucket, Token);
            await site.PutAsync("equal", "seeded");
            await site.PutAsync("other", other);
            await site.EnableVersioningAsync();
        }

        await _takeover.ImportAsync(protocol);
        (await _takeover.ReplicationAsync(1, "verify")).ShouldMatch("(?s)missing: other .* 1 differ");
        await _takeover.ReplicationAsync(0, "backfill", "--wait");
        (await _takeover.Standby.ListAsync()).Select(version => version.Key).ShouldBe(["equal", "other", "other"]);

        await _server.Client.DeleteObjectAsync(Bucket, "other", "null", Token);
        await _server.Client.DeleteObjectAsync(Bucket, "equal", "null", Token);
        await _takeover.ReplicationAsync(0, "status", "--wait");
        (await _takeover.Standby.ListAsync()).ShouldNotContain(version => version.Key == "equal");
        (await _takeover.Standby.ReadAsync("other", "null")).ShouldBe("mine");
        (await _takeover.ReplicationAsync(0, "status")).ShouldMatch("(?s)Differing +1 key;.*other: .*still served");
    }

    [Fact]
    public async Task Removing_the_newest_imported_version_exposes_the_previous_one_on_a_plain_standby()
    {
        await _takeover.FillAsync();
        await _takeover.ReplicateFromAsync(_old, RemoteTarget.BleepStoreProtocol);
        await _takeover.ImportAsync(RemoteTarget.S3Protocol, replicatesDeletes: false);
        await _takeover.ReplicationAsync(0, "backfill", "--wait");
        var newest = await _server.Client.GetObjectMetadataAsync(
            new GetObjectMetadataRequest { BucketName = Bucket, Key = "twice" },
            Token
        );

        await _server.Client.DeleteObjectAsync(Bucket, "twice", newest.VersionId, Token);
        await _takeover.ReplicationAsync(0, "status", "--wait");

        (await _takeover.Standby.ReadAsync("twice")).ShouldBe("first");
        await _takeover.ReplicationAsync(0, "verify");
    }
}
