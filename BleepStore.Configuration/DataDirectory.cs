using BleepStore.Configuration.Reading;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Configuration;

/// <summary>
/// Resolves paths such as <c>metadata.db</c> and <c>objects</c> under the data directory (the <c>data</c> setting). Each path can also be
/// set individually, for example with <c>metadata.sqlite.path</c>.
/// </summary>
internal sealed class DataDirectory
{
    /// <summary>The environment variable that holds the repository root under <c>dotnet run</c>, or the directory of an application's AppHost.</summary>
    public const string CheckoutVariable = "BLEEPSTORE_CHECKOUT";

    private const string Key = "data";
    private const string MetadataKey = "metadata.sqlite.path";
    private const string ObjectsKey = "storage.local.root_dir";
    private const string BlobsKey = "storage.sqlite.path";
    private const string JournalKey = "metadata.local.root_dir";
    private const string DefaultPath = "./data";
    private const string DatabaseName = "metadata.db";
    private const string ObjectsName = "objects";
    private const string BlobsName = "blobs.db";
    private const string JournalName = "metadata";

    private readonly SettingReader _settings;
    private readonly string? _checkout;
    private readonly string _path;

    public DataDirectory(SettingReader settings, IReadOnlyDictionary<string, string> environment)
    {
        _settings = settings;
        _checkout = environment.FindVariable(CheckoutVariable);
        var path = ExpandHome(settings.Read(Key, DefaultPath, SettingTypes.Text));
        _path = _checkout is null || IsSet ? path : Path.GetFullPath(path, _checkout);
    }

    /// <summary>True if the server runs on a developer's computer, through <c>dotnet run</c> or an AppHost.</summary>
    public bool IsInCheckout => _checkout is not null;

    /// <summary>True if the metadata database exists at its default path.</summary>
    public bool HasMetadata => File.Exists(Path.Join(_path, DatabaseName));

    /// <summary>True if the directory for object data exists at its default path.</summary>
    public bool HasObjects => Directory.Exists(Path.Join(_path, ObjectsName));

    private bool IsSet => _settings.OriginOf(Key) is not null;

    /// <summary>Returns the path of the SQLite metadata database.</summary>
    public string ReadMetadataPath(bool isUsed) => Read(MetadataKey, DatabaseName, isUsed);

    /// <summary>Returns the root directory of the <c>local</c> storage backend.</summary>
    public string ReadObjectsPath(bool isUsed) => Read(ObjectsKey, ObjectsName, isUsed);

    /// <summary>Returns the database path of the <c>sqlite</c> storage backend.</summary>
    public string ReadBlobsPath(bool isUsed) => Read(BlobsKey, BlobsName, isUsed);

    /// <summary>Returns the directory of the <c>local</c> metadata engine.</summary>
    public string ReadJournalPath(bool isUsed) => Read(JournalKey, JournalName, isUsed);

    /// <summary>Returns the file in which the <c>memory</c> storage backend persists its data. It may be outside the data directory.</summary>
    public string ReadSnapshotPath()
    {
        var defaultPath = Path.Join(_path, "memory.snap");
        return ExpandHome(
            _settings.Read("storage.memory.snapshot_path", defaultPath, SettingTypes.OptionalText) ?? defaultPath
        );
    }

    /// <summary>Returns the directory for this node's cluster state.</summary>
    public string ReadClusterPath() => Path.GetFullPath(Read("cluster.data_dir", "cluster", isUsed: true));

    private string Read(string key, string name, bool isUsed)
    {
        var defaultPath = Path.Join(_path, name);
        var path = _settings.Read(key, defaultPath, SettingTypes.Text);
        if (!isUsed || _settings.OriginOf(key) is null)
        {
            return path;
        }

        // Object data often belongs on a larger disk. The metadata identifies the store, so a second place for it would be ambiguous.
        if (IsSet && key != ObjectsKey && Path.GetFullPath(path) != Path.GetFullPath(defaultPath))
        {
            _settings.Reject(
                key,
                $"conflicts with data = {_path} ({_settings.OriginOf(Key)}), which implies {defaultPath}; remove one of the two settings."
            );
        }

        return path;
    }

    /// <summary>Expands a leading tilde, which the shell does not do in <c>--data=~/x</c> or in a configuration file.</summary>
    public static string ExpandHome(string path) =>
        path is "~" or ['~', '/', ..] || (OperatingSystem.IsWindows() && path is ['~', '\\', ..])
            ? Path.Join(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), path[1..])
            : path;
}
