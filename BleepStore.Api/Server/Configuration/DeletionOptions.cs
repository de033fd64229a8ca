using BleepStore.Api.Maintenance.Background;

namespace BleepStore.Api.Server.Configuration;

/// <summary>Reads the <c>storage</c> keys that delay deletion.</summary>
internal static class DeletionOptions
{
    public static DeletionSettings Read(SettingReader settings, BleepStoreOptions options)
    {
        // In these deployments the metadata can go back in time without the storage, through failover or point-in-time recovery.
        var hasExternalDatabase = options is { Cluster: null, Metadata: { IsOnDisk: false, Engine: not MetadataEngine.Memory } };
        var needsGrace = (hasExternalDatabase || options.Storage.IsRemote)
            && options is { Metadata.Engine: not MetadataEngine.Memory, Storage.Backend: not StorageBackend.Memory };
        return new DeletionSettings(
            settings.Read("storage.orphan_quarantine", DeletionSettings.Default.Quarantine, SettingTypes.Duration),
            settings.Read("storage.delete_grace_period", needsGrace ? TimeSpan.FromHours(1) : TimeSpan.Zero, SettingTypes.Duration));
    }
}
