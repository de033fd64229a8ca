namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Copies a store's directories, as an operator's <c>rsync</c> or a killed process leaves them.</summary>
internal static class StoreFiles
{
    /// <summary>Acts like <c>rsync -a --delete</c>, which skips a file whose size and time in seconds are unchanged.</summary>
    /// <param name="isLive">True if a server uses the source, so that files can vanish or be locked.</param>
    /// <param name="sameSecond">The extensions of files whose changes count as made in the second of their earlier copy.</param>
    public static void Synchronize(string from, string to, bool isLive = false, string[]? sameSecond = null)
    {
        Directory.CreateDirectory(to);
        foreach (
            var stale in new DirectoryInfo(to)
                .GetFileSystemInfos()
                .Where(old => !Path.Exists(Path.Join(from, old.Name)))
        )
        {
            Delete(stale.FullName);
        }

        foreach (var entry in new DirectoryInfo(from).GetFileSystemInfos())
        {
            var copy = new FileInfo(Path.Join(to, entry.Name));
            try
            {
                if (entry is not FileInfo file)
                {
                    Synchronize(entry.FullName, copy.FullName, isLive, sameSecond);
                }
                else if (!copy.Exists || LooksChanged(file, copy, sameSecond ?? []))
                {
                    file.CopyTo(copy.FullName, overwrite: true);
                }
            }
            catch (IOException) when (isLive)
            {
                // The second pass copies it.
            }
        }
    }

    /// <summary>Returns true if a pack or its index differs between a stopped store and its copy.</summary>
    public static bool HasOutdatedPack(string original, string copy) =>
        Directory
            .GetFiles(original, "*", SearchOption.AllDirectories)
            .Where(path => Path.GetExtension(path) is ".pack" or ".idx")
            .Select(path => Path.GetRelativePath(original, path))
            .Any(name =>
                !IsSame(Read(new FileInfo(Path.Join(original, name))), Read(new FileInfo(Path.Join(copy, name))))
            );

    /// <summary>Reads the directories of a running server. Returns null if they changed meanwhile, so a result is the state of one moment.</summary>
    public static Dictionary<string, SavedFile?>? TryCapture(IReadOnlyList<string> roots)
    {
        try
        {
            var first = Read(roots);
            var second = Read(roots);
            var isStable =
                first.Count == second.Count
                && first.All(entry => second.TryGetValue(entry.Key, out var again) && IsSame(entry.Value, again));
            return isStable ? first : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Undoes what has changed since the capture. The directories keep their identity, and unchanged files their hard links.</summary>
    public static void Revert(IReadOnlyList<string> roots, Dictionary<string, SavedFile?> captured)
    {
        var current = Read(roots);
        foreach (var (path, file) in current)
        {
            if (Path.Exists(path) && !(captured.TryGetValue(path, out var saved) && IsSame(saved, file)))
            {
                Delete(path);
            }
        }

        foreach (var (path, file) in captured.Where(entry => !Path.Exists(entry.Key)))
        {
            Directory.CreateDirectory(file is null ? path : Path.GetDirectoryName(path)!);
            if (file is not null)
            {
                File.WriteAllBytes(path, file.Content);
                File.SetLastWriteTimeUtc(path, file.Time);
                if (!OperatingSystem.IsWindows())
                {
                    File.SetUnixFileMode(path, file.Mode);
                }
            }
        }
    }

    /// <summary>Lists the files that hold a blob or shard of their own.</summary>
    public static IEnumerable<string> ListBlobFiles(string root) =>
        Directory
            .GetDirectories(root, "??")
            .SelectMany(folder => Directory.GetFiles(folder, "*", SearchOption.AllDirectories));

    private static bool LooksChanged(FileInfo file, FileInfo copy, string[] sameSecond) =>
        file.Length != copy.Length
        || (SecondOf(file) != SecondOf(copy) && !sameSecond.Contains(file.Extension, StringComparer.Ordinal));

    private static long SecondOf(FileInfo file) => file.LastWriteTimeUtc.Ticks / TimeSpan.TicksPerSecond;

    private static bool IsSame(SavedFile? first, SavedFile? second) =>
        first is null || second is null ? first == second : first.Content.AsSpan().SequenceEqual(second.Content);

    private static void Delete(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
        else
        {
            File.Delete(path);
        }
    }

    // Lock files cannot be read while they are held, and reserves hold no state.
    private static Dictionary<string, SavedFile?> Read(IReadOnlyList<string> roots) =>
        roots
            .SelectMany(root => new DirectoryInfo(root).GetFileSystemInfos("*", SearchOption.AllDirectories))
            .Where(entry => !entry.Name.EndsWith("lock", StringComparison.Ordinal))
            .Where(entry => !entry.Name.Contains("reserve", StringComparison.Ordinal))
            .DistinctBy(entry => entry.FullName, StringComparer.Ordinal)
            .ToDictionary(
                entry => entry.FullName,
                entry => entry is FileInfo file ? Read(file) : null,
                StringComparer.Ordinal
            );

    private static SavedFile Read(FileInfo file)
    {
        using var handle = File.OpenHandle(file.FullName, share: FileShare.ReadWrite | FileShare.Delete);
        var content = new byte[RandomAccess.GetLength(handle)];
        RandomAccess.Read(handle, content, 0);
        return new SavedFile(content, file.LastWriteTimeUtc, file.UnixFileMode);
    }

    internal sealed record SavedFile(byte[] Content, DateTime Time, UnixFileMode Mode);
}
