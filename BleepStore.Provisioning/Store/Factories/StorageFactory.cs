using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using BleepStore.Common;
using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Azure;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Gcp;
using BleepStore.Storage.Local;
using BleepStore.Storage.Local.Packs;
using BleepStore.Storage.Memory;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Sqlite;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// Opens a storage backend in steps: lock it and read its identity, record a boot (a numbered server start), and then create the
/// <see cref="IObjectStorage"/>.
/// </summary>
[SuppressMessage(
    "Reliability",
    "CA2000",
    Justification = "The caller disposes the result, which owns the root or client."
)]
internal abstract class StorageFactory : IAsyncDisposable
{
    /// <summary>The location to show in messages.</summary>
    public virtual string Name => "memory";

    /// <summary>The id of the store that owns the storage; null if the storage is new.</summary>
    public virtual string? StoreId => null;

    /// <summary>The number of the latest boot that may have written to the storage.</summary>
    public virtual uint HighestBoot => 0;

    /// <summary>The file that records which metadata database owns the blobs. Null for in-memory storage.</summary>
    public virtual IOwnerFile? OwnerFile => null;

    /// <summary>Acquires the configured storage for a server.</summary>
    public static async ValueTask<StorageFactory> AcquireAsync(
        StorageOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    ) =>
        options.Backend switch
        {
            StorageBackend.Local => Local.Open(
                new PhysicalFileSystem(),
                options.LocalRoot,
                mayWrite: true,
                environment,
                new PackOptions { Threshold = (int)options.LocalPackThreshold }
            ),
            StorageBackend.Memory => new Memory(options.MemoryMaxSize),
            _ => await AcquireGatewayAsync(options, mayWrite: true, environment, cancellationToken),
        };

    /// <summary>Acquires the configured storage for an offline command or a read-only server.</summary>
    /// <param name="mayRepair">False to leave the storage unchanged.</param>
    public static async ValueTask<StorageFactory> AcquireForCheckAsync(
        StorageOptions options,
        bool mayRepair,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (options.Backend != StorageBackend.Local)
        {
            return await AcquireGatewayAsync(options, mayRepair, environment, cancellationToken);
        }

        // Packs are files that hold many small blobs. Turn off pack compaction, so that nothing except a requested repair writes to the
        // storage.
        return Local.Open(new PhysicalFileSystem(), options.LocalRoot, mayRepair, environment, PackOptions.Off);
    }

    /// <summary>Acquires the location of a tier. A directory gets no packs, so that nothing writes to it in the background.</summary>
    public static async ValueTask<StorageFactory> AcquireTierAsync(
        StorageOptions options,
        bool mayWrite,
        IFatalErrors fatalErrors,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (options.IsRemote)
        {
            return await AcquireGatewayAsync(options, mayWrite, environment, cancellationToken);
        }

        var files = new PhysicalFileSystem(fatalErrors);
        return Local.Open(files, options.LocalRoot, mayWrite, environment, PackOptions.Off);
    }

    /// <summary>Reads the identity of storage that this process may be using. Locks and changes nothing. The result is not meant to be opened.</summary>
    /// <param name="storeId">The ID that an existing SQLite file is assumed to have, because the running server holds its locks.</param>
    public static async ValueTask<StorageFactory> PeekAsync(
        StorageOptions options,
        string storeId,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    ) =>
        options.Backend switch
        {
            StorageBackend.Local => new Peeked(
                options.Location,
                StorageRoot.IsThere(options.LocalRoot)
                    ? StorageRoot.ReadIdentity(new PhysicalFileSystem(), options.LocalRoot)
                    : null
            ),
            StorageBackend.Sqlite => new Peeked(
                options.Location,
                File.Exists(options.SqlitePath) ? new StoreIdentity(storeId, uint.MaxValue) : null
            ),
            StorageBackend.Memory => new Memory(options.MemoryMaxSize),
            _ => await AcquireGatewayAsync(options, mayWrite: false, environment, cancellationToken),
        };

    /// <summary>Durably records the store ID and the boot number in the storage, to show that this boot may write to it.</summary>
    public virtual ValueTask ClaimAsync(string storeId, uint boot, CancellationToken cancellationToken) =>
        ValueTask.CompletedTask;

    /// <summary>Creates the storage object, which takes over this factory's directory lock or backend client.</summary>
    public abstract ValueTask<IObjectStorage> OpenAsync(CancellationToken cancellationToken);

    /// <summary>Releases the directory lock or backend client unless <see cref="OpenAsync"/> was called.</summary>
    public abstract ValueTask DisposeAsync();

    // Each backend has its own method so that its SDK is loaded only when used.
    private static async ValueTask<StorageFactory> AcquireGatewayAsync(
        StorageOptions options,
        bool mayWrite,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var storage = options.Backend switch
        {
            StorageBackend.Sqlite => await OpenSqliteAsync(options, mayWrite, environment, cancellationToken),
            StorageBackend.Aws => await OpenAwsAsync(
                options.Aws,
                options.ProviderClasses,
                environment,
                cancellationToken
            ),
            StorageBackend.Azure => await OpenAzureAsync(
                options.Azure,
                options.ProviderClasses,
                environment,
                cancellationToken
            ),
            StorageBackend.Gcp => await OpenGcpAsync(
                options.Gcp,
                options.ProviderClasses,
                environment,
                cancellationToken
            ),
            _ => throw new ArgumentOutOfRangeException(nameof(options), options.Backend, "Unknown storage backend."),
        };
        return new Gateway(storage, options.Location);
    }

    private static ValueTask<GatewayObjectStorage> OpenSqliteAsync(
        StorageOptions options,
        bool mayWrite,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    ) =>
        SqliteObjectStorage.OpenAsync(
            options.SqlitePath,
            mayWrite,
            options.IsMemorySnapshot ? options.MemoryMaxSize : null,
            environment.Time,
            cancellationToken
        );

    private static async ValueTask<GatewayObjectStorage> OpenAwsAsync(
        AwsStorageOptions options,
        ProviderClasses? classes,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var access = options switch
        {
            { AccessKeyId: null } => S3Access.Read(
                options.EndpointUrl,
                options.Region,
                options.UseManagedIdentity,
                environment.Variables
            ),
            { Keys: { IsFixed: false } keys } => new S3Access(
                options.EndpointUrl,
                options.Region,
                new RotatingAwsKeys(keys)
            ),
            _ => new S3Access(options.EndpointUrl, options.Region, options.AccessKeyId, options.SecretAccessKey),
        };
        access = access with { Trust = environment.CaBundle };

        // Get credentials now, so that startup can tell an authentication failure from an outage.
        await access.GetCredentials("S3").GetCredentialsAsync().WaitAsync(cancellationToken);
        // Disable the SDK's timeouts and retries, because GatewayObjectStorage applies its own.
        var client = access.Connect(
            Timeout.InfiniteTimeSpan,
            retries: 0,
            options.UsePathStyle,
            S3BlobProvider.SendBytes
        );
        var provider = new S3BlobProvider(client, options.Bucket!, options.Prefix)
        {
            Classes = classes,
            Secret = RotatingAwsKeys.SecretOf(access.Credentials),
        };
        return await GatewayObjectStorage.OpenAsync(
            provider,
            cancellationToken,
            time: environment.Time,
            naming: options.Naming
        );
    }

    private static async ValueTask<GatewayObjectStorage> OpenAzureAsync(
        AzureStorageOptions options,
        ProviderClasses? classes,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (options.UseManagedIdentity)
        {
            var endpoint = options.FindEndpoint(environment.Variables)
                ?? throw new CommandException(
                    ExitCodes.Usage,
                    "storage.azure.use_managed_identity requires an account name in storage.azure.account or an HTTPS URL in storage.azure.endpoint_url."
                );
            var credentials = await AzureCredentials.OpenAsync(
                AzureCredentials.StorageScope,
                environment.Variables,
                environment.Time,
                cancellationToken
            );
            return await GatewayObjectStorage.OpenAsync(
                AzureObjectStorage.ConnectAs(credentials, endpoint, options.Container!, options.Prefix, classes),
                cancellationToken,
                time: environment.Time,
                naming: options.Naming
            );
        }

        var connection = options.FindConnectionString(environment.Variables)
            ?? throw new CommandException(
                ExitCodes.Usage,
                "No Azure credentials found. "
                    + "Set storage.azure.use_managed_identity, storage.azure.connection_string, AZURE_STORAGE_CONNECTION_STRING, "
                    + "or AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY."
            );
        try
        {
            var secret = options.Secret is { IsFixed: false } ? options.Secret : new RotatingSecret(connection);
            var provider = AzureObjectStorage.Connect(secret, options.Container!, options.Prefix, classes);
            return await GatewayObjectStorage.OpenAsync(
                provider,
                cancellationToken,
                time: environment.Time,
                naming: options.Naming
            );
        }
        catch (FormatException e)
        {
            throw new CommandException(ExitCodes.Usage, $"Invalid Azure connection string: {e.Message}", e);
        }
    }

    private static ValueTask<GatewayObjectStorage> OpenGcpAsync(
        GcpStorageOptions options,
        ProviderClasses? classes,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        // Google's SDK requires dynamic code. This check lets Native AOT trim the rest of the method.
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            throw new CommandException(
                ExitCodes.Usage,
                "storage.backend gcp is not available in the native binary. Use the .NET tool or the container image."
            );
        }

        return ConnectAsync();

        async ValueTask<GatewayObjectStorage> ConnectAsync()
        {
            var isGoogle = options.EndpointUrl is null;
            var credentials = await GoogleCredentials.FindAsync(
                GcsObjectStorage.Scope,
                options.CredentialsFile,
                options.UseManagedIdentity,
                isGoogle,
                environment.Variables,
                environment.Time,
                cancellationToken
            );
            if (credentials is null && isGoogle)
            {
                throw new CommandException(
                    ExitCodes.Usage,
                    "No Google Cloud Storage credentials found. "
                        + "Set storage.gcp.use_managed_identity, storage.gcp.credentials_file or GOOGLE_APPLICATION_CREDENTIALS."
                );
            }

            return await GatewayObjectStorage.OpenAsync(
                GcsObjectStorage.ConnectAs(
                    credentials,
                    options.EndpointUrl,
                    options.Bucket!,
                    options.Prefix,
                    classes,
                    credentials?.Secret
                ),
                cancellationToken,
                time: environment.Time,
                naming: options.Naming
            );
        }
    }

    private sealed class Local(
        StorageRoot root,
        DiskHealth health,
        HostEnvironmentValues environment,
        PackOptions packs
    ) : StorageFactory
    {
        private bool _isOpened;

        public override string Name => root.Path;

        public override string? StoreId => root.StoreId;

        public override uint HighestBoot => root.HighestBoot;

        public override IOwnerFile OwnerFile => new LocalOwnerFile(root);

        public static Local Open(
            IFileSystem files,
            string path,
            bool mayWrite,
            HostEnvironmentValues environment,
            PackOptions packs
        )
        {
            var health = new DiskHealth(new DiskErrorCounter()) { IsProbed = false };
            var watched = new WatchedFileSystem(files, health, path, id: null);
            var root = mayWrite ? StorageRoot.Open(watched, path) : StorageRoot.Inspect(watched, path);
            return new Local(root, health, environment, packs);
        }

        public override ValueTask ClaimAsync(string storeId, uint boot, CancellationToken cancellationToken)
        {
            root.Claim(storeId, boot);
            return ValueTask.CompletedTask;
        }

        public override ValueTask<IObjectStorage> OpenAsync(CancellationToken cancellationToken)
        {
            var storage = new LocalObjectStorage(
                root,
                environment.CrashPoints,
                packs with
                {
                    Jobs = environment.Jobs,
                },
                environment.Time
            );
            storage.Device.OnCorrupt = health.Errors.AddChecksum;
            _isOpened = true;
            return ValueTask.FromResult<IObjectStorage>(new SingleDisk(storage, root, health, environment.Time));
        }

        public override ValueTask DisposeAsync()
        {
            if (!_isOpened)
            {
                root.Dispose();
            }

            return ValueTask.CompletedTask;
        }
    }

    private sealed class Peeked(string name, StoreIdentity? identity) : StorageFactory
    {
        public override string Name => name;

        public override string? StoreId => identity?.StoreId;

        public override uint HighestBoot => identity?.HighestBoot ?? 0;

        public override ValueTask<IObjectStorage> OpenAsync(CancellationToken cancellationToken) =>
            throw new InvalidOperationException("The storage is not locked.");

        public override ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class Memory(long? maxSize) : StorageFactory
    {
        public override ValueTask<IObjectStorage> OpenAsync(CancellationToken cancellationToken) =>
            ValueTask.FromResult<IObjectStorage>(new MemoryObjectStorage(maxSize));

        public override ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class Gateway(GatewayObjectStorage storage, string name) : StorageFactory
    {
        private bool _isOpened;

        public override string Name => name;

        public override string? StoreId => storage.StoreId;

        public override uint HighestBoot => storage.HighestBoot;

        public override IOwnerFile OwnerFile => storage.OwnerFile;

        public override ValueTask ClaimAsync(string storeId, uint boot, CancellationToken cancellationToken) =>
            storage.ClaimAsync(storeId, boot, cancellationToken);

        public override ValueTask<IObjectStorage> OpenAsync(CancellationToken cancellationToken)
        {
            _isOpened = true;
            return ValueTask.FromResult<IObjectStorage>(storage);
        }

        public override ValueTask DisposeAsync() => _isOpened ? ValueTask.CompletedTask : storage.DisposeAsync();
    }
}
