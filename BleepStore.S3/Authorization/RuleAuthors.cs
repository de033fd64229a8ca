using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>
/// Lets background work act as the principal that stored a replication rule. The rule is bound to the user, role or account and not to the
/// access key, so keys can be rotated. The exception is a key that has its own policy or an expiration.
/// </summary>
internal sealed class RuleAuthors(IMetadataStore metadata, ICredentialLookup credentials, AccessRules rules, TimeProvider time)
{
    private static readonly S3OperationDefinition Definition = new("Replicate", "POST", S3Resource.Bucket)
    {
        Summary = "Replicates a version.",
        Requirements = _ => [],
    };

    /// <summary>Returns the text from which <see cref="FindAsync"/> rebuilds a caller. It contains no secret.</summary>
    public static string Describe(Caller.Account caller)
    {
        var session = caller.Session;
        var author = new StoredAuthor(caller.AccountId, caller.Arn, caller.PrincipalId)
        {
            User = caller.User,
            Role = session?.Role,
            IdentityId = caller.IdentityId,
            AccessKey = caller.KeyPolicy is not null || caller.IsExpiringKey ? caller.SourceKey?.AccessKey ?? caller.AccessKey : null,
            SessionKind = session?.Kind,
            SessionName = session?.Name,
            IssuedAt = session?.IssuedAt,
            SessionPolicies = session?.Policies?.ToArray(),
            SessionTags = session?.Tags.ToArray(),
        };
        return JsonSerializer.Serialize(author, AuthorJson.Default.StoredAuthor);
    }

    /// <summary>Returns the author as a caller. Returns null if its user, role or restricted key was deleted, renamed or disabled.</summary>
    public async ValueTask<Caller.Account?> FindAsync(string described, CancellationToken cancellationToken)
    {
        var author = JsonSerializer.Deserialize(described, AuthorJson.Default.StoredAuthor)!;
        var (kind, name) = author.Role is null ? (IdentityKind.User, author.User) : (IdentityKind.Role, author.Role);
        var identity = name is null ? null : await metadata.FindIdentityAsync(author.AccountId, kind, name, cancellationToken);
        var key = author.AccessKey is null ? null : await credentials.FindAsync(author.AccessKey, cancellationToken);
        if ((name is not null && (identity is not { IsDisabled: false } || identity.Id != author.IdentityId))
            || (author.AccessKey is not null && (key is not { Active: true } || key.AccountId != author.AccountId)))
        {
            return null;
        }

        ImmutableArray<KeyValuePair<string, string>> tags = [.. author.SessionTags ?? []];
        return new Caller.Account(author.AccountId, author.AccountId, author.AccessKey ?? "", IsRoot: false)
        {
            HasFullAccountAccess = name is null && key?.KeyPolicy is null && author.SessionPolicies is null,
            Arn = author.Arn,
            PrincipalId = author.PrincipalId,
            User = author.User,
            IdentityId = author.IdentityId,
            IssuerArn = identity is null || author.SessionKind is null or SessionKind.Own ? null : IdentityArn.Of(identity),
            KeyPolicy = key?.KeyPolicy,
            Tags = [.. tags.Concat(identity?.Tags ?? []).DistinctBy(tag => tag.Key, StringComparer.OrdinalIgnoreCase)],
            Session = author.SessionKind is not { } session
                ? null
                : new CallerSession(session, author.SessionName ?? "", author.IssuedAt.GetValueOrDefault(), DateTimeOffset.MaxValue)
                {
                    Role = author.Role,
                    RoleArn = author.Role is null ? null : IdentityArn.Of(identity!),
                    Policies = author.SessionPolicies is { } policies ? [.. policies] : null,
                    Tags = tags,
                },
        };
    }

    /// <summary>Evaluates a permission of an author. Conditions see a secure request that has no source address and no headers.</summary>
    public ValueTask<bool> IsAllowedAsync(
        Caller.Account author, AccessRequirement requirement, BucketRecord bucket, ObjectRecord? version, CancellationToken cancellationToken)
        => rules.IsAllowedAsync(
            new AuthorizationRequest(CreateRequest(author, bucket.Name, S3Query.Empty, Stream.Null, length: 0), Definition, requirement, bucket, version),
            cancellationToken);

    /// <summary>Creates a request that the server sends to one of its own buckets on behalf of an author. It must be authorized like any other.</summary>
    public VerifiedRequest CreateRequest(Caller.Account author, string bucket, S3Query query, Stream body, long length) => VerifiedRequest.Verifier.ForAuthor(
        new IncomingRequest
        {
            Method = HttpMethods.Post,
            RawPath = "/" + bucket,
            Query = query,
            Headers = new HeaderDictionary(),
            Host = "",
            IsTls = true,
            Bucket = bucket,
            Key = null,
            RequestId = "",
            Body = body,
            ContentLength = length,
        },
        author,
        time.GetUtcNow());
}

/// <summary>The stored form of a rule's author.</summary>
internal sealed record StoredAuthor(string AccountId, string Arn, string PrincipalId)
{
    public string? User { get; init; }

    public string? Role { get; init; }

    public string? IdentityId { get; init; }

    public string? AccessKey { get; init; }

    public SessionKind? SessionKind { get; init; }

    public string? SessionName { get; init; }

    public DateTimeOffset? IssuedAt { get; init; }

    public string[]? SessionPolicies { get; init; }

    public KeyValuePair<string, string>[]? SessionTags { get; init; }
}

/// <summary>Source-generated JSON metadata for <see cref="StoredAuthor"/>.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StoredAuthor))]
internal sealed partial class AuthorJson : JsonSerializerContext;
