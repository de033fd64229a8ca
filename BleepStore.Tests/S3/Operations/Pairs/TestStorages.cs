using BleepStore.Emulators;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Gcp;
using BleepStore.Storage.Sqlite;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Operations.Pairs;

/// <summary>Opens a storage backend for a server, along with the service behind it.</summary>
public interface ITestStorage : IAsyncDisposable
{
    internal Task<IObjectStorage> OpenAsync();
}

/// <summary>Object data on another S3 server.</summary>
public sealed class AwsTestStorage : ITestStorage
{
    private S3TestHost? _upstream;

    async Task<IObjectStorage> ITestStorage.OpenAsync()
    {
        _upstream = await S3TestHost.StartAsync();
        var client = _upstream.Client();
        await client.PutBucketAsync("blobs", CancellationToken.None);
        return await Claim.ByAsync(
            await GatewayObjectStorage.OpenAsync(new S3BlobProvider(client, "blobs", "store/"), CancellationToken.None)
        );
    }

    public ValueTask DisposeAsync() => _upstream?.DisposeAsync() ?? ValueTask.CompletedTask;
}

/// <summary>Object data in a database.</summary>
public sealed class SqliteTestStorage : ITestStorage
{
    private readonly TemporaryDirectory _directory = new();

    async Task<IObjectStorage> ITestStorage.OpenAsync() =>
        await Claim.ByAsync(
            await SqliteObjectStorage.OpenAsync(
                _directory.Join("blobs.db"),
                mayRemove: true,
                maxSizeBytes: null,
                TimeProvider.System,
                CancellationToken.None
            )
        );

    public ValueTask DisposeAsync()
    {
        _directory.Dispose();
        return ValueTask.CompletedTask;
    }
}

/// <summary>Object data in Azure Blob Storage.</summary>
public sealed class AzureTestStorage : ITestStorage
{
    private readonly Azurite _azurite = new();

    async Task<IObjectStorage> ITestStorage.OpenAsync()
    {
        await _azurite.InitializeAsync();
        _azurite.Require();
        return await Claim.ByAsync(
            await GatewayObjectStorage.OpenAsync(
                AzureObjectStorage.Connect(_azurite.ConnectionString, _azurite.Container, "store/"),
                CancellationToken.None
            )
        );
    }

    public ValueTask DisposeAsync() => _azurite.DisposeAsync();
}

/// <summary>Object data in Google Cloud Storage.</summary>
public sealed class GcpTestStorage : ITestStorage
{
    private readonly GcsFixture _server = new();

    async Task<IObjectStorage> ITestStorage.OpenAsync()
    {
        await _server.InitializeAsync();
        return await Claim.ByAsync(
            await GatewayObjectStorage.OpenAsync(
                GcsObjectStorage.Connect(
                    credentialsFile: null,
                    _server.Endpoint.ToString(),
                    GcsServer.Bucket,
                    "store/"
                ),
                CancellationToken.None
            )
        );
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}

/// <summary>Claims a storage location for the store.</summary>
internal static class Claim
{
    public static async Task<IObjectStorage> ByAsync(BleepStore.Storage.Gateways.GatewayObjectStorage storage)
    {
        await storage.ClaimAsync(new string('a', 32), 1, CancellationToken.None);
        return storage;
    }
}
