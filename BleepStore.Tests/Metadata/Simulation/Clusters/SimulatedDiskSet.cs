using System.Collections.Immutable;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>The disks of all hosts, as one process knows them.</summary>
internal sealed class SimulatedDiskSet(ClusterSimulation run, SimulatedNode owner) : IDiskSet
{
    private readonly SimulatedLink[] _links =
    [
        .. run.Hosts.Where(host => host != owner.Host).Select(host => new SimulatedLink(run, owner, host)),
    ];

    public ImmutableArray<IDisk> Disks { get; private set; } = [];

    public ImmutableArray<string> Nodes { get; } = [.. run.Hosts.Select(host => host.Id)];

    public List<AttachedDisk> Local { get; private set; } = [];

    /// <summary>True once the process serves its disks to its peers.</summary>
    public bool IsShared { get; private set; }

    public Func<RepairJob, CancellationToken, ValueTask<bool>>? RunRepair { get; private set; }

    public Func<IReadOnlyList<DiskId>, CancellationToken, Task>? RunSearch { get; private set; }

    public Func<WriteReport> ReportWrites { get; private set; } = static () => WriteReport.None;

    public IEnumerable<(string Node, WriteReport Writes)> PeerWrites =>
        _links
            .Where(link => link.IsOnline && run.Scenario.Removed != PoolRule.DrainFence)
            .Select(link => (link.Node, link.Writes));

    public void PublishWrites(Func<WriteReport> report) => ReportWrites = report;

    public bool IsReachable(string node) =>
        node == owner.Host.Id || _links.Any(link => link.Node == node && link.IsOnline);

    public void AcceptRepairs(Func<RepairJob, CancellationToken, ValueTask<bool>>? run) => RunRepair = run;

    public void AcceptSearches(Func<IReadOnlyList<DiskId>, CancellationToken, Task>? run) => RunSearch = run;

    public AttachedDisk Find(DiskId id) =>
        Local.Find(disk => disk.Id == id) ?? throw new StorageUnavailableException("The node does not have this disk.");

    /// <summary>Looks for this host's drives and polls the peers, until the process ends.</summary>
    public void Share()
    {
        IsShared = true;
        var needsCheck = run.Scenario.Removed != PoolRule.CheckOfReturningDisks;

        // The listing of a draining disk would reveal the blobs that the hidden repair queue does not.
        var isListed = run.Scenario.Removed != PoolRule.RepairBeforeDrain;
        Local =
        [
            .. owner.Host.Drives.Select(drive =>
                Local.Find(disk => disk.Drive == drive)
                ?? new AttachedDisk(drive, owner.Clock, run.Dice, needsCheck) { IsListed = isListed }
            ),
        ];
        Array.ForEach(_links, link => link.Poll());
        if (Local.Exists(disk => !disk.Status.IsOnline) || Array.Exists(_links, link => !link.IsOnline))
        {
            owner.Rest.Wake();
        }

        ImmutableArray<IDisk> disks = [.. Local, .. _links.SelectMany(link => link.Disks)];
        Disks = disks.SequenceEqual(Disks) ? Disks : disks;
        owner.Clock.Wake(SimulatedLink.PollInterval, Share);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
