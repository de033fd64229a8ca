using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Crash.Recording;

/// <summary>Records a server with one or four disks while a client renames an object that is too large for a pack.</summary>
internal static class LinkRecording
{
    public const int Renames = 5;

    public static async Task<ServerRecording> MakeAsync(
        string directory,
        int seed,
        bool hasPool,
        CancellationToken cancellationToken
    )
    {
        var (data, recorder) = await ServerRecording.PrepareAsync(directory, cancellationToken);
        var options = hasPool
            ? PoolRecording.OptionsOf(recorder, data, "2+2")
            : ServerRecording.OptionsOf(recorder, data, killAfter: null);
        await using var server = await ServerProcess.StartAsync(options, cancellationToken);
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(cancellationToken);
        var (bucketAnswered, worker) = (recorder.Position, new RecordedWorker(number: 0, client, recorder, seed));
        await worker.RenameAsync(length: 600_000, Renames, cancellationToken);
        await server.StopAsync(cancellationToken);
        var history = new History(bucketAnswered, worker.Changes, [], []) { HasPool = hasPool };
        await ServerRecording.SaveHistoryAsync(directory, history, cancellationToken);
        return new ServerRecording(Trace.Load(recorder.TracePath), history);
    }
}
