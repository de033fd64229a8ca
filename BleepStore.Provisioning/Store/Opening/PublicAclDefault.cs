using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// Records what <c>server.public_acls: auto</c> means for a store. The first start in the MinIO compatibility mode decides: a store without
/// buckets ignores public ACLs, and any other store needs the operator's choice.
/// </summary>
/// <remarks>The decision is a tag of the root identity. Unlike a store property, the tag is included in backups and exports.</remarks>
internal static class PublicAclDefault
{
    private const string Tag = "bleepstore:public-acls";
    private const string Ignore = "ignore";
    private const string Honor = "honor";

    /// <summary>Records the decision if there is none. Call this before creating the configured buckets.</summary>
    public static async Task RecordAsync(
        IMetadataStore metadata,
        string rootId,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        // Read the buckets first. If another server has just created them in a new store, its decision is then visible too.
        var isNew = await HasNoBucketsAsync(metadata, cancellationToken);
        if (await FindAsync(metadata, rootId, cancellationToken) is not null)
        {
            return;
        }

        var change = new SetIdentityTags([new(Tag, isNew ? Ignore : Honor)], int.MaxValue);
        try
        {
            await metadata.ExecuteAsync(
                new ChangeIdentity
                {
                    Time = time.GetUtcNow(),
                    AccountId = rootId,
                    Kind = IdentityKind.AccountRoot,
                    Name = "",
                    Change = change,
                },
                cancellationToken
            );
        }
        catch (MetadataFullException)
        {
            // A full store must still start. The next start records the decision.
        }
    }

    /// <summary>Returns an error if the server is in the MinIO compatibility mode, and neither the store nor the settings decide.</summary>
    public static async Task<string?> FindRefusalAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        if (options.Server is not { Compatibility: Compatibility.Minio, PublicAcls: PublicAclSetting.Auto })
        {
            return null;
        }

        var isNew = await HasNoBucketsAsync(metadata, cancellationToken);
        var root = await RootAccount.ResolveAsync(metadata, options.Auth.AccessKey, cancellationToken);
        var decision = await FindAsync(metadata, root.Id, cancellationToken);
        if (decision == Ignore || (decision is null && isNew))
        {
            return null;
        }

        return $"server.compatibility ({options.OriginOf("server.compatibility")}) is minio, and MinIO ignores public ACLs, but this store has "
            + "honored them so far. Write 'server.public_acls: ignore' to keep uploads with an ACL such as public-read private, "
            + "or 'server.public_acls: honor' to keep them public.";
    }

    private static async Task<bool> HasNoBucketsAsync(IMetadataStore metadata, CancellationToken cancellationToken) =>
        (await metadata.ListBucketsAsync(ownerId: null, prefix: "", after: null, limit: 1, cancellationToken)).IsEmpty;

    private static async Task<string?> FindAsync(
        IMetadataStore metadata,
        string rootId,
        CancellationToken cancellationToken
    ) =>
        (await metadata.FindIdentityAsync(rootId, IdentityKind.AccountRoot, "", cancellationToken))
            ?.Tags.FirstOrDefault(tag => tag.Key == Tag)
            .Value;
}
