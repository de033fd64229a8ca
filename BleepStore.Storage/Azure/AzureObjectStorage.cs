using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Storage.Blobs;
using BleepStore.Storage.Gateways;

namespace BleepStore.Storage.Azure;

/// <summary>Connects to Azure Blob Storage.</summary>
internal static class AzureObjectStorage
{
    private static readonly HttpClientTransport Transport = new(
        BufferingHandler.CreateStorageClient(Timeout.InfiniteTimeSpan, trust: null)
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
