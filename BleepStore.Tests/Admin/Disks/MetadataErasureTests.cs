using System.Text;
using Amazon.S3.Model;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Provisioning.Store;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>Deleted inline objects leave the metadata snapshots and the log on a pool's disks within the snapshot interval.</summary>
public sealed class MetadataErasureTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_idle_pool_erases_deleted_inline_objects_from_its_disks_after_30_days()
    {
        await using var store = new PoolDeployment(disks: 3, "2+1");
        await store.StartAsync();
        await store.PauseSnapshotsAsync();
        await PutAsync(store, "snapshot", "IN-THE-SNAPSHOT");
        await store.Snapshots.UpdateAsync(Token);
        await PutAsync(store, "log", "IN-THE-LOG");
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "snapshot", Token);
        await store.Server.Client.DeleteObjectAsync(PoolDeployment.Bucket, "log", Token);
        await store.Server.RunJobAsync("garbage_collection");
        Holds(store, "IN-THE-SNAPSHOT").ShouldBeTrue();
        Holds(store, "IN-THE-LOG").ShouldBeTrue();
        var opened = store.Server.Services.GetRequiredService<OpenedStore>();
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        using var snapshots = ActivatorUtilities.CreateInstance<MetadataSnapshots>(
            store.Server.Services,
            opened.Protection!,
            opened.Metadata,
            store.Pool,
            opened.Ownership,
            opened.RootKey,
            new JobRunner(clock)
        );

        clock.Advance(TimeSpan.FromDays(30));
        await snapshots.StepAsync(Token);

        Holds(store, "IN-THE-SNAPSHOT").ShouldBeFalse();
        Holds(store, "IN-THE-LOG").ShouldBeFalse();
    }

    private static async Task PutAsync(PoolDeployment store, string key, string content) =>
        await store.Server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = PoolDeployment.Bucket,
                Key = key,
                ContentBody = content,
            },
            Token
        );

    private static bool Holds(PoolDeployment store, string marker) =>
        store
            .Disks.SelectMany(disk => new[] { Path.Join(disk, SnapshotFolder.Name), Path.Join(disk, SegmentId.Folder) })
            .Where(Directory.Exists)
            .SelectMany(folder => Directory.GetFiles(folder, "*", SearchOption.AllDirectories))
            .Any(path => Read(path).Contains(marker, StringComparison.Ordinal));

    private static string Read(string path)
    {
        using var file = File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using var reader = new StreamReader(file, Encoding.Latin1);
        return reader.ReadToEnd();
    }
}
