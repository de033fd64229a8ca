using BleepStore.Common;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Observability.Health;

/// <summary>Converts between findings and the results of health checks that probe a dependency.</summary>
internal static class CheckFindings
{
    private const string Key = "finding";

    /// <summary>Returns a failed result that carries the finding. Unauthenticated clients can read its message.</summary>
    public static HealthCheckResult ToResult(this StatusFinding finding, Exception? cause = null) =>
        new(
            finding.Severity == StatusFinding.Critical ? HealthStatus.Unhealthy : HealthStatus.Degraded,
            finding.ToString(),
            cause,
            Carry(finding)
        );

    /// <summary>Returns a degraded result without a message, for a finding that only administrators may read.</summary>
    public static HealthCheckResult ToPrivateResult(this StatusFinding finding) =>
        HealthCheckResult.Degraded(data: Carry(finding));

    /// <summary>Returns the finding of a check that has failed.</summary>
    public static StatusFinding Describe(string name, HealthReportEntry entry)
    {
        if (entry.Data.GetValueOrDefault(Key) is StatusFinding carried)
        {
            return carried;
        }

        var finding = name switch
        {
            "metadata" => StatusKinds.MetadataUnavailable.Create(Explain(name, entry)),
            "storage" => StatusKinds.StorageUnavailable.Create(Explain(name, entry)),
            _ => StatusKinds.HealthCheckFailed.Create(Explain(name, entry)),
        };
        return finding with
        {
            Severity = entry.Status == HealthStatus.Unhealthy ? StatusFinding.Critical : StatusFinding.Error,
        };
    }

    /// <summary>Words the failure of a probe, so that two probes of one dependency give one finding.</summary>
    public static string DescribeFailure(string name, string cause) => $"The {name} failed its health check: {cause}";

    public static bool HasTimedOut(HealthReportEntry entry) =>
        entry.Exception is TimeoutException or OperationCanceledException;

    private static Dictionary<string, object> Carry(StatusFinding finding) =>
        new(StringComparer.Ordinal) { [Key] = finding };

    private static string Explain(string name, HealthReportEntry entry) =>
        entry switch
        {
            { Description: { } description } => description,
            _ when HasTimedOut(entry) => $"The {name} health check timed out.",
            _ => DescribeFailure(name, entry.Exception?.Message ?? "It gave no reason."),
        };
}
