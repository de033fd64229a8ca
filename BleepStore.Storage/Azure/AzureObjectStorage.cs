using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Storage.Blobs;
using BleepStore.Storage.Gateways;

namespace BleepStore.Storage.Azure;

/// <summary>Opens a storage backend on Azure Blob Storage.</summary>
public static class AzureObjectStorage
{
    private static readonly HttpClientTransport Transport = new(
        BufferingHandler.CreateStorageClient(Timeout.InfiniteTimeSpan, trust: null)
    );

    /// <summary>Opens the backend and reads <c>store.json</c>, which identifies the store that owns the blobs.</summary>
    /// <param name="connectionString">The storage account connection string, including the account key.</param>
    /// <param name="container">The name of an existing container.</param>
    /// <param name="prefix">The name prefix for all blobs. May be empty.</param>
    /// <param name="naming">Whether Azure blobs are named after BleepStore's blob id or after the client's bucket and key.</param>
    /// <exception cref="StorageUnavailableException">The account is unreachable or rejected the request.</exception>
    /// <exception cref="FormatException">The connection string is invalid.</exception>
    public static ValueTask<GatewayObjectStorage> OpenAsync(
        string connectionString,
        string container,
        string prefix,
        TimeProvider time,
        CancellationToken cancellationToken,
        ObjectNaming naming = ObjectNaming.Id
    ) =>
        GatewayObjectStorage.OpenAsync(
            Connect(connectionString, container, prefix),
            cancellationToken,
            time: time,
            naming: naming
        );

    internal static AzureBlobProvider Connect(
        string connectionString,
        string container,
        string prefix,
        ProviderClasses? classes = null
    ) => Connect(new RotatingSecret(connectionString), container, prefix, classes);

    internal static AzureBlobProvider Connect(
        RotatingSecret connectionString,
        string container,
        string prefix,
        ProviderClasses? classes
    ) =>
        new(connectionString.Derive(text => new BlobContainerClient(text, container, CreateOptions())), prefix)
        {
            Classes = classes,
            Secret = connectionString,
        };

    /// <summary>Returns the blob service that a connection string names, without a shared access signature.</summary>
    /// <exception cref="FormatException">The connection string is invalid.</exception>
    internal static string DestinationOf(string connectionString) =>
        new BlobServiceClient(connectionString).Uri.GetLeftPart(UriPartial.Path);

    internal static AzureBlobProvider ConnectAs(
        TokenCredential credential,
        Uri endpoint,
        string container,
        string prefix,
        ProviderClasses? classes = null
    )
    {
        var client = new BlobServiceClient(endpoint, credential, CreateOptions()).GetBlobContainerClient(container);
        return new(() => client, prefix) { Classes = classes };
    }

    private static BlobClientOptions CreateOptions()
    {
        var options = new BlobClientOptions();
        // ProviderCalls handles timeouts and retries.
        options.Retry.MaxRetries = 0;
        options.Retry.NetworkTimeout = Timeout.InfiniteTimeSpan;
        options.Transport = Transport;
        return options;
    }
}
