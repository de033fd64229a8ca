using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Provisioning.Store;

/// <summary>Keeps a server from creating a store where that is probably a mistake (ADR 113). An existing store passes. Changes nothing.</summary>
internal static class NewStoreChecks
{
    /// <summary>Checks the drives and file systems on which a store would be created.</summary>
    /// <exception cref="CommandException">The server would create such a store.</exception>
    public static void Require(BleepStoreOptions options)
    {
        if (!IsNew(options))
        {
            return;
        }

        RequireMounts(options, path => MountCheck.FindProblem(path, others: []));
        RequireLocalMetadata(options, mountTable: null);
    }

    /// <summary>Call this before a node without data or peers creates a cluster. With its disks wiped, a first node looks exactly like a new one.</summary>
    /// <exception cref="CommandException">The operator has not asked for a new cluster.</exception>
    public static void RequireFirstStart(ClusterSettings cluster, IReadOnlyDictionary<string, string> variables)
    {
        const string Variable = EnvironmentSettings.NewClusterVariable;
        if (!IsFirstStart(variables))
        {
            throw new CommandException(
                ExitCodes.Usage,
                $"{cluster.Directory} holds no cluster, and cluster.peers lists no other node, so this node would create a separate, empty store. "
                    + "If the node has lost its disks, list the other nodes in cluster.peers, or run 'bleepstore restore'. "
                    + $"To create a new cluster, start the node once with {Variable}=true."
            );
        }
    }

    /// <summary>Returns true if <see cref="RequireFirstStart"/> would stop the node, unless a former cluster contacts it first.</summary>
    public static bool MayNeedFirstStart(BleepStoreOptions options, IReadOnlyDictionary<string, string> variables) =>
        options.Cluster is { UsesDatabase: false, Etcd: null, Discovery: null, Others.IsEmpty: true }
        && !IsFirstStart(variables)
        && IsNew(options);

    /// <summary>Refuses a directory whose drive is not mounted.</summary>
    /// <param name="findProblem">Returns the reason why a directory looks unmounted, or null.</param>
    internal static void RequireMounts(BleepStoreOptions options, Func<string, string?> findProblem)
    {
        // The disks of a pool have the same check when they are initialized.
        string?[] directories = [options.Metadata.Directory, options.Cluster?.Directory, options.Storage.Directory];
        var overrides = directories.OfType<string>().Select(path => Path.Join(path, MountCheck.OverrideFile)).ToList();
        if (overrides.Exists(File.Exists))
        {
            return;
        }

        foreach (var directory in directories.OfType<string>())
        {
            if (findProblem(directory) is { } problem)
            {
                throw new CommandException(
                    ExitCodes.Usage,
                    $"There is no store in {directory}, and its drive is not mounted: {problem} Mount the drive. "
                        + $"To create a store without the drive, create the empty file {overrides[0]}."
                );
            }
        }
    }

    /// <summary>Refuses metadata on NFS or SMB.</summary>
    /// <param name="mountTable">Replaces the system's table.</param>
    internal static void RequireLocalMetadata(BleepStoreOptions options, IEnumerable<string>? mountTable)
    {
        if (options.Metadata is not { AllowsNetworkFileSystem: false, Directory: { } directory })
        {
            return;
        }

        // The other kinds only cause a warning. They include the folders that WSL and virtual machines share with their host.
        if (
            NetworkFileSystem.FindRemoteKind(NetworkFileSystem.Resolve(directory), mountTable) is { } kind
            && IsNfsOrSmb(kind)
        )
        {
            throw new CommandException(
                ExitCodes.Usage,
                $"{directory} is on a network file system ({kind}), where a crash or a second server can corrupt the metadata. "
                    + "Set data to a directory on a local disk. To accept the risk, write 'metadata.allow_network_file_system: true'."
            );
        }
    }

    private static bool IsFirstStart(IReadOnlyDictionary<string, string> variables) =>
        "true".Equals(
            variables.FindVariable(EnvironmentSettings.NewClusterVariable),
            StringComparison.OrdinalIgnoreCase
        );

    private static bool IsNfsOrSmb(string kind) =>
        kind.ToLowerInvariant() is ['n', 'f', 's', ..] or ['s', 'm', 'b', ..] or "cifs";

    private static bool IsNew(BleepStoreOptions options)
    {
        if (options.Cluster is { } cluster)
        {
            // The node converts a standalone database, which a restore leaves too.
            return IsEmpty(cluster.Directory) && StartupChecks.IsMissing(options.Metadata.SqlitePath);
        }

        if (options.Metadata.IsOnDisk)
        {
            return StartupChecks.IsMissing(options.Metadata.DatabaseFile.Path);
        }

        return options.Storage.Directory is { } directory && IsEmpty(directory);
    }

    // A wiped drive may have a lost+found directory.
    private static bool IsEmpty(string directory) =>
        !Directory.Exists(directory)
        || Directory.EnumerateFileSystemEntries(directory).All(entry => Path.GetFileName(entry) == "lost+found");
}
