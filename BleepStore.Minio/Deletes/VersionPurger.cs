using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.Minio.Deletes;

/// <summary>Permanently deletes the versions and delete markers that a forced delete covers, one page at a time.</summary>
internal sealed class VersionPurger(
    IMetadataStore metadata,
    ObjectDeleter deleter,
    Authorizer authorizer,
    Reauthorizer reauthorizer,
    EventIntents events,
    ListingLimiter limiter,
    TimeProvider time
)
{
    public const string LockedMessage =
        "A forced delete is not allowed in a bucket that has Object Lock enabled. Delete each version instead.";

    private const int PageSize = 250;

    // The message does not name the key, because the caller may lack permission to list it.
    private static readonly S3Error Denied = S3Errors.AccessDenied.WithMessage(
        "A forced delete requires permission to delete every object that it covers."
    );

    /// <summary>Deletes <paramref name="key"/> and the keys below it, or all keys if it is null.</summary>
    /// <exception cref="S3Exception">A version was not deleted. If the caller lacks a permission from the start, nothing is deleted.</exception>
    public async Task PurgeAsync(S3Request request, string? key, CancellationToken cancellationToken)
    {
        await foreach (var page in ListAsync(request, key, cancellationToken))
        {
            await AuthorizeAsync(request, page, cancellationToken);
        }

        // Objects and permissions can change during the first pass, so authorize each page again.
        await foreach (var page in ListAsync(request, key, cancellationToken))
        {
            await DeleteAsync(request, await AuthorizeAsync(request, page, cancellationToken), cancellationToken);
        }
    }

    private async IAsyncEnumerable<ImmutableArray<ObjectRecord>> ListAsync(
        S3Request request,
        string? key,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        // As on MinIO, "a" covers "a" and "a/1" but not "ab".
        (string Prefix, bool IsExact)[] ranges =
            key is null || key.EndsWith('/') ? [(key ?? "", false)] : [(key, true), (key + "/", false)];
        foreach (var (prefix, isExact) in ranges)
        {
            var query = new VersionListQuery(prefix, Delimiter: "", KeyMarker: null, VersionIdMarker: null, PageSize);
            while (query is not null)
            {
                VersionPage page;
                using (await limiter.AcquireAsync(request.Tenant, cancellationToken))
                {
                    page = await metadata.ListVersionsAsync(request.Bucket.BucketId, query, cancellationToken);
                }

                ImmutableArray<ObjectRecord> versions =
                [
                    .. page.Versions.Select(row => row.Version).Where(version => !isExact || version.Key == prefix),
                ];
                query =
                    page.IsTruncated && versions.Length == page.Versions.Length
                        ? query with
                        {
                            KeyMarker = page.NextKeyMarker,
                            VersionIdMarker = page.NextVersionIdMarker,
                        }
                        : null;
                if (!versions.IsEmpty)
                {
                    yield return versions;
                }
            }
        }
    }

    private async Task<ImmutableArray<Commands.ObjectToDelete>> AuthorizeAsync(
        S3Request request,
        ImmutableArray<ObjectRecord> versions,
        CancellationToken cancellationToken
    )
    {
        var current = await reauthorizer.RecheckAsync(request, cancellationToken);
        var verified = current.Verified;
        var definition = current.Definition;
        var bucket = current.Bucket;

        // Delete the older versions first, so that an interrupted request does not make one of them current.
        var keys = ImmutableArray.CreateBuilder<Commands.ObjectToDelete>(versions.Length);
        foreach (var version in versions.Reverse())
        {
            var onKey = AccessRequirement.OnKeyVersion(versionId: null, request.Incoming) with { Key = version.Key };
            var onVersion = AccessRequirement.OnKeyVersion(version.VersionId, request.Incoming) with
            {
                Key = version.Key,
            };
            var owner = await authorizer.FindRequiredOwnerAsync(verified, definition, onKey, bucket, cancellationToken);
            if (
                !await authorizer.IsAllowedAsync(verified, definition, onKey, bucket, cancellationToken)
                || (owner is not null && owner != version.Acl.OwnerId)
                || (
                    bucket.Versioning != VersioningState.Unversioned
                    && !await authorizer.IsAllowedAsync(verified, definition, onVersion, bucket, cancellationToken)
                )
            )
            {
                throw new S3Exception(Denied);
            }

            keys.Add(new Commands.ObjectToDelete(version.Key, VersionId: version.VersionId) { OnlyOf = owner });
        }

        return keys.DrainToImmutable();
    }

    private async Task DeleteAsync(
        S3Request request,
        ImmutableArray<Commands.ObjectToDelete> keys,
        CancellationToken cancellationToken
    )
    {
        var intent = events.ForRequest(request.Verified, DeleteObjects.Definition, request.Bucket);
        var outcomes = await deleter.ExecuteAsync(
            request,
            new Commands.DeleteObjects
            {
                Event = intent,
                Time = time.GetUtcNow(),
                Bucket = request.Bucket.Name,
                BucketId = request.Bucket.BucketId,
                Keys = keys,
                KeepsReplicas = true,
                OwnerId = request.CallerId,
            },
            cancellationToken
        );
        events.OnCommitted(intent);
        if (
            outcomes
                .Select(outcome => OutcomeErrors.Map(outcome.Status, request.Bucket.Name))
                .FirstOrDefault(error => error is not null) is
            { } failure
        )
        {
            throw new S3Exception(failure);
        }
    }
}
