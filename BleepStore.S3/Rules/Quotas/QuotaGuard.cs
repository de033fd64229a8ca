using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Quotas;

/// <summary>
/// Checks a write against its bucket's quota before any data is transferred. The check reserves nothing; the metadata command that commits
/// the write makes the final decision. That command relies on the bucket's usage counters. If they are incomplete, as after an upgrade,
/// this check scans the bucket to complete them. If the bucket has no quota, the check reads no metadata.
/// </summary>
internal sealed class QuotaGuard(IMetadataStore metadata, BucketQuotas quotas)
{
    /// <summary>Returns the bucket's remaining quota.</summary>
    public async ValueTask<RemainingQuota> GetRemainingAsync(
        BucketRecord bucket,
        CancellationToken cancellationToken
    ) =>
        BucketQuota.Of(bucket) is { IsUnlimited: false } quota
            ? RemainingQuota.Of(quota, await quotas.GetUsageAsync(bucket, cancellationToken))
            : RemainingQuota.Unlimited;

    /// <summary>
    /// Returns the quota available for a new object. If the object would replace the key's null version, the quota used by that version
    /// counts as available.
    /// </summary>
    public ValueTask<RemainingQuota> GetRemainingForObjectAsync(
        S3Request request,
        CancellationToken cancellationToken
    ) =>
        BucketQuota.Of(request.Bucket).IsUnlimited
            ? ValueTask.FromResult(RemainingQuota.Unlimited)
            : ReadRemainingForObjectAsync(request.Bucket, request.Key, cancellationToken);

    /// <summary>Returns an error if a part of the given size would exceed the bucket's quota.</summary>
    public async ValueTask<S3Error?> CheckPartAsync(
        S3Request request,
        string uploadId,
        int number,
        long size,
        CancellationToken cancellationToken
    )
    {
        var remaining = await GetRemainingAsync(request.Bucket, cancellationToken);
        if (size > remaining.Bytes)
        {
            var parts = await metadata.ListPartsAsync(uploadId, number - 1, limit: 1, cancellationToken);
            if (parts is [var replaced] && replaced.PartNumber == number)
            {
                remaining = remaining.Plus(objects: 0, replaced.Size);
            }
        }

        return OutcomeErrors.Map(remaining.Decide(objects: 0, size), request.Bucket.Name);
    }

    private async ValueTask<RemainingQuota> ReadRemainingForObjectAsync(
        BucketRecord bucket,
        string key,
        CancellationToken cancellationToken
    )
    {
        // Read the bucket's usage first, and then the null version that this write would replace. If a concurrent write adds this key
        // between the two reads, the result overestimates the remaining quota. That is safe, because the metadata command checks the quota
        // again.
        var remaining = await GetRemainingAsync(bucket, cancellationToken);
        return bucket.Versioning == VersioningState.Enabled
            ? remaining
            : remaining.Plus(
                await metadata.FindVersionAsync(bucket.BucketId, key, ObjectRecord.NullVersion, cancellationToken)
            );
    }
}
