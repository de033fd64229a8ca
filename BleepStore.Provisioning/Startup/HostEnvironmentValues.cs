using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata.Sqlite;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.Storage;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Provisioning.Startup;

/// <summary>The server's process-level dependencies, which tests can replace.</summary>
internal sealed record HostEnvironmentValues
{
    /// <summary>Environment variables by name.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>();

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Runs the periodic work of the store and the server. Null for a command, which does not report its status.</summary>
    public JobRunner? Jobs { get; init; }

    /// <summary>Null if the configuration cannot be read again. The server then has no restart check.</summary>
    public RestartInputs? Restart { get; init; }

    /// <summary>The additional CA certificates for S3 endpoints.</summary>
    public CaBundle CaBundle => CaBundle.Read(Variables, isServer: Jobs is not null || Restart is not null);

    public ICrashPoints CrashPoints { get; init; } = NoCrashPoints.Instance;

    /// <summary>Ends the process when the server must not continue, for example after its removal from the cluster.</summary>
    public Action<string> Leave { get; init; } = ProcessFatalErrors.Instance.Leave;

    /// <summary>The disk space that the SQLite engine reserves so that deletes work on a full disk.</summary>
    public long MetadataReserveBytes { get; init; } = SqliteMetadataOptions.DefaultReserveBytes;

    /// <summary>The interactive terminal for the startup banner, or null to use the log.</summary>
    public TextWriter? Terminal { get; init; }

    /// <summary>False if the server is embedded in another application. The server then must not trim the process's memory.</summary>
    public bool OwnsProcess { get; init; } = true;

    /// <summary>An optional callback that runs last to add or replace services.</summary>
    public Action<IServiceCollection>? ConfigureServices { get; init; }

    /// <summary>Adjusts the settings of the node's disks, for example to inject faults.</summary>
    public Func<LocalDiskSettings, LocalDiskSettings> ConfigureDisks { get; init; } = static settings => settings;

    /// <summary>An optional callback that replaces console logging.</summary>
    public Action<ILoggingBuilder>? ConfigureLogging { get; init; }

    /// <summary>Creates loggers for code that runs before the server's own loggers exist. The caller disposes the factory.</summary>
    public ILoggerFactory CreateLoggers(BleepStoreOptions options) =>
        LoggerFactory.Create(logging =>
        {
            logging.AddFilter(AuditLog.Category, options.Logging.AuditLog ? LogLevel.Information : LogLevel.None);
            (
                ConfigureLogging
                ?? (builder => ConsoleLogging.Configure(builder, options.Logging, isStarted: () => false))
            )(logging);
        });

    /// <summary>
    /// Returns a copy of these values with a root key derived from the cluster secret. The root key encrypts stored secrets. If clustering
    /// is off or a root key is already configured, returns this instance unchanged.
    /// </summary>
    public HostEnvironmentValues WithClusterRootKey(BleepStoreOptions options) =>
        options.Cluster is not { } cluster || HasOwnRootKey(options)
            ? this
            : this with
            {
                Variables = new Dictionary<string, string>(Variables)
                {
                    [EncryptionOptions.RootKeyVariable] = ClusterNode.DeriveRootKey(cluster.Secret),
                },
            };

    private bool HasOwnRootKey(BleepStoreOptions options) =>
        options.Encryption.RootKeyFile is not null
        || Variables.FindVariable(EncryptionOptions.RootKeyVariable) is not null
        || ClusterKeyFile.IsMarked(options);
}
