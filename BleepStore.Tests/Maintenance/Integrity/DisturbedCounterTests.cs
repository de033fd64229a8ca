using Amazon.S3;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.Storage;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>If writes disturb the scan of a bucket or tier, a snapshot of the database decides whether its counters are right.</summary>
public sealed class DisturbedCounterTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("sqlite", true)]
    [InlineData("local", true)]
    [InlineData("sqlite", false)]
    [InlineData("local", false)]
    public async Task Counters_are_neither_skipped_nor_reported_if_the_scan_has_missed_a_write(
        string engine,
        bool isPublished
    )
    {
        using var directory = new TemporaryDirectory();
        await using var store = new TestDeployment(Directory.CreateDirectory(directory.Join("data")).FullName);
        store.Settings["metadata.engine"] = engine;
        store.Configure += options => options.AddLocalTier("cold", "STANDARD_IA", directory.Join("tier"));
        await store.StartAsync();
        var metadata = store.Server.Services.GetRequiredService<IMetadataStore>();
        var storage = store.Server.Services.GetRequiredService<IObjectStorage>();
        var run = new CheckRun("check", TimeProvider.System.GetUtcNow());
        var scope = new FsckScope(
            metadata,
            new MetadataReadAhead(metadata, isFsck: true),
            storage,
            new ObjectReader(metadata, storage),
            new ReaderRegistry(),
            TimeProvider.System,
            new FsckSettings(new NodeBoot(Node: 0, Boot: 1)),
            run
        );
        var bucket = await metadata.FindBucketAsync(TestDeployment.Bucket, Token);
        var changes = (await metadata.ReadActivityAsync(Token)).Changes;

        await store.Server.Client.PutObjectAsync(
            new()
            {
                BucketName = TestDeployment.Bucket,
                Key = "key",
                ContentBody = new string('x', 300_000),
                StorageClass = S3StorageClass.StandardInfrequentAccess,
            },
            Token
        );
        if (!isPublished)
        {
            // If the writer stalls between its commit and its publication, the change counter seems not to have moved.
            changes = (await metadata.ReadActivityAsync(Token)).Changes;
        }

        await new CounterCheck(scope).VerifyAsync(bucket!, CounterCheck.Zero, changes, Token);
        await new TierCounterCheck(scope, changes).VerifyAsync(Token);

        (await metadata.ListTierUsageAsync(Token)).Keys.ShouldContain("cold");
        run.Findings().ShouldBeEmpty();
        run.GetTotals().Skipped.ShouldBe(0);
    }
}
