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
/// Resolves a request's condition keys (https://docs.aws.amazon.com/AmazonS3/latest/userguide/amazon-s3-policy-keys.html). Each key is read
/// from one fixed source, so a client cannot override a value such as <c>aws:SourceIp</c> with a header or query parameter.
/// </summary>
internal sealed class RequestConditionKeys(AuthorizationRequest authorization, StoreRegion region, DateTimeOffset now)
    : IConditionKeys
{
    private readonly VerifiedRequest _request = authorization.Request;
    private readonly BodyConditionValues _document = BodyConditionValues.Read(
        authorization.Document,
        authorization.Definition.RequestBody.Root
    );
    private ImmutableArray<KeyValuePair<string, string>>? _requestTags;

    public ImmutableArray<string> Find(string key)
    {
        if (
            _request.Caller is Caller.Account { Session.Identity: { } identity }
            && identity.Find(key) is { IsEmpty: false } claim
        )
        {
            return claim;
        }

        var slash = key.IndexOf('/', StringComparison.Ordinal);
        if (slash > 0)
        {
            return FindTag(key[..slash], key[(slash + 1)..]);
        }

        if (key.StartsWith("aws:", StringComparison.Ordinal))
        {
            return Of(FindGlobal(key));
        }

        if (key == "s3:requestobjecttagkeys")
        {
            return [.. RequestTags().Select(tag => tag.Key)];
        }

        return key.StartsWith("s3:", StringComparison.Ordinal) ? Of(FindS3(key)) : [];
    }

    /// <summary>Returns true if a normalized key's value comes from the request or its time, and not from the caller, bucket or object.</summary>
    public static bool VariesByRequest(string key) =>
        key
            is "aws:currenttime"
                or "aws:epochtime"
                or "aws:referer"
                or "aws:securetransport"
                or "aws:sourceip"
                or "aws:useragent"
                or "s3:authtype"
                or "s3:delimiter"
                or "s3:if-match"
                or "s3:if-none-match"
                or "s3:locationconstraint"
                or "s3:max-keys"
                or "s3:objectcreationoperation"
                or "s3:prefix"
                or "s3:signatureage"
                or "s3:signatureversion"
                or "s3:versionid"
        || key.StartsWith("s3:x-amz-", StringComparison.Ordinal)
        || key.StartsWith("s3:object-lock-", StringComparison.Ordinal)
        || key.StartsWith("s3:requestobjecttag", StringComparison.Ordinal);

    private static ImmutableArray<string> Of(string? value) => value is null ? [] : [value];

    private ImmutableArray<string> FindTag(string prefix, string name) =>
        prefix switch
        {
            "s3:existingobjecttag" => Named(authorization.Object?.Tags ?? [], name),
            "aws:principaltag" => Of(CallerConditionKeys.FindTag(_request.Caller, name)),
            "s3:requestobjecttag" => Named(RequestTags(), name),
            "s3:buckettag" or "aws:resourcetag" => Named(
                authorization.Bucket is { } bucket ? BucketTagging.Document.Find(bucket)?.Tags ?? [] : [],
                name
            ),
            _ => [],
        };

    // Condition keys are case-insensitive but tag keys are not, so prefer an exact match.
    private static ImmutableArray<string> Named(ImmutableArray<KeyValuePair<string, string>> tags, string name)
    {
        var exact = tags.Where(tag => tag.Key == name).Select(tag => tag.Value).ToImmutableArray();
        return exact.IsEmpty
            ? [.. tags.Where(tag => tag.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Select(tag => tag.Value)]
            : exact;
    }

    private string? FindGlobal(string key) =>
        key switch
        {
            "aws:currenttime" => now.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
            "aws:epochtime" => now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
            "aws:referer" => _request.Incoming.Header("Referer"),
            "aws:requestedregion" => region.Name,
            "aws:resourceaccount" => authorization.Bucket is { } bucket ? AccountNumber.Of(bucket.OwnerId) : null,
            "aws:securetransport" => _request.Incoming.IsTls ? "true" : "false",
            "aws:sourceip" => _request.Incoming.RemoteAddress?.ToString(),
            "aws:useragent" => _request.Incoming.Header("User-Agent"),
            "aws:principalisawsservice" or "aws:viaawsservice" => "false",
            _ => CallerConditionKeys.Find(_request.Caller, key),
        };

    private string? FindS3(string key) =>
        key switch
        {
            "s3:prefix" when authorization.Requirement.ListedKey is { } listed => listed,

            // These parameters belong to the List operations, so ignore them if the request names an object.
            "s3:prefix" or "s3:delimiter" or "s3:max-keys" => FindListParameter(key),
            "s3:versionid" => authorization.Requirement.VersionId,
            "s3:resourceaccount" => FindResourceAccount(),
            "s3:authtype" => SignatureConditionKeys.AuthType(_request),
            "s3:signatureversion" => SignatureConditionKeys.Version(_request),

            // The signature age and the remaining retention describe the request as it arrived, so that a long upload passes its recheck.
            "s3:signatureage" => SignatureConditionKeys
                .Age(_request, _request.VerifiedAt)
                ?.TotalMilliseconds.ToString("F0", CultureInfo.InvariantCulture),
            _ when authorization.Requirement.IsCopySource => null,
            _ when authorization.Upload is { } upload && upload.TryFind(key, out var setting) => setting,
            "s3:x-amz-copy-source" => FindCopySource(),
            "s3:if-match" when authorization.Requirement.IfMatch is { } eTag => eTag == "*" ? eTag : S3Xml.Quote(eTag),
            "s3:if-match" or "s3:if-none-match" => FindHeader(key[3..]),
            "s3:x-amz-content-sha256" => _request.Header(key[3..]),
            "s3:x-amz-acl" => FindHeader(key[3..]) ?? _document.Acl,
            "s3:locationconstraint" => _document.LocationConstraint,
            "s3:object-lock-mode"
            or "s3:object-lock-legal-hold"
            or "s3:object-lock-retain-until-date"
            or "s3:object-lock-remaining-retention-days" => LockConditionKeys.Find(
                key,
                _request,
                authorization.Definition,
                authorization.Document,
                _request.VerifiedAt
            ),
            "s3:objectcreationoperation" => FindCreationOperation(),
            _ when key.StartsWith("s3:x-amz-", StringComparison.Ordinal) => FindHeader(key[3..]),
            _ => null,
        };

    private string? FindListParameter(string key) =>
        authorization.Requirement.Key is null
        && _request.Key is null
        && authorization.Definition.OptionalQuery.Contains(key[3..])
            ? _request.Query[key[3..]]
            : null;

    private string? FindResourceAccount() =>
        authorization.Bucket is { } bucket ? AccountNumber.Of(bucket.OwnerId) : null;

    private string? FindCopySource()
    {
        if (FindHeader(CopySource.Header) is null)
        {
            return null;
        }

        var source = CopySource.Parse(_request.Incoming);
        return $"{source.Bucket}/{source.Key}";
    }

    private string? FindCreationOperation()
    {
        if (authorization.Requirement.Action != "s3:PutObject")
        {
            return null;
        }

        if (authorization.Definition.IsMultipart && authorization.Definition.Name != "CompleteMultipartUpload")
        {
            return "false";
        }

        return "true";
    }

    private string? FindHeader(string name) => authorization.Definition.Applies(name) ? _request.Header(name) : null;

    private ImmutableArray<KeyValuePair<string, string>> RequestTags()
    {
        if (authorization.Requirement.IsCopySource)
        {
            return [];
        }

        return _requestTags ??= authorization.Upload?.Upload.Tags ?? ReadRequestTags();
    }

    // Malformed tags count as no tags during authorization. The operation's handler rejects them later.
    private ImmutableArray<KeyValuePair<string, string>> ReadRequestTags()
    {
        try
        {
            // A copy ignores the header unless it replaces the source's tags.
            var isIgnored =
                authorization.Definition.Applies("x-amz-tagging-directive")
                && _request.Header("x-amz-tagging-directive") != "REPLACE";
            return _document.Tags ?? Tags.FromHeader(isIgnored ? null : FindHeader("x-amz-tagging"));
        }
        catch (S3Exception)
        {
            return [];
        }
    }
}
