using BleepStore.Configuration;
using BleepStore.Maintenance.Presence;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Wire.Protocol;
using BleepStore.ServiceDefaults;

namespace BleepStore.Admin.Routes;

/// <summary>The <c>/admin/status</c> and <c>/admin/config</c> routes.</summary>
internal sealed class ServerRoutes(
    OpenedStore store,
    BleepStoreOptions options,
    DrainState drain,
    Heartbeat heartbeat,
    HealthMonitor health,
    TimeProvider time
) : IAdminRoutes
{
    public static readonly AdminRoute<ServerStatus> GetStatus = new(
        "GET /admin/status",
        "Get this server's version, readiness and totals."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<SettingsView> GetConfiguration = new(
        "GET /admin/config",
        "Get the value and source of each setting, without secrets."
    )
    {
        Role = ServerRole.Viewer,
    };

    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private readonly long _started = time.GetTimestamp();

    public IEnumerable<BoundRoute> Routes =>
        [new(GetStatus, GetStatusAsync), new(GetConfiguration, GetConfigurationAsync)];

    private async ValueTask<AdminResponse> GetStatusAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var counters = await store.Metadata.CountAllAsync(cancellationToken);
        return AdminResponse.Ok(
            new ServerStatus(
                BuildInformation.Version,
                Mode: "embedded",
                _startedAt,
                (long)time.GetElapsedTime(_started).TotalSeconds,
                drain.IsReady && await health.CanServeAsync(cancellationToken),
                drain.IsDraining,
                drain.InFlight,
                options.Server.Region,
                store.StoreId,
                heartbeat.Boot,
                new MetadataStatus(store.Metadata.Engine, store.Metadata.IsDurable, store.Metadata.FreeBytes),
                new StorageStatus(store.Storage.Name, store.Storage.IsDurable, store.Storage.FreeBytes),
                counters.Buckets,
                counters.Objects,
                counters.Bytes
            )
        );
    }

    private ValueTask<AdminResponse> GetConfigurationAsync(AdminRequest request, CancellationToken cancellationToken) =>
        ValueTask.FromResult(AdminResponse.Ok(SettingsView.Of(options)));

    internal sealed record MetadataStatus(string Engine, bool IsDurable, long? FreeBytes);

    internal sealed record StorageStatus(string Backend, bool IsDurable, long? FreeBytes);

    internal sealed record ServerStatus(
        string Version,
        string Mode,
        DateTimeOffset StartedAt,
        long UptimeSeconds,
        bool IsReady,
        bool IsDraining,
        int RequestsInFlight,
        string Region,
        string StoreId,
        uint Boot,
        MetadataStatus Metadata,
        StorageStatus Storage,
        long Buckets,
        long Objects,
        long Bytes
    );
}
