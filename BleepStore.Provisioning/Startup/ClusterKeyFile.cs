using BleepStore.Common;
using BleepStore.Configuration;

namespace BleepStore.Provisioning.Startup;

/// <summary>
/// Lets a cluster keep the default key file that an empty root key variable once selected. The file alone proves nothing, because a conversion
/// leaves one behind, so the node marks it after the stored secrets have shown that they need it.
/// </summary>
internal static class ClusterKeyFile
{
    public static bool IsMarked(BleepStoreOptions options) =>
        options.Cluster is not null && File.Exists(MarkerOf(options)) && File.Exists(options.RootKeyPath);

    public static void Mark(BleepStoreOptions options) => new MarkerFile(MarkerOf(options)).Set();

    private static string MarkerOf(BleepStoreOptions options) => Path.Join(options.Cluster!.Directory, "uses-key-file");
}
