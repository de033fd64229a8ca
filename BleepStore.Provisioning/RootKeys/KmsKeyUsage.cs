using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>The object versions and incomplete uploads that name one SSE-KMS key.</summary>
/// <param name="Unreadable">How many of them lack the key, or are not opened by its material. Material that a key service has wrapped is not tested.</param>
/// <param name="Example">One of them, and an unreadable one if there is any.</param>
internal sealed record KmsKeyUse(string Id, bool Configured, long Versions, long Unreadable, string? Example)
{
    /// <summary>Describes why objects are unreadable. Returns null if none is.</summary>
    public string? FindProblem()
    {
        var cause = Configured ? "has other material in" : "is missing from";
        return Unreadable == 0
            ? null
            : $"KMS key {Id} {cause} encryption.kms.keys, so objects such as {Example} are unreadable.";
    }
}

/// <summary>Finds out which SSE-KMS keys a store needs. Reads only metadata.</summary>
internal sealed class KmsKeyUsage(IMetadataStore metadata, KmsKeyRing keys, RootKey rootKey)
{
    private const int PageSize = 500;
    private const int RecordsPerRound = 10_000;

    // Null until an object needs it, and empty if the store lacks it.
    private byte[]? _builtInKey;

    /// <summary>Keys whose objects may need material that no key service has wrapped. Only their configured material counts.</summary>
    public KmsKey[] Unwrapped { get; init; } = [];

    /// <summary>Returns the use of every key that is configured or needed, by its resource name.</summary>
    /// <param name="isEnough">Ends the scan of a large store early. The counts are then too low.</param>
    public async Task<Dictionary<string, KmsKeyUse>> CountAsync(
        Func<Dictionary<string, KmsKeyUse>, bool>? isEnough,
        CancellationToken cancellationToken
    )
    {
        var uses = keys
            .Keys.Select(key => KmsKeyRing.ResourceOf(key.Id))
            .ToDictionary(
                id => id,
                id => new KmsKeyUse(id, Configured: true, 0, 0, Example: null),
                StringComparer.Ordinal
            );
        var stored = await ProtectedKeys.ReadAsync(metadata, cancellationToken);
        var wrapped = keys.Keys.Where(key => IsWrapped(key, stored)).Except(Unwrapped).ToHashSet();
        var seen = 0L;
        await foreach (var (bucket, name, record) in ListAsync(metadata, cancellationToken))
        {
            if (record is { Mode: EncryptionMode.SseKms } && !await UsesBuiltInKeyAsync(record, cancellationToken))
            {
                Count(uses, wrapped, record, bucket, name);
            }

            seen++;
            if (seen % RecordsPerRound == 0 && isEnough?.Invoke(uses) == true)
            {
                break;
            }
        }

        return uses;
    }

    /// <summary>Returns true if the key has material that only its key service can open. Until then, it has only the configured material.</summary>
    public static bool IsWrapped(KmsKey key, ProtectedKeys stored) =>
        key.Service is not null && stored.ListMaterial(key).Count > 0;

    /// <summary>Lists the encryption of every upload and version. Uploads come first, so that one that completes meanwhile is still seen.</summary>
    public static async IAsyncEnumerable<(string Bucket, string Key, EncryptionRecord? Record)> ListAsync(
        IMetadataStore metadata,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (var bucket in metadata.EnumerateBucketsAsync(cancellationToken))
        {
            await foreach (
                var upload in metadata.EnumerateUploadsAsync(bucket.BucketId, prefix: "", PageSize, cancellationToken)
            )
            {
                yield return (bucket.Name, upload.Key, upload.Encryption);
            }

            await foreach (
                var version in metadata.EnumerateVersionsAsync(bucket.BucketId, prefix: "", PageSize, cancellationToken)
            )
            {
                yield return (bucket.Name, version.Key, version.Encryption);
            }
        }
    }

    private static bool Opens(ReadOnlySpan<byte> material, EncryptionRecord record) =>
        !material.IsEmpty && KeyEnvelope.Opens(material, record);

    // A configured key can take the built-in key's alias, so the alias alone does not show which of them an object needs.
    private async ValueTask<bool> UsesBuiltInKeyAsync(EncryptionRecord record, CancellationToken cancellationToken)
    {
        if (!ObjectKeys.IsManagedKey(record.KeyId) || keys.Find(record.KeyId) is not null)
        {
            return false;
        }

        _builtInKey ??= await ReadBuiltInKeyAsync(cancellationToken);
        return Opens(_builtInKey, record);
    }

    private async Task<byte[]> ReadBuiltInKeyAsync(CancellationToken cancellationToken)
    {
        var rows = await metadata.ListStoreKeysAsync(cancellationToken);
        if (rows.FirstOrDefault(stored => stored.Id == StoreKeys.FirstId) is not { } row)
        {
            return [];
        }

        try
        {
            return rootKey.Unwrap(row.WrappedKey.Span, StoreKeys.ContextOf(row.Id));
        }
        catch (RootKeyException)
        {
            // A corrupt key must not keep the server from serving the other objects.
            return [];
        }
    }

    private void Count(
        Dictionary<string, KmsKeyUse> uses,
        HashSet<KmsKey> wrapped,
        EncryptionRecord record,
        string bucket,
        string name
    )
    {
        var key = keys.Find(record.KeyId);
        var id = KmsKeyRing.ResourceOf(record.KeyId);
        var use = uses.GetValueOrDefault(id) ?? new KmsKeyUse(id, Configured: false, 0, 0, Example: null);
        var isReadable = key is not null && (wrapped.Contains(key) || Opens(key.Material, record));
        var isExample = use.Example is null || (!isReadable && use.Unreadable == 0);
        uses[id] = use with
        {
            Versions = use.Versions + 1,
            Unreadable = use.Unreadable + (isReadable ? 0 : 1),
            Example = isExample ? $"{bucket}/{LogText.Escape(name, 200)}" : use.Example,
        };
    }
}
