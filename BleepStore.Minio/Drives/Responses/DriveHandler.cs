using System.Collections.Specialized;
using System.Net;
using System.Web;
using System.Xml.Linq;

namespace BleepStore.Minio.Drives.Responses;

/// <summary>Answers the S3 requests of an import from MinIO's drives, as MinIO would. It opens no connection.</summary>
internal sealed class DriveHandler(MinioDrives drives, VersionCache cache) : HttpMessageHandler
{
    private readonly ListingResponses _listings = new(drives, cache);
    private readonly ObjectResponses _objects = new(drives, cache);

    public DriveHandler(MinioDrives drives)
        : this(drives, new VersionCache(drives)) { }

    public Guid DeploymentId => drives.DeploymentId;

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    ) => Task.Run(() => Respond(request), cancellationToken);

    private HttpResponseMessage Respond(HttpRequestMessage request)
    {
        try
        {
            return Route(request, HttpUtility.ParseQueryString(request.RequestUri!.Query));
        }
        catch (Exception e) when (Drive.IsFault(e))
        {
            // The import neither retries this status nor takes it to mean that something is absent.
            return DriveResponse.Error(HttpStatusCode.UnprocessableContent, "Unreadable", e.Message);
        }
    }

    private HttpResponseMessage Route(HttpRequestMessage request, NameValueCollection query)
    {
        var path = Uri.UnescapeDataString(request.RequestUri!.AbsolutePath);
        if (path == "/minio/admin/v3/get-bucket-quota" && query["bucket"] is { } name)
        {
            return SettingResponses.Get(drives, name, "quota");
        }

        return path[1..].Split('/', 2) switch
        {
            [""] => ListBuckets(),
            [var bucket, var key] => _objects.Get(bucket, key, query, request),
            [var bucket] when drives.Buckets.TryOpen(bucket) => (query["versions"] ?? query["list-type"]) is null
                ? SettingResponses.Get(drives, bucket, query.AllKeys.FirstOrDefault() ?? "")
                : _listings.List(bucket, query),
            _ => DriveResponse.Error(HttpStatusCode.NotFound, "NoSuchBucket", "The drives have no such bucket."),
        };
    }

    private HttpResponseMessage ListBuckets()
    {
        var buckets = drives.Buckets.List().Select(name => new XElement("Bucket", new XElement("Name", name)));
        return DriveResponse.Xml(new XElement("ListAllMyBucketsResult", new XElement("Buckets", buckets)));
    }
}
