using System.IO.Enumeration;
using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Minio.Drives;

/// <summary>Reads the files of one MinIO drive. It never writes, and never mistakes an unreadable file for an absent one.</summary>
internal sealed class Drive(string root, Action<string> warn)
{
    public const string SystemBucket = ".minio.sys";

    private const string HealingPath = SystemBucket + "/buckets/.healing.bin";
    private const string LegacyMetadata = "xl.json";
    private const string PartPrefix = "part.";
    private const FileAttributes Absent = (FileAttributes)(-1);

    private static readonly EnumerationOptions Everything = new()
    {
        AttributesToSkip = FileAttributes.None,
        IgnoreInaccessible = false,
    };

    private bool _hasFault;

    public string Root => root;

    public static bool IsFault(Exception e) => e is IOException or UnauthorizedAccessException or InvalidDataException;

    /// <summary>Whether an absolute path still has a modification time. A failing drive counts as unchanged, because it has no vote.</summary>
    public static bool IsUnchanged(string path, DateTime? writtenAt) => (FindWriteTime(path) ?? writtenAt) == writtenAt;

    /// <summary>Returns null after an I/O error, and a constant if the absolute path does not exist.</summary>
    public static DateTime? FindWriteTime(string path)
    {
        try
        {
            return File.GetLastWriteTimeUtc(path);
        }
        catch (Exception e) when (IsFault(e))
        {
            return null;
        }
    }

    /// <summary>Returns a file or directory, or null if it does not exist. Unlike <see cref="File.Exists"/>, it throws after an I/O error.</summary>
    public FileInfo? Find(string path) =>
        new FileInfo(Path.Join(root, path)) is { Attributes: not Absent } entry ? entry : null;

    public FileStream OpenRead(string path) =>
        new(Path.Join(root, path), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>Whether MinIO had not finished refilling a replaced drive. Older releases then delete their record, and newer ones mark it.</summary>
    public bool IsHealing()
    {
        try
        {
            if (Find(HealingPath) is not { } file)
            {
                return false;
            }

            using var stream = file.Length > 0 ? OpenRead(HealingPath) : Stream.Null;
            var progress = new MessagePackReader(stream).Read<MessagePackMap>();
            return progress.Fields.GetValueOrDefault("Finished") is not true;
        }
        catch (Exception e) when (IsFault(e))
        {
            ReportFault(HealingPath, e);
            return true;
        }
    }

    /// <summary>Returns the metadata in an object's directory and its modification time, or null if there is no such object.</summary>
    public (XlMeta Metadata, DateTime WrittenAt)? FindMetadata(string directory)
    {
        var path = $"{directory}/{XlMeta.FileName}";
        if (Find(path) is { Exists: true } file)
        {
            using var stream = file.Length > 0 ? OpenRead(path) : throw new InvalidDataException("xl.meta is empty.");
            return (XlMeta.Read(stream), file.LastWriteTimeUtc);
        }

        if (!Scan(directory, subdirectories: null, onPlainFile: null))
        {
            return null;
        }

        throw new InvalidDataException(
            Find($"{directory}/{LegacyMetadata}") is null
                ? "The directory belongs to an object, but the object's xl.meta is missing."
                : "The object has the unsupported format xl.json."
        );
    }

    /// <summary>Collects the names of a directory's subdirectories. Returns true if it holds an object, or the remains of one.</summary>
    /// <param name="onPlainFile">Receives the path of each file in a bucket that is not part of an object.</param>
    public bool Scan(string directory, HashSet<string>? subdirectories, Action<string>? onPlainFile)
    {
        if (Find(directory) is not { } found)
        {
            return false;
        }

        if (!found.Attributes.HasFlag(FileAttributes.Directory))
        {
            if (IsBrokenLink(found.FullName))
            {
                throw new IOException($"It is a link to {found.LinkTarget}, which cannot be found.");
            }

            return false;
        }

        var isSystem = directory.StartsWith(SystemBucket, StringComparison.Ordinal);
        var isEmpty = true;
        var hasMetadata = false;
        var hasParts = false;
        var entries = new FileSystemEnumerable<(string, bool)>(
            found.FullName,
            (ref entry) => (entry.FileName.ToString(), entry.IsDirectory),
            Everything
        );
        foreach (var (name, isDirectory) in entries)
        {
            isEmpty = false;
            if (isDirectory)
            {
                subdirectories?.Add(name);
            }
            else if (name is XlMeta.FileName or LegacyMetadata)
            {
                hasMetadata = true;
            }
            else if (name.StartsWith(PartPrefix, StringComparison.Ordinal))
            {
                hasParts = true;
            }
            else if (IsBrokenLink(Path.Join(found.FullName, name)))
            {
                // It may lead to a bucket or folder on a disk that is not mounted here.
                subdirectories?.Add(name);
            }
            else if (!isSystem && !IsHousekeeping(name))
            {
                onPlainFile?.Invoke(Path.Join(found.FullName, name));
            }
        }

        // An empty directory is all that remains of a small file. In a bucket, it can also be a folder whose objects were deleted.
        var isLostFile = isSystem && isEmpty && Path.GetExtension(directory) is ".json" or ".bin";
        return hasMetadata
            || isLostFile
            || (hasParts && Find(Path.Join(Path.GetDirectoryName(directory), XlMeta.FileName)) is null);
    }

    /// <summary>Describes a failure to read a path. The drive's first one is also a warning, because other drives may make up for it.</summary>
    public string ReportFault(string path, Exception e)
    {
        var fault = $"{Path.Join(root, path)}: {e.Message}";
        if (!Interlocked.Exchange(ref _hasFault, true))
        {
            warn($"The drive {root} has unreadable files, such as {fault}");
        }

        return fault;
    }

    // MinIO and file managers leave these behind.
    private static bool IsHousekeeping(string name) =>
        name is "xl.meta.bkp" or ".DS_Store" or "Thumbs.db" or "desktop.ini"
        || name.StartsWith("._", StringComparison.Ordinal);

    private static bool IsBrokenLink(string path) =>
        File.ResolveLinkTarget(path, returnFinalTarget: true) is { Exists: false };
}
