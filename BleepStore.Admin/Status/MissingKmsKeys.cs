using BleepStore.Admin.Observability.Health;
using BleepStore.Common;
using BleepStore.Provisioning.Store;

namespace BleepStore.Admin.Status;

/// <summary>Reports the SSE-KMS keys that objects need and this server lacks, as the startup or the latest <c>key usage</c> found them.</summary>
internal sealed class MissingKmsKeys(OpenedStore store) : IFindingSource
{
    public string[] Problems { get; set; } = store.KmsKeyProblems;

    public IEnumerable<StatusFinding> ListFindings() =>
        Problems.Select(problem => StatusKinds.KmsKeyMissing.Create(problem));
}
