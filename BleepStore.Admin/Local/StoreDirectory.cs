using System.Globalization;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Admin.Local;

/// <summary>Locates the directory that holds a server's own state, and distinguishes it from its copies.</summary>
internal static class StoreDirectory
{
    private static readonly string[] LocationKeys =
    [
        "data",
        "metadata:sqlite:path",
        "metadata:local:root_dir",
        "cluster:data_dir",
        "storage:disks:0",
    ];

    /// <summary>Returns the directory of the metadata or the cluster state. Returns null if it holds no store, or if the server is stateless.</summary>
    public static string? Find(BleepStoreOptions options)
    {
        if (options.Cluster is { } cluster)
        {
            return Directory.Exists(cluster.Directory) ? cluster.Directory : null;
        }

        return options.Metadata.IsOnDisk && Path.Exists(options.Metadata.Location) ? options.Metadata.Directory : null;
    }

    /// <summary>Returns true if a flag or an environment variable chooses the store.</summary>
    public static bool IsNamed(
        IReadOnlyDictionary<string, SourcedValue> flags,
        IReadOnlyDictionary<string, string> environment
    ) => LocationKeys.Any(flags.ContainsKey) || LocationKeys.Any(EnvironmentSettings.Read(environment).ContainsKey);

    /// <summary>Returns a value that is the same for every name of a directory, and differs for a copy. Returns null if it does not exist.</summary>
    public static string? Identify(string? directory)
    {
        if (!Directory.Exists(directory))
        {
            return null;
        }

        // The birth time tells a directory from a deleted one whose inode it has reused.
        var path = Resolve(directory);
        return LinuxCalls.Identify(path) is var (device, inode)
            ? string.Create(CultureInfo.InvariantCulture, $"{device}:{inode}:{LinuxCalls.FindBirthTime(path)}")
            : Uri.EscapeDataString(FoldCase(path));
    }

    /// <summary>Returns true if two results of <see cref="Resolve"/> are the same path.</summary>
    public static bool IsSamePath(string? one, string other) => one is not null && FoldCase(one) == FoldCase(other);

    /// <summary>Returns the full path, with the symbolic links among its directories resolved.</summary>
    public static string Resolve(string path)
    {
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        var resolved = new DirectoryInfo(Path.Join(Resolve(parent), Path.GetFileName(path)));
        return resolved is { Exists: true, LinkTarget: not null }
            ? Resolve(resolved.ResolveLinkTarget(returnFinalTarget: true)!.FullName)
            : resolved.FullName;
    }

    private static string FoldCase(string path) => OperatingSystem.IsWindows() ? path.ToUpperInvariant() : path;
}
