namespace BleepStore.Maintenance.Integrity;

/// <summary>The part of a scrub that reads a pool's metadata snapshots.</summary>
internal interface ISnapshotScrub
{
    /// <summary>Reports each damaged copy as a finding, and each unreadable disk as a gap.</summary>
    Task RunAsync(CheckRun run, CancellationToken cancellationToken);
}
