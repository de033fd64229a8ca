using Amazon.Runtime;

namespace BleepStore.Metadata.DynamoDb;

/// <summary>Makes the SDK's timeout cover the response body.</summary>
internal sealed class DynamoHttpClientFactory(TimeSpan timeout) : HttpClientFactory
{
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => BufferingHandler.CreateClient(timeout);
}
