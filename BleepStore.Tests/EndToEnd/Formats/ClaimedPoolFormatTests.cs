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
public sealed class ClaimedPoolFormatTests : IDisposable
{
    private readonly FormatFixture _fixture = new("claimed-pool-1/stopped");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Dictionary<string, string?> Settings => _fixture.AddTier(_fixture.GetPoolSettings());

    private string Target => _fixture.Join("backup");

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task The_pool_stays_claimed_and_finishes_its_scrub()
    {
        await FormatFixture.VerifyRecordsAsync(_fixture.OpenSqlite(), hasEvents: false);
        var saved = new ScrubProgress(_fixture.Join("metadata", "scrub.json"), TimeProvider.System);
        saved.IsInterrupted.ShouldBeTrue();
        saved.After.ShouldNotBeNull();
        saved.CompletedAt.ShouldBeNull();
        await MoveHomeAsync();

        // Without a schedule, only the saved position can start a scrub.
        await using var server = await FormatFixture.StartAsync(Settings, options =>
            options.Set("scrub.interval", "0")
        );

        var progress = server.Services.GetRequiredService<ScrubProgress>();
        await TestTimeout.UntilAsync(() => progress.CompletedAt is not null);
        progress.HasErrors.ShouldBeFalse();
        await _fixture.VerifyResponsesAsync(server.Endpoint);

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

    [Fact]
    public async Task Pruning_keeps_the_latest_snapshot_of_each_timeline()
    {
        var snapshots = ListSnapshots();
        snapshots.Length.ShouldBe(3);
        var link = Directory.GetFiles(Path.Join(Target, "timelines")).ShouldHaveSingleItem();
        (await File.ReadAllTextAsync(link, Token)).ShouldContain(snapshots[0]);

        await FormatFixture.RunAsync(Settings, "backup", "prune", Target, "--keep", "1");

        ListSnapshots().ShouldBe(snapshots[1..]);
        await FormatFixture.RunAsync(Settings, "backup", "verify", Target);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_latest_snapshot_of_each_timeline_restores_intact(int position)
    {
        var settings = _fixture.GetSettings("restored");

        await FormatFixture.RunAsync(settings, "restore", Target, "--snapshot", ListSnapshots()[position]);

        await using var server = await FormatFixture.StartAsync(settings);
        await _fixture.VerifyResponsesAsync(server.Endpoint);
    }

    private string[] ListSnapshots() =>
        [
            .. Directory
                .GetFiles(Path.Join(Target, "snapshots"), "*.json")
                .Select(path => Path.GetFileNameWithoutExtension(path))
                .Order(StringComparer.Ordinal),
        ];

    // Extracting the fixture makes a further copy. This checks the records that name the pool's home, and moves them to the new directory.
    private async Task MoveHomeAsync()
    {
        var home = StoreHome.Of(new DatabaseIdentity(Id: null, _fixture.Join("metadata", "metadata.db"))).Value;
        await using var metadata = new SqliteMetadataStore(
            new SqliteMetadataOptions { Path = _fixture.Join("metadata"), ReserveBytes = 0 }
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
