using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Lets background work act as the principal that stored a replication rule. The rule is bound to the user or account and not to the
/// access key, so keys can be rotated. The exception is a key that has its own policy or an expiration.
/// </summary>
internal sealed class RuleAuthors(
    IMetadataStore metadata,
    ICredentialLookup credentials,
    AccessRules rules,
    S3Denials denials,
    KmsPermissions keys,
    ExternalUserSettings external,
    TimeProvider time
)
{
    private static readonly S3OperationDefinition Definition = new("Replicate", "POST", S3Resource.Bucket)
    {
        Summary = "Replicates a version.",
        Requirements = _ => [],
    };

    /// <summary>Returns the text from which <see cref="FindAsync"/> rebuilds a caller with long-term credentials. It contains no secret.</summary>
    public static string Describe(Caller.Account caller)
    {
        if (caller.Session is not null)
        {
            throw new ArgumentException("A session cannot be the author of a rule.", nameof(caller));
        }

        var author = new StoredAuthor(caller.AccountId, caller.Arn, caller.PrincipalId)
        {
            User = caller.User,
            IdentityId = caller.IdentityId,
            AccessKey = caller.KeyPolicy is not null || caller.IsExpiringKey ? caller.AccessKey : null,
        };
        return JsonSerializer.Serialize(author, AuthorJson.Default.StoredAuthor);
    }

    /// <summary>Returns the author as a caller. Returns null if its user or restricted key was deleted, renamed or disabled, or has expired.</summary>
    public async ValueTask<Caller.Account?> FindAsync(string described, CancellationToken cancellationToken)
    {
        var author = JsonSerializer.Deserialize(described, AuthorJson.Default.StoredAuthor)!;
        var user = author.User is null
            ? null
            : await metadata.FindIdentityAsync(author.AccountId, IdentityKind.User, author.User, cancellationToken);
        var key = author.AccessKey is null ? null : await credentials.FindAsync(author.AccessKey, cancellationToken);
        if (
            (author.User is not null && (user is null || !external.Admits(user, time) || user.Id != author.IdentityId))
            || (
                author.AccessKey is not null
                && (
                    key is not { Active: true }
                    || (key.AccountId, key.IdentityId) != (author.AccountId, author.IdentityId)
                )
            )
        )
        {
            return null;
        }

        return new Caller.Account(author.AccountId, author.AccountId, author.AccessKey ?? "", IsRoot: false)
        {
            HasFullAccountAccess = author.User is null && key?.KeyPolicy is null,
            Arn = author.Arn,
            PrincipalId = author.PrincipalId,
            User = author.User,
            IdentityId = author.IdentityId,
            KeyPolicy = key?.KeyPolicy,
            Tags = user?.Tags ?? [],
        };
    }

    /// <summary>
    /// Returns why an author does not have a permission, or null if it does. Conditions see a secure request that has no source address and
    /// no headers.
    /// </summary>
    public async ValueTask<string?> FindDenialAsync(
        Caller.Account author,
        AccessRequirement requirement,
        BucketRecord bucket,
        ObjectRecord? version,
        CancellationToken cancellationToken
    )
    {
        var request = CreateRequest(author, bucket.Name, S3Query.Empty, Stream.Null, length: 0);
        var check = new AuthorizationRequest(request, Definition, requirement, bucket, version);
        if (await rules.IsAllowedAsync(check, cancellationToken))
        {
            return null;
        }

        if (!await denials.CoversAsync(check, cancellationToken))
        {
            return $"The author of the replication rules, {author.Arn}, lacks {requirement.Action} in {bucket.Name}.";
        }

        var denial = $"A policy denies the rules' author, {author.Arn}, {requirement.Action} in {bucket.Name}.";
        return await denials.TestsKeyAsync(check, "aws:sourceip", cancellationToken)
            ? denial + " Replication has no aws:SourceIp, so exempt the author from a Deny outside a network."
            : denial;
    }

    /// <summary>Returns false if a policy denies an author the SSE-KMS key of a version.</summary>
    public async ValueTask<bool> MayDecryptAsync(
        Caller.Account author,
        BucketRecord bucket,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        var check = new AuthorizationRequest(
            CreateRequest(author, bucket.Name, S3Query.Empty, Stream.Null, length: 0),
            Definition,
            new AccessRequirement(IKmsPermissions.Decrypt, S3Resource.Bucket, Bucket: bucket.Name, Key: version.Key),
            bucket,
            Object: null
        );
        return await keys.FindDenialAsync(check, version.Encryption, cancellationToken) is null;
    }

    /// <summary>Creates a request that the server sends to one of its own buckets on behalf of an author. It must be authorized like any other.</summary>
    public VerifiedRequest CreateRequest(
        Caller.Account author,
        string bucket,
        S3Query query,
        Stream body,
        long length
    ) =>
        VerifiedRequest.Verifier.ForAuthor(
            new IncomingRequest
            {
                Method = HttpMethods.Post,
                RawPath = "/" + bucket,
                Query = query,
                Headers = new HeaderDictionary(),
                Host = "",
                IsTls = true,
                TlsVersion = "1.3",
                Bucket = bucket,
                Key = null,
                RequestId = "",
                Body = body,
                ContentLength = length,
            },
            author,
            time.GetUtcNow()
        );
}

/// <summary>The stored form of a rule's author.</summary>
internal sealed record StoredAuthor(string AccountId, string Arn, string PrincipalId)
{
    public string? User { get; init; }

    public string? IdentityId { get; init; }

    public string? AccessKey { get; init; }
}

/// <summary>Source-generated JSON metadata for <see cref="StoredAuthor"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(StoredAuthor))]
internal sealed partial class AuthorJson : JsonSerializerContext;
