namespace BleepStore.Common;

/// <summary>
/// Receives the whole response within a request's timeout, unless the response is a download of an S3 object. The AWS SDK parses documents
/// with blocking reads that it cannot cancel, so a response that stalls after its headers would hold the request and a thread forever.
/// </summary>
internal sealed class BufferingHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const long MaxDocumentBytes = 64 << 20;

    /// <summary>Creates a client that does not follow redirects.</summary>
#pragma warning disable CA2000 // The client disposes its handlers.
    public static HttpClient CreateClient(TimeSpan timeout)
        => new(new BufferingHandler(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false })) { Timeout = timeout };
#pragma warning restore CA2000

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await base.SendAsync(request, cancellationToken);
        var isObject = request.Method == HttpMethod.Get && response.IsSuccessStatusCode
            && (response.Headers.NonValidated.Contains("ETag") || response.Content.Headers is { ContentRange: not null } or { LastModified: not null });
        if (isObject || request.Method == HttpMethod.Head)
        {
            return response;
        }

        try
        {
            await response.Content.LoadIntoBufferAsync(MaxDocumentBytes, cancellationToken);
            return response;
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }
}
