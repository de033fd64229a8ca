using System.Diagnostics;

namespace BleepStore.Tests.Faults.Crash.Recording;

/// <summary>A disk state that violates a durability guarantee.</summary>
/// <param name="Point">The point of the power loss.</param>
/// <param name="Loss">What survived on it.</param>
/// <param name="Error">What is wrong.</param>
internal sealed record CrashFault(CrashPoint Point, PowerLoss Loss, Exception Error)
{
    public override string ToString() =>
        $"disk {Point.Number}, power lost after record {Point.Record}, survived: {Loss}: {Error.Message}";
}

/// <summary>Generates disk states from a recording and checks each one.</summary>
internal sealed class CrashSimulator : IDisposable
{
    // One in this many disks is started twice, to verify that recovery is repeatable.
    private const int StartsAgain = 4;

    private readonly string _directory;
    private readonly string _disks;
    private readonly int _seed;
    private readonly Stopwatch _elapsed = new();

    private CrashSimulator(string directory, ServerRecording recording, int seed)
    {
        _directory = directory;
        _seed = seed;
        Recording = recording;
        // Use a memory file system if available, because each disk is written and read only once.
        var memory = Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath();
        _disks = Directory.CreateDirectory(Path.Combine(memory, Path.GetFileName(directory) + "-disks")).FullName;
    }

    public ServerRecording Recording { get; }

    /// <summary>Time that the last disks took.</summary>
    public TimeSpan Elapsed => _elapsed.Elapsed;

    public static async Task<CrashSimulator> RecordAsync(int seed, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateTempSubdirectory("bleepstore-crash-").FullName;
        return new CrashSimulator(directory, await ServerRecording.MakeAsync(directory, seed, cancellationToken), seed);
    }

    /// <summary>Creates a simulator for root key rotations.</summary>
    public static async Task<CrashSimulator> RecordRotationsAsync(int seed, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateTempSubdirectory("bleepstore-crash-").FullName;
        return new CrashSimulator(
            directory,
            await RotationRecording.MakeAsync(directory, seed, cancellationToken),
            seed
        );
    }

    /// <summary>Creates a simulator for a store that restarted after a failed sync. See <see cref="LostSyncRecording"/>.</summary>
    public static async Task<CrashSimulator> RecordLostSyncAsync(
        int seed,
        string pattern,
        bool isAtStop,
        CancellationToken cancellationToken
    )
    {
        var directory = Directory.CreateTempSubdirectory("bleepstore-crash-").FullName;
        return new CrashSimulator(
            directory,
            await LostSyncRecording.MakeAsync(directory, pattern, isAtStop, cancellationToken),
            seed
        );
    }

    /// <summary>Records a server with several disks: see <see cref="PoolRecording"/>.</summary>
    public static async Task<CrashSimulator> RecordPoolAsync(int seed, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateTempSubdirectory("bleepstore-crash-").FullName;
        return new CrashSimulator(directory, await PoolRecording.MakeAsync(directory, seed, cancellationToken), seed);
    }

    /// <summary>Records direct writes: see <see cref="PoolRecording.MakeLargeUploadAsync"/>.</summary>
    public static async Task<CrashSimulator> RecordLargeUploadAsync(int seed, CancellationToken cancellationToken)
    {
        var directory = Directory.CreateTempSubdirectory("bleepstore-crash-").FullName;
        return new CrashSimulator(
            directory,
            await PoolRecording.MakeLargeUploadAsync(directory, seed, cancellationToken),
            seed
        );
    }

    /// <summary>Records copies that are hard links: see <see cref="LinkRecording"/>.</summary>
    public static async Task<CrashSimulator> RecordLinksAsync(
        int seed,
        bool hasPool,
        CancellationToken cancellationToken
    )
    {
        var directory = Directory.CreateTempSubdirectory("bleepstore-crash-").FullName;
        return new CrashSimulator(
            directory,
            await LinkRecording.MakeAsync(directory, seed, hasPool, cancellationToken),
            seed
        );
    }

    public string Describe()
    {
        var trace = Recording.Trace;
        var kinds = trace
            .GroupBy(record => record.Operation)
            .OrderBy(kind => kind.Key)
            .Select(kind => $"{kind.Count()} {kind.Key}");
        return $"{Recording.History.Changes.Count} changes of keys, {Recording.History.Uploads.Count} uploads, {Recording.History.Versions.Count} changes of versions; "
            + $"{trace.Count} records of {trace[^1].End / 1e6:F1} MB: {string.Join(", ", kinds)}";
    }

    /// <summary>Verifies that a lossless replay of the trace matches the server's files. A difference means that the recorder missed a call.</summary>
    public void CheckEnd()
    {
        var model = new CrashModel();

        // The model drops the writes of a failed sync, but the real files keep them, because the recorder only pretends that the sync failed.
        Recording.Trace.FindAll(record => record.Operation != TraceOperation.SyncFail).ForEach(model.Apply);
        var made = NewDisk();
        new PowerLoss(NameSurvival.All, ContentSurvival.All, seed: 0).SaveTo(made, model);
        FileTree.Differences(ServerRecording.DataOf(_directory), made).ShouldBeEmpty();
        Directory.Delete(made, recursive: true);
    }

    /// <summary>Checks the lossless disk state at a given moment against an altered history.</summary>
    public async Task CheckAsync(History history, long moment, CancellationToken cancellationToken)
    {
        var model = new CrashModel();
        Recording.Trace.TakeWhile(record => record.End <= moment).ToList().ForEach(model.Apply);
        var disk = NewDisk();
        new PowerLoss(NameSurvival.All, ContentSurvival.All, seed: 0).SaveTo(disk, model);
        await new CrashDisk(disk, history, moment).CheckAsync(cancellationToken);
    }

    /// <summary>Returns the first failing disk in trace order, or null if all pass.</summary>
    /// <param name="trace">The recorded trace, or a mutation of it that simulates a broken server.</param>
    /// <param name="from">Number of the first disk.</param>
    /// <param name="count">The number of disks.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public Task<CrashFault?> FindFaultAsync(
        List<TraceRecord> trace,
        int from,
        int count,
        CancellationToken cancellationToken
    ) => FindFaultAsync(trace, from, count, moment: null, cancellationToken);

    /// <summary>Simulates a power loss and a second one during recovery. Returns the first failing disk.</summary>
    /// <param name="number">Number of the disk that the server finds.</param>
    /// <param name="count">The number of disks to generate from the recovery.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<CrashFault?> FindFaultOfRecoveryAsync(int number, int count, CancellationToken cancellationToken)
    {
        var point = new CrashPlan(Recording.Trace, Recording.History, _seed).At(number);
        var directory = NewDisk();
        var data = ServerRecording.DataOf(directory);
        SaveTo(Directory.CreateDirectory(data).FullName, point);
        var recovery = await ServerRecording.MakeOfRecoveryAsync(directory, data, cancellationToken);
        return await FindFaultAsync(recovery, from: 0, count, Recording.Trace[point.Record].End, cancellationToken);
    }

    private async Task<CrashFault?> FindFaultAsync(
        List<TraceRecord> trace,
        int from,
        int count,
        long? moment,
        CancellationToken cancellationToken
    )
    {
        _elapsed.Restart();
        var model = new CrashModel();
        var applied = 0;
        foreach (var point in new CrashPlan(trace, Recording.History, _seed).Take(from, count))
        {
            for (; applied <= point.Record; applied++)
            {
                model.Apply(trace[applied]);
            }

            var loss = PowerLoss.Of(point.Seed);
            var disk = NewDisk();
            loss.SaveTo(disk, model);
            try
            {
                var check = new CrashDisk(disk, Recording.History, moment ?? trace[point.Record].End)
                {
                    LosesMetadata = Recording.History.HasPool && point.Number % 2 == 1,
                };
                await check.CheckAsync(cancellationToken);
                if (point.Number % StartsAgain == 0)
                {
                    await check.CheckAsync(cancellationToken);
                }
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                return new CrashFault(point, loss, e);
            }
            finally
            {
                Directory.Delete(disk, recursive: true);
            }
        }

        _elapsed.Stop();
        return null;
    }

    /// <summary>Saves the recording and the unopened disk for debugging, and returns the failure message.</summary>
    public string Keep(CrashFault fault)
    {
        var kept = Directory.CreateTempSubdirectory("bleepstore-crash-kept-").FullName;
        ServerRecording.Keep(_directory, kept);
        SaveTo(Directory.CreateDirectory(Path.Combine(kept, "disk")).FullName, fault.Point);
        return $"seed {_seed}, {fault}\nkept in {kept}\n{fault.Error}";
    }

    public void Dispose()
    {
        Directory.Delete(_directory, recursive: true);
        Directory.Delete(_disks, recursive: true);
    }

    private void SaveTo(string directory, CrashPoint point)
    {
        var model = new CrashModel();
        Recording.Trace.GetRange(0, point.Record + 1).ForEach(model.Apply);
        PowerLoss.Of(point.Seed).SaveTo(directory, model);
    }

    private string NewDisk() => Directory.CreateDirectory(Path.Combine(_disks, Path.GetRandomFileName())).FullName;
}
