namespace BleepStore.Tests.Storage;

/// <summary>Simulates a drive that dies but stays mounted.</summary>
internal static class DyingDrive
{
    private static readonly string[] Markers = ["disk.json", "store.json", "generation"];

    /// <summary>Fails every write and every read, except that the marker files are served until they are dropped from the page cache.</summary>
    /// <param name="staysCached">True if the marker files cannot be dropped, as on Btrfs.</param>
    public static void Die(this FaultyFileSystem files, bool staysCached = false)
    {
        files.Forgotten.Clear();
        files.IsUnreadable = path => !IsCached(Path.GetFileName(path));
        files.Intercept = operation =>
            operation is FileOperation.Open or FileOperation.OpenDirectory or FileOperation.Read
                ? null
                : DiskErrors.Input();

        bool IsCached(string name) =>
            Markers.Contains(name, StringComparer.Ordinal)
            && (staysCached || !files.Forgotten.Contains(name, StringComparer.Ordinal));
    }

    public static void Revive(this FaultyFileSystem files)
    {
        files.Intercept = null;
        files.IsUnreadable = null;
    }
}
