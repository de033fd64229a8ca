using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups;

/// <summary>The keys that the versions and uploads of a snapshot need.</summary>
internal sealed class KeyNeeds
{
    // The rows of the built-in SSE-KMS key. Snapshots can hold it under different root keys.
    private readonly List<StoreKeyRecord> _builtInKeys = [];

    // A configured key can have had the built-in key's alias before or after it, so both ends are tested.
    private Sample? _oldestOfAlias;
    private Sample? _newestOfAlias;

    /// <summary>The alias of the built-in SSE-KMS key if an object names it, and otherwise null. A configured key can have it too.</summary>
    public string? Alias => _oldestOfAlias is null ? null : KmsKeyRing.ResourceOf(_oldestOfAlias.Record.KeyId);

    /// <summary>True if an object uses SSE-S3 or the built-in SSE-KMS key.</summary>
    public bool NeedsRootKey { get; private set; }

    /// <summary>One record of each other SSE-KMS key, on which its material can be tested, by the key's resource name.</summary>
    public Dictionary<string, EncryptionRecord> KmsKeys { get; } = new(StringComparer.Ordinal);

    /// <summary>The IDs that may need a configured key, including the <see cref="Alias"/>.</summary>
    public IEnumerable<string> KmsKeyIds =>
        Alias is { } alias ? KmsKeys.Keys.Union([alias], StringComparer.Ordinal) : KmsKeys.Keys;

    public void Observe(SnapshotRow row)
    {
        switch (row.Record)
        {
            case ObjectRecord { Encryption: { } record } version:
                Add(record, version.LastModified);
                break;
            case UploadRecord { Encryption: { } record } upload:
                Add(record, upload.InitiatedAt);
                break;
            case StoreKeyRecord { Id: StoreKeys.FirstId } key:
                _builtInKeys.Add(key);
                break;
        }
    }

    /// <summary>
    /// Adds the <see cref="Alias"/> to <see cref="KmsKeys"/> if the built-in key does not open its objects. Call this only if no rows of
    /// store keys were lost.
    /// </summary>
    /// <param name="rootKey">Opens the built-in key. Without it, only the absence of that key proves anything.</param>
    public void ResolveAlias(RootKey? rootKey)
    {
        var materials = _builtInKeys.Select(row => TryUnwrap(row, rootKey)).OfType<byte[]>().ToList();
        if (materials.Count == 0 && _builtInKeys.Count > 0)
        {
            return;
        }

        Sample?[] samples = [_oldestOfAlias, _newestOfAlias];
        foreach (var record in samples.OfType<Sample>().Select(sample => sample.Record))
        {
            if (!materials.Exists(material => KeyEnvelope.Opens(material, record)))
            {
                KmsKeys.TryAdd(KmsKeyRing.ResourceOf(record.KeyId), record);
            }
        }
    }

    /// <summary>Describes each needed SSE-KMS key that the given keys cannot provide. Asks their key services.</summary>
    /// <param name="snapshot">Holds the material that key services have wrapped.</param>
    public async Task<List<string>> ListMissingAsync(
        KmsKeyRing keys,
        BackupKeys snapshot,
        CancellationToken cancellationToken
    )
    {
        var problems = new List<string>();
        foreach (var (name, record) in KmsKeys)
        {
            if (await FindProblemAsync(keys.Find(name), record, snapshot, cancellationToken) is { } problem)
            {
                problems.Add($"Objects need KMS key {name}, {problem}");
            }
        }

        return problems;
    }

    private static async Task<string?> FindProblemAsync(
        KmsKey? key,
        EncryptionRecord record,
        BackupKeys snapshot,
        CancellationToken cancellationToken
    )
    {
        if (key is null)
        {
            return "which is missing from encryption.kms.keys.";
        }

        if (!key.Material.IsEmpty && KeyEnvelope.Opens(key.Material, record))
        {
            return null;
        }

        try
        {
            foreach (var wrapped in key.Service is null ? [] : snapshot.Protected.ListMaterial(key))
            {
                if (
                    KeyEnvelope.Opens(
                        await key.Service!.UnwrapAsync(wrapped, snapshot.Manifest.StoreId, cancellationToken),
                        record
                    )
                )
                {
                    return null;
                }
            }
        }
        catch (KeyServiceException e)
        {
            return $"which its key service did not unwrap. {e.Message}";
        }

        return "whose original material is missing from encryption.kms.keys.";
    }

    private static byte[]? TryUnwrap(StoreKeyRecord row, RootKey? rootKey)
    {
        try
        {
            return rootKey?.Unwrap(row.WrappedKey.Span, StoreKeys.ContextOf(row.Id));
        }
        catch (RootKeyException)
        {
            return null;
        }
    }

    private void Add(EncryptionRecord record, DateTimeOffset time)
    {
        if (record.Mode == EncryptionMode.SseKms && !ObjectKeys.IsManagedKey(record.KeyId))
        {
            KmsKeys.TryAdd(KmsKeyRing.ResourceOf(record.KeyId), record);
            return;
        }

        NeedsRootKey |= record.Mode != EncryptionMode.SseC;
        if (record.Mode != EncryptionMode.SseKms)
        {
            return;
        }

        if (_oldestOfAlias is null || time < _oldestOfAlias.Time)
        {
            _oldestOfAlias = new Sample(record, time);
        }

        if (_newestOfAlias is null || time >= _newestOfAlias.Time)
        {
            _newestOfAlias = new Sample(record, time);
        }
    }

    private sealed record Sample(EncryptionRecord Record, DateTimeOffset Time);
}
