using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>
/// Runs random sequences of commits, deliveries, restarts, membership changes and partitions. No read may miss a commit that any node,
/// including a removed or crashed one, had applied when the read began.
/// </summary>
public sealed class ReadIndexModelTests
{
    private const int Nodes = 4;
    private const int Steps = 1000;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public Task No_read_misses_a_commit_that_a_client_can_have_seen(int seed) =>
        Task.Run(() => RunAsync(seed), TestContext.Current.CancellationToken);

    private static async Task RunAsync(int seed)
    {
        var random = new Random(seed);
        await using var nodes = new SteppedNodes(Nodes);
        int[] members = [0, 1, 2];
        await nodes.StartAllAsync(members);
        var (seen, peerReads) = (0L, 0L);
        for (var step = 0; step < Steps; step++)
        {
            seen = Math.Max(seen, nodes.Running.Max(running => running.Visible));
            var node = nodes[random.Next(Nodes)];
            switch (random.Next(100))
            {
                case < 15:
                    await nodes.AppendAsync();
                    node.Deliver();
                    break;
                case < 25:
                    node.Deliver(node.Visible + MemoryLog.PositionsPerCommit);
                    break;
                case < 28:
                    members =
                    [
                        .. Enumerable.Range(0, Nodes).Where(other => other == node.Number || random.Next(2) == 0),
                    ];
                    await nodes.AppendRosterAsync(members);
                    break;
                case < 38:
                    await SettleAsync(nodes, members);
                    break;
                case < 41:
                    var applied = node.Visible;
                    await nodes.StopAsync(node.Number, losesReplica: random.Next(4) > 0);
                    (await nodes.StartAsync(node.Number, [0, 1, 2, 3])).Deliver(
                        applied - (MemoryLog.PositionsPerCommit * random.Next(3))
                    );
                    break;
                case < 43:
                    nodes.Cuts.Add((node.Number, random.Next(Nodes)));
                    break;
                default:
                    var before = node.Store.ReadIndex.PeerReads;
                    (await ReadAsync(node) ?? seen).ShouldBeGreaterThanOrEqualTo(
                        seen,
                        $"Seed {seed}, step {step}, node {node.Number}"
                    );
                    peerReads += node.Store.ReadIndex.PeerReads - before;
                    break;
            }
        }

        peerReads.ShouldBeGreaterThan(Steps / 20);
    }

    /// <summary>Heals the partitions and lets every node catch up, so that the next faults start from reads that bypass the log.</summary>
    private static async Task SettleAsync(SteppedNodes nodes, int[] members)
    {
        nodes.Cuts.Clear();
        foreach (var node in nodes.Running)
        {
            node.SetMembers(0, 1, 2, 3);
            await node.Store.ReadHeadAsync(TestContext.Current.CancellationToken);
        }

        for (var pass = 0; pass < 10 && nodes.Running.Any(node => node.Visible < nodes.Position); pass++)
        {
            nodes.Running.ToList().ForEach(node => node.Deliver());
            nodes.Time.Advance(TimeSpan.FromMilliseconds(130));
        }

        foreach (var member in members.Where(member => nodes[member].Visible == nodes.Position))
        {
            nodes[member].SetMembers(members);
        }
    }

    /// <summary>Returns the position at which a read is served, or null if the node cannot serve it yet.</summary>
    private static async Task<long?> ReadAsync(SteppedNodes.Node node)
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        var reading = node.Store.ReadIndex.FindAsync(abandon.Token);
        if (!reading.IsCompleted)
        {
            node.Deliver();
            await abandon.CancelAsync();
        }

        try
        {
            return await reading;
        }
        catch (Exception e) when (e is OperationCanceledException or RowStoreException)
        {
            return null;
        }
    }
}
