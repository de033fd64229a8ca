using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Wire;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Photos;

/// <summary>Sends one <see cref="PhotoLoad"/> to all nodes of one store.</summary>
internal sealed class PhotoProbe
{
    private static readonly TimeSpan RoundLimit = TimeSpan.FromMinutes(5);

    private readonly ComparedStore _store;
    private readonly PhotoLoad _load;
    private readonly (S3Endpoint Endpoint, Workload Workload)[] _targets;
    private readonly OverwrittenData? _overwritten;

    public PhotoProbe(ComparedStore store, PhotoLoad load)
    {
        _store = store;
        _load = load;
        _targets = [.. Enumerable.Range(0, store.Nodes.Count).Select(CreateTarget)];
        _overwritten = load.Access == PhotoAccess.Overwrite ? new OverwrittenData(store, PhotoLoad.Connections) : null;
    }

    private int NodeConnections => PhotoLoad.Connections / _store.Nodes.Count;

    private int NodeRequests => _load.Requests / _store.Nodes.Count;

    /// <summary>Repeats the load until the JIT compiler is idle. Returns false if the time limit is reached first.</summary>
    public async Task<bool> WarmUpAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        if (_load.Access is PhotoAccess.FirstUpload or PhotoAccess.FirstDownload)
        {
            return true;
        }

        await PrepareAsync(cancellationToken);
        var isWarm = await JitWarmup.RunAsync(time => SendAsync(time, requests: null, cancellationToken), limit);
        await WaitForDeletionAsync(cancellationToken);
        return isWarm;
    }

    /// <summary>Runs one round. Its time includes the CPU time of the deletions after the last response, spread over all processors.</summary>
    public async Task<LoadResult> MeasureAsync(TextWriter output, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        await JitWarmup.WaitUntilIdleAsync(output, cancellationToken);

        // Keep the previous round's dirty pages from slowing this one.
        await ExternalCommand.RunAsync("sync", ["--file-system", _store.DataDirectory], cancellationToken);
        var result = await SendAsync(RoundLimit, NodeRequests, cancellationToken);
        if (_load.Access == PhotoAccess.FirstUpload)
        {
            // The store is not used again, and the next one would have to wait for its JIT compiler.
            foreach (var node in _store.Nodes)
            {
                node.Process.Kill();
            }
        }

        var deletion = await WaitForDeletionAsync(cancellationToken);
        var seconds = result.Seconds + (deletion.TotalSeconds / Environment.ProcessorCount);
        return result with
        {
            Seconds = seconds,
            OperationsPerSecond = result.Operations / seconds,
            CpuMicrosecondsPerOperation =
                result.CpuMicrosecondsPerOperation + (deletion.TotalMicroseconds / result.Operations),
        };
    }

    private (S3Endpoint Endpoint, Workload Workload) CreateTarget(int index)
    {
        var node = _store.Nodes[index];
        var next = _store.Nodes[(index + 1) % _store.Nodes.Count];
        var size = _load.SizeBytes;
        return _load.Access switch
        {
            // Each connection has enough keys for all of its node's requests.
            PhotoAccess.FirstUpload => (
                node.Endpoint,
                new UniquePutWorkload(node.Requests, size, NodeConnections * NodeRequests)
            ),
            PhotoAccess.Overwrite => (node.Endpoint, new UniquePutWorkload(node.Requests, size, NodeConnections)),
            PhotoAccess.Download => (
                node.Endpoint,
                new ReadWorkload(node.Requests, isHead: false, size, PhotoLoad.Connections)
            ),
            _ => (next.Endpoint, new FirstReadWorkload(node.Requests, next.Requests, size, NodeRequests)),
        };
    }

    private Task PrepareAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(
            _store.Nodes.Zip(_targets, (node, target) =>
                Task.Run(
                    () => target.Workload.Prepare(new Preparation(node.Endpoint, NodeConnections)),
                    cancellationToken
                )
            )
        );

    private async Task<LoadResult> SendAsync(TimeSpan duration, int? requests, CancellationToken cancellationToken)
    {
        var settings = new LoadSettings
        {
            Connections = NodeConnections,
            Warmup = TimeSpan.Zero,
            Duration = duration,
            Requests = requests,
        };
        var result = await LoadRun.RunAsync(
            _targets,
            _store.FindProcessIds(),
            settings,
            static _ => { },
            cancellationToken
        );
        return result.Errors == 0
            ? result
            : throw new LoadException($"FAILED  {_store.Name}, {_load.Title}: {result.FirstError}");
    }

    private Task<TimeSpan> WaitForDeletionAsync(CancellationToken cancellationToken) =>
        _overwritten?.WaitUntilDeletedAsync(cancellationToken) ?? Task.FromResult(TimeSpan.Zero);
}
