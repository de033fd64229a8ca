using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>The stored identities that a declaration concerns. Of all others, it keeps only the access key IDs.</summary>
internal sealed class StoredIdentities
{
    private const int PageSize = 1000;

    private static readonly IdentityKind[] Kinds =
    [
        IdentityKind.Policy,
        IdentityKind.OidcProvider,
        IdentityKind.Group,
        IdentityKind.Role,
        IdentityKind.User,
    ];

    public Dictionary<string, AccountRecord> Accounts { get; } = new(StringComparer.Ordinal);

    /// <summary>The records of the declared identities that exist.</summary>
    public Dictionary<IdentityKey, IdentityRecord> Declared { get; } = [];

    /// <summary>The identities that were declared and no longer are. A user who had only keys and unnamed policies is known by the keys instead.</summary>
    public Dictionary<IdentityKey, IdentityRecord> Removed { get; } = [];

    /// <summary>The access keys that the record of a user or an account root lists.</summary>
    public HashSet<string> ListedKeys { get; } = new(StringComparer.Ordinal);

    /// <summary>The identities that another declaration has made, and that this run does not remove.</summary>
    public List<(string Subject, CredentialOrigin Origin)> Kept { get; } = [];

    /// <summary>True if the server has started without its configuration file. Nothing is removed then.</summary>
    public bool IsFileMissing { get; private init; }

    public static async Task<StoredIdentities> ReadAsync(
        DeclarationScope scope,
        bool isFileMissing,
        CancellationToken cancellationToken
    )
    {
        var stored = new StoredIdentities { IsFileMissing = isFileMissing };
        for (string? after = null; ; )
        {
            var page = await scope.Metadata.ListAccountsAsync(after, PageSize, cancellationToken);
            foreach (
                var (account, records, keys) in await DeclarationPlan.ReadAllAsync(page, each =>
                    ReadAccountAsync(scope, each, cancellationToken)
                )
            )
            {
                stored.Accounts[account.Id] = account;
                stored.ListedKeys.UnionWith(keys);
                foreach (var record in records)
                {
                    stored.Add(scope, record);
                }
            }

            if (page.Length < PageSize)
            {
                return stored;
            }

            after = page[^1].Id;
        }
    }

    private static async Task<(
        AccountRecord Account,
        List<IdentityRecord> Records,
        List<string> Keys
    )> ReadAccountAsync(DeclarationScope scope, AccountRecord account, CancellationToken cancellationToken)
    {
        List<IdentityRecord> records = [];
        List<string> keys =
        [
            .. (
                await scope.Metadata.FindIdentityAsync(account.Id, IdentityKind.AccountRoot, "", cancellationToken)
            )?.AccessKeys
                ?? [],
        ];
        foreach (var kind in Kinds)
        {
            await foreach (
                var record in scope.Metadata.EnumerateIdentitiesAsync(account.Id, kind, after: null, cancellationToken)
            )
            {
                keys.AddRange(record.AccessKeys);
                if (
                    scope.Identities.ContainsKey(IdentityKey.Of(record))
                    || (
                        IsOfInterest(scope, record.Origin)
                        && record is not { Kind: IdentityKind.User, SourceDocument: null }
                    )
                )
                {
                    records.Add(record);
                }
            }
        }

        return (account, records, keys);
    }

    private static bool IsOfInterest(DeclarationScope scope, CredentialOrigin origin) =>
        origin == CredentialOrigin.Configuration || (origin == CredentialOrigin.Applied && !scope.IsStartup);

    private void Add(DeclarationScope scope, IdentityRecord record)
    {
        var key = IdentityKey.Of(record);
        if (scope.Identities.ContainsKey(key))
        {
            Declared[key] = record;
        }
        else if (!IsFileMissing && scope.Removes(record.Origin, scope.Describe(record)))
        {
            Removed[key] = record;
        }
        else
        {
            Kept.Add((scope.Describe(record), record.Origin));
        }
    }
}
