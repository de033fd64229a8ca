using System.Collections.Immutable;
using System.Text.Json.Nodes;
using BleepStore.Maintenance.Pool;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Indexing;
using BleepStore.Storage.Pool.Repair;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that the tiers, linked copies and shard indexes of earlier releases open intact, also from a backup.</summary>
public sealed class TierFormatTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Pools => FormatFixture.List("tiered-pool-");

    [Theory]
    [Part(Parts.Slow)]
    [MemberData(nameof(Pools))]
    public async Task A_pool_with_a_shard_index_linked_copies_and_a_tier_opens_intact(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = fixture.AddTier(fixture.GetPoolSettings());
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: true);
        await using (var metadata = fixture.OpenSqlite())
        {
            await VerifyTierAsync(metadata);
            await VerifyLinksAsync(metadata, fixture);
            await VerifyIndexAsync(metadata);
        }

        // The fixture is extracted to another path, so it counts as a copy. It reads its tier at once, but changes it only after a claim.
        await using (var copy = await FormatFixture.StartAsync(settings))
        {
            await fixture.VerifyResponsesAsync(copy.Endpoint);
            await FormatFixture.RunAsync(
                settings,
                "storage",
                "claim",
                "--tier",
                "cold",
                "--url",
                copy.AdminEndpoint!.ToString()
            );
            await copy.StopAsync(Token);
        }

        await fixture.VerifyUpgradeAsync(settings);

        Directory.Delete(fixture.Join("d2"), recursive: true);
        Directory.Delete(fixture.Join("d5"), recursive: true);
        await using var server = await FormatFixture.StartAsync(settings);
        await fixture.VerifyResponsesAsync(server.Endpoint);
    }

    // FormatTests restores the same backup without a tier.
    [Fact]
    public async Task A_backup_of_format_3_restores_its_tiered_data_to_a_tier()
    {
        using var fixture = new FormatFixture("backup-3/stopped");
        var settings = fixture.AddTier(fixture.GetSettings());
        var manifests = Directory.GetFiles(fixture.Join("backup", "snapshots"), "*.json");
        manifests.Select(path => (int)JsonNode.Parse(File.ReadAllText(path))!["format"]!).ShouldBe([3, 3]);

        await FormatFixture.RunAsync(settings, "restore", fixture.Join("backup"));

        await using (var server = await FormatFixture.StartAsync(settings))
        {
            var metadata = server.Services.GetRequiredService<IMetadataStore>();
            await VerifyTierAsync(metadata);
            new BlobId((await GetSegmentsAsync(metadata, "linked", "copy"))[0].BlobId).IsLink.ShouldBeTrue();
            await fixture.VerifyAsync(server.Endpoint);
            await server.StopAsync(Token);
        }

        await FormatFixture.RunAsync(settings, "check", "--deep", "--tiers");
    }

    private static async Task<ImmutableArray<Segment>> GetSegmentsAsync(
        IMetadataStore metadata,
        string bucket,
        string key
    )
    {
        var record = (
            await metadata.FindObjectAsync((await metadata.FindBucketAsync(bucket, Token))!.BucketId, key, Token)
        ).ShouldNotBeNull(key);
        return record.UploadId is { } upload
            ? [.. (await metadata.ListPartsAsync(upload, 0, 10, Token)).SelectMany(part => part.Segments)]
            : record.Segments;
    }

    private static async Task VerifyTierAsync(IMetadataStore metadata)
    {
        foreach (
            var (key, isMoved) in new[]
            {
                ("written", false),
                ("parts", false),
                ("restored", false),
                ("moved", true),
                ("moved-sse-s3", true),
            }
        )
        {
            var segment = (await GetSegmentsAsync(metadata, "tiered", key))[0];
            (segment.Tier, segment.OriginId is not null).ShouldBe(("cold", isMoved), key);
        }
    }

    private static async Task VerifyLinksAsync(IMetadataStore metadata, FormatFixture fixture)
    {
        foreach (var key in (string[])["copy", "renamed", "parts"])
        {
            new BlobId((await GetSegmentsAsync(metadata, "linked", key))[0].BlobId).IsLink.ShouldBeTrue(key);
        }

        if (OperatingSystem.IsLinux())
        {
            // The object copy shares three replicas with its source, and the object parts shares six shards.
            Directory
                .GetFiles(fixture.Join(), "*", SearchOption.AllDirectories)
                .Count(path => LinuxCalls.CountLinks(path) is { Links: 2 })
                .ShouldBeGreaterThanOrEqualTo(2 * (3 + 6));
        }
    }

    private static async Task VerifyIndexAsync(IMetadataStore metadata)
    {
        var catalog = new MetadataPoolCatalog(metadata, TimeProvider.System);
        var coverage = await catalog.Index.ReadCoverageAsync(Token);
        var blobs = (await catalog.ScanAsync(BlobRange.All, Token).ToListAsync(Token))
            .SelectMany(batch => batch.Blobs)
            .ToList();
        blobs.ShouldContain(blob => blob.Id.IsLink);
        foreach (var blob in blobs)
        {
            coverage.Contains(blob.Id).ShouldBeTrue($"blob {blob.Id} must be sealed");
            foreach (var (disk, shard) in IndexPage.ShardsOf(blob))
            {
                (await catalog.Index.ReadPageAsync(disk, IndexPage.NumberOf(blob.Id), Token))
                    .Contains(shard)
                    .ShouldBeTrue($"blob {blob.Id} on {disk}");
            }
        }
    }
}
