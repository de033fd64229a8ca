using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Minio.Drives;

/// <summary>Finds the buckets on MinIO's drives. Each has a directory in every erasure set and a settings file, so one reveals the other's loss.</summary>
internal sealed class DriveBuckets(MinioDrives drives, ErasureSet[] sets)
{
    private const string SettingsRoot = Drive.SystemBucket + "/buckets";

    public List<string> List()
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (var set in sets)
        {
            set.Scan("", names, onPlainFile: null);
            set.Scan(SettingsRoot, names, onPlainFile: null);
        }

        return [.. names.Where(Exists).Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns false if there is no such bucket. Records an omission if an erasure set lacks its directory.</summary>
    /// <exception cref="InvalidDataException">Only the bucket's settings remain.</exception>
    public bool TryOpen(string name)
    {
        if (!Exists(name))
        {
            return false;
        }

        var lacking = Array.FindAll(sets, set => !set.MayHave(name));
        if (lacking.Length == sets.Length)
        {
            throw new InvalidDataException(
                $"It has settings in {SettingsRoot}, but its directory is missing. Restore the directory, or create it empty on each drive."
            );
        }

        if (lacking is [var first, ..])
        {
            drives.Omissions.Add(
                $"bucket {name}: objects",
                $"Its directory is missing from {first.Name}, so the objects in that set are unknown. Restore the directory."
            );
        }

        return true;
    }

    /// <summary>Returns a bucket's settings, or null. Records an omission unless the drives show that it had none.</summary>
    public MessagePackMap? FindSettings(string name)
    {
        var settings = drives.FindMap(SettingsFile(name));

        // A bucket that was created with mkdir has no settings. MinIO's scanner still writes to their folder, which an incomplete copy lacks.
        if (settings is null && !sets.All(set => set.MayHave($"{SettingsRoot}/{name}/.usage-cache.bin")))
        {
            drives.Omissions.Add(
                $"bucket {name}: settings",
                $"They are missing from {SettingsRoot}/{name}, so the bucket gets no policy or rules. Restore that directory. "
                    + "If the bucket was created with mkdir and never configured, nothing is lost."
            );
        }

        return settings;
    }

    private static string SettingsFile(string name) => $"buckets/{name}/.metadata.bin";

    // Directories whose names cannot be buckets, such as lost+found, do not count.
    private bool Exists(string name) =>
        name.Length >= 3
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_' or ':')
        && (
            sets.Any(set => set.MayHave(name)) || drives.ReadVersions(Drive.SystemBucket, SettingsFile(name)).Count > 0
        );
}
