using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Pipeline.Admission;
using Konscious.Security.Cryptography;

namespace BleepStore.Minio.Admin;

/// <summary>
/// Encrypts and decrypts MinIO admin payloads with a key derived from the caller's secret. A payload starts with a 32-byte salt, an
/// algorithm byte and an 8-byte nonce. The encrypted data follows in fragments of up to 16 KiB. Each fragment ends with an authentication
/// tag.
/// </summary>
internal sealed class PayloadCipher
{
    /// <summary>The memory that MinIO's protocol requires for an Argon2id key derivation. Only one runs at a time.</summary>
    public const int DerivationBytes = 64 << 20;

    private const int SaltBytes = 32;
    private const int HeaderBytes = SaltBytes + 1 + 8;
    private const int KeyBytes = 32;
    private const int TagBytes = 16;
    private const int FragmentBytes = 16 * 1024;
    private const byte FinalFragment = 0x80;
    private const byte Argon2AesGcm = 0;
    private const byte Argon2ChaCha20 = 1;
    private const byte Pbkdf2AesGcm = 2;

    private readonly DerivationQueue _queue = new();

    private delegate void Seal(
        ReadOnlySpan<byte> nonce,
        ReadOnlySpan<byte> plaintext,
        Span<byte> ciphertext,
        Span<byte> tag,
        ReadOnlySpan<byte> associatedData
    );

    private delegate void Open(
        ReadOnlySpan<byte> nonce,
        ReadOnlySpan<byte> ciphertext,
        ReadOnlySpan<byte> tag,
        Span<byte> plaintext,
        ReadOnlySpan<byte> associatedData
    );

    /// <summary>
    /// Derives the encryption key for one response, and returns a function that encrypts the response. Call this before the request changes
    /// any state. Otherwise, a failed derivation would leave the change in effect without the client receiving the result.
    /// </summary>
    /// <exception cref="MinioAdminException">Too many requests are waiting.</exception>
    public async Task<Func<byte[], byte[]>> CreateEncryptorAsync(
        Client client,
        string secret,
        CancellationToken cancellationToken
    )
    {
        var header = RandomNumberGenerator.GetBytes(HeaderBytes);
        header[SaltBytes] = Argon2AesGcm;
        var key = await DeriveAsync(client, secret, header, cancellationToken);
        return plaintext => Encrypt(key, header, plaintext);
    }

    /// <summary>Decrypts and authenticates a request body.</summary>
    /// <exception cref="MinioAdminException">The payload is invalid, or too many requests are waiting.</exception>
    public async Task<byte[]> DecryptAsync(
        Client client,
        string secret,
        byte[] payload,
        CancellationToken cancellationToken
    )
    {
        if (!HasWholeFragments(payload) || payload[SaltBytes] > Pbkdf2AesGcm)
        {
            throw AdminErrors.Invalid("The request body is not an encrypted MinIO admin payload.");
        }

        var key = await DeriveAsync(client, secret, payload, cancellationToken);
        try
        {
            if (payload[SaltBytes] == Argon2ChaCha20)
            {
                using var chaCha = ChaCha20Poly1305.IsSupported
                    ? new ChaCha20Poly1305(key)
                    : throw AdminErrors.NotSupported("ChaCha20-Poly1305 is not supported on this platform.");
                return Decrypt(chaCha.Encrypt, chaCha.Decrypt, payload);
            }

            using var aes = new AesGcm(key, TagBytes);
            return Decrypt(aes.Encrypt, aes.Decrypt, payload);
        }
        catch (AuthenticationTagMismatchException e)
        {
            throw AdminErrors.Invalid(
                "The request body was not encrypted with the caller's secret key, or is corrupt.",
                e
            );
        }
    }

    /// <summary>Decrypts AES-GCM fragments whose key is known, as in MinIO's configuration files. Returns null if they are corrupt.</summary>
    public static byte[]? TryDecrypt(byte[] key, byte[] nonce, ReadOnlySpan<byte> fragments)
    {
        byte[] payload = [.. new byte[SaltBytes + 1], .. nonce, .. fragments];
        try
        {
            using var aes = new AesGcm(key, TagBytes);
            return HasWholeFragments(payload) ? Decrypt(aes.Encrypt, aes.Decrypt, payload) : null;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }

    private static bool HasWholeFragments(byte[] payload) =>
        payload.Length >= HeaderBytes + TagBytes
        && (payload.Length - HeaderBytes) % (FragmentBytes + TagBytes) is 0 or >= TagBytes;

    private static byte[] Encrypt(byte[] key, byte[] header, byte[] plaintext)
    {
        using var aes = new AesGcm(key, TagBytes);
        var fragments = Math.Max(1, (plaintext.Length + FragmentBytes - 1) / FragmentBytes);
        var payload = new byte[HeaderBytes + plaintext.Length + (fragments * TagBytes)];
        header.CopyTo(payload, 0);
        for (var index = 0; index < fragments; index++)
        {
            var length = Math.Min(FragmentBytes, plaintext.Length - (index * FragmentBytes));
            var target = payload.AsSpan(HeaderBytes + (index * (FragmentBytes + TagBytes)), length + TagBytes);
            var associatedData = AssociatedData(aes.Encrypt, header, isFinal: index == fragments - 1);
            aes.Encrypt(
                Nonce(header, index + 1),
                plaintext.AsSpan(index * FragmentBytes, length),
                target[..length],
                target[length..],
                associatedData
            );
        }

        return payload;
    }

    private static byte[] Decrypt(Seal seal, Open open, byte[] payload)
    {
        var fragments = (payload.Length - HeaderBytes + FragmentBytes + TagBytes - 1) / (FragmentBytes + TagBytes);
        var plaintext = new byte[payload.Length - HeaderBytes - (fragments * TagBytes)];
        for (var index = 0; index < fragments; index++)
        {
            var length = Math.Min(FragmentBytes, plaintext.Length - (index * FragmentBytes));
            var source = payload.AsSpan(HeaderBytes + (index * (FragmentBytes + TagBytes)), length + TagBytes);
            var associatedData = AssociatedData(seal, payload, isFinal: index == fragments - 1);
            open(
                Nonce(payload, index + 1),
                source[..length],
                source[length..],
                plaintext.AsSpan(index * FragmentBytes, length),
                associatedData
            );
        }

        return plaintext;
    }

    // A fragment's associated data has two parts. The first byte shows whether the fragment is the last one. The rest is the authentication
    // tag that results from encrypting an empty message with sequence number 0.
    private static byte[] AssociatedData(Seal seal, byte[] header, bool isFinal)
    {
        var data = new byte[1 + TagBytes];
        data[0] = isFinal ? FinalFragment : (byte)0;
        seal(Nonce(header, 0), [], [], data.AsSpan(1), []);
        return data;
    }

    private static byte[] Nonce(byte[] header, int sequence)
    {
        var nonce = new byte[12];
        header.AsSpan(SaltBytes + 1, 8).CopyTo(nonce);
        BinaryPrimitives.WriteInt32LittleEndian(nonce.AsSpan(8), sequence);
        return nonce;
    }

    private Task<byte[]> DeriveAsync(
        Client client,
        string secret,
        byte[] payload,
        CancellationToken cancellationToken
    ) =>
        _queue.RunAsync(
            client,
            isLarge: payload.Length > BufferedDocument.ExemptBytes,
            () => DeriveAsync(secret, payload),
            cancellationToken
        );

    private static async Task<byte[]> DeriveAsync(string secret, byte[] header)
    {
        var password = Encoding.UTF8.GetBytes(secret);
        var salt = header[..SaltBytes];
        if (header[SaltBytes] == Pbkdf2AesGcm)
        {
            return Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations: 8192, HashAlgorithmName.SHA256, KeyBytes);
        }

        using var argon2 = new Argon2id(password)
        {
            Salt = salt,
            Iterations = 1,
            MemorySize = DerivationBytes >> 10,
            DegreeOfParallelism = 4,
        };
        return await argon2.GetBytesAsync(KeyBytes);
    }
}
