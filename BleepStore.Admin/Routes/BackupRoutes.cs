using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json.Serialization;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Admin.Routes;

/// <summary>The body of <c>POST /admin/backup</c>. See <see cref="BackupSettings"/>.</summary>
internal sealed record BackupRequest : BackupTargetRequest
{
    public int? Keep { get; init; }

    public bool WithRootKey { get; init; }

    public bool AllowUnmounted { get; init; }

    /// <summary>Where the target's path leads for a command on the server's host.</summary>
    public FolderView? CallerView { get; init; }

    /// <summary>The maximum number of bytes to read per second, such as <c>50MiB</c>.</summary>
    public string? Rate { get; init; }
}

/// <summary><c>/admin/backup</c>: POST starts a backup, GET returns its status, and DELETE cancels it.</summary>
internal sealed class BackupRoutes(
    BackupLanes lanes,
    BackupHistory history,
    BackupDamage damage,
    BleepStoreOptions options,
    HostEnvironmentValues environment
) : IAdminRoutes
{
    public const string TargetParameter = "target";

    private static readonly AdminParameter Target = AdminParameter.Text(
        TargetParameter,
        "The target whose run is meant. Defaults to the running or latest backup."
    );

    public static readonly AdminRoute<BackupRequest, BackupView> StartBackup = new(
        "POST /admin/backup",
        "Start a backup."
    )
    {
        Role = ServerRole.Administrator,
        AuditedFields = ["target", "access_key", "rate"],
        Statuses = [StatusCodes.Status202Accepted],
        RunsReadOnly = true,
    };

    public static readonly AdminRoute<BackupView> GetBackup = new(
        "GET /admin/backup",
        "Get the latest backup and the schedule."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Target],
    };

    public static readonly AdminRoute<BackupView> StopBackup = new("DELETE /admin/backup", "Stop the running backup.")
    {
        Role = ServerRole.Administrator,
        Query = [Target],
        RunsReadOnly = true,
    };

    public IEnumerable<BoundRoute> Routes =>
        [new(StartBackup, StartAsync), new(GetBackup, GetAsync), new(StopBackup, StopAsync)];

    [SuppressMessage("Reliability", "CA2000", Justification = "The job disposes the target.")]
    private async ValueTask<AdminResponse> StartAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<BackupRequest>(cancellationToken);
        if (request.Role < ServerRole.Root)
        {
            body = RequireConfigured(body, request.Role);
        }

        var rate = 0L;
        if (body.Rate is not null && !ByteSizes.TryParse(body.Rate, out rate))
        {
            return AdminResponse.BadRequest(
                "rate must be a number of bytes per second, such as 50MiB, or 0 for no limit."
            );
        }

        if (body.Keep < 1)
        {
            return AdminResponse.BadRequest("keep must be at least 1.");
        }

        try
        {
            var name = body.RequireTarget();
            if (body.CallerView?.ConflictsWith(FolderView.Find(name)) == true)
            {
                return AdminResponse.BadRequest(
                    $"{name} is not the same folder for the server as for this command, because their mounts differ. "
                        + "A service's private directories, such as /tmp and /var/tmp with PrivateTmp, are deleted when it stops. "
                        + "Use another folder. If the server's folder is permanent, select it by passing --url."
                );
            }

            var settings = new BackupSettings(body.Keep, body.WithRootKey, rate)
            {
                AllowsUnmounted = body.AllowUnmounted,
            };
            var target = BackupLocations.OpenTarget(
                name,
                options,
                environment.Variables,
                body.ResolvePassword(options.Backup),
                () => body.ResolveAccess(options.Backup, environment.Variables)
            );
            var jobs = lanes.For(name).Jobs;
            return await jobs.TryStartAsync(target, settings)
                ? AdminResponse.Accepted(await ViewAsync(jobs, cancellationToken))
                : AdminResponse.Conflict(
                    $"A backup to {jobs.Target} is running. Use GET /admin/backup for its status, or DELETE to cancel it."
                );
        }
        catch (BackupTargetException e)
        {
            return AdminResponse.BadRequest(e.Message);
        }
    }

    // A backup holds all data, so choosing its target means reading everything. This one prunes nothing: the schedule does that.
    private BackupRequest RequireConfigured(BackupRequest body, ServerRole role)
    {
        var configured = BackupTargets.SettingsOf(body.RequireTarget(), options.Backup);

        // The command sends the credentials and region of its AWS profile unasked, so those are replaced instead of rejected.
        var isConfigured =
            BackupTargets.AreSame(configured.Target, body.Target)
            && (body.EndpointUrl is null || body.EndpointUrl == configured.EndpointUrl)
            && body is { Password: null, Keep: null, Rate: null or "0", WithRootKey: false, AllowUnmounted: false };
        if (!isConfigured)
        {
            AdminRequest.RequireRole(
                role,
                ServerRole.Root,
                "A backup with a target that is not configured, or with its own options,"
            );
        }

        return new BackupRequest
        {
            Target = BackupTargets.Normalize(configured.Target!),
            Rate = configured.Rate.ToString(CultureInfo.InvariantCulture),
        };
    }

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        // The backup command polls this route.
        var jobs = SelectJobs(request);
        if (jobs.Slot.Run is not { State: CheckState.Running })
        {
            await damage.RefreshAsync(cancellationToken);
        }

        return AdminResponse.Ok(await ViewAsync(jobs, cancellationToken));
    }

    private async ValueTask<AdminResponse> StopAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var jobs = SelectJobs(request);
        await jobs.Slot.StopAsync();
        return AdminResponse.Ok(await ViewAsync(jobs, cancellationToken));
    }

    private BackupJobs SelectJobs(AdminRequest request) =>
        request.Query(TargetParameter) is { } target
            ? lanes.For(target).Jobs
            : lanes
                .All.Select(lane => lane.Jobs)
                .MaxBy(jobs => (jobs.Slot.Run?.State == CheckState.Running, jobs.Slot.Run?.StartedAt))!;

    private async Task<BackupView> ViewAsync(BackupJobs jobs, CancellationToken cancellationToken)
    {
        // Read the run's state before the snapshot name. In the opposite order, the run could finish between the two reads, and the
        // response would show a finished run with no snapshot.
        var run = RunStatus.Of(jobs.Slot.Run);
        var target = jobs.Target;
        var snapshot = jobs.Snapshot;
        var main = lanes.Main;
        var last = await history.FindLastSuccessAsync(cancellationToken);
        var shown = lanes.Listed.Count == 0 ? [] : lanes.All.Where(lane => lane != main || lane.Options.IsScheduled);
        var targets = await Task.WhenAll(shown.Select(lane => DescribeAsync(lane, cancellationToken)));
        var problem = targets.Select(entry => entry.Problem).FirstOrDefault(text => text is not null)
            ?? main.Status.FindProblem(last)
            ?? damage.Findings.FirstOrDefault()?.ToString();
        var schedule = lanes.All.Select(FindSchedule).FirstOrDefault(found => found is not null);
        return new BackupView(target, snapshot, run, schedule, last, problem)
        {
            Targets = targets is [] ? null : targets,
        };
    }

    private async Task<BackupTargetView> DescribeAsync(BackupLane lane, CancellationToken cancellationToken)
    {
        var target = lane.Options.Target!;
        var last = await history.FindLastSuccessAsync(lane, cancellationToken);
        var problem = lane.Status.FindProblem(last) ?? damage.Find(target)?.ToString();
        var isRunning = lane.Jobs.Slot.Run is { State: CheckState.Running };
        return new BackupTargetView(
            target,
            FindSchedule(lane),
            lane.Options.Password is not null,
            isRunning,
            last,
            problem
        );
    }

    private ScheduleView? FindSchedule(BackupLane lane) =>
        lane.Options is { IsScheduled: true } settings && !options.Server.IsReadOnly
            ? new ScheduleView(
                settings.Target,
                Durations.Format(settings.Interval),
                settings.Keep == 0 ? null : settings.Keep
            )
            : null;

    /// <summary>The last backup and the schedule.</summary>
    /// <param name="Schedule">That of the first scheduled target. Null if this server makes no scheduled backups.</param>
    internal sealed record BackupView(
        string? Target,
        string? Snapshot,
        RunStatus Backup,
        ScheduleView? Schedule,
        DateTimeOffset? LastSuccess,
        string? Problem
    )
    {
        /// <summary>The state of each target. Null without <c>backup.targets</c>.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public BackupTargetView[]? Targets { get; init; }
    }

    /// <summary>The state of one configured target.</summary>
    internal sealed record BackupTargetView(
        string Target,
        ScheduleView? Schedule,
        bool Encrypted,
        bool Running,
        DateTimeOffset? LastSuccess,
        string? Problem
    );

    internal sealed record ScheduleView(string Target, string Interval, int? Keep);
}
