using System.Runtime.CompilerServices;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups;

/// <summary>The keys that a snapshot carries and needs.</summary>
/// <param name="Protected">The keys that it carries in wrapped form.</param>
/// <param name="LocalRootKeyId">The plaintext root key that it needs, or null if its root key is protected or it has no secrets.</param>
internal sealed record BackupKeys(SnapshotManifest Manifest, ProtectedKeys Protected, string? LocalRootKeyId)
{
    /// <summary>The number of rows at the start of a snapshot that show its keys.</summary>
    public const int RowCount = 2;

    private (ReadOnlyMemory<byte> Wrapped, string Context) Secret { get; init; }

    /// <summary>Reads the first rows of a snapshot, which are its keys and secrets.</summary>
    /// <exception cref="BackupCorruptException">Those rows are missing or corrupt.</exception>
    public static async Task<BackupKeys> ReadAsync(
        BackupRepository repository,
        SnapshotManifest manifest,
        CancellationToken cancellationToken
    ) =>
        Of(
            manifest,
            await repository
                .ReadRowsAsync(manifest.Metadata, cancellationToken)
                .Take(RowCount)
                .ToListAsync(cancellationToken)
        );

    public static BackupKeys Of(SnapshotManifest manifest, IEnumerable<SnapshotRow> firstRows)
    {
        var records = firstRows.Take(RowCount).Select(row => row.Record).ToList();
        var keys = ProtectedKeys.Of(records.OfType<StoreKeyRecord>());
        (ReadOnlyMemory<byte> Wrapped, string Context) secret = records.Find(record =>
            record is not StoreKeyRecord { Id: ProtectedKeys.RowId }
        ) switch
        {
            StoreKeyRecord key => (key.WrappedKey, StoreKeys.ContextOf(key.Id)),
            CredentialRecord key => (key.WrappedSecret, StoreCredentialLookup.ContextOf(key.AccessKey)),
            _ => (ReadOnlyMemory<byte>.Empty, ""),
        };

        // If a backup ran without access to the root key, its manifest has no key ID. Each encrypted secret also records that ID.
        var localId = keys.Root is null ? RootKey.IdOf(secret.Wrapped.Span) ?? manifest.RootKeyId : null;
        return new BackupKeys(manifest, keys, localId) { Secret = secret };
    }

    /// <summary>Tests a local root key by decrypting one of the snapshot's secrets.</summary>
    public bool IsOpenedBy(RootKey key)
    {
        try
        {
            return key.Includes(LocalRootKeyId)
                && (Secret.Wrapped.IsEmpty || key.Unwrap(Secret.Wrapped.Span, Secret.Context).Length > 0);
        }
        catch (RootKeyException)
        {
            return false;
        }
    }

    /// <summary>Reads the keys of every snapshot, oldest first.</summary>
    /// <exception cref="BackupCorruptException">A snapshot is corrupt, so its needs are unknown.</exception>
    public static async IAsyncEnumerable<BackupKeys> ListAsync(
        BackupRepository repository,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var name in await repository.ListSnapshotsAsync(cancellationToken))
        {
            repository.Reading = [name];
            yield return await ReadAsync(
                repository,
                await repository.ReadManifestAsync(name, cancellationToken),
                cancellationToken
            );
        }
    }
}
