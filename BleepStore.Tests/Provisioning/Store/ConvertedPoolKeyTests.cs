using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Maintenance.Ownership;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>The drives of a cluster hold no root key or obsolete metadata, even if they come from a single node's pool (ADR 118).</summary>
[Part(Parts.Cluster)]
public sealed class ConvertedPoolKeyTests
{
    private const string Cleanup = "conversion_cleanup";

    private static readonly byte[] Body = SeededBytes.Create(100_000, seed: 1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_conversion_to_a_cluster_removes_the_root_key_and_the_old_metadata_from_the_drives()
    {
        await using var cluster = new InProcessCluster(count: 1);
        var node = await StartPoolAsync(cluster);
        await node.StopAsync();
        ListKeys(cluster).ShouldNotBeEmpty();
        var unfinished = Directory.CreateDirectory(Path.Join(DisksOf(cluster)[0], SnapshotFolder.Name, "unfinished"));
        File.Copy(Path.Join(node.Home, "root.key"), Path.Join(unfinished.FullName, "root.key"));

        await StartClusterAsync(node);

        await node.ShouldHaveAsync("secret", Body);
        ListKeys(cluster).ShouldBeEmpty();
        ListMetadata(cluster).ShouldBeEmpty();
        File.Exists(Path.Join(node.Home, "root.key")).ShouldBeTrue();
    }

    [Fact]
    public async Task A_removal_that_fails_is_repeated()
    {
        await using var cluster = new InProcessCluster(count: 1);
        var node = await StartPoolAsync(cluster);
        await node.StopAsync();

        // The removal renames the snapshot's directory, and fails if a file is in the way.
        var obstacle = Path.Join(Path.GetDirectoryName(FindSnapshot(cluster)), "unfinished");
        await File.WriteAllTextAsync(obstacle, "", Token);
        await Should.ThrowAsync<IOException>(() => StartClusterAsync(node));
        File.Delete(obstacle);

        await node.Server.RunJobAsync(Cleanup);

        ListKeys(cluster).ShouldBeEmpty();
        ListMetadata(cluster).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_drive_that_missed_the_conversion_is_cleaned_later_but_not_during_an_ownership_mismatch()
    {
        await using var cluster = new InProcessCluster(count: 1);
        var node = await StartPoolAsync(cluster);
        var saved = await ConvertAndSaveAsync(cluster);
        await node.Server.Services.GetRequiredService<StorageOwnership>().DisownAsync(Token);
        await node.StopAsync();
        TestDeployment.CopyDirectory(saved, cluster.Scratch);
        File.Delete(Path.Join(node.Home, "root.key"));
        var before = ListMetadata(cluster);

        await StartClusterAsync(node);

        ListKeys(cluster).ShouldBeEmpty();
        ListMetadata(cluster).ShouldBe(before);

        await node.Server.Services.GetRequiredService<StorageOwnership>().ClaimAsync(Token);
        await node.Server.RunJobAsync(Cleanup);

        ListMetadata(cluster).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_earlier_conversion_keeps_the_metadata_and_loses_only_the_keys_that_the_node_has()
    {
        await using var cluster = new InProcessCluster(count: 1);
        var node = await StartPoolAsync(cluster);
        var saved = await ConvertAndSaveAsync(cluster);
        await node.StopAsync();
        TestDeployment.CopyDirectory(saved, cluster.Scratch);
        File.Delete(Path.Join(node.Settings["cluster.data_dir"], SupersededMetadata.FileName));
        var other = Path.Join(FindSnapshot(cluster), "root.key.previous");
        await File.WriteAllTextAsync(other, new string('a', 64), Token);
        var before = ListMetadata(cluster);

        await StartClusterAsync(node);

        ListKeys(cluster).ShouldHaveSingleItem().ShouldBe(other);
        ListMetadata(cluster).ShouldBe(before);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Converting_an_older_database_keeps_the_newer_metadata_even_after_a_claim(bool hasLog)
    {
        await using var cluster = new InProcessCluster(count: 1);
        cluster.Nodes[0].Settings["storage.metadata_log"] = hasLog ? "true" : "false";
        var node = await StartPoolAsync(cluster);
        var older = Path.Join(node.Home, "older.db");
        node.CopyDatabase(older);
        var owners = Array.ConvertAll(DisksOf(cluster), disk => Path.Join(disk, "owner.json"));
        var owner = await File.ReadAllBytesAsync(owners[0], Token);
        await node.StartAsync();
        await node.PutAsync("second", Body);
        await node.PutAsync("third", Body);
        await node.Server.RunJobAsync("metadata_snapshot");
        await node.SwapDatabaseAsync(older);
        node.Settings.Remove("storage.metadata_log");
        if (hasLog)
        {
            // With its own token, only the log reveals that the database is older.
            await Task.WhenAll(owners.Select(path => File.WriteAllBytesAsync(path, owner, Token)));
        }

        var before = ListMetadata(cluster);
        before.ShouldNotBeEmpty();

        await StartClusterAsync(node);
        await node.Server.Services.GetRequiredService<StorageOwnership>().ClaimAsync(Token);
        await node.Server.RunJobAsync(Cleanup);

        ListMetadata(cluster).ShouldBe(before);
    }

    [Fact]
    public async Task Metadata_that_a_claim_has_kept_or_a_later_server_has_written_stays()
    {
        await using var cluster = new InProcessCluster(count: 1);
        var node = await StartPoolAsync(cluster);
        var keep = new UpdateProperty
        {
            Time = TimeProvider.System.GetUtcNow(),
            Name = KeptMetadata.Property,
            Expected = null,
            Value = "2",
        };
        (await node.Server.Services.GetRequiredService<IMetadataStore>().ExecuteAsync(keep, Token)).ShouldBeTrue();
        await StartClusterAsync(node);
        await node.StopAsync();
        var disk = DisksOf(cluster)[0];
        var kept = new SegmentId(Term: 1, Number: 0).RelativePath;
        var later = Path.Join(disk, new SegmentId(long.MaxValue, Number: 0).RelativePath);
        Directory.CreateDirectory(Path.Join(disk, SegmentId.Folder));
        await File.WriteAllTextAsync(Path.Join(disk, kept), "", Token);
        await File.WriteAllTextAsync(later, "", Token);
        var info = new SnapshotInfo(SnapshotInfo.CurrentFormat, "store", keep.Time, Boot: 9, Sequence: 9, "key", [], [])
        {
            Term = long.MaxValue,
        };
        new SnapshotFolder(disk).Write(_ => info, static () => { });

        await StartClusterAsync(node);

        File.Exists(Path.Join(KeptMetadata.PathOf(disk, "2"), kept)).ShouldBeTrue();
        File.Exists(later).ShouldBeTrue();
        new SnapshotFolder(disk).List().ShouldHaveSingleItem();
    }

    private static string[] DisksOf(InProcessCluster cluster) =>
        [.. Enumerable.Range(0, 3).Select(index => Path.Join(cluster.Scratch, $"disk{index}"))];

    private static string FindSnapshot(InProcessCluster cluster) =>
        DisksOf(cluster).SelectMany(disk => new SnapshotFolder(disk).List()).First();

    private static IEnumerable<string> ListFolders(InProcessCluster cluster) =>
        DisksOf(cluster)
            .SelectMany(disk => new[] { Path.Join(disk, SnapshotFolder.Name), Path.Join(disk, SegmentId.Folder) })
            .Where(Directory.Exists);

    private static string[] ListFiles(InProcessCluster cluster, string pattern) =>
        [
            .. ListFolders(cluster)
                .SelectMany(folder => Directory.GetFiles(folder, pattern, SearchOption.AllDirectories))
                .Order(StringComparer.Ordinal),
        ];

    private static string[] ListKeys(InProcessCluster cluster) => ListFiles(cluster, "root.key*");

    private static string[] ListMetadata(InProcessCluster cluster) =>
        [.. ListFiles(cluster, "*").Except(ListKeys(cluster), StringComparer.Ordinal)];

    private static async Task<TestDeployment> StartPoolAsync(InProcessCluster cluster)
    {
        var node = cluster.Nodes[0];
        node.Settings["encryption.default"] = "sse-s3";
        foreach (var (index, disk) in DisksOf(cluster).Index())
        {
            node.Settings[$"storage.disks.{index}"] = Directory.CreateDirectory(disk).FullName;
        }

        InProcessCluster.SetClustered(node, isClustered: false);
        await node.StartAsync();
        await node.PutAsync("secret", Body);
        await node.Server.RunJobAsync("metadata_snapshot");
        return node;
    }

    private static async Task StartClusterAsync(TestDeployment node)
    {
        InProcessCluster.SetClustered(node, isClustered: true);
        await node.StartAsync();
        await node.Server.RunJobAsync(Cleanup);
    }

    /// <summary>Converts the pool. Returns a directory with the files that drives would still hold if they had been offline.</summary>
    private static async Task<string> ConvertAndSaveAsync(InProcessCluster cluster)
    {
        var node = cluster.Nodes[0];
        await node.StopAsync();
        var saved = cluster.Scratch + "-saved";
        foreach (var folder in ListFolders(cluster))
        {
            TestDeployment.CopyDirectory(folder, Path.Join(saved, Path.GetRelativePath(cluster.Scratch, folder)));
        }

        await StartClusterAsync(node);
        return saved;
    }
}
