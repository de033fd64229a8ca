using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Accounts;

/// <summary>
/// The account that the root credentials belong to. Its ID is the root access key that the store was created with. Changing the access key later does
/// not change the ID.
/// </summary>
internal sealed record RootAccount(string Id)
{
    private const int PageSize = 1000;

    /// <summary>Returns the authority that an account's administrators have over its access keys.</summary>
    public KeyAuthority AuthorityOf(string accountId) =>
        accountId == Id ? KeyAuthority.Operator : KeyAuthority.Administrator;

    /// <summary>Determines the root account for the configured access key. Writes nothing.</summary>
    public static async Task<RootAccount> ResolveAsync(
        IMetadataStore metadata,
        string accessKey,
        CancellationToken cancellationToken
    )
    {
        var configured = await metadata.FindCredentialAsync(accessKey, cancellationToken);
        if (configured is { IsStoreRoot: true })
        {
            return new RootAccount(configured.AccountId);
        }

        var current = await metadata.SearchCredentialsAsync(key => key.IsStoreRoot, cancellationToken);
        if (current is null)
        {
            return new RootAccount(await FindImportedAccountAsync(metadata, accessKey, cancellationToken) ?? accessKey);
        }

        // Earlier releases created an account for each root access key, so an old access key may have an account of its own. If such a key
        // is configured again, its account becomes the root account again. This happens only if the old account owns buckets and the
        // current root account owns none.
        if (configured is not { Active: false, IsAccountRoot: true, Origin: CredentialOrigin.Configuration })
        {
            return new RootAccount(current.AccountId);
        }

        var isRestored = !await OwnsBucketsAsync(current.AccountId) && await OwnsBucketsAsync(accessKey);
        return new RootAccount(isRestored ? accessKey : current.AccountId);

        async Task<bool> OwnsBucketsAsync(string accountId) =>
            !(await metadata.ListBucketsAsync(accountId, "", after: null, limit: 1, cancellationToken)).IsEmpty;
    }

    // Finds the imported account that lists this access key. If a metadata export was made without secrets, the import creates no
    // credentials. Each imported account still lists its access key IDs.
    private static async Task<string?> FindImportedAccountAsync(
        IMetadataStore metadata,
        string accessKey,
        CancellationToken cancellationToken
    )
    {
        for (string? after = null; ; )
        {
            var page = await metadata.ListAccountsAsync(after, PageSize, cancellationToken);
            foreach (var account in page)
            {
                if (
                    await metadata.FindIdentityAsync(account.Id, IdentityKind.AccountRoot, "", cancellationToken)
                        is { } root
                    && root.AccessKeys.Contains(accessKey)
                )
                {
                    return account.Id;
                }
            }

            if (page.Length < PageSize)
            {
                return null;
            }

            after = page[^1].Id;
        }
    }
}
