using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Admin.Accounts;

/// <summary>Something that two sites should agree on, such as a user or a bucket.</summary>
/// <param name="Fields">The settings by name. A setting that has its default value is omitted.</param>
internal sealed record SiteItem(string Kind, string Name, SortedDictionary<string, string> Fields)
{
    public const string Site = "site";
    public const string Bucket = "bucket";

    /// <summary>The kind of the last item of a complete inventory.</summary>
    public const string End = "end";

    /// <summary>Starts a value that is only a fingerprint of a secret or a document.</summary>
    public const string Fingerprint = "hmac:";

    public const string StoreField = "store ID";
    public const string RootAccountField = "root account ID";
    public const string RootKeyField = "root credentials";
    public const string ReplicationField = ReplicationPlan.Configuration;
}

/// <summary>
/// Lists the identities and bucket settings of this site in a form that another site's list can be compared with. It omits what always
/// differs, such as generated IDs and times, and holds one record in memory at a time.
/// </summary>
/// <param name="salt">Keys the fingerprints, so that they are useless outside one comparison.</param>
internal sealed class SiteInventory(
    IMetadataStore metadata,
    RootKey rootKey,
    BleepStoreOptions options,
    string rootAccountId,
    byte[] salt
)
{
    private const int PageSize = 1000;
    private const int FingerprintBytes = 8;
    private const string Root = "(root)";

    private static readonly (IdentityKind Kind, string Name)[] Kinds =
    [
        (IdentityKind.User, "user"),
        (IdentityKind.Group, "group"),
        (IdentityKind.Role, "role"),
        (IdentityKind.Policy, "policy"),
        (IdentityKind.OidcProvider, "OIDC provider"),
    ];

    // A stored policy has the unique IDs of its principals, which differ between sites.
    private readonly PrincipalBinding _binding = new(metadata, new AccountDirectory(metadata));

    public async IAsyncEnumerable<SiteItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return Item(
            SiteItem.Site,
            "settings",
            (SiteItem.StoreField, metadata.StoreId),
            (SiteItem.RootAccountField, rootAccountId),
            (SiteItem.RootKeyField, Hash($"{options.Auth.AccessKey}\n{options.Auth.SecretKey}")),
            ("server.region", options.Server.Region),
            ("server.compatibility", options.Server.Compatibility.ToString()),
            ("encryption.default", options.Encryption.Default.ToString()),
            ("default KMS key", options.Encryption.KmsKeys.FirstOrDefault()?.Id)
        );

        // A replica is encrypted again when it arrives, so the sites need the same key names but not the same key material.
        foreach (var key in options.Encryption.KmsKeys)
        {
            yield return Item("KMS key", key.Id);
        }

        await foreach (var item in ReadAccountsAsync(cancellationToken))
        {
            yield return item;
        }

        await foreach (var key in metadata.EnumerateCredentialsAsync(cancellationToken).Where(key => !key.IsStoreRoot))
        {
            yield return Describe(key);
        }

        await foreach (var bucket in metadata.EnumerateBucketsAsync(cancellationToken))
        {
            yield return Describe(
                bucket.Configurations.TryGetValue(BucketAccess.PolicyName, out var policy)
                    ? bucket with
                    {
                        Configurations = bucket.Configurations.SetItem(
                            BucketAccess.PolicyName,
                            await _binding.UnbindAsync(policy, cancellationToken)
                        ),
                    }
                    : bucket
            );
        }

        yield return Item(SiteItem.End, "");
    }

    private static SiteItem Item(string kind, string name, params IEnumerable<(string Name, string? Value)> fields) =>
        new(
            kind,
            name,
            new(
                fields
                    .Where(field => !string.IsNullOrEmpty(field.Value))
                    .ToDictionary(field => field.Name, field => field.Value!, StringComparer.Ordinal),
                StringComparer.Ordinal
            )
        );

    private static string Join(IEnumerable<string> values) => string.Join(", ", values.Order(StringComparer.Ordinal));

    private async IAsyncEnumerable<SiteItem> ReadAccountsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        for (
            string? after = null;
            await metadata.ListAccountsAsync(after, PageSize, cancellationToken) is [.., var last] page;
            after = last.Id
        )
        {
            foreach (var account in page)
            {
                yield return Item("account", NameOf(account.Id), ("email", account.Email));
                foreach (var (kind, name) in Kinds)
                {
                    await foreach (
                        var identity in metadata.EnumerateIdentitiesAsync(
                            account.Id,
                            kind,
                            after: null,
                            cancellationToken
                        )
                    )
                    {
                        yield return Describe(
                            name,
                            identity is { Kind: IdentityKind.Role, Document: { } trust }
                                ? identity with
                                {
                                    Document = await _binding.UnbindAsync(trust.TrimStart(), cancellationToken),
                                }
                                : identity
                        );
                    }
                }
            }
        }
    }

    private SiteItem Describe(string kind, IdentityRecord identity)
    {
        var documentField = identity.Kind == IdentityKind.Role ? "trust policy" : "document";
        var maxSession =
            identity.MaxSessionSeconds == 0 ? null : Durations.Format(TimeSpan.FromSeconds(identity.MaxSessionSeconds));
        return Item(
            kind,
            Qualify(identity.AccountId, identity.Name),
            [
                ("status", identity.IsDisabled ? "disabled" : "enabled"),
                ("path", identity.Path),
                ("directory entry", identity.Directory?.Id),
                ("configured policies", Join((identity.Directory?.DeclaredPolicies ?? []).Select(Localize))),
                ("tags", Join(identity.Tags.Select(tag => $"{tag.Key}={tag.Value}"))),
                ("groups", Join(identity.Groups)),
                ("attached policies", Join(identity.AttachedPolicies.Select(Localize))),
                (documentField, HashDocument(identity.Document)),
                ("maximum session", maxSession),
                ("URL", identity.Provider?.Url),
                ("client IDs", Join(identity.Provider?.ClientIds ?? [])),
                ("thumbprints", Join(identity.Provider?.Thumbprints ?? [])),
                .. identity.InlinePolicies.Select(policy =>
                    ($"inline policy {policy.Key}", HashDocument(policy.Value))
                ),
            ]
        );
    }

    private SiteItem Describe(CredentialRecord key) =>
        Item(
            "access key",
            key.AccessKey,
            (
                "owner",
                key.IsAccountRoot
                    ? $"account {NameOf(key.AccountId)}"
                    : $"user {Qualify(key.AccountId, key.PrincipalId)}"
            ),
            ("status", key.Active ? "active" : "inactive"),
            (
                "secret key",
                Hash(
                    Encoding.UTF8.GetString(
                        rootKey.Unwrap(key.WrappedSecret.Span, StoreCredentialLookup.ContextOf(key.AccessKey))
                    )
                )
            ),
            ("policy", HashDocument(key.Policy)),
            ("expiration", key.ExpiresAt?.ToString("u", CultureInfo.InvariantCulture))
        );

    private SiteItem Describe(BucketRecord bucket)
    {
        var replication = bucket.Configurations.ContainsKey(ReplicationPlan.Configuration) ? "configured" : null;
        return Item(
            SiteItem.Bucket,
            bucket.Name,
            [
                ("owner", NameOf(bucket.OwnerId)),
                ("region", bucket.Region),
                ("versioning", bucket.Versioning.ToString()),
                ("Object Lock", bucket.ObjectLockEnabled ? "Enabled" : null),
                ("default retention", DescribeRetention()),
                ("ACL", Join(bucket.Acl.Grants.Select(grant => $"{grant.Permission} for {NameOf(grant.Grantee)}"))),
                // Each site's rules name the other site, so only their presence is comparable.
                (SiteItem.ReplicationField, replication),
                .. bucket
                    .Configurations.RemoveRange([
                        ReplicationPlan.Configuration,
                        ObjectVersions.ImportConfiguration,
                        RestoredBlock.Configuration,
                        FormerLifecycle.Configuration,
                        BucketCompression.Configuration,
                    ])
                    .Select(setting => (setting.Key, HashDocument(setting.Value))),
            ]
        );

        string? DescribeRetention()
        {
            if (bucket.DefaultRetention is { } kept)
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"{kept.Mode} for {kept.Days + kept.Years} {(kept.Years > 0 ? "years" : "days")}"
                );
            }

            return null;
        }
    }

    private string NameOf(string accountId) => accountId == rootAccountId ? Root : accountId;

    private string Qualify(string accountId, string name) => accountId == rootAccountId ? name : $"{accountId}/{name}";

    // The root accounts of two sites can have different numbers. A policy has the same effect on both if it names each site's own.
    private string Localize(string text) =>
        text.Replace(AccountNumber.Of(rootAccountId), Root, StringComparison.Ordinal);

    private string? HashDocument(string? text) => text is null ? null : Hash(Localize(CanonicalDocument.Of(text)));

    private string Hash(string text) =>
        SiteItem.Fingerprint
        + Convert.ToHexStringLower(HMACSHA256.HashData(salt, Encoding.UTF8.GetBytes(text)), 0, FingerprintBytes);
}
