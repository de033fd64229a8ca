using System.Net;
using BleepStore.Storage;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Gcp;
using Google.Apis.Http;
using Google.Apis.Services;
using Google.Apis.Storage.v1;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Google Cloud Storage can drop an upload session at any time.</summary>
public sealed class GcsSessionTests
{
    [Theory]
    [InlineData(HttpStatusCode.Gone, true)]
    [InlineData(HttpStatusCode.NotFound, true)]
    [InlineData(HttpStatusCode.Forbidden, false)]
    public async Task An_upload_of_one_part_is_retried_if_its_session_is_lost(HttpStatusCode status, bool isRetried)
    {
        using var service = new StorageService(
            new BaseClientService.Initializer
            {
                BaseUri = "http://127.0.0.1/storage/v1/",
                HttpClientFactory = new Sessions(status),
            }
        );
        await using var provider = new GcsBlobProvider(service, "bucket", "");
        var target = new NewObject("key") { Blob = new BlobId(0, 1, 1) };

        var failure = await Should.ThrowAsync<ProviderRequestException>(() =>
            provider.PutAsync(target, Part.Of(TestBytes.Make(10)), TestContext.Current.CancellationToken)
        );

        provider.Classify(failure).Kind.ShouldBe(isRetried ? FaultKind.Transient : FaultKind.Rejected);
    }

    /// <summary>Starts sessions without a network, and answers their data with a status.</summary>
    private sealed class Sessions(HttpStatusCode status) : HttpClientFactory
    {
        protected override HttpMessageHandler CreateHandler(CreateHttpClientArgs args) => new Handler(status);

        private sealed class Handler(HttpStatusCode status) : HttpMessageHandler
        {
            protected override Task<HttpResponseMessage> SendAsync(
                HttpRequestMessage request,
                CancellationToken cancellationToken
            ) =>
                Task.FromResult(
                    new HttpResponseMessage(request.Method == HttpMethod.Post ? HttpStatusCode.OK : status)
                    {
                        Headers = { Location = request.RequestUri },
                    }
                );
        }
    }
}
