using System.Collections.Immutable;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Sqlite;

/// <summary>The queries for accounts and their IAM identities.</summary>
internal sealed partial class SqliteMetadataStore
{
    /// <inheritdoc/>
    public ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (after, limit),
            static (queries, page) => queries.Identities.ListAccounts(page.after, page.limit).ToImmutableArray(),
            cancellationToken
        );

    /// <inheritdoc/>
    public ValueTask<IdentityRecord?> FindIdentityAsync(
        string accountId,
        IdentityKind kind,
        string name,
        CancellationToken cancellationToken
    )
    {
        var key = RowCaches.IdentityKey(accountId, kind, name);
        if (
            _caches.Identities.TryFind(key, out var cached)
            && _disposed == 0
            && !cancellationToken.IsCancellationRequested
        )
        {
            return ValueTask.FromResult<IdentityRecord?>(cached);
        }

        return ReadAsync(
            (cache: _caches.Identities, key, accountId, kind, name),
            static (queries, row) =>
            {
                var epoch = row.cache.Epoch;
                var found = queries.Identities.Find(row.accountId, row.kind, row.name);
                if (found is not null)
                {
                    row.cache.Add(row.key, found, epoch);
                }

                return found;
            },
            cancellationToken
        );
    }

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<IdentityRecord>> ListIdentitiesAsync(
        string accountId,
        IdentityKind kind,
        string? after,
        int limit,
        CancellationToken cancellationToken
    ) =>
        ReadAsync(
            (accountId, kind, after, limit),
            static (queries, page) =>
                queries.Identities.Read(page.accountId, page.kind, page.after).Take(page.limit).ToImmutableArray(),
            cancellationToken
        );
}
