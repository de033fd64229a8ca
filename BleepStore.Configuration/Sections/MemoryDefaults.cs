using BleepStore.Configuration.Reading;

namespace BleepStore.Configuration.Sections;

/// <summary>
/// Makes <c>memory</c> the default for the metadata if it is chosen for the object data, and the reverse. Otherwise, a restart would keep only
/// one half of each object. A side that already has a location or stored data keeps its default.
/// </summary>
internal static class MemoryDefaults
{
    public static MetadataEngine ChooseEngine(SettingReader settings, DataDirectory folder)
    {
        var isVolatile =
            settings.Has("storage.backend", "memory") && !settings.Has("storage.memory.persistence", "snapshot");
        var isFree = isVolatile && !settings.ListSet("metadata.sqlite").Any() && !folder.HasMetadata;
        return isFree ? MetadataEngine.Memory : MetadataEngine.Sqlite;
    }

    public static StorageBackend ChooseBackend(SettingReader settings, DataDirectory folder)
    {
        string[] locations = ["storage.local.root_dir", "storage.disks"];
        var isFree =
            settings.Has("metadata.engine", "memory")
            && !locations.SelectMany(settings.ListSet).Any()
            && !folder.HasObjects;
        return isFree ? StorageBackend.Memory : StorageBackend.Local;
    }
}
