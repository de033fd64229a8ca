using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>
/// The store's record of the SSE-KMS keys that it may need, with the fingerprint of their material (ADR 119). Keys are identified by
/// <see cref="KmsKeyRing.ResourceOf"/>.
/// </summary>
internal sealed class KmsKeyLedger(IMetadataStore metadata, TimeProvider time)
{
    public const string Prefix = "kms-keys/";

    /// <summary>The fingerprint of a key whose material is unproven, or is kept in the <see cref="ProtectedKeys"/>.</summary>
    public const string Unknown = "";

    /// <summary>Returns the fingerprints by key.</summary>
    public async Task<Dictionary<string, string>> ReadAsync(CancellationToken cancellationToken)
    {
        var entries = new Dictionary<string, string>(StringComparer.Ordinal);
        await foreach (var (name, value) in metadata.EnumeratePropertiesAsync(Prefix, after: null, cancellationToken))
        {
            if (value.Split(' ', 2) is [var id, var fingerprint] && PropertyOf(id) == Prefix + name)
            {
                entries[id] = fingerprint;
            }
        }

        return entries;
    }

    /// <summary>Compares and swaps a key's fingerprint. Null stands for no entry.</summary>
    public async Task<bool> UpdateAsync(
        string id,
        string? expected,
        string? fingerprint,
        CancellationToken cancellationToken
    )
    {
        var update = new UpdateProperty
        {
            Time = time.GetUtcNow(),
            Name = PropertyOf(id),
            Expected = expected is null ? null : $"{id} {expected}",
            Value = fingerprint is null ? null : $"{id} {fingerprint}",
        };
        return await metadata.ExecuteAsync(update, cancellationToken);
    }

    // The ID is hashed because some metadata engines limit the length of a row key.
    private static string PropertyOf(string id) =>
        Prefix + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)), 0, 16);
}
