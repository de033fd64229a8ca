using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Service;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio;

/// <summary>
/// MinIO's ListBuckets. If the caller lacks <c>s3:ListAllMyBuckets</c>, the response is filtered. It lists a bucket of the caller's account
/// only if the caller has <c>s3:ListBucket</c> or <c>s3:GetBucketLocation</c> on that bucket.
/// </summary>
internal sealed class FilteredListBuckets(IMetadataStore metadata, Authorizer authorizer, StoreRegion region, ListingLimiter limiter) : IS3Operation
{
    private const int PageSize = 1000;
    private static readonly S3Query TopLevel = S3Query.Parse("prefix=&delimiter=/");
    private static readonly string[] RevealingActions = ["s3:ListBucket", "s3:GetBucketLocation"];

    private readonly ListBuckets _list = new(metadata, region, limiter);

    // The handler performs all authorization.
    public static S3OperationDefinition Definition { get; } = ListBuckets.Definition with { Requirements = _ => [] };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var (_, denial) = await authorizer.AuthorizeAsync(request.Verified, ListBuckets.Definition, cancellationToken);
        if (denial is null)
        {
            return await _list.HandleAsync(request, cancellationToken);
        }

        if (request.Caller is not Caller.Account || (await ListVisibleAsync(request, prefix: "", after: null, limit: 1, cancellationToken)).IsEmpty)
        {
            return denial;
        }

        return await _list.ListAsync(request, (prefix, after, limit) => ListVisibleAsync(request, prefix, after, limit, cancellationToken), cancellationToken);
    }

    private async ValueTask<ImmutableArray<BucketRecord>> ListVisibleAsync(
        S3Request request, string prefix, string? after, int limit, CancellationToken cancellationToken)
    {
        var visible = ImmutableArray.CreateBuilder<BucketRecord>();
        while (true)
        {
            var page = await metadata.ListBucketsAsync(request.CallerId, prefix, after, PageSize, cancellationToken);
            foreach (var bucket in page)
            {
                if (visible.Count < limit && await IsVisibleAsync(request, bucket, cancellationToken))
                {
                    visible.Add(bucket);
                }
            }

            if (visible.Count == limit || page.Length < PageSize)
            {
                return visible.DrainToImmutable();
            }

            after = page[^1].Name;
        }
    }

    private async ValueTask<bool> IsVisibleAsync(S3Request request, BucketRecord bucket, CancellationToken cancellationToken)
    {
        var listing = VerifiedRequest.Verifier.ForObject(request.Verified, bucket.Name, key: null, TopLevel);
        foreach (var action in RevealingActions)
        {
            var requirement = AccessRequirement.OnBucket(action, permission: null, listing.Incoming);
            if (await authorizer.IsAllowedAsync(listing, Definition, requirement, bucket, cancellationToken))
            {
                return true;
            }
        }

        return false;
    }
}
