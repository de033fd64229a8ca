using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Locks;

namespace BleepStore.S3.Authorization;

/// <summary>
/// The headers that created a multipart upload, reconstructed from the upload's record. Policies evaluate parts and completion with these values,
/// because those requests cannot repeat the headers and cannot change the settings.
/// </summary>
/// <param name="Algorithm">The value of <c>x-amz-server-side-encryption</c>.</param>
/// <param name="Acl">The canned ACL.</param>
internal sealed record UploadSettings(UploadRecord Upload, string? Algorithm, string? KmsKeyId, string? Acl, string? StorageClass)
{
    private static readonly string[] CannedAcls =
        ["private", CannedAcl.BucketOwnerFullControl, "bucket-owner-read", "public-read", "public-read-write", "authenticated-read"];

    /// <summary>Whether the ACL came from <c>x-amz-grant-</c> headers.</summary>
    private bool HasGrants { get; init; }

    /// <summary>
    /// Lists the combinations of headers that result in this upload. There can be several, because the record does not show whether a setting was
    /// requested or is the default. A caller that may use one combination could have created the same object with it.
    /// </summary>
    public static IEnumerable<UploadSettings> ListEquivalent(UploadRecord upload, BucketRecord bucket, EncryptionSettings settings)
    {
        var acls = ListCannedAcls(upload.Acl, bucket);
        string?[] classes = upload.StorageClass == "STANDARD" ? [null, upload.StorageClass] : [upload.StorageClass];
        return from encryption in ListEncryptionHeaders(upload.Encryption, bucket, settings)
               from acl in acls.DefaultIfEmpty()
               from storageClass in classes
               select new UploadSettings(upload, encryption.Algorithm, encryption.KeyId, acl, storageClass) { HasGrants = acls.Count == 0 };
    }

    /// <summary>Returns true if the upload determines the condition key. The value is null if the upload does not have the setting.</summary>
    public bool TryFind(string key, out string? value)
    {
        var locked = Upload.Lock;
        var isRetained = locked.Mode != RetentionMode.None;
        (var isSetting, value) = key switch
        {
            "s3:x-amz-server-side-encryption" => (true, Algorithm),
            "s3:x-amz-server-side-encryption-aws-kms-key-id" => (true, KmsKeyId),
            "s3:x-amz-server-side-encryption-customer-algorithm" => (true, Upload.Encryption?.Mode == EncryptionMode.SseC ? EncryptionHeaders.SseS3 : null),
            "s3:x-amz-acl" => (true, Acl),
            "s3:x-amz-grant-read" => (true, FindGrants(AclPermission.Read)),
            "s3:x-amz-grant-write" => (true, FindGrants(AclPermission.Write)),
            "s3:x-amz-grant-read-acp" => (true, FindGrants(AclPermission.ReadAcp)),
            "s3:x-amz-grant-write-acp" => (true, FindGrants(AclPermission.WriteAcp)),
            "s3:x-amz-grant-full-control" => (true, FindGrants(AclPermission.FullControl)),
            "s3:x-amz-storage-class" => (true, StorageClass),
            "s3:x-amz-website-redirect-location" => (true, Upload.WebsiteRedirect),
            "s3:object-lock-mode" => (true, isRetained ? locked.Mode.ToString().ToUpperInvariant() : null),
            "s3:object-lock-legal-hold" => (true, locked.LegalHold == LegalHold.Unset ? null : locked.LegalHold.ToString().ToUpperInvariant()),
            "s3:object-lock-retain-until-date" => (true, isRetained ? LockTime.Format(locked.RetainUntil) : null),

            // Count from the start of the upload, so that the result does not change while the parts are sent.
            "s3:object-lock-remaining-retention-days" => (true, isRetained ? LockConditionKeys.DaysBetween(Upload.InitiatedAt, locked.RetainUntil) : null),
            _ => (false, null),
        };
        return isSetting;
    }

    private string? FindGrants(AclPermission permission)
    {
        var grantees = Upload.Acl.Grants.Where(grant => grant.Permission == permission)
            .Select(grant => (grant.Kind == GranteeKind.Group ? "uri=" : "id=") + grant.Grantee);
        return HasGrants && string.Join(", ", grantees) is { Length: > 0 } text ? text : null;
    }

    private static List<string?> ListCannedAcls(AccessControlList acl, BucketRecord bucket)
    {
        List<string?> names = [.. CannedAcls.Where(name => CannedAcl.Parse(name, acl.OwnerId, bucket.OwnerId).Grants.SequenceEqual(acl.Grants))];
        return names is ["private", ..] ? [null, .. names] : names;
    }

    private static IEnumerable<(string? Algorithm, string? KeyId)> ListEncryptionHeaders(
        EncryptionRecord? encryption, BucketRecord bucket, EncryptionSettings settings)
    {
        var byDefault = EncryptionConfiguration.Document.Find(bucket);
        var isKmsByDefault = byDefault?.Algorithm == EncryptionConfiguration.Kms;
        var defaultKeyId = ObjectKeys.GetDefaultKmsKeyId(settings);
        switch (encryption?.Mode)
        {
            case EncryptionMode.SseS3:
                yield return (EncryptionHeaders.SseS3, null);
                if (byDefault is null ? settings.EncryptsByDefault : !isKmsByDefault)
                {
                    yield return (null, null);
                }

                break;
            case EncryptionMode.SseKms:
                yield return (EncryptionHeaders.SseKms, encryption.KeyId);
                if (encryption.KeyId == defaultKeyId)
                {
                    yield return (EncryptionHeaders.SseKms, null);
                }

                if (isKmsByDefault && encryption.KeyId == (byDefault?.KeyId ?? defaultKeyId))
                {
                    yield return (null, null);
                }

                break;
            default:
                yield return (null, null);
                break;
        }
    }
}
