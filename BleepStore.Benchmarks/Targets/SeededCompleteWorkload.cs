using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Targets;

/// <summary>Completes a batch of uploads seeded by <see cref="StoreSeeder"/> in each run.</summary>
internal sealed class SeededCompleteWorkload(RequestFactory requests, IReadOnlyList<SeededUpload> uploads, int perRun) : Workload
{
    private int _used;

    public override bool IsFinite => true;

    public override IReadOnlyList<IRequestSource> Open(int connections)
    {
        var next = uploads.Skip(_used).Take(perRun).Select(filled => requests.CompleteUpload(filled.Upload.Key, filled.Upload.UploadId, filled.ETags)).ToArray();
        _used += perRun;
        return Once(next, connections);
    }
}
