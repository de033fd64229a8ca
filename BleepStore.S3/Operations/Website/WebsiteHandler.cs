using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Website;

/// <summary>
/// Serves a bucket as a static website. Each object is read with the permissions of an anonymous caller. See
/// https://docs.aws.amazon.com/AmazonS3/latest/userguide/WebsiteEndpoints.html
/// </summary>
internal sealed class WebsiteHandler(
    IMetadataStore metadata,
    VerifiedRequest.Verifier verifier,
    Authorizer authorizer,
    AclUsage acls,
    ObjectReadHandler read
)
{
    private static readonly string[] ReadHeaders =
    [
        "Range",
        "If-Range",
        "If-Match",
        "If-None-Match",
        "If-Modified-Since",
        "If-Unmodified-Since",
    ];

    /// <summary>Returns the requested page, a redirect or an error page.</summary>
    public async ValueTask<S3Response> HandleAsync(IncomingRequest request, CancellationToken cancellationToken)
    {
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            var rejection = S3Errors.MethodNotAllowed.With("Method", request.Method).With("ResourceType", "OBJECT");
            return WebsiteErrorPage.Create(rejection, request).With("Allow", "GET, HEAD");
        }

        var name = request.Bucket ?? "";
        if (await metadata.FindBucketAsync(name, cancellationToken) is not { } bucket)
        {
            return WebsiteErrorPage.Create(Authorizer.MissingBucket(name), request);
        }

        if (WebsiteConfiguration.Document.Find(bucket) is not { } website)
        {
            return WebsiteErrorPage.Create(S3Errors.NoSuchWebsiteConfiguration.With("BucketName", name), request);
        }

        if (website.RedirectAll is { } redirect)
        {
            return WebsiteRouting.ToOtherSite(request, redirect);
        }

        return WebsiteRouting.Find(website, request, errorCode: null)
            ?? await PageAsync(request, website, cancellationToken);
    }

    private async ValueTask<S3Response> PageAsync(
        IncomingRequest request,
        WebsiteConfiguration website,
        CancellationToken cancellationToken
    )
    {
        var key = request.Key ?? "";
        var isDirectory = key.Length == 0 || key.EndsWith('/');
        var page = await ReadAsync(
            request,
            isDirectory ? key + website.IndexSuffix : key,
            request.Method,
            isRequested: true,
            cancellationToken
        );
        if (page.Error is not { } error || error.Status == StatusCodes.Status304NotModified)
        {
            return FindRedirect(page) ?? page;
        }

        var mayNameDirectory = !isDirectory && error.Status is 403 or 404;
        if (
            mayNameDirectory
            && await ReadAsync(request, $"{key}/{website.IndexSuffix}", "HEAD", isRequested: false, cancellationToken)
                is { Error: null } index
        )
        {
            return WebsiteRouting.ToDirectory(key).WithAclUseFrom(index);
        }

        var failure = WebsiteRouting.Find(website, request, error.Status)
            ?? await ErrorAsync(request, website, error, cancellationToken);
        return failure.WithAclUseFrom(page);
    }

    private async ValueTask<S3Response> ErrorAsync(
        IncomingRequest request,
        WebsiteConfiguration website,
        S3Error error,
        CancellationToken cancellationToken
    )
    {
        if (website.ErrorKey is null || error.Status >= 500)
        {
            return WebsiteErrorPage.Create(error, request);
        }

        var document = await ReadAsync(
            request,
            website.ErrorKey,
            request.Method,
            isRequested: false,
            cancellationToken
        );
        return document.Error is { } failed
            ? WebsiteErrorPage.Create(error, request, failed)
            : FindRedirect(document)
                ?? S3Response
                    .FromContent(error.Status, document.Content, document.ContentLength ?? 0, document.Reads)
                    .WithHeadersFrom(document)
                    .WithAclUseFrom(document)
                    .WithError(error);
    }

    /// <summary>Returns a 301 response if the object has a website redirect location; otherwise, null.</summary>
    private static S3Response? FindRedirect(S3Response page)
    {
        foreach (var (name, value) in page.Headers)
        {
            if (name == WebsiteRedirectLocation.Header)
            {
                page.Content?.Dispose();
                var redirect = S3Response.Redirect(StatusCodes.Status301MovedPermanently);
                return redirect.With("Location", value).WithAclUseFrom(page);
            }
        }

        return null;
    }

    /// <summary>Performs an anonymous GetObject or HeadObject request.</summary>
    /// <param name="isRequested">True for the page that the visitor asked for, to which its range and conditions apply.</param>
    private async ValueTask<S3Response> ReadAsync(
        IncomingRequest request,
        string key,
        string method,
        bool isRequested,
        CancellationToken cancellationToken
    )
    {
        var headers = new HeaderDictionary();
        foreach (var name in ReadHeaders)
        {
            if (isRequested && request.Headers.TryGetValue(name, out var values))
            {
                headers[name] = values;
            }
        }

        // Copy these two headers because bucket policy conditions can test them.
        headers["User-Agent"] = request.Headers.UserAgent;
        headers["Referer"] = request.Headers.Referer;
        var objectRequest = new IncomingRequest
        {
            Method = method,
            RawPath = request.RawPath,
            Query = S3Query.Empty,
            Headers = headers,
            Host = request.Host,
            RemoteAddress = request.RemoteAddress,
            Origin = request.Origin,
            IsTls = request.IsTls,
            TlsVersion = request.TlsVersion,
            Bucket = request.Bucket,
            Key = key,
            IsVirtualHostStyle = true,
            Dialect = request.Dialect,
            RequestId = request.RequestId,
            Body = Stream.Null,
            ContentLength = null,
        };
        var definition = HttpMethods.IsHead(method) ? HeadObject.Definition : GetObject.Definition;
        var verified = await verifier.VerifyAsync(objectRequest, cancellationToken);
        var (authorization, denial) = await authorizer.AuthorizeAsync(verified, definition, cancellationToken);
        if (
            denial is not null
            && !await IsMissingPageAsync(verified, definition, authorization.Bucket, cancellationToken)
        )
        {
            return denial;
        }

        _ = RequesterPays.Charges(verified, authorization, out var isUnpaid);
        if (isUnpaid)
        {
            return RequesterPays.Unpaid;
        }

        if (denial is not null)
        {
            return S3Errors.NoSuchKey.With("Key", key);
        }

        // A redirect has no content, so no range can be unsatisfiable.
        if (authorization.Object?.WebsiteRedirect is not null)
        {
            headers.Remove("Range");
        }

        try
        {
            var authorized = new S3Request(verified, definition, authorization);
            var response = await read.HandleAsync(
                authorized,
                withContent: !HttpMethods.IsHead(method),
                cancellationToken
            );
            await acls.MarkAsync(authorized, response, cancellationToken);
            return response;
        }
        catch (S3Exception e) when (e.Error.Status < 500 || !isRequested)
        {
            // The object cannot be decrypted. That must not replace the outcome of the page that the visitor asked for.
            return e.Error;
        }
    }

    // The S3 endpoint reveals a missing key only to callers who can list it. A website also does if the policy would let everyone read the key.
    private async ValueTask<bool> IsMissingPageAsync(
        VerifiedRequest request,
        S3OperationDefinition definition,
        BucketRecord? bucket,
        CancellationToken cancellationToken
    )
    {
        if (bucket is null)
        {
            return false;
        }

        var getObject = AccessRequirement.OnKey("s3:GetObject", permission: null, request.Incoming);
        if (!await authorizer.IsAllowedAsync(request, definition, getObject, bucket, cancellationToken))
        {
            return false;
        }

        return await metadata.FindObjectAsync(bucket.BucketId, request.Key ?? "", cancellationToken) is null;
    }
}
