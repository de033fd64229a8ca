using BleepStore.Metadata.Commands;
using BleepStore.Minio.Import;

namespace BleepStore.Tests.Minio;

/// <summary>The IAM import reports the actual reason for each failed change.</summary>
public sealed class IamImportPlanTests
{
    [Theory]
    [InlineData(true, IdentityStatus.Missing, null)]
    [InlineData(true, IdentityStatus.InUse, "user ann: Not deleted, because it is still in use.")]
    [InlineData(
        true,
        IdentityStatus.PartMissing,
        "user ann: Not deleted, because of a concurrent change. Run the import again."
    )]
    [InlineData(
        false,
        IdentityStatus.LimitExceeded,
        "user ann: The import stopped, because this change would exceed an IAM quota."
    )]
    internal async Task A_failed_change_is_reported_with_its_reason(
        bool isDeletion,
        IdentityStatus status,
        string? problem
    )
    {
        var plan = new IamImportPlan();
        plan.Add(isDeletion ? IamImportPhase.DeleteUsers : IamImportPhase.Users, "user ann", isNew: false, _ =>
            ValueTask.FromResult(status)
        );

        var report = await plan.ExecuteAsync(isDryRun: false, (_, _) => { }, TestContext.Current.CancellationToken);

        report.Problems.ShouldBe(problem is null ? [] : [problem]);
        report.Deleted.ShouldBeEmpty();
    }
}
