using BleepStore.Maintenance.Tiering;
using BleepStore.Tests.EndToEnd.Tiers;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>A recall whose tier becomes unreachable.</summary>
[Part(Parts.Slow)]
public sealed class RecallOutageTests
{
    [Fact]
    public async Task A_recall_says_that_it_waits_and_then_finishes()
    {
        await using var far = await TestServer.StartAsync(options => options.Set("server.buckets.0", "blobs"));
        await using var line = new UnreliableLine(far.Endpoint);
        await using var site = new TieredSite(hasTier: false);
        site.Use(TieredBucket.S3TierSettings(line.Url, far.AccessKey, far.SecretKey));
        await site.Store.StartAsync();
        await site.Bucket.PutPartsAsync("key", TieredBucket.Infrequent);
        var hasSaidSo = false;
        line.After(1 << 20, () => line.Cut(() => !hasSaidSo));
        using var limit = new CancellationTokenSource(TestTimeout.Limit);
        var recall = site.Store.Server.Services.GetRequiredService<TierRecall>();

        await foreach (var output in recall.RunAsync(new(site.Tier, Target: null, "STANDARD"), limit.Token))
            hasSaidSo |= output.Progress?.Phase.StartsWith("waiting for storage (", StringComparison.Ordinal) == true;

        hasSaidSo.ShouldBeTrue();
        await site.Bucket.ShouldBeIntactAsync("STANDARD");
    }
}
