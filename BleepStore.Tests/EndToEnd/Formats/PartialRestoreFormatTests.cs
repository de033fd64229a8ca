using System.Net;
using System.Security.Cryptography;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Tests.Faults.Crash;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that a store that an earlier release restored in part keeps its data, and still protects what it could not restore.</summary>
public sealed class PartialRestoreFormatTests : IDisposable
{
    private readonly FormatFixture _fixture = new("partial-restore-1/stopped");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Dictionary<string, string?> Settings => _fixture.AddTier(_fixture.GetSettings());

    private string Target => _fixture.Join("backup");

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task The_store_serves_what_was_restored_and_expires_nothing_until_it_is_claimed()
    {
        var tier = ReadFiles("tier");
        await using var server = await FormatFixture.StartAsync(Settings);
        using var client = new CrashClient { Endpoint = server.Endpoint, Name = "plain" };
        var admin = server.AdminEndpoint!.ToString();

        await server.RunJobAsync("lifecycle_processing");

        (await server.Services.GetRequiredService<ExpirationHold>().IsHoldingAsync(Token)).ShouldBeTrue();
        await _fixture.VerifyResponsesAsync(server.Endpoint);
        (await FormatFixture.RunAsync(0, [], "user", "list", "--url", admin)).ShouldContain("alice");
        (await client.SendAsync("GET", "/plain/tiered-sse-s3", [], Token)).Expect(HttpStatusCode.NotFound);

        await server.RunJobAsync("tier_check");
        await FormatFixture.RunAsync([], "storage", "claim", "--all", "--url", admin);
        await server.RunJobAsync("lifecycle_processing");

        (await client.SendAsync("GET", "/plain/expired", [], Token)).Expect(HttpStatusCode.NotFound);
        (
            await PartialRestore.IsMarkedAsync(server.Services.GetRequiredService<IMetadataStore>(), Token)
        ).ShouldBeTrue();
        ReadFiles("tier").ShouldBe(tier);
    }

    [Fact]
    public async Task A_backup_with_retention_keeps_the_snapshot_that_the_store_came_from()
    {
        var original = ReadFiles("backup/packs").Concat(ReadFiles("backup/snapshots")).ToList();
        original.ShouldContain(file => file.Path.EndsWith(".corrupt", StringComparison.Ordinal));

        await FormatFixture.RunAsync(5, Settings, "backup", Target, "--keep", "1");

        original.ShouldBeSubsetOf(ReadFiles("backup"));
    }

    private List<(string Path, string Hash)> ReadFiles(string folder) =>
        [
            .. Directory
                .GetFiles(_fixture.Join(folder), "*", SearchOption.AllDirectories)
                .Where(path => Path.GetFileName(path) != "store.lock")
                .Order(StringComparer.Ordinal)
                .Select(path =>
                    (Path.GetFullPath(path), Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))))
                ),
        ];
}
