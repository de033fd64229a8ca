using System.Globalization;
using BleepStore.Admin.Local;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Cli.Connection;

/// <summary>Decides which runtime files belong to the server that a command's options and working directory refer to.</summary>
/// <param name="file">The value of <c>--config</c> or <c>BLEEPSTORE_CONFIG</c>, or null.</param>
/// <param name="configured">The configuration, or null if it cannot be loaded.</param>
/// <param name="host">Supplies the server if no file matches, or is null.</param>
internal sealed class ServerSelector(
    string? file,
    IReadOnlyDictionary<string, SourcedValue> flags,
    IReadOnlyDictionary<string, string> environment,
    BleepStoreOptions? configured,
    HostServers? host
)
{
    private readonly IReadOnlyDictionary<string, SourcedValue> _variables = EnvironmentSettings.Read(environment);
    private readonly bool _isStoreNamed = StoreDirectory.IsNamed(flags, environment);

    /// <summary>The facts that connect a command to a server. A higher value is a better match.</summary>
    [Flags]
    private enum Evidence
    {
        None = 0,
        Port = 1,
        WorkingDirectory = 2,
        Store = 4,
        ConfigurationFile = 8,
    }

    private string ConfigurationFile => field ??= StoreDirectory.Resolve(file ?? ConfigurationLoader.DefaultFile);

    private string[] Stores => field ??= ListStores();

    /// <summary>True if the last selection was the host's only server, for lack of a match.</summary>
    public bool UsesDefault { get; private set; }

    /// <summary>Returns the default places of all engines in a data directory that hold a store.</summary>
    public static string[] ListStoresIn(string data)
    {
        string[] places = [data, Path.Join(data, "metadata"), Path.Join(data, "cluster")];
        return Array.FindAll(places, HoldsStore);
    }

    /// <summary>Returns the matching files in groups of equal rank, best first.</summary>
    public List<RuntimeFile[]> Select()
    {
        var files = RuntimeFiles.List(environment).FindAll(IsTrusted);

        // A store that another server has open is not a copy that the operator is working on.
        var hasOwnStore = files.Count > 0 && Stores.Length > 0 && !files.Exists(found => HasStore(found.Record));
        List<RuntimeFile[]> matches =
        [
            .. files
                .GroupBy(found => Weigh(found.Record, hasOwnStore))
                .Where(group => group.Key != Evidence.None)
                .OrderByDescending(group => group.Key)
                .Select(group => group.ToArray()),
        ];
        var only = matches.Count == 0 ? host?.FindDefault() : null;
        UsesDefault = only is not null;
        if (only is not null)
        {
            matches.Add([only]);
        }

        return matches;
    }

    private static bool HoldsStore(string directory) =>
        File.Exists(Path.Join(directory, "metadata.db"))
        || (Path.GetFileName(directory) is "metadata" or "cluster" && Directory.Exists(directory));

    // Root can read the files of all users, and any of them can claim to be this server. Only the owner of its files is believed.
    private bool IsTrusted(RuntimeFile found) =>
        found.Owner is not { } owner
        || owner == LinuxCalls.GetUser()
        || found.IsFromService
        || Stores
            .Append(ConfigurationFile)
            .Append(Path.GetDirectoryName(ConfigurationFile) ?? ConfigurationFile)
            .Any(path => LinuxCalls.FindOwner(path) == owner);

    private Evidence Weigh(RuntimeRecord record, bool hasOwnStore)
    {
        var evidence = Evidence.None;
        evidence |= HasPort(record) ? Evidence.Port : Evidence.None;
        evidence |= HasStore(record) ? Evidence.Store : Evidence.None;
        evidence |= StoreDirectory.IsSamePath(record.WorkingDirectory, StoreDirectory.Resolve("."))
            ? Evidence.WorkingDirectory
            : Evidence.None;
        evidence |= StoreDirectory.IsSamePath(record.ConfigurationFile, ConfigurationFile)
            ? Evidence.ConfigurationFile
            : Evidence.None;
        return HasRequestedAddress(record) && IsMatch(record, evidence, hasOwnStore) ? evidence : Evidence.None;
    }

    private bool IsMatch(RuntimeRecord record, Evidence evidence, bool hasOwnStore)
    {
        var isStateless = record is { StoreIdentity: null, IsStoreNamed: true } && Stores.Length == 0;
        if (_isStoreNamed && !isStateless)
        {
            return evidence.HasFlag(Evidence.Store);
        }

        var isSameDirectory = evidence.HasFlag(Evidence.WorkingDirectory);
        if (evidence.HasFlag(Evidence.ConfigurationFile))
        {
            // From the server's directory, another store means that the file was edited. From elsewhere, a relative path has found a copy.
            var isEdited = !record.IsStoreNamed && (isSameDirectory || !IsStoreRelative());
            return !hasOwnStore || isEdited;
        }

        // Another configuration file may describe another server, whose relative paths only happen to lead to this store.
        var hasFile = file is not null || File.Exists(ConfigurationFile);
        if (hasFile && configured is not null)
        {
            return evidence.HasFlag(Evidence.Store | Evidence.Port);
        }

        if (hasFile)
        {
            return file is null && record.ConfigurationFile is null && isSameDirectory && !hasOwnStore;
        }

        return evidence.HasFlag(Evidence.Store) || (isSameDirectory && !hasOwnStore);
    }

    private bool HasStore(RuntimeRecord record) =>
        record.StoreIdentity is not null && Stores.Any(store => StoreDirectory.Identify(store) == record.StoreIdentity);

    private bool HasPort(RuntimeRecord record) =>
        configured is { Server: var server } && (server.AdminPort == record.AdminPort || server.Port == record.Port);

    private bool IsStoreRelative() =>
        Stores.Any(store =>
            store.StartsWith(
                Path.Join(Environment.CurrentDirectory, $"{Path.DirectorySeparatorChar}"),
                StringComparison.Ordinal
            )
        )
        && configured?.Effective.Any(setting => setting.Key == "data" && Path.IsPathRooted(setting.Value)) != true;

    // An address in the command's own environment selects a server, as --url does.
    private bool HasRequestedAddress(RuntimeRecord record) =>
        IsRequested("server:host", record.Host)
        && IsRequested("server:admin_host", record.AdminHost)
        && IsRequested("server:port", record.Port)
        && IsRequested("server:admin_port", record.AdminPort);

    private bool IsRequested(string key, string host) => !_variables.TryGetValue(key, out var set) || set.Value == host;

    private bool IsRequested(string key, int? port) =>
        !_variables.TryGetValue(key, out var set)
        || !int.TryParse(set.Value, CultureInfo.InvariantCulture, out var requested)
        || requested == 0
        || requested == port;

    // Without a configuration, the engine is unknown, so the default places of all engines count.
    private string[] ListStores()
    {
        if (configured is not null)
        {
            return StoreDirectory.Find(configured) is { } store ? [store] : [];
        }

        if (FindSetting("metadata:sqlite:path") is { } database)
        {
            return [Path.GetDirectoryName(Path.GetFullPath(database)) ?? database];
        }

        if ((FindSetting("cluster:data_dir") ?? FindSetting("metadata:local:root_dir")) is { } directory)
        {
            return [Path.GetFullPath(directory)];
        }

        return ListStoresIn(Path.GetFullPath(DataDirectory.ExpandHome(FindSetting("data") ?? "data")));
    }

    private string? FindSetting(string key) =>
        (flags.TryGetValue(key, out var set) || _variables.TryGetValue(key, out set)) && set.Value.Length > 0
            ? set.Value
            : null;
}
