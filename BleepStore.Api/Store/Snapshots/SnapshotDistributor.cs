using System.Collections.Concurrent;
using System.Collections.Immutable;
using BleepStore.Common;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Api.Store.Snapshots;

/// <summary>
/// Writes a metadata snapshot to several disks, using one thread per disk. A write that stops making progress is abandoned.
/// </summary>
/// <param name="metadataDevice">The device that holds the metadata. Disks on other devices are preferred.</param>
internal sealed partial class SnapshotDistributor(string metadataDevice, TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(15);

    // The latest blocking call to each disk, by path. An abandoned call may still be running, and its disk is skipped until it returns.
    private readonly ConcurrentDictionary<string, Task> _calls = new(StringComparer.Ordinal);

    /// <summary>Returns the disks that can receive a snapshot.</summary>
    public static List<DiskReport> FindUsable(PoolStatus status)
        => [.. status.Disks.Where(disk => disk is { State: DiskState.Active, Status.IsWritable: true })];

    /// <summary>
    /// Returns the number of snapshot copies to write. The target is one more than the number of parity shards, so that the snapshot
    /// survives as many disk failures as object data does. If there are fewer usable disks than that, the result is one copy per usable
    /// disk.
    /// </summary>
    public static int CountWanted(PoolStatus status) => Math.Clamp(FindUsable(status).Count, 1, status.Code.Parity + 1);

    /// <summary>
    /// Writes the snapshot and returns the disks that hold it. Older snapshots are deleted only after the new snapshot is durable.
    /// </summary>
    /// <param name="previous">The disks that hold the previous snapshot.</param>
    /// <exception cref="StorageFullException">No disk has enough free space.</exception>
    /// <exception cref="IOException">No copy could be written.</exception>
    public async Task<ImmutableArray<DiskId>> WriteAsync(
        StagedSnapshot snapshot, PoolStatus status, ImmutableArray<DiskId> previous, CancellationToken cancellationToken)
    {
        var (candidates, wanted, written, errors) = (FindUsable(status), CountWanted(status), new List<DiskReport>(), new List<Exception>());
        while (written.Count < wanted && candidates.Count > 0)
        {
            var targets = Choose(candidates, written, wanted - written.Count, previous);
            var results = await Task.WhenAll(targets.Select(disk => TryRunAsync(disk, onProgress => Write(snapshot, disk, onProgress), cancellationToken)));
            written.AddRange(targets.Where((_, index) => results[index] is null));
            errors.AddRange(results.OfType<Exception>());
            candidates.RemoveAll(targets.Contains);
        }

        if (written.Count == 0)
        {
            throw errors.Find(error => error is StorageFullException) ?? new IOException(errors.FirstOrDefault()?.Message ?? "No disk is online.");
        }

        // If too few copies were written, keep the older snapshots on the other disks. An old snapshot is better than none.
        var outdated = written.Count > status.Code.Parity ? status.Disks.Where(disk => disk.Status.IsOnline) : written;
        await Task.WhenAll(outdated.Select(
            disk => TryRunAsync(disk, onProgress => new SnapshotFolder(disk.Status.Path).KeepOnly(snapshot.Info, onProgress), cancellationToken)));
        return [.. written.Select(disk => disk.Id)];
    }

    /// <summary>
    /// Chooses the disks for more copies. Disks on a device that holds neither the metadata nor another copy come first. Among equally good
    /// disks, those that hold the previous snapshot come first.
    /// </summary>
    public List<DiskReport> Choose(List<DiskReport> candidates, List<DiskReport> written, int count, ImmutableArray<DiskId> previous)
    {
        var chosen = new List<DiskReport>();
        while (chosen.Count < Math.Min(count, candidates.Count))
        {
            chosen.Add(candidates.Except(chosen).MinBy(disk => (
                written.Concat(chosen).Count(other => other.Status.Device == disk.Status.Device) + (disk.Status.Device == metadataDevice ? 1 : 0),
                !previous.Contains(disk.Id),
                -disk.Status.AvailableBytes))!);
        }

        return chosen;
    }

    /// <summary>Runs blocking calls to a disk. Returns the error, or null on success.</summary>
    /// <param name="work">
    /// The calls to run. The delegate receives a progress callback and must call it after each step. The callback throws once the work has
    /// been abandoned.
    /// </param>
    public async Task<Exception?> TryRunAsync(DiskReport disk, Action<Action> work, CancellationToken cancellationToken)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (steps, token) = (0L, abandoned.Token);
        try
        {
            if (_calls.GetValueOrDefault(disk.Status.Path) is { IsCompleted: false })
            {
                throw new IOException("An earlier write to this disk is still running.");
            }

            var call = _calls[disk.Status.Path] = Task.Factory.StartNew(() => work(OnProgress), token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            for (var seen = 0L; ; seen = Interlocked.Read(ref steps))
            {
                try
                {
                    await call.WaitAsync(StallTimeout, time, cancellationToken);
                    return null;
                }
                catch (TimeoutException) when (seen != Interlocked.Read(ref steps))
                {
                    // The disk is slow, but not hung.
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or TimeoutException)
        {
            LogFailed(logger, e is StorageFullException ? LogLevel.Debug : LogLevel.Warning, disk.Id, disk.Status.Path, e.Message);
            return e is IOException full && DurableFile.IsFull(full) ? new StorageFullException(e.Message) : e;
        }
        finally
        {
            await abandoned.CancelAsync();
        }

        void OnProgress()
        {
            token.ThrowIfCancellationRequested();
            Interlocked.Increment(ref steps);
        }
    }

    private static void Write(StagedSnapshot snapshot, DiskReport disk, Action onProgress)
    {
        // The new snapshot replaces the old one, so the old snapshot's space counts as free. Until the old snapshot is deleted, the disk
        // may have less than its configured minimum of free space.
        var folder = new SnapshotFolder(disk.Status.Path);
        if (snapshot.Bytes - folder.MeasureBytes() > Math.Max(0, disk.Status.AvailableBytes))
        {
            throw new StorageFullException("The disks have too little free space for a snapshot.");
        }

        folder.Write(snapshot.Info, snapshot.Open, onProgress);
    }

    [LoggerMessage(EventId = 4953, Message = "Failed to update the metadata snapshot on disk {Disk} ({Path}): {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, DiskId disk, string path, string reason);
}
