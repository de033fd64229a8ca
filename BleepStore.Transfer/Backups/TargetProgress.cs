using BleepStore.Maintenance.Integrity;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Shows a target's traffic and outages in the progress of a backup, verification or restore.</summary>
internal static class TargetProgress
{
    /// <summary>The phase in which object data moves.</summary>
    public const string DataPhase = "objects";

    // The renewals of the lock must not hide that a run has stalled.
    private const int MaxLockBytes = 64;

    public static void Attach(IBackupTarget target, CheckRun progress)
    {
        target.Line.OnWaiting += reason =>
            progress.Waiting = reason is null ? null : $"waiting for the target ({reason})";
        target.Line.OnMoved = bytes =>
        {
            if (progress.Phase == DataPhase && Math.Abs(bytes) > MaxLockBytes)
            {
                progress.CountMovedBytes(bytes);
            }
        };
    }
}
