using BleepStore.Common;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Runs on a server that started with a replaced configuration, and applies that configuration once no server with the newer one is left. This
/// completes a rollback in which new servers start before the old ones stop.
/// </summary>
internal sealed class DeferredDeclaration(
    StoreSeeding seeding,
    ReplicationChanges changes,
    ReadOnlyMode readOnly,
    JobRunner jobs
) : BackgroundService, IHealthCondition
{
    /// <summary>How long the newer servers must have been gone. One that is only restarting returns sooner.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    private long _seenAt = jobs.Time.GetTimestamp();
    private volatile bool _isApplied;

    public string Name => "configuration";

    public IEnumerable<StatusFinding> ListFindings() =>
        _isApplied
            ? []
            :
            [
                StatusKinds.DeclarationsDeferred.Create(
                    "This server's declared users, policies and buckets are not applied, because another server has a newer configuration."
                ),
            ];

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        jobs.RunAsync(
            Job.Every("configuration_rollout", Interval, CheckAsync) with
            {
                InitialDelay = Interval,
                Hold = readOnly.Hold,
            },
            stoppingToken
        );

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (_isApplied || await seeding.IsReplacedAsync(cancellationToken))
        {
            _seenAt = jobs.Time.GetTimestamp();
        }
        else if (jobs.Time.GetElapsedTime(_seenAt) >= Grace)
        {
            _isApplied = await seeding.SeedAsync(cancellationToken);
            changes.Notify();
        }
    }
}
