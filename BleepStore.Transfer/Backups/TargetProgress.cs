using BleepStore.Maintenance.Integrity;
using BleepStore.Storage;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups;

/// <summary>Shows a target's traffic and outages in the progress of a backup, verification or restore.</summary>
internal static class TargetProgress
{
    /// <summary>The phase in which object data moves.</summary>
    public const string DataPhase = "objects";

    // The renewals of the lock must not hide that a run has stalled.
    private const int MaxLockBytes = 64;

    /// <summary>Also shows the outages of gateway storage and tiers for which <paramref name="copy"/> waits.</summary>
    public static void Attach(IBackupTarget target, BackgroundCopy copy, CheckRun progress)
    {
        string? forTarget = null;
        copy.OnWaiting = ShowWaiting;
        target.Line.OnWaiting += reason =>
        {
            forTarget = reason is null ? null : $"waiting for the target ({reason})";
            ShowWaiting();
        };
        target.Line.OnMoved = bytes =>
        {
            if (progress.Phase == DataPhase && Math.Abs(bytes) > MaxLockBytes)
            {
                progress.CountMovedBytes(bytes);
            }
        };

        void ShowWaiting() =>
            progress.Waiting = copy.Outage is { } cause
                ? $"waiting for storage ({TransferLine.Describe(cause)})"
                : forTarget;
    }
}
