using System.Diagnostics;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;

namespace BleepStore.Benchmarks.Jobs;

/// <summary>Runs each <see cref="ClientJob"/> against newly started stores in interleaved rounds, and prints the results as Markdown tables.</summary>
/// <param name="stores">BleepStore, followed by its peers.</param>
internal sealed class JobComparison(
    IReadOnlyList<ComparedStore> stores,
    StoreShape shape,
    StoreSetup setup,
    JobFiles files,
    TextWriter output
)
{
    public const string Client = "s5cmd";

    // An idle cluster's heartbeats stay below this number of bytes per interval.
    private const long QuietBytes = 300_000;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan QuietInterval = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan QuietTimeout = TimeSpan.FromMinutes(1);

    private readonly ProgressLine _progress = new(output);

    /// <summary>Measures the jobs. Returns false if one failed.</summary>
    public async Task<bool> RunAsync(JobPlan plan, CancellationToken cancellationToken)
    {
        await Task.Delay(IdleTime, cancellationToken);
        var idle = stores.Select(store => FormatMemory(store, ProcessUsage.Resident)).ToArray();
        var allocated = stores.Select(store => FormatMemory(store, ProcessUsage.Allocated)).ToArray();
        var jobs = plan.Select(ClientJob.CreateAll(files, setup));
        var times = jobs.ToDictionary(job => job, _ => stores.Select(_ => new List<Timing>()).ToArray());
        for (var round = 1; round <= plan.Rounds; round++)
        {
            await RunRoundAsync(round, jobs, times, cancellationToken);
        }

        var shortJobs = JobPlan.WithPrerequisites(jobs, job => times[job].Any(IsShort));
        for (var round = plan.Rounds + 1; round <= plan.ShortRounds && shortJobs.Length > 0; round++)
        {
            await RunRoundAsync(round, shortJobs, times, cancellationToken);
        }

        _progress.Clear();
        var cost = setup.HasLinks ? "MiB on the busiest link" : "server CPU";
        WriteHeader(
            $"Seconds, median ± half the range ({cost})",
            [.. StoreRanking.Headers(stores), "Target", "Rounds"]
        );
        if (jobs[0].Name == "upload-tree")
        {
            WriteJob(
                $"{jobs[0].Title}, first after startup",
                [.. times[jobs[0]].Select(timings => timings[..1])],
                ClientJob.StartupTarget
            );
        }

        foreach (var job in jobs)
        {
            WriteJob(job.Title, times[job], job.TargetOf(shape), job.IsComparedWithMinio);
        }

        WriteHeader("Resident memory per node in MiB");
        WriteRow(["Idle after startup", .. idle]);
        WriteRow(["The same, without mapped files", .. allocated]);
        WriteRow(["Peak", .. stores.Select(store => FormatMemory(store, ProcessUsage.Peak))]);
        return !times.Values.SelectMany(results => results).Any(HasFailed);
    }

    private static string Text(FormattableString text) => FormattableString.Invariant(text);

    private static string FormatMemory(ComparedStore store, Func<IEnumerable<int>, long> read) =>
        Text($"{(read(store.FindProcessIds()) / store.Nodes.Count) >> 20:n0}");

    private static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToArray();
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    private static bool HasFailed(List<Timing> timings) => timings.Contains(Timing.Failed);

    private static bool IsShort(List<Timing> timings) =>
        Median(timings.Select(timing => timing.Seconds)) < JobPlan.ShortSeconds;

    /// <summary>Waits for background transfers, so that their bytes count toward the job that caused them.</summary>
    private static async Task WaitForQuietLinksAsync(ComparedStore store, CancellationToken cancellationToken)
    {
        var started = Stopwatch.GetTimestamp();
        long before;
        do
        {
            before = store.ReadTraffic().Sum();
            await Task.Delay(QuietInterval, cancellationToken);
        } while (store.ReadTraffic().Sum() - before >= QuietBytes && Stopwatch.GetElapsedTime(started) < QuietTimeout);
    }

    private async Task RunRoundAsync(
        int round,
        ClientJob[] jobs,
        Dictionary<ClientJob, List<Timing>[]> times,
        CancellationToken cancellationToken
    )
    {
        files.Write(round);
        foreach (var job in jobs)
        {
            foreach (var (store, timings) in stores.Zip(times[job]).Shuffle())
            {
                _progress.Show(Text($"Round {round}: {job.Title}, {store.Name}"));
                timings.Add(await TimeAsync(store, job, round, cancellationToken));
            }
        }
    }

    private string Format(List<Timing> timings, double? median)
    {
        if (median is null)
        {
            return "failed";
        }

        var range = timings.Max(timing => timing.Seconds) - timings.Min(timing => timing.Seconds);
        var spread = timings.Count > 1 ? Text($" ±{50 * range / median:0}%") : "";
        var cost = setup.HasLinks
            ? Text($"{Median(timings.Select(timing => timing.LinkBytes)) / (1 << 20):0}")
            : Text($"{Median(timings.Select(timing => timing.Cpu)):0.00}");
        return Text($"{median:0.00}{spread} ({cost})");
    }

    private ProcessStartInfo CreateClient(ComparedStore store, int node, ClientJob job, int round)
    {
        var endpoint = store.Nodes[node].Endpoint;
        List<string> command = [Client, "--log", "error", "--endpoint-url", $"{endpoint.Url.Scheme}://{endpoint.Host}"];
        if (setup.HasLinks)
        {
            // Retries would hide the requests that fail on a congested link.
            command.AddRange("--retry-count", "0");
        }

        var arguments = job.Arguments(Text($"s3://{endpoint.Bucket}/round{round}"), node);
        string[] encryption = setup.IsEncrypted && arguments[0] is "cp" or "mv" ? ["--sse", "AES256"] : [];
        command.AddRange([arguments[0], .. encryption, .. arguments[1..]]);

        // The shell discards a download, which would otherwise pass through this process. The client gets none of the user's AWS settings.
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec \"$@\" > /dev/null", "sh", .. command])
        {
            WorkingDirectory = files.Root,
        };
        start.Environment.Clear();
        start.Environment["PATH"] = Environment.GetEnvironmentVariable("PATH");
        start.Environment["HOME"] = files.Root;
        start.Environment["AWS_ACCESS_KEY_ID"] = endpoint.AccessKey;
        start.Environment["AWS_SECRET_ACCESS_KEY"] = endpoint.SecretKey;
        start.Environment["AWS_REGION"] = endpoint.Region;
        start.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
        start.Environment["SSL_CERT_FILE"] = store.CertificateFile;
        return start;
    }

    private async Task<Timing> TimeAsync(
        ComparedStore store,
        ClientJob job,
        int round,
        CancellationToken cancellationToken
    )
    {
        files.DeleteDownloads();
        await JitWarmup.WaitUntilIdleAsync(output, cancellationToken);

        // Keep the previous job's dirty pages from slowing this one.
        await ExternalCommand.RunAsync("sync", ["--file-system", files.Root], cancellationToken);
        if (job.IsCold)
        {
            PageCache.Drop(store.DataDirectory);
        }

        var before = store.ReadTraffic();
        try
        {
            var timing = await RunClientsAsync(store, job, round, cancellationToken);
            if (job.DownloadsTree)
            {
                files.CheckDownloads(store.Name);
            }

            if (!setup.HasLinks)
            {
                return timing;
            }

            await WaitForQuietLinksAsync(store, cancellationToken);
            return timing with { LinkBytes = store.ReadTraffic().Zip(before, (end, start) => end - start).Max() };
        }
        catch (LoadException e)
        {
            // The client prints one line for each failed file.
            _progress.Clear();
            await output.WriteLineAsync($"{store.Name}: {e.Message.Split('\n')[0]}", CancellationToken.None);
            return Timing.Failed;
        }
    }

    private async Task<Timing> RunClientsAsync(
        ComparedStore store,
        ClientJob job,
        int round,
        CancellationToken cancellationToken
    )
    {
        var nodes = Enumerable.Range(0, job.UsesEveryNode ? store.Nodes.Count : 1);
        var clients = nodes.Select(node => CreateClient(store, node, job, round)).ToArray();
        var processIds = store.FindProcessIds();
        var cpu = ProcessUsage.Cpu(processIds);
        var started = Stopwatch.GetTimestamp();
        await Task.WhenAll(clients.Select(client => ExternalCommand.RunAsync(client, cancellationToken)));
        return new Timing(
            Stopwatch.GetElapsedTime(started).TotalSeconds,
            (ProcessUsage.Cpu(processIds) - cpu).TotalSeconds
        );
    }

    private void WriteJob(string title, List<Timing>[] results, double? target, bool isComparedWithMinio = false)
    {
        double?[] medians =
        [
            .. results.Select(timings =>
                HasFailed(timings) ? (double?)null : Median(timings.Select(timing => timing.Seconds))
            ),
        ];
        var ranking = new StoreRanking(
            stores,
            [.. results.Select(timings => timings.Select(timing => 1 / timing.Seconds))],
            isComparedWithMinio
        );
        var missed = ranking.ToPeer?.Value < target ? " (**missed**)" : "";

        // The targets apply to unencrypted jobs on loopback.
        var verdict = target is null || setup.IsEncrypted || setup.HasLinks ? "" : Text($"≥ {target}{missed}");
        WriteRow([title, .. results.Zip(medians, Format), .. ranking.Cells, verdict, Text($"{results[0].Count}")]);
    }

    private void WriteHeader(string title, params string[] lastColumns)
    {
        output.WriteLine();
        WriteRow([title, .. stores.Select(store => store.Name), .. lastColumns]);
        output.WriteLine($"|{string.Concat(Enumerable.Repeat("---|", 1 + stores.Count + lastColumns.Length))}");
    }

    private void WriteRow(string[] cells) => output.WriteLine($"| {string.Join(" | ", cells)} |");

    private sealed record Timing(double Seconds, double Cpu, double LinkBytes = 0)
    {
        public static Timing Failed { get; } = new(double.PositiveInfinity, 0);
    }
}
