using Amazon.Runtime;

namespace BleepStore.Storage.Aws;

/// <summary>Makes the SDK's timeout and cancellation cover the documents in responses.</summary>
/// <param name="storageTrust">Set for an S3 endpoint, and null for another AWS service.</param>
internal sealed class S3HttpClientFactory(TimeSpan timeout, CaBundle? storageTrust = null) : HttpClientFactory
{
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
        storageTrust is null
            ? BufferingHandler.CreateClient(timeout)
            : BufferingHandler.CreateStorageClient(timeout, storageTrust);
}
