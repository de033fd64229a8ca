using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Storage.Gateways;
using Google;
using Google.Apis.Storage.v1;

namespace BleepStore.Storage.Gcp;

/// <summary>
/// Stores blobs in a Google Cloud Storage bucket, optionally under a name prefix. Data is streamed directly through the SDK's HttpClient.
/// The SDK's higher-level APIs are unsuitable: the download API writes to a stream instead of returning one, and the upload API reads ahead
/// in its source stream.
/// </summary>
/// <param name="service">A client with retries disabled, because <see cref="ProviderCalls"/> handles retries. This instance takes
/// ownership of the client.</param>
internal sealed class GcsBlobProvider(StorageService service, string bucket, string prefix) : IBlobProvider
{
    /// <summary>The <see cref="StoredBlob.Backend"/> value for this provider.</summary>
    public const string BackendName = "gcp";

    private const int NamesPerPage = 1000;

    // A generation is the GCS version number of an object. Requiring generation 0 makes the write fail if the object already exists.
    private const string IfNotExists = "&ifGenerationMatch=0";

    /// <summary>The storage classes of new objects, or null for the provider's default.</summary>
    public ProviderClasses? Classes { get; init; }

    public RotatingSecret? Secret { get; init; }

    public string Name => BackendName;

    public string Location => $"gs://{bucket}/{prefix}".TrimEnd('/');

    public int MaximumParts => int.MaxValue;

    public async Task<bool> IsVersioningEnabledAsync(CancellationToken cancellationToken)
    {
        var get = service.Buckets.Get(bucket);
        get.Fields = "versioning";
        return (await get.ExecuteAsync(cancellationToken)).Versioning?.Enabled == true;
    }

    public async Task<string> PutAsync(NewObject target, Part content, CancellationToken cancellationToken)
    {
        if (target.Blob is not null || Classes is not null)
        {
            // A simple media upload cannot carry the blob id or a storage class, so use a resumable upload.
            return await PutResumableAsync(target, content, cancellationToken);
        }

        using var request = new HttpRequestMessage(HttpMethod.Post, UploadUri("media", target))
        {
            Content = ContentOf(content),
        };
        using var response = await SendAsync(request, cancellationToken);
        return await ReadVersionAsync(response, cancellationToken);
    }

    public async Task<IProviderUpload> BeginUploadAsync(NewObject target, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, UploadUri("resumable", target));
        var description = new JsonObject();
        if (target.Blob is { } blob)
        {
            description["metadata"] = new JsonObject { [NewObject.BlobTag] = blob.ToString() };
        }

        if (Classes is not null)
        {
            description["storageClass"] = Classes.Of(target);
        }

        request.Content =
            description.Count > 0
                ? new StringContent(description.ToJsonString(), Encoding.UTF8, "application/json")
                : new ByteArrayContent([]);
        using var response = await SendAsync(request, cancellationToken);
        return new GcsUpload(
            this,
            response.Headers.Location ?? throw new IOException("The resumable upload response has no Location header.")
        );
    }

    public async Task<ProviderContent> GetAsync(
        ObjectName name,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var get = service.Objects.Get(bucket, prefix + name.Name);
        get.Generation = GenerationOf(name);
        get.Alt = StorageBaseServiceRequest<Google.Apis.Storage.v1.Data.Object>.AltEnum.Media;
        using var request = get.CreateRequest();
        request.Headers.Range = new RangeHeaderValue(offset, offset + length - 1);
        var response = await SendAsync(request, cancellationToken);
        try
        {
            var total = response.Content.Headers.ContentRange?.Length ?? response.Content.Headers.ContentLength ?? 0;
            return new ProviderContent(await response.Content.ReadAsStreamAsync(cancellationToken), total, response);
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    public async Task<ProviderObject> FindAsync(ObjectName name, CancellationToken cancellationToken)
    {
        var get = service.Objects.Get(bucket, prefix + name.Name);
        get.Generation = GenerationOf(name);
        get.Fields = "size,generation,metadata";
        return Describe(await get.ExecuteAsync(cancellationToken));
    }

    public async Task<string> CopyAsync(ObjectName source, NewObject target, CancellationToken cancellationToken)
    {
        var description = new Google.Apis.Storage.v1.Data.Object { StorageClass = Classes?.Of(target) };
        if (target.Blob is { } blob)
        {
            description.Metadata = new Dictionary<string, string> { [NewObject.BlobTag] = blob.ToString() };
        }

        var rewrite = service.Objects.Rewrite(description, bucket, prefix + source.Name, bucket, prefix + target.Name);
        rewrite.SourceGeneration = GenerationOf(source);
        // Rewriting a large object takes several requests.
        while (true)
        {
            var step = await rewrite.ExecuteAsync(cancellationToken);
            if (step.Done != false)
            {
                return VersionOf(step.Resource?.Generation);
            }

            rewrite.RewriteToken = step.RewriteToken;
        }
    }

    public Task DeleteAsync(ObjectName name, CancellationToken cancellationToken)
    {
        var delete = service.Objects.Delete(bucket, prefix + name.Name);
        delete.Generation = GenerationOf(name);
        return delete.ExecuteAsync(cancellationToken);
    }

    public async Task<ProviderPage> ListAsync(string? next, CancellationToken cancellationToken)
    {
        var list = service.Objects.List(bucket);
        list.Prefix = prefix;
        list.PageToken = next;
        list.MaxResults = NamesPerPage;
        list.Fields = "items(name,size),nextPageToken";
        var page = await list.ExecuteAsync(cancellationToken);
        return new ProviderPage(
            [.. (page.Items ?? []).Select(item => (item.Name[prefix.Length..], (long)(item.Size ?? 0)))],
            page.NextPageToken
        );
    }

    public async Task<ProviderVersions> ListVersionsAsync(string? next, CancellationToken cancellationToken)
    {
        var list = service.Objects.List(bucket);
        list.Prefix = prefix;
        list.PageToken = next;
        list.MaxResults = NamesPerPage;
        list.Versions = true;
        list.Fields = "items(name,size,generation,metadata),nextPageToken";
        var page = await list.ExecuteAsync(cancellationToken);
        return new ProviderVersions(
            [
                .. (page.Items ?? []).Select(item =>
                    (new ObjectName(item.Name[prefix.Length..], VersionOf(item.Generation)), Describe(item))
                ),
            ],
            page.NextPageToken
        );
    }

    /// <summary>Does nothing. Incomplete GCS uploads cannot be listed, are not billed, and expire after a week.</summary>
    public Task<string?> AbortUploadsAsync(
        Func<string, DateTimeOffset?, bool> isAbandoned,
        string? next,
        CancellationToken cancellationToken
    ) => Task.FromResult<string?>(null);

    public ProviderFault Classify(Exception exception) =>
        exception switch
        {
            ProviderRequestException e => e.Fault,
            GoogleApiException { HttpStatusCode: >= HttpStatusCode.Continue } e => new ProviderFault(
                KindOf(e.HttpStatusCode, e.Error?.Message),
                e.Error?.Message ?? e.Message
            ),
            HttpRequestException
            or IOException
            or OperationCanceledException
            or TimeoutException
            or GoogleApiException => new ProviderFault(
                FaultKind.Transient,
                (exception.InnerException ?? exception).Message
            ),
            _ => new ProviderFault(FaultKind.Rejected, exception.Message),
        };

    public ValueTask DisposeAsync()
    {
        service.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Creates request content from the part's current position to its end.</summary>
    public static StreamContent ContentOf(Part part)
    {
        // The request disposes its content. Disposing a Part is a no-op, so it remains usable for retries.
        var content = new StreamContent(part, FrameLayout.FrameSize);
        content.Headers.ContentLength = part.Length - part.Position;
        content.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        return content;
    }

    /// <summary>Sends a request and returns when the response headers arrive.</summary>
    /// <exception cref="ProviderRequestException">The response has an error status.</exception>
    public async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await service.HttpClient.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            cancellationToken
        );
        if (response.IsSuccessStatusCode || response.StatusCode == GcsUpload.Incomplete)
        {
            return response;
        }

        using (response)
        {
            var text = await response.Content.ReadAsStringAsync(cancellationToken);
            throw new ProviderRequestException(
                KindOf(response.StatusCode, text),
                $"{(int)response.StatusCode}: {text[..Math.Min(text.Length, 300)].ReplaceLineEndings(" ")}"
            );
        }
    }

    private async Task<string> PutResumableAsync(NewObject target, Part content, CancellationToken cancellationToken)
    {
        var upload = await BeginUploadAsync(target, cancellationToken);
        try
        {
            await upload.AddAsync(1, content, isLast: true, cancellationToken);
        }
        catch (ProviderRequestException e) when (e.Fault.Kind == FaultKind.NotFound)
        {
            // The service has dropped the session. The only part is still in memory, so a retry can start another one.
            throw new ProviderRequestException(FaultKind.Transient, e.Message);
        }

        return await upload.CompleteAsync(cancellationToken);
    }

    private static FaultKind KindOf(HttpStatusCode status, string? message) =>
        status switch
        {
            HttpStatusCode.NotFound when message?.Contains("bucket does not exist", StringComparison.Ordinal) == true =>
                FaultKind.Rejected,
            HttpStatusCode.NotFound or HttpStatusCode.Gone => FaultKind.NotFound,
            HttpStatusCode.PreconditionFailed => FaultKind.Exists,
            HttpStatusCode.RequestedRangeNotSatisfiable => FaultKind.OutOfRange,
            HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable => FaultKind.Throttled,
            HttpStatusCode.RequestTimeout
            or (>= HttpStatusCode.InternalServerError and not HttpStatusCode.NotImplemented) => FaultKind.Transient,
            _ => FaultKind.Rejected,
        };

    /// <summary>Reads the object's generation (its GCS version number) from a response body.</summary>
    public static async Task<string> ReadVersionAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        await using var body = await response.Content.ReadAsStreamAsync(cancellationToken);
        return (string?)(await JsonNode.ParseAsync(body, cancellationToken: cancellationToken))?["generation"] ?? "";
    }

    private static ProviderObject Describe(Google.Apis.Storage.v1.Data.Object found) =>
        new(
            (long)(found.Size ?? 0),
            VersionOf(found.Generation),
            NewObject.ReadTag(found.Metadata?.TryGetValue(NewObject.BlobTag, out var tag) == true ? tag : null)
        );

    private static string VersionOf(long? generation) => generation?.ToString(CultureInfo.InvariantCulture) ?? "";

    private static long? GenerationOf(ObjectName name) =>
        name.Version.Length == 0 ? null : long.Parse(name.Version, CultureInfo.InvariantCulture);

    private string UploadUri(string type, NewObject target) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{new Uri(service.BaseUri).GetLeftPart(UriPartial.Authority)}/upload/storage/v1/b/{bucket}/o"
                + $"?uploadType={type}&name={Uri.EscapeDataString(prefix + target.Name)}{(target.MustBeNew ? IfNotExists : "")}"
        );
}
