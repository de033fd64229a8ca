using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>Runs long, blocking work on disks, using one thread per disk. Work that stops making progress is abandoned.</summary>
internal sealed partial class DiskCalls(TimeProvider time, ILogger logger)
{
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    // The latest call to each disk, by path. An abandoned call may still be running, and its disk is skipped until it returns.
    private readonly ConcurrentDictionary<string, Task> _calls = new(StringComparer.Ordinal);

    /// <summary>Returns the error, or null on success.</summary>
    /// <param name="work">Must call its argument after each step. That callback throws once the work has been abandoned.</param>
    /// <param name="longestStep">The time that one step may take in addition to <see cref="StallTimeout"/>.</param>
    public async Task<Exception?> TryRunAsync(
        MetadataDisk disk,
        Action<Action> work,
        CancellationToken cancellationToken,
        TimeSpan longestStep = default
    )
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var steps = 0L;
        var token = abandoned.Token;
        try
        {
            if (_calls.GetValueOrDefault(disk.Path) is { IsCompleted: false })
            {
                throw new IOException("An earlier write to this disk is still running.");
            }

            var call = _calls[disk.Path] = Task.Factory.StartNew(
                () => work(OnProgress),
                token,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );
            for (var seen = 0L; ; seen = Interlocked.Read(ref steps))
            {
                try
                {
                    await call.WaitAsync(StallTimeout + longestStep, time, cancellationToken);
                    return null;
                }
                catch (TimeoutException) when (seen != Interlocked.Read(ref steps))
                {
                    // The disk is slow, but not hung.
                }
            }
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or InvalidDataException or TimeoutException)
        {
            var isFull =
                e is StorageFullException or SqliteException { IsFull: true }
                || (e is IOException error && DurableFile.IsFull(error));
            LogFailed(logger, isFull ? LogLevel.Debug : LogLevel.Warning, disk.Id, disk.Path, e.Message);
            return isFull ? new StorageFullException("The disks have too little free space for a snapshot.", e) : e;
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

    /// <summary>Waits for abandoned work, which still uses its files until its next step. Gives up on a disk that hangs.</summary>
    public async Task DrainAsync() =>
        await Task.WhenAll(_calls.Values)
            .WaitAsync(Deadlines.Scale(DrainTimeout), TimeProvider.System)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    [LoggerMessage(
        EventId = 4953,
        Message = "Failed to update the metadata snapshot on disk {Disk} ({Path}): {Reason}"
    )]
    private static partial void LogFailed(ILogger logger, LogLevel level, DiskId disk, string path, string reason);
}
