using System.Security.Cryptography;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Checksums;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>
/// Encrypts the stored checksums of SSE-C data under its data key, because a checksum identifies guessable content. A sealed value is a
/// salt followed by the encrypted checksum, so its length tells it from a plain one.
/// </summary>
internal static class SealedChecksums
{
    private const int SaltBytes = 16;

    public static bool IsSealed(this ChecksumRecord? checksum) =>
        checksum is not null
        && ChecksumAlgorithms.All.Any(info =>
            (int)info.Algorithm == checksum.Algorithm && checksum.Value.Length == SaltBytes + info.LengthBytes
        );

    public static ChecksumRecord? Seal(this ChecksumRecord? checksum, DataKey key)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        return checksum is null
            ? null
            : checksum with
            {
                Value = (byte[])[.. salt, .. Apply(key, salt, checksum.Value.Span)],
            };
    }

    /// <summary>Returns the record with plain checksums. Without a key, returns it as it is.</summary>
    public static ObjectRecord Unseal(this ObjectRecord record, DataKey? key) =>
        key is not null && record.Encryption?.Mode == EncryptionMode.SseC
            ? record with
            {
                Checksum = Open(record.Checksum, key),
            }
            : record;

    /// <inheritdoc cref="Unseal(ObjectRecord, DataKey?)"/>
    public static PartRecord Unseal(this PartRecord part, DataKey? key) =>
        key is null
            ? part
            : part with
            {
                Checksum = Open(part.Checksum, key),
                WholeChecksum = Open(part.WholeChecksum, key),
            };

    private static ChecksumRecord? Open(ChecksumRecord? checksum, DataKey key) =>
        checksum is { Value: var value } && checksum.IsSealed()
            ? checksum with
            {
                Value = Apply(key, value[..SaltBytes].ToArray(), value.Span[SaltBytes..]),
            }
            : checksum;

    private static byte[] Apply(DataKey key, byte[] salt, ReadOnlySpan<byte> value)
    {
        var result = key.DeriveChecksumPad(salt, value.Length);
        for (var i = 0; i < result.Length; i++)
        {
            result[i] ^= value[i];
        }

        return result;
    }
}
