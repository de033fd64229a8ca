using BleepStore.Common;
using BleepStore.Configuration;
using static BleepStore.Common.StatusAction;

namespace BleepStore.Admin.Status;

/// <summary>Replaces the actions that do not fit the database, storage, tiers or nodes of a store.</summary>
internal sealed class DeploymentAdvice
{
    private readonly Dictionary<string, StatusAction> _actions = new(StringComparer.Ordinal);

    public DeploymentAdvice(BleepStoreOptions options, bool hasPool)
    {
        if (options.Cluster is { UsesDatabase: false, Etcd: null })
        {
            var action = Read(
                "Check the connections between the nodes, and the disks of their cluster.data_dir.",
                "docs/operate/cluster.md#node-failures"
            );
            Use(action, StatusKinds.MetadataUnavailable, StatusKinds.MetadataNotWritable, StatusKinds.QuorumLost);
        }
        else if (options is { Cluster: null, Metadata.IsOnDisk: true })
        {
            var action = Read(
                "Check that its disk is mounted and writable. If the database is corrupt or lost, restore it.",
                "docs/operate/disaster-recovery.md#restore-the-metadata"
            );
            Use(action, StatusKinds.MetadataUnavailable, StatusKinds.MetadataNotWritable);
        }

        if (!options.Storage.IsRemote)
        {
            var action = Read(
                "Mount or reconnect the disk, and make it writable.",
                "docs/reference/status.md#health-checks"
            );
            Use(action, StatusKinds.StorageUnavailable);
        }

        if (options.Cluster is null)
        {
            Use(Run("Wait for the repair with", "status --wait"), StatusKinds.RedundancyReduced);
            Use(Run("Wait for the result with", "status --wait"), StatusKinds.RedundancyUnverified);
            Reword(StatusKinds.BlobsUnreadable, "Bring back the offline disks.");
            Reword(StatusKinds.RepairBlocked, "Give the repair the disks or the space that it needs.");
        }

        if (options.Tiers is [_, ..])
        {
            var action = Run(
                "Restore or delete the affected objects. To list any others and to confirm, at the cost of reading the tiers, run",
                "check --deep --tiers"
            );
            Use(action, StatusKinds.ObjectDataCorrupt);
        }

        if (!hasPool)
        {
            var action = Read(
                "Back up the store. Check the SMART data and the kernel log, and move off a failing drive. A restart resets the counts.",
                "docs/operate/move.md"
            );
            Use(action, StatusKinds.DiskErrors);
            var makeWritable = Read(
                "Make it writable for the server's user. If the kernel log shows errors, stop the server and repair the file system.",
                "docs/reference/status.md#health-checks"
            );
            Use(makeWritable, StatusKinds.DiskReadOnly);
        }
    }

    public StatusFinding Fit(StatusFinding finding) =>
        finding.Subject != StatusSubjects.Tier && _actions.TryGetValue(finding.Code, out var action)
            ? finding with
            {
                Action = action,
            }
            : finding;

    private void Reword(StatusKind kind, string advice) => Use(Read(advice, kind.Action.Page!), kind);

    private void Use(StatusAction action, params StatusKind[] kinds)
    {
        foreach (var kind in kinds)
        {
            _actions[kind.Code] = action;
        }
    }
}
