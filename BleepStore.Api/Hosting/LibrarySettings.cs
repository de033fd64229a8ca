using BleepStore.Admin.Observability;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance;
using BleepStore.Minio;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3;
using BleepStore.S3.Rules.AccessLogs;
using BleepStore.Transfer;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.WebConsole;

namespace BleepStore.Api.Hosting;

/// <summary>Translates the server's configuration into the settings of each library.</summary>
internal static class LibrarySettings
{
    public static S3Settings ForS3(BleepStoreOptions options) =>
        new(options.Server.Region, options.Server.Domains, options.Server.MaxObjectSize, options.Auth.SignatureV2)
        {
            IsRegionStrict = options.Server.IsRegionStrict,
            AccessLogs = new AccessLogSettings(options.Logging.DeliveryInterval),
            Lifecycle = options.Lifecycle,
            ExternalUsers = options.ExternalUsers,
            Buckets = options.Limits.Buckets,
            WebsiteDomains = options.Server.WebsiteDomains,
            CorsDefaultOrigins = options.Server.CorsDefaultOrigins,
            AllowDefaultCredentials = options.Auth.AllowDefaultCredentials,
            IgnoresPublicAcls = options.Server.PublicAcls == PublicAclSetting.Ignore,
        };

    public static MinioOptions ForMinio(BleepStoreOptions options, OpenedStore store) =>
        new(
            ForS3(options),
            store.StoreId,
            options.Auth.AccessKey,
            // Unlike IsRegionStrict, this includes "*", so that the events of the packages' servers keep naming us-east-1.
            IsRegionConfigured: options.Effective.Any(setting => setting is { Key: "server.region", Origin: not null }),
            options.Auth.HasWellKnownSecret
        )
        {
            IgnoresPublicAcls = options.Server.PublicAcls != PublicAclSetting.Honor,
            HasOriginList = options.Server.HasCorsDefaultOrigins,
        };

    public static MaintenanceSettings ForMaintenance(BleepStoreOptions options, OpenedStore store) =>
        new(options.Limits.UploadLease, IsWritable: !options.Server.IsReadOnly)
        {
            Scrub = ScrubMounts.Apply(options, store.Disks?.RealPaths),
            HasDirectory = options.ExternalUsers.Ldap is not null,
            HasTiers = !options.Tiers.IsEmpty,
            Shared = store.Metadata.IsShared ? SharedSettings.Follow(options) : null,
        };

    public static TransferSettings ForTransfer(BleepStoreOptions options, HostEnvironmentValues environment)
    {
        return new(
            options.Backup,
            BackupLocations.LocationOf(options),
            RootKeySources.OriginOf(options, environment.Variables),
            BackupLocations.DrivesOf(options),
            OpenTarget,
            () => ConfigurationBackup.Collect(options, environment.Variables),
            IsWritable: !options.Server.IsReadOnly
        );

        IBackupTarget OpenTarget(string name)
        {
            var settings = BackupTargets.SettingsOf(name, options.Backup);
            return BackupLocations.OpenTarget(name, options, environment.Variables, settings.Password, () =>
                S3Access.Read(settings, environment.Variables) with
                {
                    Trust = environment.CaBundle,
                }
            );
        }
    }

    public static ConsoleSettings ForConsole(BleepStoreOptions options) =>
        new(
            options.Console.IsEnabled,
            options.Server.AdminPort,
            () => ListenAddress.IsLoopback(options.Server.AdminHost),
            options.Server.Region
        )
        {
            Url = options.Console.Url,
            S3Url = options.Console.S3Url,
            Oidc = options.Console.Oidc,
            LdapSession = options.ExternalUsers.Ldap?.MaxSession,
        };

    public static ObservabilitySettings ForObservability(BleepStoreOptions options) =>
        new(
            options.Observability.Metrics,
            options.Observability.MetricsPublic,
            options.Observability.HealthCheck,
            options.Logging.AccessLog,
            options.Server.AcceptedToken,
            options.Server.Region
        )
        {
            Domains = options.Server.Domains,
            MetricsToken = options.Observability.MetricsToken,
            UsageSeries = options.Observability.UsageSeries,
        };
}
