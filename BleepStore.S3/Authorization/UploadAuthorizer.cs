using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>Supplies the settings of a multipart upload to the authorization of its parts and its completion.</summary>
internal sealed class UploadAuthorizer(IMetadataStore metadata, AccessRules rules, EncryptionSettings encryption)
{
    /// <summary>
    /// Adds the upload's settings to a check. If several <see cref="UploadConditionKeys.ListEquivalent"/> forms exist, adds an allowed one.
    /// Returns the check unchanged if no policy applies or the upload does not exist.
    /// </summary>
    public async ValueTask<AuthorizationRequest> WithSettingsAsync(AuthorizationRequest check, CancellationToken cancellationToken)
    {
        if (check is not { Bucket: { } bucket, Requirement: { UploadId: { } uploadId, Key: { } key } }
            || AccessRules.HasNoPolicy(check.Caller, BucketAccess.ForBucket(bucket))
            || await FindAsync(bucket, key, uploadId, cancellationToken) is not { } upload)
        {
            return check;
        }

        foreach (var settings in UploadConditionKeys.ListEquivalent(upload, bucket, encryption))
        {
            check = check with { Upload = settings };
            if (await rules.IsAllowedAsync(check, cancellationToken))
            {
                break;
            }
        }

        return check;
    }

    private async ValueTask<UploadRecord?> FindAsync(BucketRecord bucket, string key, string uploadId, CancellationToken cancellationToken)
    {
        if (await metadata.FindUploadAsync(bucket.BucketId, key, uploadId, cancellationToken) is { } upload)
        {
            return upload;
        }

        // A client repeats CompleteMultipartUpload if the response was lost. The settings are then those of the completed object.
        return await metadata.FindObjectAsync(bucket.BucketId, key, cancellationToken) is { } completed && completed.UploadId == uploadId
            ? new UploadRecord
            {
                UploadId = uploadId,
                BucketId = bucket.BucketId,
                Key = key,
                InitiatorId = completed.Acl.OwnerId,
                InitiatedAt = completed.LastModified,
                Tags = completed.Tags,
                Acl = completed.Acl,
                StorageClass = completed.StorageClass,
                Lock = completed.Lock,
                WebsiteRedirect = completed.WebsiteRedirect,
                Encryption = completed.Encryption,
            }
            : null;
    }
}
