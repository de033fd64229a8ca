using BleepStore.Admin.Clustering;
using BleepStore.Admin.Status;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>Releases the <see cref="RolloutHold"/> once another node can safely stop, or once the hold protects nothing, and then ends (ADR 73).</summary>
internal sealed partial class RolloutGate(
    RolloutHold hold,
    OverviewReader reader,
    JobRunner jobs,
    ILogger<RolloutGate> logger
) : BackgroundService
{
    // Only a verification clears some findings, but it reads every disk.
    private const int PollsPerVerification = 15;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(30);

    // A running node can be unreachable for as long as DNS caches the address of its previous pod.
    private static readonly TimeSpan DownTime = TimeSpan.FromSeconds(30);

    private long? _downSince;
    private long? _loggedAt;
    private int _polls;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        var job = Job.Every("rollout_readiness", PollInterval, async token =>
        {
            if (await MayReleaseAsync(token))
            {
                hold.Release();
                await end.CancelAsync();
            }
        });
        await jobs.RunAsync(job with { StallLimit = TimeSpan.FromMinutes(5) }, end.Token);
    }

    // The other nodes check the new configuration with their old program and mounts. They are about to be replaced by pods like this one,
    // which has started, so their verdict must not halt the update.
    private static RestartSafety Decide(OverviewView status)
    {
        var findings = status
            .Findings.Where(finding => finding.Code != StatusKinds.RestartWouldFail.Code)
            .Append(status.Redundancy?.ToFinding())
            .OfType<StatusFinding>();
        var spareNodes = status.Redundancy?.SpareNodes ?? 0;
        return RestartSafety.Decide(findings, status.Servers?.Length ?? 0, status.Cluster, spareNodes);
    }

    private async Task<bool> MayReleaseAsync(CancellationToken cancellationToken)
    {
        var verifies = ++_polls % PollsPerVerification == 0;
        var status = await reader.ReadAsync(verifies, testsDrives: verifies, cancellationToken);
        if (IsHoldUseless(status))
        {
            Log.ReleasedEarly(logger);
            return true;
        }

        var safety = Decide(status);
        if (safety.IsSafe && !verifies)
        {
            safety = Decide(await reader.ReadAsync(verifies: true, testsDrives: true, cancellationToken));
        }

        if (safety.IsSafe)
        {
            Log.Released(logger);
            return true;
        }

        if (_loggedAt is not { } at || jobs.Time.GetElapsedTime(at) >= LogInterval)
        {
            _loggedAt = jobs.Time.GetTimestamp();
            var obstacle = LogText.EscapeControls(safety.Obstacles[0]);
            Log.Waiting(logger, obstacle);
        }

        return false;
    }

    private bool IsHoldUseless(OverviewView status)
    {
        if (status is not { Health: not OverviewView.Unavailable, Cluster: { HasQuorum: true } cluster })
        {
            _downSince = null;
            return false;
        }

        var purpose = RolloutRule.Assess(cluster, hold.State.Revision);
        if (purpose != HoldPurpose.NodeIsDown)
        {
            _downSince = null;
            return purpose == HoldPurpose.None;
        }

        _downSince ??= jobs.Time.GetTimestamp();
        return jobs.Time.GetElapsedTime(_downSince.Value) >= DownTime;
    }

    private static partial class Log
    {
        [LoggerMessage(8730, LogLevel.Information, "Not ready until another node can safely stop: {Obstacle}")]
        public static partial void Waiting(ILogger logger, string obstacle);

        [LoggerMessage(8731, LogLevel.Information, "Ready, because another node can safely stop")]
        public static partial void Released(ILogger logger);

        [LoggerMessage(
            8732,
            LogLevel.Information,
            "Ready without waiting for full redundancy, because no update or eviction depends on this node"
        )]
        public static partial void ReleasedEarly(ILogger logger);
    }
}
