using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>A key that a key service has wrapped.</summary>
/// <param name="Purpose"><see cref="ProtectedKeys.RootPurpose"/>, or the <see cref="KmsKey.Purpose"/> of an SSE-KMS key.</param>
/// <param name="Id">The key's <see cref="RootKey.FingerprintOf">fingerprint</see>.</param>
/// <param name="Service">The name of the service's key, for messages only.</param>
internal sealed record ProtectedKey(string Purpose, string Id, string Service, string Ciphertext)
{
    /// <summary>True for SSE-KMS material that came from the configuration. Older backups need that material.</summary>
    public bool WasLocal { get; init; }

    /// <summary>When an old root key may be removed. Null while secrets are still being rewrapped.</summary>
    public DateTimeOffset? KeepUntil { get; init; }

    public bool IsSameKey(ProtectedKey other) => Purpose == other.Purpose && Id == other.Id;
}

/// <summary>
/// All keys that key services protect. They are stored as the store key with ID 0, so every backup, export, conversion and metadata
/// snapshot carries them together with the rows that need them, and one compare-and-swap changes them (ADR 50).
/// </summary>
/// <param name="Root">The root key, or null while the root key is local.</param>
/// <param name="NextRoot">The key of a rotation that the servers are loading. It has not encrypted anything.</param>
/// <param name="OldRoots">Earlier root keys, which secrets and session tokens may still need.</param>
/// <param name="Kms">The material of the SSE-KMS keys, oldest first. Material is never removed or replaced.</param>
/// <param name="NewStoreKeyId">The store key that a rotation must add before it ends, or 0.</param>
internal sealed record ProtectedKeys(
    int Format,
    ProtectedKey? Root,
    ProtectedKey? NextRoot,
    ImmutableArray<ProtectedKey> OldRoots,
    ImmutableArray<ProtectedKey> Kms,
    int NewStoreKeyId
)
{
    public const int RowId = 0;
    public const string RootPurpose = "root";

    /// <summary>Keeps the row within the size limit of every metadata engine.</summary>
    public const int MaxKmsKeys = 250;

    private const int CurrentFormat = 1;

    public static readonly ProtectedKeys None = new(
        CurrentFormat,
        Root: null,
        NextRoot: null,
        OldRoots: [],
        Kms: [],
        NewStoreKeyId: 0
    );

    /// <summary>The root keys that may have encrypted something.</summary>
    [JsonIgnore]
    public IEnumerable<ProtectedKey> Roots => Root is null ? [] : OldRoots.Prepend(Root);

    [JsonIgnore]
    public bool IsRotating => NextRoot is not null || OldRoots.Any(key => key.KeepUntil is null);

    /// <summary>Reads the keys from the store key rows. Returns <see cref="None"/> if the store has never used a key service.</summary>
    /// <exception cref="InvalidDataException">The row is corrupt, or a newer release wrote it.</exception>
    public static ProtectedKeys Of(params IEnumerable<StoreKeyRecord> rows)
    {
        try
        {
            return rows.FirstOrDefault(row => row.Id == RowId) is not { } found ? None
                : JsonSerializer.Deserialize(found.WrappedKey.Span, ProtectedKeysJson.Default.ProtectedKeys)
                    is { Format: CurrentFormat } keys
                    ? keys
                : throw new InvalidDataException("The store's wrapped keys have a newer format. Upgrade BleepStore.");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException("The store's wrapped keys are corrupt. Restore the metadata.", e);
        }
    }

    /// <inheritdoc cref="Of"/>
    public static async Task<ProtectedKeys> ReadAsync(IMetadataStore metadata, CancellationToken cancellationToken) =>
        Of(await metadata.ListStoreKeysAsync(cancellationToken));

    /// <summary>Changes the stored keys atomically, and returns the result.</summary>
    /// <param name="change">Returns its argument to change nothing. It is called again if another writer was faster.</param>
    public static async Task<ProtectedKeys> UpdateAsync(
        IMetadataStore metadata,
        TimeProvider time,
        Func<ProtectedKeys, ProtectedKeys> change,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var row = (await metadata.ListStoreKeysAsync(cancellationToken)).FirstOrDefault(stored =>
                stored.Id == RowId
            );
            var before = row is null ? None : Of(row);
            var after = change(before);
            if (ReferenceEquals(after, before))
            {
                return before;
            }

            var now = time.GetUtcNow();
            var bytes = JsonSerializer.SerializeToUtf8Bytes(after, ProtectedKeysJson.Default.ProtectedKeys);
            var isStored = row is null
                ? (
                    await metadata.ExecuteAsync(
                        new AddStoreKey
                        {
                            Time = now,
                            Id = RowId,
                            WrappedKey = bytes,
                        },
                        cancellationToken
                    )
                ).Span.SequenceEqual(bytes)
                : await metadata.ExecuteAsync(
                    new RewrapStoreKey
                    {
                        Time = now,
                        Before = row,
                        WrappedKey = bytes,
                    },
                    cancellationToken
                );
            if (isStored)
            {
                return after;
            }
        }
    }

    /// <summary>Lists the material of an SSE-KMS key, newest first.</summary>
    public List<ProtectedKey> ListMaterial(KmsKey key) =>
        [.. Kms.Where(stored => stored.Purpose == key.Purpose).Reverse()];

    /// <summary>Unwraps <see cref="Roots"/>. The root key must be protected.</summary>
    /// <exception cref="KeyServiceException">No service is configured, or it does not unwrap the keys.</exception>
    public async Task<RootKey> OpenRootKeyAsync(
        KeyProtector? service,
        string storeId,
        CancellationToken cancellationToken
    )
    {
        var rootKey = await UnwrapRootAsync(Root!, service, storeId, cancellationToken);
        await UpdateRootKeyAsync(rootKey, service, storeId, cancellationToken);
        return rootKey;
    }

    /// <summary>Makes a root key in memory match <see cref="Roots"/>. The service is needed only for keys that it lacks.</summary>
    /// <exception cref="KeyServiceException">No service is configured, or it does not unwrap a key.</exception>
    public async Task UpdateRootKeyAsync(
        RootKey rootKey,
        KeyProtector? service,
        string storeId,
        CancellationToken cancellationToken
    )
    {
        foreach (var key in Roots.Where(key => !rootKey.Includes(key.Id)))
        {
            rootKey.AddPrevious(await UnwrapRootAsync(key, service, storeId, cancellationToken));
        }

        if (Root is not null)
        {
            rootKey.Select(Root.Id, id => id == NextRoot?.Id || OldRoots.Any(key => key.Id == id));
        }
    }

    /// <summary>Lets a root key in memory decrypt what <see cref="NextRoot"/> will encrypt.</summary>
    /// <exception cref="KeyServiceException">The service does not unwrap the key.</exception>
    public async Task LoadNextRootAsync(
        RootKey rootKey,
        KeyProtector service,
        string storeId,
        CancellationToken cancellationToken
    )
    {
        if (NextRoot is not null && !rootKey.Includes(NextRoot.Id))
        {
            rootKey.AddPrevious(await UnwrapRootAsync(NextRoot, service, storeId, cancellationToken));
        }
    }

    private static async Task<RootKey> UnwrapRootAsync(
        ProtectedKey key,
        KeyProtector? service,
        string storeId,
        CancellationToken cancellationToken
    ) =>
        service is null
            ? throw new KeyServiceException(
                $"The root key is protected by {key.Service}, but encryption.root_key_service is not set."
            )
            {
                IsDenied = true,
            }
            : RootKey.FromService(await service.UnwrapAsync(key, storeId, cancellationToken));
}

/// <summary>Source-generated JSON metadata for <see cref="ProtectedKeys"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(ProtectedKeys))]
internal sealed partial class ProtectedKeysJson : JsonSerializerContext;
