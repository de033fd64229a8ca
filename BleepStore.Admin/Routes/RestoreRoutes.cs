using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Settings;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Admin.Routes;

/// <summary>The body of <c>POST /admin/restore</c>. See <see cref="BucketRestoreSettings"/>.</summary>
internal sealed record RestoreRequest : BackupTargetRequest
{
    public required string Bucket { get; init; }

    public string? Prefix { get; init; }

    public string? Snapshot { get; init; }

    public string? ToBucket { get; init; }

    public bool Overwrite { get; init; }

    public bool DryRun { get; init; }

    public bool Partial { get; init; }

    /// <summary>Whether to restore data that becomes public or loses a Deny. Sent only if set.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AcceptDifferences { get; init; }

    /// <summary>The maximum number of bytes per second, such as <c>50MiB</c>.</summary>
    public string? Rate { get; init; }

    /// <summary>The snapshot's root key as 64 hex digits. Sent only if set, and only over TLS or loopback.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? RootKey { get; init; }
}

/// <summary><c>/admin/restore</c>: POST starts a bucket restore, GET returns its status, and DELETE cancels it.</summary>
internal sealed class RestoreRoutes(BucketRestoreJobs jobs, BackupOptions options, HostEnvironmentValues environment)
    : IAdminRoutes
{
    public static readonly AdminRoute<RestoreRequest, RestoreView> StartRestore = new(
        "POST /admin/restore",
        "Start restoring a bucket or prefix from a backup."
    )
    {
        AuditedFields = ["target", "access_key", "bucket", "prefix", "snapshot", "to_bucket", "rate"],
        Statuses = [StatusCodes.Status202Accepted],
    };

    public static readonly AdminRoute<RestoreView> GetRestore = new(
        "GET /admin/restore",
        "Get the progress and result of the restore."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<RestoreView> StopRestore = new("DELETE /admin/restore", "Stop the restore.");

    public IEnumerable<BoundRoute> Routes =>
        [
            new(StartRestore, StartAsync),
            new(GetRestore, (_, _) => ValueTask.FromResult(AdminResponse.Ok(View()))),
            new(StopRestore, StopAsync),
        ];

    [SuppressMessage("Reliability", "CA2000", Justification = "The job disposes the target.")]
    private async ValueTask<AdminResponse> StartAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<RestoreRequest>(cancellationToken);
        if (
            (BucketName.FindBrokenRule(body.Bucket) ?? BucketName.FindBrokenRule(body.ToBucket ?? body.Bucket)) is
            { } rule
        )
        {
            return AdminResponse.BadRequest($"bucket and to_bucket must be valid bucket names. {rule}");
        }

        if (body.Snapshot is { } snapshot && (string.IsNullOrWhiteSpace(snapshot) || snapshot.Any(char.IsControl)))
        {
            return AdminResponse.BadRequest("snapshot must be a snapshot name, a name prefix or a time.");
        }

        var rate = 0L;
        if (body.Rate is not null && !ByteSizes.TryParse(body.Rate, out rate))
        {
            return AdminResponse.BadRequest(
                "rate must be a number of bytes per second, such as 50MiB, or 0 for no limit."
            );
        }

        try
        {
            var rootKey = body.RootKey is { } text ? RootKeySources.ParseSaved(text, "root_key") : null;
            var target = BackupTargets.Open(
                body.RequireTarget(),
                () => body.ResolveAccess(options, environment.Variables),
                body.ResolvePassword(options)
            );
            target.Line.Limit(rate);
            var settings = new BucketRestoreSettings(
                body.Bucket,
                body.Prefix ?? "",
                body.Snapshot,
                body.ToBucket,
                body.Overwrite,
                body.DryRun,
                body.Partial
            )
            {
                RootKey = rootKey,
                AcceptsDifferences = body.AcceptDifferences,
            };
            return await jobs.TryStartAsync(target, settings)
                ? AdminResponse.Accepted(View())
                : AdminResponse.Conflict(
                    "A restore is running. Use GET /admin/restore for its status, or DELETE to cancel it."
                );
        }
        catch (Exception e) when (e is BackupTargetException or RootKeyException)
        {
            return AdminResponse.BadRequest(e.Message);
        }
    }

    private async ValueTask<AdminResponse> StopAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        await jobs.Slot.StopAsync();
        return AdminResponse.Ok(View());
    }

    private RestoreView View()
    {
        // Read the run's state before its result. In the opposite order, the run could finish between the two reads, and the response would
        // show a finished run with a partial result.
        var run = RunStatus.Of(jobs.Slot.Run);
        return new RestoreView(jobs.Report?.Target, jobs.Report?.Snapshot, run, jobs.Report?.ToResult());
    }

    internal sealed record RestoreView(
        string? Target,
        string? Snapshot,
        RunStatus Restore,
        BucketRestoreResult? Result
    );
}
