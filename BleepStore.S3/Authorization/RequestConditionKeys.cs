using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Supplies the condition keys of an S3 request (https://docs.aws.amazon.com/AmazonS3/latest/userguide/amazon-s3-policy-keys.html). A header
/// or parameter sets a key only if the operation acts on it.
/// </summary>
internal sealed class RequestConditionKeys(AuthorizationRequest authorization, StoreRegion region, DateTimeOffset now)
    : ConditionKeyResolver(authorization.Caller, authorization.Request.Incoming, region, now),
        IConditionKeys
{
    private ImmutableArray<KeyValuePair<string, string>>? _objectTags;

    public override string? ResourceAccount =>
        authorization switch
        {
            { Bucket: { } bucket } => AccountNumber.Of(bucket.OwnerId),
            { Requirement.Resource: S3Resource.Service } => Account?.AccountNumber,
            _ => null,
        };

    public override ImmutableArray<KeyValuePair<string, string>> ResourceTags =>
        authorization.Bucket is { } bucket ? BucketTagging.Document.Find(bucket)?.Tags ?? [] : [];

    public ConcurrentDictionary<object, (string Value, bool Matches)>? Comparisons => Verified.BatchComparisons;

    private VerifiedRequest Verified => authorization.Request;

    private BodyConditionValues Body =>
        field ??= BodyConditionValues.Read(authorization.Document, authorization.Definition);

    public override bool IsDeferred(string key) =>
        authorization.Requirement.Settings != SettingsCheck.Immediate
        && ConditionKeys.Find(key) is { } known
        && IsDeclared(known);

    protected override bool IsDeclared(ConditionKey key) => ActionKeys.Declares(authorization.Requirement.Action, key);

    protected override ImmutableArray<string> FindOwn(string id, string tag) =>
        id switch
        {
            "s3:existingobjecttag/" => ValuesOf(authorization.Object?.Tags ?? [], tag),
            "s3:buckettag/" => ValuesOf(ResourceTags, tag),
            "s3:requestobjecttag/" => ValuesOf(ObjectTags(), tag),
            "s3:requestobjecttagkeys" => [.. ObjectTags().Select(each => each.Key)],
            "aws:requesttag/" => ValuesOf(Body.BucketTags ?? [], tag),
            "aws:tagkeys" => ListBucketTagKeys(),
            _ => Of(FindValue(id)),
        };

    private string? FindValue(string key) =>
        key switch
        {
            "s3:prefix" when authorization.Requirement.ListedKey is { } listed => listed,

            // These parameters belong to the List operations, so ignore them if the request names an object.
            "s3:prefix" or "s3:delimiter" or "s3:max-keys" => FindListParameter(key),
            "s3:versionid" => authorization.Requirement.VersionId,
            "s3:resourceaccount" => ResourceAccount,
            "s3:tlsversion" => Verified.Incoming.TlsVersion,
            "s3:authtype" => SignatureConditionKeys.AuthType(Verified),
            "s3:signatureversion" => SignatureConditionKeys.Version(Verified),
            "s3:x-amz-content-sha256" => SignatureConditionKeys.ContentHash(Verified),

            // The signature age and the remaining retention describe the request as it arrived, so that a long upload passes its recheck.
            "s3:signatureage" => SignatureConditionKeys
                .Age(Verified, Verified.VerifiedAt)
                ?.TotalMilliseconds.ToString("F0", CultureInfo.InvariantCulture),
            _ when authorization.Requirement.IsCopySource => null,
            _ when authorization.Upload is { } upload && upload.TryFind(key, out var setting) => setting,
            "s3:x-amz-copy-source" => FindCopySource(),
            "s3:if-match" when authorization.Requirement.IfMatch is { } eTag => eTag == "*" ? eTag : S3Xml.Quote(eTag),
            "s3:if-match" or "s3:if-none-match" => FindHeader(key[3..]),
            "s3:x-amz-acl" => FindHeader(key[3..]) ?? Body.Acl,
            "s3:locationconstraint" => Body.LocationConstraint,
            "s3:objectcreationoperation" => IsCreation(authorization.Definition) ? "true" : "false",
            _ when key.StartsWith("s3:object-lock-", StringComparison.Ordinal) => LockConditionKeys.Find(
                key,
                Verified,
                authorization.Definition,
                authorization.Document,
                Verified.VerifiedAt
            ),
            _ when key.StartsWith("s3:x-amz-", StringComparison.Ordinal) => FindHeader(key[3..]),
            _ => null,
        };

    private static bool IsCreation(S3OperationDefinition definition) =>
        !definition.IsMultipart || definition.Name == "CompleteMultipartUpload";

    private string? FindListParameter(string key) =>
        authorization.Requirement.Key is null
        && Verified.Key is null
        && authorization.Definition.OptionalQuery.Contains(key[3..])
            ? Verified.Query[key[3..]]
            : null;

    private string? FindCopySource()
    {
        if (FindHeader(CopySource.Header) is null)
        {
            return null;
        }

        var source = CopySource.Parse(Verified.Incoming);
        return $"{source.Bucket}/{source.Key}";
    }

    private string? FindHeader(string name) => authorization.Definition.Applies(name) ? Verified.Header(name) : null;

    private ImmutableArray<string> ListBucketTagKeys()
    {
        const string removed = "tagKeys";
        if (authorization.Definition.OptionalQuery.Contains(removed))
        {
            return
            [
                .. Verified
                    .Query.Parameters.Where(parameter => parameter.Name == removed)
                    .Select(parameter => parameter.Value),
            ];
        }

        if (Body.BucketTags is not { } sent)
        {
            // DeleteBucketTagging removes every tag.
            return HttpMethods.IsDelete(authorization.Definition.Method)
                ? [.. ResourceTags.Select(tag => tag.Key)]
                : [];
        }

        // PutBucketTagging must repeat the tags that it keeps, and removes the others.
        var changed = Body.ReplacesTags ? sent.Except(ResourceTags).Concat(ResourceTags.Except(sent)) : sent;
        return [.. changed.Select(tag => tag.Key).Distinct(StringComparer.Ordinal)];
    }

    private ImmutableArray<KeyValuePair<string, string>> ObjectTags()
    {
        if (authorization.Requirement.IsCopySource)
        {
            return [];
        }

        return _objectTags ??= authorization.Upload?.Upload.Tags ?? ReadObjectTags();
    }

    // Malformed tags count as no tags during authorization. The operation's handler rejects them later.
    private ImmutableArray<KeyValuePair<string, string>> ReadObjectTags()
    {
        try
        {
            // A copy ignores the header unless it replaces the source's tags.
            var isIgnored =
                authorization.Definition.Applies("x-amz-tagging-directive")
                && Verified.Header("x-amz-tagging-directive") != "REPLACE";
            return Body.Tags ?? Tags.FromHeader(isIgnored ? null : FindHeader("x-amz-tagging"));
        }
        catch (S3Exception)
        {
            return [];
        }
    }
}
