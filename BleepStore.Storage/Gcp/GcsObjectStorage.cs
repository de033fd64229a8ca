using System.Net;
using BleepStore.Storage.Gateways;
using Google.Apis.Http;
using Google.Apis.Services;
using Google.Apis.Storage.v1;

namespace BleepStore.Storage.Gcp;

/// <summary>Connects to Google Cloud Storage.</summary>
internal static class GcsObjectStorage
{
    internal const string Scope = "https://www.googleapis.com/auth/devstorage.read_write";

    internal static GcsBlobProvider Connect(
        string? credentialsFile,
        string? endpointUrl,
        string bucket,
        string prefix
    ) =>
        ConnectAs(
            credentialsFile is null ? null : GoogleCredentialsFile.Read(credentialsFile, Scope),
            endpointUrl,
            bucket,
            prefix
        );

    internal static GcsBlobProvider ConnectAs(
        IConfigurableHttpClientInitializer? credential,
        string? endpointUrl,
        string bucket,
        string prefix,
        ProviderClasses? classes = null,
        RotatingSecret? secret = null
    )
    {
#pragma warning disable CA2000 // The provider disposes it.
        var service = new StorageService(
            new BaseClientService.Initializer
            {
                ApplicationName = "BleepStore",
                BaseUri = endpointUrl is null ? null : endpointUrl.TrimEnd('/') + "/storage/v1/",
                HttpClientFactory = new TransferClientFactory(),
                HttpClientInitializer = credential,
                // The storage backend handles timeouts and retries.
                DefaultExponentialBackOffPolicy = ExponentialBackOffPolicy.None,
            }
        );
#pragma warning restore CA2000
        service.HttpClient.Timeout = Timeout.InfiniteTimeSpan;
        return new GcsBlobProvider(service, bucket, prefix) { Classes = classes, Secret = secret };
    }

    private sealed class TransferClientFactory : HttpClientFactory
    {
#pragma warning disable CA2000 // The outer handler disposes the inner one.
        protected override HttpMessageHandler CreateHandler(CreateHttpClientArgs args) =>
            new ThrottleHandler(
                new TransferHandler(TimeProvider.System, static handler =>
                    handler.AutomaticDecompression = DecompressionMethods.GZip
                )
            );
#pragma warning restore CA2000
    }
}
