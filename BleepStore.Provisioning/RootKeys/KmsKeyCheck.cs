using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>
/// Compares the configured SSE-KMS keys with the <see cref="KmsKeyLedger"/> at startup (ADR 119). It scans the objects only if they differ.
/// </summary>
internal sealed class KmsKeyCheck(IMetadataStore metadata, KmsKeyRing keys, RootKey rootKey, TimeProvider time)
{
    private readonly KmsKeyLedger _ledger = new(metadata, time);

    /// <summary>Updates the ledger, and describes the keys that objects need and lack.</summary>
    /// <exception cref="RootKeyException">A key has other material than its objects, or than the other servers.</exception>
    public async Task<string[]> RecordAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var differences = await CompareAsync(cancellationToken);
            if (await FindConflictAsync(differences, cancellationToken) is { } conflict)
            {
                throw new RootKeyException(conflict);
            }

            if (await TrySaveAsync(differences, cancellationToken))
            {
                return ProblemsOf(differences);
            }
        }
    }

    /// <summary>Describes the keys that objects need and lack, for a read-only server, which may start with any material.</summary>
    public async Task<string[]> InspectAsync(CancellationToken cancellationToken)
    {
        try
        {
            return ProblemsOf(await CompareAsync(cancellationToken));
        }
        catch (Exception e) when (e is IOException or InvalidDataException or MetadataFormatException)
        {
            // Such a server must start despite corrupt metadata, which has its own finding.
            return [];
        }
    }

    /// <summary>Returns why a server with these keys would not start, or null.</summary>
    public async Task<string?> FindConflictAsync(CancellationToken cancellationToken) =>
        await FindConflictAsync(await CompareAsync(cancellationToken), cancellationToken);

    private static string[] ProblemsOf(List<Difference> differences) =>
        [.. differences.Select(difference => difference.Use?.FindProblem()).OfType<string>()];

    // A key can leave its key service, encrypt with other material, and return. What the service wrapped earlier then proves nothing.
    private static bool HasUnwrappedMaterial(KmsKey key, Dictionary<string, string> recorded, ProtectedKeys stored) =>
        recorded.TryGetValue(KmsKeyRing.ResourceOf(key.Id), out var fingerprint)
        && fingerprint != KmsKeyLedger.Unknown
        && fingerprint != RootKey.FingerprintOf([])
        && !stored.ListMaterial(key).Exists(material => material.Id == fingerprint);

    private async Task<List<Difference>> CompareAsync(CancellationToken cancellationToken)
    {
        var recorded = await _ledger.ReadAsync(cancellationToken);
        var stored = await ProtectedKeys.ReadAsync(metadata, cancellationToken);
        var unwrapped = keys.Keys.Where(key => HasUnwrappedMaterial(key, recorded, stored)).ToArray();
        var configured = keys.Keys.ToDictionary(
            key => KmsKeyRing.ResourceOf(key.Id),
            FingerprintOf,
            StringComparer.Ordinal
        );
        var doubtful = recorded.Keys.Union(configured.Keys, StringComparer.Ordinal).Where(IsInDoubt).ToList();
        Dictionary<string, KmsKeyUse> uses = [];
        if (doubtful.Count > 0)
        {
            var usage = new KmsKeyUsage(metadata, keys, rootKey) { Unwrapped = unwrapped };
            uses = await usage.CountAsync(
                found => doubtful.TrueForAll(id => IsDecided(found.GetValueOrDefault(id))),
                cancellationToken
            );
        }

        return
        [
            .. doubtful
                .Union(configured.Keys.Where(IsChanged), StringComparer.Ordinal)
                .Union(uses.Values.Where(use => !use.Configured).Select(use => use.Id), StringComparer.Ordinal)
                .Select(id => new Difference(
                    id,
                    recorded.GetValueOrDefault(id),
                    configured.GetValueOrDefault(id),
                    uses.GetValueOrDefault(id)
                )),
        ];

        bool IsChanged(string id) => configured.GetValueOrDefault(id) != recorded.GetValueOrDefault(id);

        bool IsInDoubt(string id) => IsChanged(id) && configured.GetValueOrDefault(id) != KmsKeyLedger.Unknown;

        static bool IsDecided(KmsKeyUse? use) => use is not null && (!use.Configured || use.Versions > use.Unreadable);

        // The store keeps every material that a key service has wrapped.
        string FingerprintOf(KmsKey key) =>
            KmsKeyUsage.IsWrapped(key, stored) && !unwrapped.Contains(key)
                ? KmsKeyLedger.Unknown
                : RootKey.FingerprintOf(key.Material);
    }

    private async Task<string?> FindConflictAsync(List<Difference> differences, CancellationToken cancellationToken)
    {
        const string advice = "Restore the original material in encryption.kms.keys, and give new material a new ID.";
        foreach (var (id, recorded, configured, use) in differences)
        {
            if (configured == KmsKeyLedger.Unknown)
            {
                continue;
            }

            // Release 0.9.0 could encrypt with two materials under one ID. Either may start, so that its objects can be copied.
            if (use is { Configured: true, Versions: > 0 } && use.Unreadable == use.Versions)
            {
                var builtIn = ObjectKeys.IsManagedKey(id) ? " If they use the built-in key, remove this entry." : "";
                return $"KMS key {id} has other material than its objects were encrypted with, such as {use.Example}. {advice}{builtIn}";
            }

            var isReplaced = use is { Configured: true, Versions: 0 } && recorded is not (null or KmsKeyLedger.Unknown);
            if (isReplaced && await metadata.ListServersAsync(cancellationToken) is (_, { Length: > 1 }))
            {
                return $"KMS key {id} has other material than on the store's other servers. {advice}";
            }
        }

        return null;
    }

    /// <summary>Returns false if another server has changed the ledger.</summary>
    private async Task<bool> TrySaveAsync(List<Difference> differences, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var (id, recorded, configured, use) in differences)
            {
                var fingerprint = use is { Unreadable: > 0 } ? KmsKeyLedger.Unknown : configured;
                if (fingerprint != recorded && !await _ledger.UpdateAsync(id, recorded, fingerprint, cancellationToken))
                {
                    return false;
                }
            }
        }
        catch (IOException e) when (e is MetadataFullException || !metadata.IsShared)
        {
            // The server must start so that its disks can be repaired. The next startup compares the keys again.
        }

        return true;
    }

    /// <summary>A key whose fingerprints in the ledger and in the configuration differ. Null means that the key is absent.</summary>
    private sealed record Difference(string Id, string? Recorded, string? Configured, KmsKeyUse? Use);
}
