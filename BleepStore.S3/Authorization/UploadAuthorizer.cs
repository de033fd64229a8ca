using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Authorization;

/// <summary>Supplies policy conditions with the settings of an object that a request does not state in its headers.</summary>
internal sealed class UploadAuthorizer(IMetadataStore metadata, AccessRules rules, EncryptionSettings encryption)
{
    /// <summary>
    /// Adds the upload's settings to a check. If several <see cref="UploadConditionKeys.ListEquivalent"/> forms exist, adds an allowed one.
    /// Returns the check unchanged if no policy applies or the upload does not exist.
    /// </summary>
    public async ValueTask<AuthorizationRequest> WithSettingsAsync(
        AuthorizationRequest check,
        CancellationToken cancellationToken
    )
    {
        if (
            check is not { Bucket: { } bucket, Requirement: { UploadId: { } uploadId, Key: { } key } }
            || AccessRules.HasNoPolicy(check.Caller, BucketAccess.ForBucket(bucket))
        )
        {
            return check;
        }

        if (await FindAsync(bucket, key, uploadId, cancellationToken) is not { } upload)
        {
            return check;
        }

        return await WithAllowedFormAsync(check, upload, bucket, cancellationToken);
    }

    /// <summary>
    /// Adds the settings of a version that arrives without its request. An ACL can be written as a canned ACL and as grants, so the result has
    /// a form that a Deny matches, if one does. Otherwise, it has an allowed form, if there is one.
    /// </summary>
    public async ValueTask<AuthorizationRequest> WithSettingsAsync(
        AuthorizationRequest check,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var bucket = check.Bucket!;
        var upload = SettingsOf(bucket, version);
        if (AccessRules.HasNoPolicy(check.Caller, BucketAccess.ForBucket(bucket)))
        {
            // A policy that is stored before the commit needs the settings too.
            return check with { Upload = UploadConditionKeys.ListEquivalent(upload, bucket, encryption).First() };
        }

        return await FindDeniedAclAsync(check, upload, cancellationToken) is { } denied
            ? check with
            {
                Upload = denied,
            }
            : await WithAllowedFormAsync(check, upload, bucket, cancellationToken);
    }

    /// <summary>Adds the values of a request that sets only a version's tags and lock.</summary>
    public static AuthorizationRequest WithTagsAndLock(AuthorizationRequest check, ObjectRecord values)
    {
        var upload = SettingsOf(check.Bucket!, values);
        return check with
        {
            Upload = new UploadSettings(upload, Algorithm: null, KmsKeyId: null, Acl: null, StorageClass: null),
        };
    }

    private static UploadRecord SettingsOf(BucketRecord bucket, ObjectRecord version) =>
        new()
        {
            UploadId = version.UploadId ?? "",
            BucketId = bucket.BucketId,
            Key = version.Key,
            InitiatorId = version.Acl.OwnerId,
            InitiatedAt = version.LastModified,
            Tags = version.Tags,
            Acl = version.Acl,
            StorageClass = version.StorageClass,
            Lock = version.Lock,
            WebsiteRedirect = version.WebsiteRedirect,
            Encryption = version.Encryption,
        };

    private async ValueTask<AuthorizationRequest> WithAllowedFormAsync(
        AuthorizationRequest check,
        UploadRecord upload,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var forms = UploadConditionKeys.ListEquivalent(upload, bucket, encryption).ToList();
        var allowed = await FindAllowedAsync(check, forms, cancellationToken);
        if (allowed is null)
        {
            var spellings = UploadConditionKeys.ListSpellings(
                upload.Acl,
                await FindEmailsAsync(upload.Acl, cancellationToken)
            );
            var withoutAcl = forms.Select(form => form with { Acl = null }).Distinct().ToList();
            var withGrants = spellings.SelectMany(spelling =>
                withoutAcl.Select(form => form with { Grants = spelling })
            );
            allowed = await FindAllowedAsync(check, withGrants, cancellationToken);
        }

        return check with
        {
            Upload = allowed ?? forms[^1],
        };
    }

    // A policy that also denies a request without an ACL asks for a particular form, which any one of the forms can then satisfy.
    private async ValueTask<UploadSettings?> FindDeniedAclAsync(
        AuthorizationRequest check,
        UploadRecord upload,
        CancellationToken cancellationToken
    )
    {
        if (CannedAcl.IsPrivate(upload.Acl))
        {
            return null;
        }

        var onlyDenials = check.WithRequirement(check.Requirement with { IsImplied = true });
        var forms = UploadConditionKeys.ListEquivalent(upload, check.Bucket!, encryption).ToList();
        var withoutAcl = forms.Select(form => form with { Acl = null, Grants = null });
        if (await FindAllowedAsync(onlyDenials, withoutAcl, cancellationToken) is not { } bare)
        {
            return null;
        }

        var spellings = UploadConditionKeys.ListSpellings(
            upload.Acl,
            await FindEmailsAsync(upload.Acl, cancellationToken)
        );
        var canned = forms.Select(form => bare with { Acl = form.Acl }).Distinct();
        foreach (var form in canned.Concat(spellings.Select(spelling => bare with { Grants = spelling })))
        {
            if (!await rules.IsAllowedAsync(onlyDenials with { Upload = form }, cancellationToken))
            {
                return form;
            }
        }

        return null;
    }

    private async ValueTask<UploadSettings?> FindAllowedAsync(
        AuthorizationRequest check,
        IEnumerable<UploadSettings> forms,
        CancellationToken cancellationToken
    )
    {
        foreach (var form in forms)
        {
            if (await rules.IsAllowedAsync(check with { Upload = form }, cancellationToken))
            {
                return form;
            }
        }

        return null;
    }

    private async ValueTask<Dictionary<string, string>?> FindEmailsAsync(
        AccessControlList acl,
        CancellationToken cancellationToken
    )
    {
        var emails = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var grant in acl.Grants.Where(grant => grant.Kind != GranteeKind.Group))
        {
            if (await metadata.FindAccountAsync(grant.Grantee, cancellationToken) is not { Email: { } email })
            {
                return null;
            }

            emails[grant.Grantee] = email;
        }

        return emails;
    }

    private async ValueTask<UploadRecord?> FindAsync(
        BucketRecord bucket,
        string key,
        string uploadId,
        CancellationToken cancellationToken
    )
    {
        if (await metadata.FindUploadAsync(bucket.BucketId, key, uploadId, cancellationToken) is { } upload)
        {
            // The caller did not ask for inherited encryption, so a policy must decide as it did when the upload started.
            return upload.InheritsEncryption ? upload with { Encryption = null } : upload;
        }

        // A client repeats CompleteMultipartUpload if the response was lost. The settings are then those of the completed object.
        return
            await metadata.FindObjectAsync(bucket.BucketId, key, cancellationToken) is { } completed
            && completed.UploadId == uploadId
            ? SettingsOf(bucket, completed)
            : null;
    }
}
