using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Storage;
using BleepStore.Tests.S3.BucketConfigurations;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Maintenance.Tiering.TransitionRules;

namespace BleepStore.Tests.EndToEnd.Copies;

/// <summary>Linked copies in a store that has a tier.</summary>
public sealed class TieredLinkTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Only_primary_storage_links_and_a_transition_of_one_copy_spares_the_others()
    {
        TestLinks.RequireHardLinks();
        var tier = new TestTier("warm", "STANDARD_IA");
        await tier.SetDownAsync(false);
        await using var host = await S3TestHost.StartAsync(TestEngines.Durable, services =>
        {
            TestTier.AddTo(services, tier);
            services.AddSingleton(new LifecycleSettings(IsEnabled: true, TimeSpan.FromMilliseconds(100)));
        });
        var bucket = await TestBucket.CreateAsync(host);
        byte[][] parts = [TestBucket.Bytes(5 << 20), TestBucket.Bytes(300_000, seed: 2)];
        await bucket.PutInPartsAsync("source", parts);

        await bucket.CopyAsync("source", "moved");
        await bucket.CopyAsync("source", "direct", ("x-amz-storage-class", "STANDARD_IA"));
        (await FindAsync("moved")).Segments.Select(segment => new BlobId(segment.BlobId).IsLink).ShouldBe([true, true]);
        (await FindAsync("direct")).Segments.ShouldHaveSingleItem().Tier.ShouldBe("warm");

        (
            await bucket.PutDocumentAsync(
                "lifecycle",
                Document(Rule(Current(1, "STANDARD_IA"), "<Prefix>moved</Prefix>"))
            )
        ).Status.ShouldBe(200);
        await TestTimeout.UntilAsync(async () =>
            (await FindAsync("moved")).Segments.All(segment => segment.Tier == "warm")
        );
        await bucket.CopyAsync("moved", "back");
        await bucket.CollectAsync();

        (await FindAsync("back")).Segments.ShouldHaveSingleItem().Tier.ShouldBeNull();
        foreach (var key in new[] { "source", "moved", "direct", "back" })
        {
            TestBucket.Md5((await bucket.GetAsync(key)).Body).ShouldBe(TestBucket.Md5([.. parts[0], .. parts[1]]), key);
        }

        async Task<ObjectRecord> FindAsync(string key) =>
            (
                await host.Metadata.FindObjectAsync(
                    (await host.Metadata.FindBucketAsync(bucket.Name, Token))!.BucketId,
                    key,
                    Token
                )
            ).ShouldNotBeNull();
    }
}
