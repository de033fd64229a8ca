using System.Net;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Members;
using BleepStore.Tests.Cluster.Faults;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Cluster;

/// <summary>Tests a rolled-back node with real servers and etcd.</summary>
[Part(Parts.Cluster)]
public sealed class StaleNodeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_node_restored_from_a_snapshot_does_not_vote_until_the_others_have_readmitted_it()
    {
        await using var cluster = await ThreeNodeCluster.StartAsync(Token);
        var (restored, file) = (cluster.Servers[2], Path.Join(cluster.FolderOf(2), "cluster", "etcd", "generation"));
        using var client = new CrashClient { Endpoint = cluster.Servers[0].S3Url };
        await client.CreateBucketAsync(Token);
        await TestTimeout.UntilAsync(() => File.Exists(file) && FindRemembered() is not null);
        await AssertRemovedNodeStaysOutAsync(cluster);
        int[] processes = [restored.Id, .. ProcessTree.ChildrenOf(restored.Id)];
        Array.ForEach(processes, id => ProcessSignal.Send(id, ProcessSignal.Stop));
        await DiskFaults.SaveAsync(cluster.FolderOf(2));
        var saved = Generation.Parse(await File.ReadAllTextAsync(file, Token))!;
        Array.ForEach(processes, id => ProcessSignal.Send(id, ProcessSignal.Continue));
        await TestTimeout.UntilAsync(async () =>
            (await client.PutAsync("later", [1], Token)).Status == HttpStatusCode.OK
        );
        await TestTimeout.UntilAsync(() => FindRemembered()?.Counter > saved.Counter);

        await restored.KillAsync(Token);
        await cluster.Servers[1].KillAsync(Token);
        DiskFaults.Restore(cluster.FolderOf(2));
        restored.Relaunch();
        await TestTimeout.UntilAsync(() =>
            restored.Log.ToString().Contains("only while the other nodes have a quorum", StringComparison.Ordinal)
        );
        ProcessTree.ChildrenOf(restored.Id).ShouldBeEmpty("etcd must not run on the outdated data");

        cluster.Servers[1].Relaunch();
        await restored.WaitUntilReadyAsync(Token);
        await TestTimeout.UntilAsync(() => FindRemembered()?.MemberId != saved.MemberId);
        client.Endpoint = restored.S3Url;
        (await client.GetAsync("later", Token)).ShouldBe([1]);
        restored.Log.ToString().ShouldNotContain("panic");

        Generation? FindRemembered() =>
            Path.Join(cluster.FolderOf(0), "cluster", "peer-generations") is var path && File.Exists(path)
                ? File.ReadLines(path)
                    .Select(line => line.Split(' '))
                    .Where(fields => fields[0] == cluster.AddressOf(2))
                    .Select(fields => Generation.Parse(fields[1]))
                    .FirstOrDefault()
                : null;
    }

    // A removed node that starts from an older snapshot begins a replacement, but the cluster no longer lists it.
    private static async Task AssertRemovedNodeStaysOutAsync(ThreeNodeCluster cluster)
    {
        var settings = new ClusterSettings
        {
            Self = new ClusterPeer("removed", "127.0.0.1", TestPorts.Allocate(3)),
            Others = [new ClusterPeer("n0", "127.0.0.1", IPEndPoint.Parse(cluster.AddressOf(0)).Port)],
            BindHost = "127.0.0.1",
            Directory = cluster.FolderOf(3),
            Secret = new string('s', 32),
        };
        using var certificates = ClusterCertificates.Create(
            settings.Secret,
            settings.Self.Host,
            TimeProvider.System.GetUtcNow()
        );
        using var joiner = new EtcdJoiner(
            settings,
            certificates,
            new EtcdGeneration(settings),
            hasBlobs: true,
            TimeProvider.System,
            NullLogger.Instance
        );
        joiner.BeginReplacement();

        // An attempt can also fail because its first connection is slow.
        await TestTimeout.UntilAsync(async () =>
            (await Should.ThrowAsync<IOException>(() => joiner.JoinAsync([], Token).AsTask())).Message
            == IMembership.NotAddedMessage(settings.Self)
        );
    }
}
