using BleepStore.Common;

namespace BleepStore.Provisioning.Restart;

/// <summary>Derives the findings of a restart check.</summary>
internal static class RestartFindings
{
    public static IEnumerable<StatusFinding> List(RestartReport report) =>
        [
            .. report.Failures.Select(DescribeFailure),
            .. report.Warnings.Select(warning => DescribeWarning(report, warning)),
            // This advises a restart, so its risks come first.
            .. DescribePending(report),
        ];

    private static StatusFinding DescribeFailure(RestartFailure failure)
    {
        var finding = StatusKinds.RestartWouldFail.Create(failure.Message);
        return finding with
        {
            Action = finding.Action with { Text = failure.Action },
            BlocksRestart = !failure.IsOngoing,
            Subject = failure.Step,
        };
    }

    private static StatusFinding[] DescribePending(RestartReport report)
    {
        if (report.PendingSettings.Length == 0)
        {
            return [];
        }

        var keys = string.Join(", ", report.PendingSettings);
        var finding = StatusKinds.RestartPending.Create($"These settings await a restart: {keys}.");
        var held = finding.Action with
        {
            Text = "Undo the change, or restart only after 'bleepstore restart check' passes.",
        };
        return
        [
            Array.TrueForAll(report.Failures, failure => failure.IsOngoing) ? finding : finding with { Action = held },
        ];
    }

    private static StatusFinding DescribeWarning(RestartReport report, string warning) =>
        Array.Find(report.Expiries, expiry => expiry.ToWarning() == warning) is { } expiring
            ? StatusKinds.VaultCredentialExpiring.Create(expiring.Describe())
            : StatusKinds.RestartUncertain.Create(warning);
}
