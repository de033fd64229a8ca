using BleepStore.Common;

namespace BleepStore.Admin.Observability.Health;

/// <summary>Lists findings about this server that appear in the status, but not in the health checks. Thread-safe.</summary>
internal interface IFindingSource
{
    /// <summary>Must not block.</summary>
    IEnumerable<StatusFinding> ListFindings();

    /// <summary>Brings the findings up to date. Returns within seconds, even if a disk hangs.</summary>
    Task RefreshAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
