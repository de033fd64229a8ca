using Amazon.Runtime;

namespace BleepStore.Storage.Aws;

/// <summary>Makes the SDK's timeout and cancellation cover the documents in responses.</summary>
internal sealed class S3HttpClientFactory(TimeSpan timeout) : HttpClientFactory
{
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => BufferingHandler.CreateClient(timeout);
}
