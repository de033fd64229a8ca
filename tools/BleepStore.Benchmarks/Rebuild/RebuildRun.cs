using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Routes;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Workloads;
using BleepStore.Cli.Disks;

namespace BleepStore.Benchmarks.Rebuild;

/// <summary>The measurements of one rebuild. Times count from the request that replaced the disk.</summary>
/// <param name="PeakBytes">The server's peak resident memory during the rebuild.</param>
/// <param name="FirstProgress">When the status first reported rebuilt shards.</param>
/// <param name="Estimates">When the status gave each estimate, and the time left according to it.</param>
internal sealed record RebuildResult(
    int Objects,
    long Shards,
    TimeSpan Duration,
    TimeSpan Cpu,
    long PeakBytes,
    TimeSpan? FirstProgress,
    ImmutableList<(TimeSpan At, TimeSpan Left)> Estimates
)
{
    public double MicrosecondsPerShard => Duration.TotalMicroseconds / Shards;

    public TimeSpan? FirstEstimate => Estimates.IsEmpty ? null : Estimates[0].At;

    /// <summary>The largest factor by which an estimate was wrong. Omits the last tenth of the rebuild, where seconds make a large factor.</summary>
    public double? WorstEstimateFactor =>
        Estimates
            .Where(estimate => estimate.At < 0.9 * Duration)
            .Select(estimate => estimate.Left / (Duration - estimate.At))
            .Max(ratio => (double?)Math.Max(ratio, 1 / ratio));
}

/// <summary>Fills a running server through the S3 API, and replaces its disks as an operator would.</summary>
internal sealed class RebuildRun(ScaleServer server, long sizeBytes, TextWriter output) : IDisposable
{
    // Many concurrent uploads share each sync.
    private const int Connections = 128;
    private const int BatchCount = 50_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(2);
    private static readonly Uri DisksUrl = new("/admin/disks", UriKind.Relative);

    private readonly HttpClient _admin = AdminApi.CreateClient(server);
    private readonly ProgressLine _progress = new(output);
    private int _objects;
    private int _rebuilds;

    /// <summary>Uploads objects until the store holds the given number.</summary>
    public async Task GrowAsync(int objects, CancellationToken cancellationToken)
    {
        var started = Stopwatch.GetTimestamp();
        var payload = new Payload(sizeBytes);
        ThreadPool.SetMinThreads(2 * Connections, 4);
        for (; _objects < objects; _objects = Math.Min(objects, _objects + BatchCount))
        {
            cancellationToken.ThrowIfCancellationRequested();
            _progress.Show(FormattableString.Invariant($"Uploading: {_objects:n0} of {objects:n0} objects"));
            new Preparation(server.Endpoint, Connections).SendAll(
                Enumerable
                    .Range(_objects, Math.Min(BatchCount, objects - _objects))
                    .Select(number =>
                        server.Requests.Put(
                            number.ToString("d9", CultureInfo.InvariantCulture),
                            payload,
                            UploadSigning.Presigned
                        )
                    )
            );
        }

        _progress.Clear();
        await output.WriteLineAsync(
            FormattableString.Invariant(
                $"Grew the store to {objects:n0} objects in {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s."
            ),
            CancellationToken.None
        );
    }

    /// <summary>Swaps a disk for an empty directory, and waits until the status shows full redundancy again.</summary>
    public async Task<RebuildResult> RebuildAsync(CancellationToken cancellationToken)
    {
        var before = await ReadAsync(cancellationToken);
        var path = before.Disks[_rebuilds++ % before.Disks.Length].Path;

        // Keep the old files, so that deleting them does not slow the rebuild.
        Directory.Move(path, FormattableString.Invariant($"{path}.old{_rebuilds}"));
        Directory.CreateDirectory(path);
        await ExternalCommand.RunAsync("sync", ["--file-system", path], cancellationToken);
        int[] process = [server.Process.ProcessId];
        ProcessUsage.ResetPeak(process);
        var started = Stopwatch.GetTimestamp();
        var cpu = ProcessUsage.Cpu(process);
        using var response = await _admin.PostAsJsonAsync(
            new Uri($"{DisksUrl}/replace", UriKind.Relative),
            new { disk = path },
            cancellationToken
        );
        if (!response.IsSuccessStatusCode)
        {
            throw new LoadException(
                $"Failed to replace {path}: {await response.Content.ReadAsStringAsync(cancellationToken)}"
            );
        }

        var result = new RebuildResult(
            _objects,
            Shards: 0,
            default,
            default,
            PeakBytes: 0,
            FirstProgress: null,
            Estimates: []
        );
        for (var advancedAt = TimeSpan.Zero; ; await Task.Delay(PollInterval, cancellationToken))
        {
            var view = await ReadAsync(cancellationToken);
            var repair = view.Repair!;
            var now = Stopwatch.GetElapsedTime(started);
            var shards = repair.RepairedShards - before.Repair!.RepairedShards;
            advancedAt = shards > result.Shards ? now : advancedAt;
            result = result with
            {
                Shards = shards,
                FirstProgress = result.FirstProgress ?? (shards > 0 ? now : null),
                Estimates = repair.Progress?.RemainingSeconds is { } left
                    ? result.Estimates.Add((now, TimeSpan.FromSeconds(left)))
                    : result.Estimates,
            };
            _progress.Show(DiskTable.Describe(repair));
            if (
                repair is { IsCounting: false, Queued.Blobs: 0 }
                && view.Problems.Length == 0
                && view.Disks.Length == before.Disks.Length
                && shards > 0
            )
            {
                _progress.Clear();
                return result with
                {
                    Duration = now,
                    Cpu = ProcessUsage.Cpu(process) - cpu,
                    PeakBytes = ProcessUsage.Peak(process),
                };
            }

            if (now - advancedAt > StallTimeout)
            {
                throw new LoadException(
                    $"The rebuild made no progress for {StallTimeout.TotalMinutes} minutes:\n{DiskTable.Format(view)}"
                );
            }
        }
    }

    public void Dispose() => _admin.Dispose();

    private async Task<DisksView> ReadAsync(CancellationToken cancellationToken) =>
        ClientJson.Parse<DisksView>(await _admin.GetStringAsync(DisksUrl, cancellationToken));
}
