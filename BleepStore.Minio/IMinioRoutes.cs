namespace BleepStore.Minio;

/// <summary>
/// A MinIO API that is served under one path prefix on the S3 listener. The request arrives unauthenticated, so the implementation must
/// verify the signature and write the whole response, including errors.
/// </summary>
internal interface IMinioRoutes
{
    /// <summary>The start of every path in this API, such as <c>/minio/admin/</c>.</summary>
    string Prefix { get; }

    Task HandleAsync(HttpContext context);
}
