using System.Text.Json;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Integrity;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Sqlite;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Rules.Clones;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that a claim, an unfinished scrub and the timelines of a backup target keep their meaning after an upgrade.</summary>
public sealed class ClaimedPoolFormatTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Fixtures => FormatFixture.List("claimed-pool-");

    [Theory]
    [MemberData(nameof(Fixtures))]
    public async Task The_pool_stays_claimed_and_finishes_its_scrub(string name)
    {
        using var fixture = new FormatFixture(name);
        await FormatFixture.VerifyRecordsAsync(fixture.OpenSqlite(), hasEvents: false);
        var saved = new ScrubProgress(fixture.Join("metadata", "scrub.json"), TimeProvider.System);
        saved.IsInterrupted.ShouldBeTrue();
        saved.After.ShouldNotBeNull();
        saved.CompletedAt.ShouldBeNull();
        await MoveHomeAsync(fixture);

        // Without a schedule, only the saved position can start a scrub.
        await using var server = await FormatFixture.StartAsync(fixture.AddTier(fixture.GetPoolSettings()), options =>
            options.Set("scrub.interval", "0")
        );

        var progress = server.Services.GetRequiredService<ScrubProgress>();
        await TestTimeout.UntilAsync(() => progress.CompletedAt is not null);
        progress.HasErrors.ShouldBeFalse();
        await fixture.VerifyResponsesAsync(server.Endpoint);

        // An unclaimed copy rejects a write to its tier.
        await server.RunJobAsync("tier_check");
        var request = new PutObjectRequest
        {
            BucketName = "plain",
            Key = "written",
            InputStream = new MemoryStream(new byte[30_000]),
            StorageClass = S3StorageClass.StandardInfrequentAccess,
        };
        await server.Client.PutObjectAsync(request, Token);
        await FormatFixture.RunAsync([], "storage", "status", "--url", server.AdminEndpoint!.ToString());
    }

    [Theory]
    [MemberData(nameof(Fixtures))]
    public async Task Pruning_keeps_the_latest_snapshot_of_each_timeline(string name)
    {
        using var fixture = new FormatFixture(name);
        var settings = fixture.AddTier(fixture.GetPoolSettings());
        var target = fixture.Join("backup");
        var snapshots = ListSnapshots(fixture);
        snapshots.Length.ShouldBe(3);
        var link = Directory.GetFiles(Path.Join(target, "timelines")).ShouldHaveSingleItem();
        (await File.ReadAllTextAsync(link, Token)).ShouldContain(snapshots[0]);

        await FormatFixture.RunAsync(settings, "backup", "prune", target, "--keep", "1");

        ListSnapshots(fixture).ShouldBe(snapshots[1..]);
        await FormatFixture.RunAsync(settings, "backup", "verify", target);
    }

    [Fact]
    public async Task A_claim_keeps_its_time()
    {
        using var fixture = new FormatFixture("claimed-pool-2/stopped");
        await using var metadata = fixture.OpenSqlite();

        var origin = await CopyOrigin.FindAsync(metadata, Token);

        origin.ShouldNotBeNull().ClaimedAt.ShouldNotBeNull();
    }

    [Theory]
    [InlineData("claimed-pool-1/stopped", 1)]
    [InlineData("claimed-pool-1/stopped", 2)]
    [InlineData("claimed-pool-2/stopped", 1)]
    [InlineData("claimed-pool-2/stopped", 2)]
    public async Task The_latest_snapshot_of_each_timeline_restores_intact(string name, int position)
    {
        using var fixture = new FormatFixture(name);
        var settings = fixture.GetSettings("restored");

        await FormatFixture.RunAsync(
            settings,
            "restore",
            fixture.Join("backup"),
            "--snapshot",
            ListSnapshots(fixture)[position]
        );

        await using var server = await FormatFixture.StartAsync(settings);
        await fixture.VerifyResponsesAsync(server.Endpoint);
    }

    private static string[] ListSnapshots(FormatFixture fixture) =>
        [
            .. Directory
                .GetFiles(fixture.Join("backup", "snapshots"), "*.json")
                .Select(path => Path.GetFileNameWithoutExtension(path))
                .Order(StringComparer.Ordinal),
        ];

    // Extracting the fixture makes a further copy. This checks the records that name the pool's home, and moves them to the new directory.
    private static async Task MoveHomeAsync(FormatFixture fixture)
    {
        var home = StoreHome.Of(new DatabaseIdentity(Id: null, fixture.Join("metadata", "metadata.db"))).Value;
        await using var metadata = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = fixture.Join("metadata"), ReserveBytes = 0 }
        );
        var origin = (await CopyOrigin.FindAsync(metadata, Token)).ShouldNotBeNull();
        var previous = origin.ClaimedBy.ShouldNotBeNull();
        origin.Cause.ShouldBe(CopyCause.Moved);
        var place = (await metadata.FindPropertyAsync(StoreHome.PlaceProperty, Token)).ShouldNotBeNull();
        JsonSerializer.Deserialize(place, HomeJson.Default.HomePlace).ShouldNotBeNull().Home.ShouldBe(previous);

        await (origin with { ClaimedBy = home }).SaveAsync(metadata, DateTimeOffset.UnixEpoch, Token);
        var stored = (await metadata.FindPropertyAsync(CloneGuard.Property, Token)).ShouldNotBeNull();
        var update = new UpdateProperty
        {
            Time = DateTimeOffset.UnixEpoch,
            Name = CloneGuard.Property,
            Expected = stored,
            Value = stored.Replace(previous, home, StringComparison.Ordinal),
        };
        (await metadata.ExecuteAsync(update, Token)).ShouldBeTrue();
    }
}
