using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Transfer.Backups;

namespace BleepStore.Cli.Backups;

/// <summary>The keys that this host's configuration provides. A target can be read on any host, so the configuration may be unusable.</summary>
internal sealed class HostKeys(BackupArguments arguments, IReadOnlyDictionary<string, string> environment)
{
    private readonly BleepStoreOptions _options = Load(arguments, environment);

    public string RootSecret => _options.Auth.SecretKey;

    /// <summary>Returns the configuration, with the SSE-KMS keys that an encrypted target holds.</summary>
    public BleepStoreOptions For(SnapshotManifest manifest) => ConfigurationBackup.AddKmsKeys(_options, manifest);

    /// <inheritdoc cref="RootKeyFile.Locate"/>
    public string? Locate(string id) => RootKeyFile.Locate(id, _options, environment);

    /// <summary>Reads a root key from the place that <see cref="Locate"/> has named.</summary>
    public RootKey? Read(string place) =>
        place == RootKeyFile.DescribeSource(_options, environment)
            ? RootKeyFile.Open(_options, environment, mayCreate: false)
            : RootKeyFile.Read(place);

    private static BleepStoreOptions Load(BackupArguments arguments, IReadOnlyDictionary<string, string> environment)
    {
        try
        {
            return ConfigurationLoader.Load(arguments.File, environment, arguments.Flags);
        }
        catch (ConfigurationException)
        {
            return ConfigurationLoader.Load(new Dictionary<string, SourcedValue>());
        }
    }
}
