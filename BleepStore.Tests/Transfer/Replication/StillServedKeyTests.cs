using System.Text.Json.Nodes;
using Amazon.S3.Model;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>A key differs while the destination serves an object of its own, and the advice in the status ends that.</summary>
public sealed class StillServedKeyTests : IAsyncLifetime
{
    private const string Bucket = ReplicationSource.Bucket;
    private const string Key = "key";

    private ReplicationSource _source = null!;
    private ReplicationSource _standby = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _source = await ReplicationSource.StartAsync(_ => { });
        _standby = await ReplicationSource.StartAsync(_ => { });
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _standby.DisposeAsync();
    }

    [Theory]
    [InlineData(RemoteTarget.BleepStoreProtocol, false)]
    [InlineData(RemoteTarget.BleepStoreProtocol, true)]
    [InlineData(RemoteTarget.S3Protocol, false)]
    [InlineData(RemoteTarget.S3Protocol, true)]
    public async Task The_key_is_counted_until_a_backfill_finds_it_deleted(string protocol, bool endsWithMarker)
    {
        var seeded = await _standby.PutAsync(Key, "seeded");
        await ConnectAsync(protocol);
        List<string> versions = [await _source.PutAsync(Key)];
        if (endsWithMarker)
        {
            versions.Add((await _source.Server.Client.DeleteObjectAsync(Bucket, Key, Token)).VersionId);
        }

        await SettleAsync();
        foreach (var version in versions)
        {
            await DeleteAsync(_source, version);
            await SettleAsync();
        }

        (await _source.RunAsync(0, "status")).ShouldMatch("(?s)Differing +1 key.*still served");
        await _source.RunAsync(0, "backfill", Bucket, "--wait");
        var difference = JsonNode.Parse(await _source.RunAsync(0, "differences", Bucket)).ShouldNotBeNull();
        difference.ToJsonString().ShouldContain($"\"cause\":\"{KeyDifference.NotCurrent}\"");
        (await _standby.Server.Client.GetObjectMetadataAsync(Bucket, Key, Token)).VersionId.ShouldBe(seeded);

        await DeleteAsync(_standby, seeded);
        await _source.RunAsync(0, "backfill", Bucket, "--wait");

        var status = await SettleAsync();
        (status.IsUpToDate, status.LeftOut).ShouldBe((true, 0));
    }

    [Theory]
    [InlineData(RemoteTarget.BleepStoreProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task The_key_does_not_count_while_it_has_a_version_again(string protocol)
    {
        await _standby.PutAsync(Key, "seeded");
        await ConnectAsync(protocol);
        foreach (var content in (string[])["first", "second"])
        {
            var version = await _source.PutAsync(Key, content);
            (await SettleAsync()).IsUpToDate.ShouldBeTrue();

            await DeleteAsync(_source, version);

            (await SettleAsync()).Differing.ShouldBe(1);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_resync_finds_that_the_object_above_the_replica_is_gone(bool isDeleted)
    {
        await _source.PutAsync(Key);
        if (isDeleted)
        {
            await _source.Server.Client.DeleteObjectAsync(Bucket, Key, Token);
        }

        var seeded = await _standby.PutAsync(Key, "seeded");
        await ConnectAsync(RemoteTarget.BleepStoreProtocol);
        await _source.RunAsync(0, "backfill", Bucket, "--wait");
        await DeleteAsync(_standby, seeded);
        await _source.RunAsync(0, "verify", Bucket);
        (await SettleAsync()).DifferingReasons.ShouldHaveSingleItem().Reason.ShouldContain("replication resync");

        await _source.RunAsync(0, "resync", Bucket);

        (await SettleAsync()).IsUpToDate.ShouldBeTrue();
    }

    [Fact]
    public async Task A_denied_deletion_is_reported_with_its_quotation_marks()
    {
        await ConnectAsync(RemoteTarget.BleepStoreProtocol);
        var version = await _source.PutAsync(Key);
        await SettleAsync();
        const string Policy = $$"""
            {"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:DeleteObjectVersion","Resource":"arn:aws:s3:::{{Bucket}}/*"}]}
            """;
        await _standby.Server.Client.PutBucketPolicyAsync(Bucket, Policy, Token);

        await DeleteAsync(_source, version);

        var status = await _source.UntilAsync(status => status.Failed == 1);
        status.Reason.ShouldNotBeNull().ShouldContain($"\"arn:aws:s3:::{Bucket}/{Key}\"");
    }

    // The batch deletes the newest version first, which exposes the older one until its own deletion arrives.
    [Theory]
    [InlineData(RemoteTarget.BleepStoreProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task Deleting_all_imported_versions_at_once_leaves_no_difference(string protocol)
    {
        string[] versions = [await _standby.PutAsync(Key, "older"), await _standby.PutAsync(Key, "newer")];
        var (from, to) = (_standby.Server, _source.Server);
        var environment = ImportFixture.CreateEnvironment(from.AccessKey, from.SecretKey, to);
        await ImportFixture.RunAsync(0, environment, from.Endpoint, to.Endpoint, $"s3://{Bucket}");
        await ConnectAsync(protocol);
        await _source.RunAsync(0, "backfill", Bucket, "--wait");
        var batch = new DeleteObjectsRequest { BucketName = Bucket };
        batch.AddKey(Key, versions[1]);
        batch.AddKey(Key, versions[0]);

        await to.Client.DeleteObjectsAsync(batch, Token);

        (await SettleAsync()).IsUpToDate.ShouldBeTrue();
        ((await from.Client.ListObjectsV2Async(new() { BucketName = Bucket }, Token)).S3Objects ?? []).ShouldBeEmpty();
    }

    private static Task<DeleteObjectResponse> DeleteAsync(ReplicationSource site, string versionId) =>
        site.Server.Client.DeleteObjectAsync(Bucket, Key, versionId, Token);

    private Task<DestinationStatus> SettleAsync() =>
        _source.UntilAsync(status =>
            status is { Pending: 0, Rechecks: 0, RecoveryPoint: not null, IsSurveying: false }
        );

    private async Task ConnectAsync(string protocol)
    {
        var peer = _standby.Server;
        var target = new RemoteTarget("peer", peer.Endpoint.ToString(), peer.AccessKey, [_source.Server.AccessKey])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = protocol,
            RecheckSeconds = 1,
        };
        var targets = _source.Server.Services.GetRequiredService<RemoteTargets>();
        (await targets.PutAsync(target, peer.SecretKey, replaces: false, Token)).ShouldBeNull();
        const string Deletes = "<DeleteReplication><Status>Enabled</Status></DeleteReplication>";
        await _source.PutRulesAsync(ReplicationSource.Rule($"peer/{Bucket}", more: Deletes));
    }
}
