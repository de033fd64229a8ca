using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>
/// Proves that the wrapped material of the SSE-KMS keys opens every version and upload that names those keys, so that the operator can
/// delete the material from the configuration. Reads only metadata.
/// </summary>
internal sealed class KmsKeyProof(IMetadataStore metadata, EncryptionSettings settings, KmsKeyCache cache)
{
    /// <summary>Returns a sentence for each key that leaves objects unreadable. Skips the keys that the service does not unwrap.</summary>
    public async Task<List<string>> RunAsync(CancellationToken cancellationToken)
    {
        var materials = new Dictionary<KmsKey, byte[][]>();
        foreach (var key in settings.KmsKeys.Protected.Where(key => cache.FindFailure(key) is null))
        {
            materials[key] = await cache.GetAsync(key, mayCreate: true, cancellationToken);
        }

        if (materials.Count == 0)
        {
            return [];
        }

        var failures = new Dictionary<KmsKey, (long Count, string First)>();
        await foreach (var (bucket, name, record) in KmsKeyUsage.ListAsync(metadata, cancellationToken))
        {
            if (
                record is { Mode: EncryptionMode.SseKms }
                && settings.KmsKeys.Find(record.KeyId) is { } key
                && materials.TryGetValue(key, out var candidates)
                && !Array.Exists(candidates, material => KeyEnvelope.Opens(material, record))
            )
            {
                var (count, first) = failures.GetValueOrDefault(key, (0, $"{bucket}/{LogText.Escape(name, 200)}"));
                failures[key] = (count + 1, first);
            }
        }

        return
        [
            .. failures.Select(failure =>
                $"The wrapped material of {failure.Key} does not open "
                + $"{Plural.Count(failure.Value.Count, "version")} or {Plural.Noun(failure.Value.Count, "upload")}, such as "
                + $"{failure.Value.First}. Add their original material to the key's entry, restart the server, and run this command again."
            ),
        ];
    }
}
