using System.Security.Cryptography;
using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Workloads;

/// <summary>Uploads new objects before each run, and downloads each of them once.</summary>
/// <param name="uploads">Signs the requests of the preparation.</param>
/// <param name="downloads">Signs the measured requests, which may go to another node.</param>
internal sealed class FirstReadWorkload(RequestFactory uploads, RequestFactory downloads, long sizeBytes, int count)
    : Workload
{
    private readonly Payload _payload = new(sizeBytes);
    private string[] _keys = [];

    public override bool IsFinite => true;

    public override void Prepare(Preparation preparation)
    {
        _keys = [.. Enumerable.Range(0, count).Select(static _ => "new/" + RandomNumberGenerator.GetHexString(32))];
        preparation.SendAll(_keys.Select(key => uploads.Put(key, _payload, UploadSigning.Presigned)));
    }

    public override IReadOnlyList<IRequestSource> Open(int connections) =>
        Once([.. _keys.Select(key => downloads.Get(key, sizeBytes))], connections);
}
