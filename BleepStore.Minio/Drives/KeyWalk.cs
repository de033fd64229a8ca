using BleepStore.Metadata.Records;

namespace BleepStore.Minio.Drives;

/// <summary>Finds the object keys of a bucket in S3's order. It keeps only the unvisited names of the open directories in memory.</summary>
internal static class KeyWalk
{
    private const string FolderSuffix = "__XLDIR__";

    public static string ToKey(string directory) =>
        directory.EndsWith(FolderSuffix, StringComparison.Ordinal)
            ? directory[..^FolderSuffix.Length] + "/"
            : directory;

    /// <summary>Returns the directory of a key, or null if MinIO cannot store the key, which might then lead out of the drive.</summary>
    public static string? FindDirectory(string bucket, string key)
    {
        var directory = key.EndsWith('/') ? $"{bucket}/{key[..^1]}{FolderSuffix}" : $"{bucket}/{key}";
        var names = directory.Split(['/', Path.DirectorySeparatorChar]);
        return names.Any(name => name is "" or "." or ".." || name.Contains('\0')) ? null : directory;
    }

    /// <summary>Lists each key that any drive has, and each directory that cannot be listed, with the reason.</summary>
    /// <param name="onPlainFile">Receives the path of each file with the prefix that is not part of an object.</param>
    /// <exception cref="InvalidDataException">A directory above the prefix cannot be listed.</exception>
    public static IEnumerable<(string Key, string? Problem)> List(
        ErasureSet[] sets,
        string bucket,
        string prefix,
        Action<string> onPlainFile
    )
    {
        // A depth-first walk would return a/b before a-b.
        var pending = new PriorityQueue<string, string>(KeyOrder.Instance);
        Visit("");
        while (pending.TryDequeue(out var directory, out var key))
        {
            var isWanted = key.StartsWith(prefix, StringComparison.Ordinal);
            var isObject = true;
            string? problem = null;
            try
            {
                isObject = Visit(directory + "/");
            }
            catch (InvalidDataException e) when (isWanted)
            {
                problem = e.Message;
            }

            if (isObject && isWanted)
            {
                yield return (key, problem);
            }
        }

        void NotePlainFile(string parent, string path)
        {
            if ((parent + Path.GetFileName(path)).StartsWith(prefix, StringComparison.Ordinal))
            {
                onPlainFile(path);
            }
        }

        bool Visit(string parent)
        {
            var names = new HashSet<string>(StringComparer.Ordinal);
            var isObject = false;
            foreach (var set in sets)
            {
                isObject |= set.Scan($"{bucket}/{parent}"[..^1], names, path => NotePlainFile(parent, path));
            }

            foreach (var child in names.Select(name => parent + name))
            {
                var key = ToKey(child);
                if (
                    key.StartsWith(prefix, StringComparison.Ordinal)
                    || prefix.StartsWith(child + "/", StringComparison.Ordinal)
                )
                {
                    pending.Enqueue(child, key);
                }
            }

            return isObject;
        }
    }
}
