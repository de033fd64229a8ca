using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>
/// Encrypts (wraps) an object's data key under a 32-byte wrapping key. The resulting envelope holds a salt, a commitment (a check value for
/// the wrapping key), the encrypted data key and an authentication tag. HKDF derives two values from the wrapping key and salt: the subkey
/// that encrypts the data key, and the commitment. Checking the commitment detects a wrong wrapping key before decryption and ensures that
/// no other wrapping key can open the envelope.
/// </summary>
internal static class KeyEnvelope
{
    private const int SaltBytes = 32;
    private const int CommitmentBytes = 32;
    private const int TagBytes = 16;
    private const int NonceBytes = 12;
    private const int WrappedBytes = SaltBytes + CommitmentBytes + DataKey.SizeBytes + TagBytes;

    /// <summary>Wraps a data key.</summary>
    /// <param name="purpose">
    /// The encryption mode, key ID and SSE-KMS encryption context, as encoded by <see cref="PurposeOf"/>. This value is not stored in the
    /// envelope, so the caller must supply it again to unwrap the key.
    /// </param>
    public static byte[] Wrap(ReadOnlySpan<byte> wrappingKey, ReadOnlySpan<byte> dataKey, ReadOnlySpan<byte> purpose)
    {
        var wrapped = new byte[WrappedBytes];
        RandomNumberGenerator.Fill(wrapped.AsSpan(0, SaltBytes));
        Span<byte> derived = stackalloc byte[DataKey.SizeBytes + CommitmentBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, wrappingKey, derived, wrapped.AsSpan(0, SaltBytes), purpose);
        derived[DataKey.SizeBytes..].CopyTo(wrapped.AsSpan(SaltBytes));
        using var aes = new AesGcm(derived[..DataKey.SizeBytes], TagBytes);
        // A fixed nonce is safe because each envelope has a unique subkey.
        aes.Encrypt(
            stackalloc byte[NonceBytes],
            dataKey,
            wrapped.AsSpan(SaltBytes + CommitmentBytes, DataKey.SizeBytes),
            wrapped.AsSpan(WrappedBytes - TagBytes)
        );
        CryptographicOperations.ZeroMemory(derived);
        return wrapped;
    }

    /// <summary>Unwraps a data key, or returns null if the wrapping key or purpose does not match.</summary>
    /// <exception cref="InvalidDataException">The envelope is corrupt.</exception>
    public static byte[]? TryUnwrap(
        ReadOnlySpan<byte> wrappingKey,
        ReadOnlySpan<byte> wrapped,
        ReadOnlySpan<byte> purpose
    )
    {
        if (wrapped.Length != WrappedBytes)
        {
            throw new InvalidDataException("The wrapped data key is corrupt: its length is invalid.");
        }

        Span<byte> derived = stackalloc byte[DataKey.SizeBytes + CommitmentBytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, wrappingKey, derived, wrapped[..SaltBytes], purpose);
        if (
            !CryptographicOperations.FixedTimeEquals(
                derived[DataKey.SizeBytes..],
                wrapped.Slice(SaltBytes, CommitmentBytes)
            )
        )
        {
            return null;
        }

        var dataKey = new byte[DataKey.SizeBytes];
        try
        {
            using var aes = new AesGcm(derived[..DataKey.SizeBytes], TagBytes);
            aes.Decrypt(
                stackalloc byte[NonceBytes],
                wrapped.Slice(SaltBytes + CommitmentBytes, DataKey.SizeBytes),
                wrapped[^TagBytes..],
                dataKey
            );
        }
        catch (AuthenticationTagMismatchException e)
        {
            throw new InvalidDataException("The wrapped data key is corrupt: authentication failed.", e);
        }

        CryptographicOperations.ZeroMemory(derived);
        return dataKey;
    }

    /// <summary>Unwraps a record's data key, or returns null if the wrapping key does not match.</summary>
    /// <exception cref="InvalidDataException">The envelope is corrupt.</exception>
    public static byte[]? TryUnwrap(ReadOnlySpan<byte> wrappingKey, EncryptionRecord record) =>
        TryUnwrap(wrappingKey, record.WrappedKey.Span, PurposeOf(record.Mode, record.KeyId, record.Context));

    /// <summary>Returns false if the wrapping key does not match, or the envelope is corrupt.</summary>
    public static bool Opens(ReadOnlySpan<byte> wrappingKey, EncryptionRecord record)
    {
        try
        {
            return TryUnwrap(wrappingKey, record) is not null;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Builds the HKDF context that binds an envelope to its encryption settings.</summary>
    public static byte[] PurposeOf(EncryptionMode mode, string keyId, string? context) =>
        Encoding.UTF8.GetBytes($"bleepstore data key 1\n{(int)mode}\n{keyId}\n{context}");
}
