using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;

namespace BleepStore.Minio;

/// <summary>How much of a live event a watcher may see.</summary>
internal enum EventVisibility
{
    Hidden,
    WithoutDetails,
    Whole,
}

/// <summary>Keeps a stream of live events from showing keys that a Deny hides from listings, or details of unreadable objects.</summary>
internal sealed class WatchPermissions(AccessRules rules, S3Denials denials, IMetadataStore metadata)
{
    public const string OneBucket = "s3:ListenBucketNotification";
    public const string AllBuckets = "s3:ListenNotification";

    /// <summary>Returns true if a Deny names the action for all buckets, and covers the one bucket that the request watches.</summary>
    public async ValueTask<bool> IsBucketDeniedAsync(S3Request request, CancellationToken cancellationToken) =>
        request.Incoming.Bucket is { } name
        && await denials.NamesAsync(CreateCheck(request, AllBuckets, name, request.Bucket), cancellationToken);

    /// <summary>Decides about one event of a stream whose own permission has just been rechecked.</summary>
    public async ValueTask<EventVisibility> DecideAsync(
        S3Request request,
        OutboxEvent row,
        CancellationToken cancellationToken
    )
    {
        // If the bucket has been deleted, the caller's identity policies still apply.
        var bucket = request.Incoming.Bucket is null
            ? await metadata.FindBucketAsync(row.Bucket, cancellationToken)
            : request.Bucket;
        if (!await MayWatchAsync(request, row.Bucket, bucket, cancellationToken))
        {
            return EventVisibility.Hidden;
        }

        var listing = CreateCheck(request, "s3:ListBucket", row.Bucket, bucket);
        if (
            await denials.CoversAsync(
                listing.WithRequirement(listing.Requirement with { ListedKey = row.Key }),
                cancellationToken
            )
        )
        {
            return EventVisibility.Hidden;
        }

        var read = listing.WithRequirement(new("s3:GetObject", S3Resource.Bucket, Bucket: row.Bucket, Key: row.Key));
        return await MayReadAsync(read, row, cancellationToken)
            ? EventVisibility.Whole
            : EventVisibility.WithoutDetails;
    }

    private static AuthorizationRequest CreateCheck(
        S3Request request,
        string action,
        string name,
        BucketRecord? bucket
    ) => new(request.Verified, request.Definition, new(action, S3Resource.Bucket, Bucket: name), bucket, Object: null);

    private async ValueTask<bool> MayWatchAsync(
        S3Request request,
        string name,
        BucketRecord? bucket,
        CancellationToken cancellationToken
    )
    {
        if (request.Incoming.Bucket is not null)
        {
            return !await IsBucketDeniedAsync(request, cancellationToken);
        }

        // A policy can deny one bucket and allow all others.
        return await rules.IsAllowedAsync(CreateCheck(request, AllBuckets, name, bucket), cancellationToken)
            && !await denials.NamesAsync(CreateCheck(request, OneBucket, name, bucket), cancellationToken);
    }

    private async ValueTask<bool> MayReadAsync(
        AuthorizationRequest read,
        OutboxEvent row,
        CancellationToken cancellationToken
    )
    {
        if (!await denials.TestsObjectTagsAsync(read, cancellationToken))
        {
            return await rules.IsAllowedAsync(read, cancellationToken);
        }

        var versionId = row.VersionId.Length == 0 ? ObjectRecord.NullVersion : row.VersionId;
        var version = read.Bucket is { } bucket
            ? await metadata.FindVersionAsync(bucket.BucketId, row.Key, versionId, cancellationToken)
            : null;

        // The tags of an object that was since deleted or replaced are unknown.
        return version?.ETag == row.ETag
            && await rules.IsAllowedAsync(read with { Object = version }, cancellationToken);
    }
}
