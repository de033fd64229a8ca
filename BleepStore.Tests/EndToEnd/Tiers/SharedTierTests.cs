using System.Net;
using BleepStore.Maintenance.Tiering;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>A tier at a provider that is full, is shared with a clone, or is the store itself.</summary>
public sealed class SharedTierTests : IAsyncLifetime
{
    private readonly TieredSite _site = new(hasTier: false);
    private TestServer _provider = null!;
    private QuotaProxy _quota = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _provider = await TestServer.StartAsync(options => options.Set("server.buckets.0", "blobs"));
        _quota = await QuotaProxy.StartAsync(_provider.Endpoint);
        _site.Use(TieredBucket.S3TierSettings(_quota.Endpoint, _provider.AccessKey, _provider.SecretKey));
    }

    public async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        await _quota.DisposeAsync();
        await _provider.DisposeAsync();
    }

    [Fact]
    public async Task A_clone_names_a_blob_that_the_original_has_deleted_and_saves_the_others()
    {
        await StartAsync("gone", "kept-1", "kept-2");
        await _site.Store.StopAsync();
        await using var clone = new TieredSite(hasTier: false, _site);
        clone.Use(_site.Store.Settings);
        TestDeployment.CopyDirectory(_site.Store.Home, clone.Store.Home);
        await _site.Store.StartAsync();
        await _site.Tier.CheckAsync(Token);
        await _site.Store.DeleteAsync("gone");
        await _site.Store.RunMaintenanceAsync();
        _site.Bucket.Objects.Remove("gone");
        await clone.Store.StartAsync();

        foreach (
            var command in (string[][])
                [
                    ["check", "--online", "--tiers"],
                    ["backup", clone.Backups],
                    ["tier", "recall", "cold"],
                ]
        )
        {
            var output = await clone.FailAsync(command);
            output.ShouldMatch("gone.*missing from tier cold");
            output.ShouldNotMatch("kept-|is unavailable|not verified");
        }

        await clone.Bucket.ShouldBeIntactAsync("STANDARD");
        await clone.Store.RunMaintenanceAsync();
        await _site.Bucket.ShouldBeIntactAsync(TieredBucket.Infrequent);
    }

    [Fact]
    public async Task A_store_that_restarts_on_a_full_tier_reports_it_and_still_deletes()
    {
        await StartAsync("first", "second");
        _quota.Fill(excess: 1);
        await _site.Store.StartAsync();
        await _site.Tier.CheckAsync(Token);

        (await _site.Store.GetHealthAsync()).ShouldBe("degraded");
        var refused = await _site.Bucket.SendAsync(
            "PUT",
            "third",
            new byte[TieredBucket.Size],
            ("x-amz-storage-class", TieredBucket.Infrequent)
        );
        refused.Status.ShouldBe(HttpStatusCode.InsufficientStorage);
        await _site.Store.DeleteAsync("first");
        await _site.Store.RunMaintenanceAsync();

        _quota.IsFull.ShouldBeFalse();
        await _site.Tier.CheckAsync(Token);
        await _site.Bucket.PutAsync("third", TieredBucket.Infrequent);
    }

    [Fact]
    public async Task A_clone_cannot_claim_a_full_tier_and_learns_why()
    {
        await StartAsync("key");
        await _site.Store.StopAsync();
        await using var clone = new TieredSite(hasTier: false, _site);
        clone.Use(_site.Store.Settings);
        TestDeployment.CopyDirectory(_site.Store.Home, clone.Store.Home);
        _quota.Fill(excess: 1);
        await clone.Store.StartAsync();
        ((TierOwnership)clone.Tier.Guard).Watch.Period = TimeSpan.Zero;

        (await clone.FailAsync("storage", "claim", "--tier", "cold")).ShouldContain("cannot record a new owner");

        await clone.Tier.CheckAsync(Token);
        clone.Tier.IsOwned.ShouldBeFalse();
    }

    [Fact]
    public async Task A_throttled_token_is_never_sent_again()
    {
        var client = new S3Access(
            _quota.Endpoint.ToString(),
            _provider.Region,
            _provider.AccessKey,
            _provider.SecretKey
        ).Connect(TestTimeout.Limit, retries: 0, true);
        await using var storage = await GatewayObjectStorage.OpenAsync(new S3BlobProvider(client, "blobs", ""), Token);
        _quota.Error = (503, "SlowDown");
        _quota.Fill(excess: 1);

        await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await storage.OwnerFile.WriteAsync([1], Token)
        );

        _quota.Changes.ShouldBe(["refused"]);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_tier_in_a_bucket_of_the_same_store_gets_a_warning()
    {
        await _site.Store.StartAsync();
        await _site.Store.Server.Client.PutBucketAsync("blobs", Token);
        (await _site.Store.RunSuccessfullyAsync("storage", "status")).ShouldNotContain("warning");

        var port = TestPorts.Allocate();
        _site.Store.Settings["server.port"] = $"{port}";
        _site.Use(
            TieredBucket.S3TierSettings(
                new Uri($"http://127.0.0.1:{port}"),
                _site.Store.Server.AccessKey,
                _site.Store.Server.SecretKey
            )
        );
        await _site.Store.StartAsync();

        var (exitCode, output) = await _site.Store.RunAsync("storage", "status");
        exitCode.ShouldBe(ExitCodes.Success, output);
        output.ShouldContain("own bucket");
    }

    private async Task StartAsync(params string[] keys)
    {
        await _site.Store.StartAsync();
        await _site.Tier.CheckAsync(Token);
        foreach (var key in keys)
        {
            await _site.Bucket.PutAsync(key, TieredBucket.Infrequent);
        }
    }
}
