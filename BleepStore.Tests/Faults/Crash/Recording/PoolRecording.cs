using System.Globalization;
using BleepStore.Api.CommandLine;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Crash.Recording;

/// <summary>
/// Records a server with four disks while clients write. One disk fails its syncs and is repaired after a restart. Then a fifth disk is added and
/// the first one is drained. Finally, the blobs are converted to another code.
/// </summary>
internal static class PoolRecording
{
    private const int Workers = 3;
    private const int RequestsPerPhase = 30;

    /// <summary>The configured disks. They are inside the metadata's directory, so that the list of disks stays valid in a copy of the recorded files.</summary>
    public static string[] DisksOf(string data) => [.. Enumerable.Range(1, 4).Select(number => DiskOf(data, number))];

    public static async Task<ServerRecording> MakeAsync(string directory, int seed, CancellationToken cancellationToken)
    {
        var random = new Random(seed);
        var (data, recorder) = await ServerRecording.PrepareAsync(directory, cancellationToken);
        var added = Directory.CreateDirectory(DiskOf(data, 5)).FullName;
        await using var server = await ServerProcess.StartAsync(OptionsOf(recorder, data, "2+2"), cancellationToken);
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(cancellationToken);
        var bucketAnswered = recorder.Position;
        var workers = Enumerable
            .Range(0, Workers)
            .Select(number => new RecordedWorker(number, client, recorder, random.Next()))
            .ToList();
        await WorkAsync();

        recorder.FailSyncs("store/metadata/disk2/*");
        await WorkAsync();
        await RestartAsync("2+2");
        await WorkAsync();

        await RunAsync(server, "disk", "add", added);
        await Task.WhenAll(RunAsync(server, "disk", "drain", DiskOf(data, 1), "--wait"), WorkAsync());

        await RestartAsync("3+1");
        await Task.WhenAll(RunAsync(server, "disk", "drain", DiskOf(data, 1), "--wait"), WorkAsync());
        await server.StopAsync(cancellationToken);
        var history = new History(
            bucketAnswered,
            [.. workers.SelectMany(worker => worker.Changes)],
            [.. workers.SelectMany(worker => worker.Uploads)],
            []
        )
        {
            HasPool = true,
        };
        await ServerRecording.SaveHistoryAsync(directory, history, cancellationToken);
        return new ServerRecording(Trace.Load(recorder.TracePath), history);

        Task WorkAsync()
        {
            var left = RequestsPerPhase;
            return Task.WhenAll(
                workers.Select(worker => worker.RunAsync(() => Interlocked.Decrement(ref left) > 0, cancellationToken))
            );
        }

        async Task RestartAsync(string code)
        {
            recorder.Kill();
            await Task.WhenAll(workers.Select(worker => worker.RunAsync(() => true, cancellationToken)));
            await server.WaitForExitAsync(TestTimeout.Limit, cancellationToken);
            recorder.Spare();
            recorder.HealSyncs();
            await server.RestartAsync(cancellationToken, _ => OptionsOf(recorder, data, code));
            client.Endpoint = server.S3Url;
        }
    }

    /// <summary>Records one upload whose two parity shards are written past the page cache, except for their unaligned ends.</summary>
    public static async Task<ServerRecording> MakeLargeUploadAsync(
        string directory,
        int seed,
        CancellationToken cancellationToken
    )
    {
        var (data, recorder) = await ServerRecording.PrepareAsync(directory, cancellationToken);
        await using var server = await ServerProcess.StartAsync(OptionsOf(recorder, data, "2+2"), cancellationToken);
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(cancellationToken);
        var bucketAnswered = recorder.Position;
        var worker = new RecordedWorker(number: 0, client, recorder, seed);
        await worker.RenameAsync((int)RecentWrites.SmallBlobBytes + 12_345, times: 0, cancellationToken);
        await server.StopAsync(cancellationToken);
        var history = new History(bucketAnswered, worker.Changes, [], []) { HasPool = true };
        await ServerRecording.SaveHistoryAsync(directory, history, cancellationToken);
        return new ServerRecording(Trace.Load(recorder.TracePath), history);
    }

    /// <summary>Checks that every shard that the metadata counts on is intact, and that repair then restores all the others.</summary>
    public static async Task CheckShardsAsync(OpenedStore store, CancellationToken cancellationToken)
    {
        var pool = store.Pool.ShouldNotBeNull();
        await VerifyAsync(mayLackShards: true);
        var worker = new PoolWorker(pool, () => true, store.Ownership.VerifyAsync);
        while (await worker.RunOnceAsync(cancellationToken))
        {
            // Repeat until the background work is done.
        }

        (await pool.RefreshStatusAsync(cancellationToken)).Queued.Blobs.ShouldBe(0);
        await VerifyAsync(mayLackShards: false);

        async Task VerifyAsync(bool mayLackShards)
        {
            foreach (
                var blob in (
                    await pool.Context.Catalog.ListBlobsAsync(after: null, limit: 100_000, cancellationToken)
                ).Blobs
            )
            {
                var placement = Placement.Parse(blob.Id, blob.Locator);
                foreach (
                    var (index, slot) in placement.Slots.Index().Where(slot => slot.Item.IsConfirmed || !mayLackShards)
                )
                {
                    var disk = pool
                        .Context.Layout.Find(slot.Disk)
                        .ShouldNotBeNull($"the disk of shard {index} of {blob}");
                    (
                        await disk.VerifyAsync(placement.ShardAt(index, blob.Id, blob.Length), cancellationToken)
                    ).ShouldBe(ShardState.Intact, $"shard {index} of {blob}");
                }
            }
        }
    }

    private static string DiskOf(string data, int number) =>
        Path.Join(
            Path.GetDirectoryName(CrashDisk.MetadataPath(data)),
            string.Create(CultureInfo.InvariantCulture, $"disk{number}")
        );

    public static ServerProcessOptions OptionsOf(FileRecorder recorder, string data, string code)
    {
        var options = ServerRecording.OptionsOf(recorder, data, killAfter: null);
        return options with
        {
            Environment = new Dictionary<string, string?>(options.Environment)
            {
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', DisksOf(data)),
                ["BLEEPSTORE__STORAGE__CODE"] = code,

                // Shards of the largest bodies then go to separate files.
                ["BLEEPSTORE__STORAGE__LOCAL__PACK_THRESHOLD"] = "68000",
            },
        };
    }

    private static async Task RunAsync(ServerProcess server, params string[] arguments)
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(
            [.. arguments, "--url", server.AdminUrl!.ToString()],
            new Dictionary<string, string>(),
            output,
            errors
        );
        exitCode.ShouldBe(ExitCodes.Success, output.ToString() + errors);
    }
}
