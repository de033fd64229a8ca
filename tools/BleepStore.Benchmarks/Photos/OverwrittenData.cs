using System.Diagnostics;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Storage;

namespace BleepStore.Benchmarks.Photos;

/// <summary>Measures the deletion of overwritten objects, which both BleepStore and MinIO put off until after they respond.</summary>
/// <param name="store">A store that keeps one file per object on each node, and has nothing left to delete.</param>
/// <param name="keys">The number of keys that the load is about to create, and then to overwrite.</param>
internal sealed class OverwrittenData(ComparedStore store, int keys)
{
    private const string MinioShard = "part.1";
    private const string MinioTrash = ".minio.sys/tmp/.trash";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly int _liveShards = CountShards(store) + (keys * store.Nodes.Count);

    /// <summary>Waits until only the current objects have files. Returns the CPU time that the store has used meanwhile.</summary>
    public async Task<TimeSpan> WaitUntilDeletedAsync(CancellationToken cancellationToken)
    {
        var processIds = store.FindProcessIds();
        var before = ProcessUsage.Cpu(processIds);
        var started = Stopwatch.GetTimestamp();
        var trashCpu = EmptyMinioTrash();
        while (CountShards(store) > _liveShards)
        {
            if (Stopwatch.GetElapsedTime(started) > Limit)
            {
                throw new LoadException($"{store.Name} did not delete its overwritten data.");
            }

            await Task.Delay(PollInterval, cancellationToken);
            trashCpu += EmptyMinioTrash();
        }

        return ProcessUsage.Cpu(processIds) - before + trashCpu;
    }

    private static int CountShards(ComparedStore store) =>
        Directory
            .EnumerateFiles(store.DataDirectory, "*", SearchOption.AllDirectories)
            .Select(static path => Path.GetFileName(path))
            .Count(static name => name == MinioShard || BlobId.TryParse(name, out _));

    // MinIO does this only every five minutes, and would then slow another store's round.
    private TimeSpan EmptyMinioTrash()
    {
        var before = Environment.CpuUsage.TotalTime;
        var entries = Directory
            .GetDirectories(store.DataDirectory)
            .Select(static drive => Path.Combine(drive, MinioTrash))
            .Where(Directory.Exists)
            .SelectMany(static trash => Directory.GetDirectories(trash));
        foreach (var entry in entries)
        {
            try
            {
                Directory.Delete(entry, recursive: true);
            }
            catch (DirectoryNotFoundException)
            {
                // MinIO's own cleanup was faster.
            }
        }

        return Environment.CpuUsage.TotalTime - before;
    }
}
