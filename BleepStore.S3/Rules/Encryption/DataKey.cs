using System.Buffers.Binary;
using System.Security.Cryptography;
using BleepStore.Storage;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>
/// The random encryption key of an object or multipart upload. Each segment (a separately stored piece of the data) is encrypted with a
/// subkey derived from this key, a salt and the blob ID. The derivation also yields a check value, called the key commitment, which is
/// stored in the segment's metadata. A wrong key is detected because it yields a different commitment. Thread-safe.
/// </summary>
/// <param name="key">32 random bytes.</param>
/// <param name="eTagKey">The HMAC key for <see cref="ComputeETag"/>, or null to use the plain MD5 as the ETag.</param>
internal sealed class DataKey(byte[] key, byte[]? eTagKey)
{
    public const int SizeBytes = 32;

    private const int SaltBytes = 16;
    private const int CommitmentBytes = 32;
    private const int BlobIdBytes = 16;
    private const int Md5Bytes = 16;

    // HKDF domain separation label. A new purpose or format version needs a new label.
    private static ReadOnlySpan<byte> Purpose => "bleepstore segment 1"u8;

    /// <summary>
    /// Computes the ETag. For SSE-S3, it is the MD5. For other modes, it is an HMAC of the MD5, so that the ETag does not reveal the
    /// content.
    /// </summary>
    public string ComputeETag(ReadOnlySpan<byte> md5) =>
        Convert.ToHexStringLower(eTagKey is null ? md5 : HMACSHA256.HashData(eTagKey, md5).AsSpan(0, Md5Bytes));

    /// <summary>
    /// Creates a cipher for a new segment. <paramref name="keySalt"/> receives the salt followed by the key commitment, and must be stored
    /// in the segment's metadata.
    /// </summary>
    public SegmentCipher CreateSegment(BlobId id, out ReadOnlyMemory<byte> keySalt)
    {
        var saltAndCommitment = new byte[SaltBytes + CommitmentBytes];
        RandomNumberGenerator.Fill(saltAndCommitment.AsSpan(0, SaltBytes));
        Span<byte> derived = stackalloc byte[SizeBytes + CommitmentBytes];
        Derive(id, saltAndCommitment.AsSpan(0, SaltBytes), derived);
        derived[SizeBytes..].CopyTo(saltAndCommitment.AsSpan(SaltBytes));
        keySalt = saltAndCommitment;
        return CreateCipher(derived);
    }

    /// <summary>Re-creates the cipher for an existing segment.</summary>
    /// <exception cref="BlobCorruptException">The stored key commitment does not match.</exception>
    public SegmentCipher OpenSegment(BlobId id, ReadOnlySpan<byte> keySalt)
    {
        var originalId = id;
        if (keySalt.Length == SaltBytes + CommitmentBytes + BlobIdBytes)
        {
            originalId = new BlobId(BinaryPrimitives.ReadUInt128BigEndian(keySalt[^BlobIdBytes..]));
            keySalt = keySalt[..^BlobIdBytes];
        }

        if (keySalt.Length != SaltBytes + CommitmentBytes)
        {
            throw new BlobCorruptException(
                id,
                keySalt.IsEmpty
                    ? "segment of an encrypted object is marked as plaintext"
                    : "key salt has an unsupported format"
            );
        }

        Span<byte> derived = stackalloc byte[SizeBytes + CommitmentBytes];
        Derive(originalId, keySalt[..SaltBytes], derived);
        return CryptographicOperations.FixedTimeEquals(derived[SizeBytes..], keySalt[SaltBytes..])
            ? CreateCipher(derived)
            : throw new BlobCorruptException(id, "segment key does not match the object's data key");
    }

    /// <summary>
    /// Returns the key salt for ciphertext that is copied from blob <paramref name="id"/> to a new blob. Decrypting the copy requires the
    /// original blob ID, because the subkey was derived from it. This method therefore appends that ID to the salt.
    /// </summary>
    public static ReadOnlyMemory<byte> PinBlobId(ReadOnlyMemory<byte> keySalt, BlobId id)
    {
        if (keySalt.Length != SaltBytes + CommitmentBytes)
        {
            return keySalt;
        }

        var pinned = new byte[keySalt.Length + BlobIdBytes];
        keySalt.CopyTo(pinned);
        BinaryPrimitives.WriteUInt128BigEndian(pinned.AsSpan(keySalt.Length), id.Value);
        return pinned;
    }

    /// <summary>Reverses <see cref="PinBlobId"/> for the same <paramref name="id"/>. Any other key salt is returned as it is.</summary>
    public static ReadOnlySpan<byte> UnpinBlobId(ReadOnlySpan<byte> keySalt, BlobId id) =>
        keySalt.Length == SaltBytes + CommitmentBytes + BlobIdBytes
        && BinaryPrimitives.ReadUInt128BigEndian(keySalt[^BlobIdBytes..]) == id.Value
            ? keySalt[..^BlobIdBytes]
            : keySalt;

    /// <summary>Returns bytes with which to encrypt one checksum. The salt must be random.</summary>
    public byte[] DeriveChecksumPad(byte[] salt, int length) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, length, salt, [.. "bleepstore checksum 1"u8]);

    public override string ToString() => "data key";

    private static SegmentCipher CreateCipher(Span<byte> derived)
    {
        var cipher = new SegmentCipher(derived[..SizeBytes]);
        CryptographicOperations.ZeroMemory(derived);
        return cipher;
    }

    private void Derive(BlobId id, ReadOnlySpan<byte> salt, Span<byte> derived)
    {
        Span<byte> info = stackalloc byte[Purpose.Length + BlobIdBytes];
        Purpose.CopyTo(info);
        BinaryPrimitives.WriteUInt128BigEndian(info[Purpose.Length..], id.Value);
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, derived, salt, info);
    }
}
