using System.Buffers.Text;
using System.Collections.Immutable;
using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>
/// Encodes and decodes session tokens. Each token contains the entire <see cref="SessionGrant"/>, encrypted and authenticated with the root
/// key (the store's master encryption key). Sessions therefore need no stored state and cannot be forged. Thread-safe.
/// </summary>
internal sealed class SessionTokens(RootKey rootKey)
{
    private const string Context = "session-token";

    // The maximum size of a decompressed token. A valid grant is only a few kilobytes.
    private const int MaxBytes = 64 * 1024;

    /// <summary>Serializes a grant without encrypting it. The grant must not have a secret.</summary>
    public static string Describe(SessionGrant grant) =>
        JsonSerializer.Serialize(Wire.Of(grant), SessionTokenJson.Default.Wire);

    /// <summary>Parses the result of <see cref="Describe"/>.</summary>
    public static SessionGrant ParseDescription(string text) =>
        JsonSerializer.Deserialize(text, SessionTokenJson.Default.Wire)!.ToGrant();

    public string Encrypt(SessionGrant grant)
    {
        using var packed = new MemoryStream();
        using (var deflate = new DeflateStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            JsonSerializer.Serialize(deflate, Wire.Of(grant), SessionTokenJson.Default.Wire);
        }

        return Base64Url.EncodeToString(rootKey.Wrap(packed.GetBuffer().AsSpan(0, (int)packed.Length), Context));
    }

    /// <summary>Decrypts a token. Returns null if the token was modified or was not issued by this store.</summary>
    public SessionGrant? TryOpen(string token)
    {
        var encryptedBytes = new byte[Base64Url.GetMaxDecodedLength(token.Length)];
        try
        {
            if (
                !Base64Url.TryDecodeFromChars(token, encryptedBytes, out var length)
                || !string.Equals(
                    Base64Url.EncodeToString(encryptedBytes.AsSpan(0, length)),
                    token,
                    StringComparison.Ordinal
                )
            )
            {
                // Reject non-canonical Base64 so that each token has exactly one encoding.
                return null;
            }

            using var packed = new MemoryStream(rootKey.Unwrap(encryptedBytes.AsSpan(0, length), Context));
            using var deflate = new DeflateStream(packed, CompressionMode.Decompress);
            var json = new byte[MaxBytes];
            var read = deflate.ReadAtLeast(json, MaxBytes, throwOnEndOfStream: false);
            return JsonSerializer.Deserialize(json.AsSpan(0, read), SessionTokenJson.Default.Wire)?.ToGrant();
        }
        catch (Exception e) when (e is RootKeyException or FormatException or JsonException or InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>The serialized grant. Names are short to keep tokens small. Fields may be added but never renamed or removed.</summary>
    internal sealed record Wire(
        string Key,
        string Secret,
        string Account,
        int Kind,
        string Name,
        long Issued,
        long Expires
    )
    {
        public int Whose { get; init; }

        public string Principal { get; init; } = "";

        public string Id { get; init; } = "";

        public string? Parent { get; init; }

        public string? Fingerprint { get; init; }

        public string? Role { get; init; }

        public string? RoleArn { get; init; }

        public string[]? Policies { get; init; }

        public string[] Tags { get; init; } = [];

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string[]? Transitive { get; init; }

        public string? Source { get; init; }

        public string? Provider { get; init; }

        public string? ProviderName { get; init; }

        public Dictionary<string, string[]>? Claims { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public DirectoryUserReference? Directory { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public ServerRole ServerRole { get; init; }

        public static Wire Of(SessionGrant grant)
        {
            var session = grant.Session;
            return new Wire(
                grant.AccessKey,
                grant.Secret,
                grant.AccountId,
                (int)session.Kind,
                session.Name,
                session.IssuedAt.ToUnixTimeSeconds(),
                session.ExpiresAt.ToUnixTimeSeconds()
            )
            {
                Whose = (int)grant.PrincipalKind,
                Principal = grant.Principal,
                Id = grant.PrincipalId,
                Parent = grant.ParentAccessKey,
                Fingerprint = grant.ParentFingerprint,
                Role = session.Role,
                RoleArn = session.RoleArn,
                Policies = session.Policies is { } policies ? [.. policies] : null,
                Tags = [.. session.Tags.SelectMany(tag => new[] { tag.Key, tag.Value })],
                Transitive = session.TransitiveKeys.IsEmpty ? null : [.. session.TransitiveKeys],
                Source = session.SourceIdentity,
                Directory = session.DirectoryUser,
                ServerRole = session.ServerRole,
                Provider = session.Identity?.Provider,
                ProviderName = session.Identity?.ProviderName,
                Claims = session.Identity?.Claims.ToDictionary(
                    claim => claim.Key,
                    claim => claim.Value.ToArray(),
                    StringComparer.Ordinal
                ),
            };
        }

        public SessionGrant ToGrant() =>
            new(
                Key,
                Secret,
                Account,
                new CallerSession(
                    (SessionKind)Kind,
                    Name,
                    DateTimeOffset.FromUnixTimeSeconds(Issued),
                    DateTimeOffset.FromUnixTimeSeconds(Expires)
                )
                {
                    Role = Role,
                    RoleArn = RoleArn,
                    Policies = Policies?.ToImmutableArray(),
                    Tags = [.. Tags.Chunk(2).Select(pair => KeyValuePair.Create(pair[0], pair[1]))],
                    TransitiveKeys = Transitive?.ToImmutableArray() ?? [],
                    SourceIdentity = Source,
                    DirectoryUser = Directory,
                    ServerRole = ServerRole,
                    Identity =
                        Provider is null || ProviderName is null || Claims is null
                            ? null
                            : new WebIdentity(
                                Provider,
                                ProviderName,
                                WebIdentity.ToClaims(
                                    Claims.Select(claim =>
                                        KeyValuePair.Create(claim.Key, claim.Value.ToImmutableArray())
                                    )
                                )
                            ),
                }
            )
            {
                PrincipalKind = (IdentityKind)Whose,
                Principal = Principal,
                PrincipalId = Id,
                ParentAccessKey = Parent,
                ParentFingerprint = Fingerprint,
            };
    }
}

/// <summary>Source-generated JSON metadata for session tokens.</summary>
[JsonSerializable(typeof(SessionTokens.Wire))]
internal sealed partial class SessionTokenJson : JsonSerializerContext;
