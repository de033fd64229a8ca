using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>
/// Describes the content of a directory that is expected to be a disk. In a storage pool, a disk is a directory that stores shards and is
/// identified by its <c>disk.json</c> file. <see cref="Read"/> does not modify the directory.
/// </summary>
/// <param name="RealPath">The directory's path without symbolic links.</param>
internal sealed record DirectoryContent(string RealPath)
{
    public DiskIdentity? Identity { get; init; }

    public StoreIdentity? Store { get; init; }

    /// <summary>See <see cref="DiskGeneration"/>.</summary>
    public long Generation { get; init; }

    public bool IsMissing { get; init; }

    /// <summary>The reason why the directory is unusable. Null if the directory is a disk or can become one.</summary>
    public string? Problem { get; init; }

    public static DirectoryContent Read(IFileSystem fileSystem, string path, string storeId)
    {
        var content = new DirectoryContent(path);
        try
        {
            content = new DirectoryContent(CanonicalPath.Of(path));
            content = content with { Store = StorageRoot.ReadIdentity(fileSystem, path) };
            if (content.Store is { } store && store.StoreId != storeId)
            {
                return content with { Problem = $"The directory belongs to another store ({store.StoreId})." };
            }

            content = content with
            {
                Identity = DiskIdentity.Read(fileSystem, path),
                Generation = DiskGeneration.Read(fileSystem, path),
            };
            return content is { Identity: null, Store: null }
                ? content with
                {
                    Problem = MinioFolders.FindDanger(path) ?? FindForeignFiles(fileSystem, path),
                }
                : content;
        }
        catch (DirectoryNotFoundException) when (MinioFolders.FindDanger(path) is { } danger)
        {
            return content with { Problem = $"The directory does not exist. {danger}" };
        }
        catch (DirectoryNotFoundException)
        {
            return content with
            {
                IsMissing = true,
                Problem = "The directory does not exist. Check that the path is correct and that the disk is mounted.",
            };
        }
        catch (UnauthorizedAccessException e)
        {
            return content with { Problem = $"The server's user has no permission to read the directory. {e.Message}" };
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return content with { Problem = e.Message };
        }
    }

    /// <summary>Returns the reason why the directories cannot all be disks, or null if they can.</summary>
    public static string? FindOverlap(IReadOnlyList<(string Path, string RealPath)> directories) =>
        directories
            .SelectMany((first, index) => directories.Skip(index + 1).Select(second => FindOverlap(first, second)))
            .OfType<string>()
            .FirstOrDefault();

    /// <summary>Returns the reason why two directories cannot both be disks, or null if they can.</summary>
    public static string? FindOverlap((string Path, string RealPath) first, (string Path, string RealPath) second)
    {
        if (first.Path == second.Path)
        {
            return $"{first.Path} is listed twice. List each disk once.";
        }

        if (first.RealPath == second.RealPath)
        {
            return $"{first.Path} and {second.Path} are the same directory. List each disk once.";
        }

        if (DiskDevice.Contains(first.RealPath, second.RealPath))
        {
            return $"{second.Path} is inside {first.Path}. A disk cannot contain another disk.";
        }

        if (DiskDevice.Contains(second.RealPath, first.RealPath))
        {
            return $"{first.Path} is inside {second.Path}. A disk cannot contain another disk.";
        }

        return null;
    }

    private static string? FindForeignFiles(IFileSystem fileSystem, string path)
    {
        if (MinioFolders.IsDrive(path))
        {
            return $"The directory holds MinIO's data, and a new disk must be empty. {MinioFolders.Advise(path)}";
        }

        const int MaxExamined = 300;
        var names = fileSystem
            .List(path)
            .Where(entry => !IsIgnorable(entry))
            .Select(entry => entry.Name)
            .Take(MaxExamined)
            .Order(StringComparer.Ordinal)
            .ToList();
        return names.Count == 0 ? null
            : names.Contains("metadata.db", StringComparer.Ordinal)
                ? "The directory is a data directory (it contains metadata.db), not a disk. "
                    + $"Pass it with --data, and list {Path.Join(path, "objects")} as the disk."
            : $"The directory contains other files, such as '{names[0].ReplaceLineEndings(" ")}'. A new disk must be empty; use an empty subdirectory instead.";

        // The names below can be left over from an interrupted first start of the server.
        bool IsIgnorable(FileEntry entry) =>
            Volume.IsSystemEntry(entry.Name)
            || entry.Name
                is StorageRoot.LockFileName
                    or StorageRoot.NextIdentityFile
                    or DiskIdentity.FileName + DiskFiles.TemporarySuffix
            || entry is { Name: MountCheck.OverrideFile, Length: 0, Kind: not FileKind.Directory }
            || (
                entry is { Name: "packs" or ".tmp" or ".multipart", Kind: FileKind.Directory }
                && !fileSystem.List(Path.Join(path, entry.Name)).Any()
            );
    }
}
