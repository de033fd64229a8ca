using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>An empty store takes the place of a destination, and a verification is the first to notice.</summary>
public sealed class ReplacedDestinationTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private ReplicationSource _source = null!;
    private ReplicationSource _replacement = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _source = await StartAsync(options => options.DataDirectory = _directory.Path);
        _replacement = await StartAsync(_ => { });
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _replacement.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task The_status_is_not_up_to_date_once_a_verification_has_met_the_empty_store()
    {
        await ReplaceAsync();

        await _source.RunAsync(1, "verify", Bucket);

        (await _source.StatusAsync()).Unverified.ShouldNotBeNull();
    }

    [Theory]
    [InlineData(RemoteTarget.AutoProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task A_refilled_and_verified_store_needs_no_further_verification(string originalProtocol)
    {
        var original = await ReplaceAsync(originalProtocol);

        await _source.RunAsync(0, "resync", Bucket);
        await _source.RunAsync(0, "status", "--wait");
        await _source.RunAsync(0, "verify", Bucket);

        await _source.UntilAsync(status => status.IsUpToDate);
        (await ReadOriginAsync()).ShouldNotBe(original);
    }

    [Fact]
    public async Task The_verification_that_notices_the_replacement_can_also_confirm_it()
    {
        var original = await ReplaceAsync();
        var version = (await _source.Server.Client.ListVersionsAsync(Bucket, Token)).Versions.Single();
        await _source.Server.Client.DeleteObjectAsync(Bucket, version.Key, version.VersionId, Token);

        await _source.RunAsync(0, "verify", Bucket);

        await _source.UntilAsync(status => status.IsUpToDate);
        (await ReadOriginAsync()).ShouldNotBe(original);
    }

    [Fact]
    public async Task A_read_only_server_compares_without_recording_the_replacement()
    {
        var original = await ReplaceAsync();
        await _source.DisposeAsync();
        var server = await TestServer.StartAsync(options =>
            options.Set("server.read_only", "true").DataDirectory = _directory.Path
        );
        _source = new ReplicationSource(server);

        (await _source.RunAsync(1, "verify", Bucket)).ShouldContain("delivered");

        (await ReadOriginAsync()).ShouldBe(original);
    }

    /// <summary>Replicates one version, points the target at the empty store, and returns the origin of the first destination.</summary>
    private async Task<string> ReplaceAsync(string originalProtocol = RemoteTarget.AutoProtocol)
    {
        await using var original = await StartAsync(_ => { });
        await SetTargetAsync(original, originalProtocol);
        await _source.PutRulesAsync(Rule("peer/" + Bucket));
        await _source.PutAsync("delivered");
        await _source.UntilAsync(status => status.IsUpToDate);
        await SetTargetAsync(_replacement, RemoteTarget.AutoProtocol);
        return await ReadOriginAsync();
    }

    private async Task<string> ReadOriginAsync()
    {
        var bucket = (await _source.Metadata.FindBucketAsync(Bucket, Token))!;
        return ReplicationPlan.Of(bucket)!.Destinations[0].Origin.ShouldNotBeNull();
    }

    private async Task SetTargetAsync(ReplicationSource peer, string protocol)
    {
        var server = peer.Server;
        var target = new RemoteTarget("peer", server.Endpoint.ToString(), server.AccessKey, [_source.Server.AccessKey])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = protocol,
            RecheckSeconds = 1,
        };
        var targets = _source.Server.Services.GetRequiredService<RemoteTargets>();
        (await targets.PutAsync(target, server.SecretKey, replaces: true, Token)).ShouldBeNull();
    }
}
