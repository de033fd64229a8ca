using BleepStore.S3.Content.Writing;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>A dry run compares its total with the target's free space.</summary>
public sealed class SpaceForecastTests
{
    [Fact]
    public async Task A_dry_run_fails_if_the_missing_versions_of_all_buckets_do_not_fit()
    {
        var guard = new FreeSpaceGuard(
            () => new DiskSpace(250, 1000),
            () => default,
            minFree: 100,
            TimeProvider.System
        );
        await using var source = await TestServer.StartAsync();
        await using var target = await TestServer.StartAsync(options =>
            options.ConfigureServices = services => services.AddSingleton(guard)
        );
        var environment = ImportFixture.CreateEnvironment(source.AccessKey, source.SecretKey, target);
        foreach (var bucket in new[] { "one", "two" })
        {
            await source.Client.PutBucketAsync(bucket, TestContext.Current.CancellationToken);
            await ImportFixture.PutAsync(source.Client, bucket, "key", new string('x', 100));
        }

        (await RunAsync(1, "--all", "--dry-run")).ShouldContain("not enough space");
        await RunAsync(0, "s3://one");
        await RunAsync(0, "--all", "--dry-run");

        Task<string> RunAsync(int exitCode, params string[] arguments) =>
            ImportFixture.RunAsync(exitCode, environment, source.Endpoint, target.Endpoint, arguments);
    }
}
