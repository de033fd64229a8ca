using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Status.Sources;
using BleepStore.Cluster;
using BleepStore.Cluster.Monitoring;
using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Presence;
using BleepStore.Provisioning.Restart;
using BleepStore.S3.Pipeline;
using BleepStore.ServiceDefaults;
using BleepStore.Transfer.Backups;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace BleepStore.Admin.Status;

/// <summary>
/// Combines the status of the whole store from its sources (ADR 68). It also returns while the database or the storage fails or hangs: a
/// part that cannot be read becomes a finding, so the result is never healthy by default.
/// </summary>
internal sealed class OverviewReader(
    HealthMonitor health,
    DrainState drain,
    StoreServers servers,
    ServerSummaryReader summary,
    CapacityReader capacity,
    UsageReader usage,
    DestinationReader replication,
    AccessReviewer reviewer,
    BackupDamage backupDamage,
    StoreJobs jobs,
    FindingArranger arranger,
    TimeProvider time,
    ClusterMonitor? monitor = null
)
{
    // Verifying the disks of a healthy pool can take ten seconds.
    public static readonly TimeSpan PartTimeout = TimeSpan.FromSeconds(20);

    // The restart check must reach its own limit first, because only it can tell a step that hangs from a plan that is merely slow.
    public static readonly TimeSpan RestartTimeout = RestartMonitor.TimeLimit + TimeSpan.FromSeconds(15);

    /// <summary>Reads the status.</summary>
    /// <param name="verifies">True to verify the disks and tiers and to run the restart check first, instead of relying on their last results.</param>
    public Task<OverviewView> ReadAsync(bool verifies, CancellationToken cancellationToken) =>
        ReadAsync(verifies, testsDrives: false, cancellationToken);

    /// <summary>Reads the status, after testing the drives of all nodes if <paramref name="testsDrives"/> is true. That wakes idle drives.</summary>
    public async Task<OverviewView> ReadAsync(bool verifies, bool testsDrives, CancellationToken cancellationToken)
    {
        try
        {
            // The test comes first, because the health checks and the cluster status depend on its result.
            var untested = testsDrives ? await capacity.TestDrivesAsync(cancellationToken) : [];
            return await ReadAllAsync(verifies, untested, cancellationToken);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // After an update, the status may be unable to load its own code.
            await ProgramFiles.OfProcess.RefreshAsync(cancellationToken);
            if (ProgramFiles.OfProcess.ListFindings().FirstOrDefault() is not { } replaced)
            {
                throw;
            }

            return OverviewView.Incomplete(summary.Describe(lastBackup: null), servers.OwnName, replaced, e);
        }
    }

    private async Task<OverviewView> ReadAllAsync(
        bool verifies,
        StatusFinding[] untested,
        CancellationToken cancellationToken
    )
    {
        if (verifies)
        {
            await usage.VerifyTiersAsync(PartTimeout, cancellationToken);
        }

        var checking = health.CheckAsync(cancellationToken);
        var lastBackup = summary.FindLastBackupAsync(cancellationToken);

        // The console's polling must not wake the drive of an intact backup.
        var readingMarks =
            verifies || backupDamage.Findings.Any() ? backupDamage.RefreshAsync(cancellationToken) : Task.CompletedTask;
        var refreshing = servers.RefreshSelfAsync(cancellationToken);
        var counting = ReadPartAsync("the object counts", usage.CountAsync, cancellationToken);
        var listing = ReadPartAsync("the disks", token => capacity.ReadAsync(verifies, token), cancellationToken);
        var replicating = ReadPartAsync("the replication status", replication.ListAsync, cancellationToken);
        var reviewing = ReadPartAsync(
            "the stored policies and keys",
            token => reviewer.ListFindingsAsync(verifies, token),
            cancellationToken
        );
        var probes = await checking;
        if (verifies && probes.Entries.Values.Any(CheckFindings.HasTimedOut))
        {
            // One slow answer of a database or a cloud backend is not an outage. Reading the disks probes both with a longer limit.
            _ = await listing;
            probes = await health.CheckAsync(maxAge: TimeSpan.Zero, cancellationToken);
        }

        var isServing = probes.Status != HealthStatus.Unhealthy && !drain.IsDraining;

        // During an outage, the restart check would only repeat it, and its failure would outlast it.
        var rehearsal =
            verifies && isServing
                ? await ReadPartAsync("the restart verdict", RestartTimeout, RehearseAsync, cancellationToken)
                : default;
        var cluster = monitor is null
            ? default
            : await ReadPartAsync("the cluster status", monitor.RefreshAsync, cancellationToken);
        var peers = await ReadPeersAsync(cluster.Value, verifies && isServing, cancellationToken);
        var counts = await counting;
        var space = await listing;
        var destinations = await replicating;
        var access = await reviewing;
        await Task.WhenAll(refreshing, readingMarks);

        // A database that fails is one finding, however many parts need it.
        var databaseError = counts.Error ?? destinations.Error;
        string?[] errors = [cluster.Error, space.Error, isServing ? databaseError : null, peers.Error, rehearsal.Error];
        string?[] doubts = databaseError is null ? [access.Error] : [];
        KnownServer[] known = [servers.DescribeSelf(probes), .. peers.Value ?? []];
        List<StatusFinding> found =
        [
            .. known.SelectMany(server => server.Findings),
            .. cluster.Value?.Findings ?? [],
            .. space.Value?.Findings ?? [],
            .. untested,
            .. counts.Value?.Findings ?? [],
            .. replication.ListFindings(destinations.Value ?? []),
            .. access.Value ?? [],
            .. backupDamage.Findings,
            .. errors.OfType<string>().Select(error => StatusKinds.StatusIncomplete.Create(error)),
            .. doubts.OfType<string>().Select(doubt => StatusKinds.StatusUncertain.Create(doubt)),
        ];
        var redundancy = space.Value is { Disks: var disks }
            ? capacity.SummarizeRedundancy(disks, cluster.Value)
            : null;
        if (!found.Exists(finding => finding.BlocksRestart) && redundancy?.ToFinding() is { } reduced)
        {
            found.Add(reduced);
        }

        var findings = arranger.Arrange(found, cluster.Value);
        return new OverviewView(
            Judge(isServing, findings),
            [.. findings.Where(finding => finding.IsProblem).Select(ToText)],
            [.. findings.Where(finding => !finding.IsProblem).Select(ToText)],
            summary.Describe(await lastBackup),
            counts.Value?.Usage,
            space.Value?.Capacity,
            redundancy,
            counts.Value?.Backlog ?? new BacklogSummary(PendingEvents: null, DeadLetters: null),
            space.Value?.Disks,
            cluster.Value,
            destinations.Value is { Count: > 0 } statuses ? ReplicationSummary.Of(statuses) : null
        )
        {
            Findings = findings,
            Servers = isServing ? known : [.. known.Select(server => server.WithoutPassedRestart())],
            Restart = RestartSafety.Decide(findings, known.Length, cluster.Value, redundancy?.SpareNodes ?? 0),
            Jobs = JobView.List(jobs),
            Tiers = counts.Value?.Tiers,
        };
    }

    private static string Judge(bool isServing, StatusFinding[] findings)
    {
        if (!isServing)
        {
            return OverviewView.Unavailable;
        }

        return Array.Exists(findings, finding => finding.IsProblem) ? "degraded" : OverviewView.Healthy;
    }

    private string ToText(StatusFinding finding) =>
        finding.Servers.Length == 0 || finding.Servers.Contains(servers.OwnName, StringComparer.Ordinal)
            ? finding.ToString()
            : $"{string.Join(", ", finding.Servers)}: {finding}";

    // The wait for a silent server is deliberate, so it must not use up the time for the reads.
    private Task<(KnownServer[]? Value, string? Error)> ReadPeersAsync(
        ClusterStatus? cluster,
        bool verifies,
        CancellationToken cancellationToken
    ) =>
        ReadPartAsync(
            "the other servers",
            verifies ? ReportExchange.SilenceLimit + PartTimeout : PartTimeout,
            token => servers.ListPeersAsync(cluster, verifies, token),
            cancellationToken
        );

    private Task<(T? Value, string? Error)> ReadPartAsync<T>(
        string name,
        Func<CancellationToken, Task<T>> read,
        CancellationToken cancellationToken
    )
        where T : class => ReadPartAsync(name, PartTimeout, read, cancellationToken);

    private async Task<(T? Value, string? Error)> ReadPartAsync<T>(
        string name,
        TimeSpan timeout,
        Func<CancellationToken, Task<T>> read,
        CancellationToken cancellationToken
    )
        where T : class
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var token = abandoned.Token;
        try
        {
            // A failing disk can block the calling thread.
            return (await Task.Run(() => read(token), token).WaitAsync(timeout, time, token), null);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            await abandoned.CancelAsync();
            var cause =
                e is TimeoutException ? $"There was no response within {Durations.Format(timeout)}." : e.Message;
            return (null, $"Failed to read {name}: {cause}");
        }
    }

    private async Task<StoreServers> RehearseAsync(CancellationToken cancellationToken)
    {
        await servers.RehearseAsync(cancellationToken);
        return servers;
    }
}
