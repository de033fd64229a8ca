using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using Konscious.Security.Cryptography;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// A root key that is encrypted under the root secret (ADR 118). Its file holds a version, a salt, a <see cref="KeyEnvelope"/>, and the
/// SHA-256 of those three, which tells damage from a wrong secret.
/// </summary>
internal sealed class RootKeySeal
{
    public const int MinSecretLength = 20;

    // The version fixes the cost of Argon2id.
    private const byte Version = 1;
    private const int MemoryKibibytes = 19 * 1024;
    private const int Iterations = 3;
    private const int SaltBytes = 16;
    private const int HeaderBytes = 1 + SaltBytes;

    // The defaults are too short anyway. These examples are not.
    private static readonly string[] PublishedSecrets =
    [
        "replace-with-your-own-secret",
        "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
    ];

    private readonly byte[] _file;

    private RootKeySeal(byte[] file) => _file = file;

    public ReadOnlyMemory<byte> File => _file;

    /// <summary>Equal for the seals of one key under one secret.</summary>
    public string Id => Convert.ToHexStringLower(_file, 1, SaltBytes);

    private static ReadOnlySpan<byte> Purpose => "bleepstore root key seal 1"u8;

    /// <summary>Returns false for a secret that a reader of the target could guess.</summary>
    public static bool Accepts(string secret) =>
        secret.Length >= MinSecretLength && !PublishedSecrets.Contains(secret, StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns null if the file is corrupt.</summary>
    public static RootKeySeal? Parse(byte[] file)
    {
        var length = file.Length - SHA256.HashSizeInBytes;
        if (length <= HeaderBytes || file[0] != Version)
        {
            return null;
        }

        var isIntact = SHA256.HashData(file.AsSpan(0, length)).AsSpan().SequenceEqual(file.AsSpan(length));
        return isIntact ? new RootKeySeal(file) : null;
    }

    /// <summary>Seals a key.</summary>
    /// <param name="previous">A seal to return instead if it has the same key and secret, which saves the cost of Argon2id.</param>
    public static async Task<RootKeySeal> CreateAsync(byte[] rootKey, string secret, RootKeySeal? previous)
    {
        // Only a holder of the root key can compute the salt, so it is no shortcut to the secret.
        byte[] context = [.. Purpose, .. Encoding.UTF8.GetBytes(secret)];
        var salt = HKDF.DeriveKey(HashAlgorithmName.SHA256, rootKey, SaltBytes, info: context);
        if (previous?.Id == Convert.ToHexStringLower(salt))
        {
            return previous;
        }

        var wrappingKey = await DeriveAsync(secret, salt);
        byte[] content = [Version, .. salt, .. KeyEnvelope.Wrap(wrappingKey, rootKey, Purpose)];
        return new RootKeySeal([.. content, .. SHA256.HashData(content)]);
    }

    /// <summary>Returns null if the key was sealed under another secret.</summary>
    public async Task<RootKey?> TryOpenAsync(string secret)
    {
        if (!Accepts(secret))
        {
            return null;
        }

        var wrappingKey = await DeriveAsync(secret, _file[1..HeaderBytes]);
        var key = KeyEnvelope.TryUnwrap(wrappingKey, _file.AsSpan(HeaderBytes..^SHA256.HashSizeInBytes), Purpose);
        return key is null ? null : RootKey.Parse(Convert.ToHexString(key), "the snapshot");
    }

    private static async Task<byte[]> DeriveAsync(string secret, byte[] salt)
    {
        using var argon2 = new Argon2id(Encoding.UTF8.GetBytes(secret))
        {
            Salt = salt,
            Iterations = Iterations,
            MemorySize = MemoryKibibytes,
            DegreeOfParallelism = 1,
        };
        return await argon2.GetBytesAsync(RootKey.SizeBytes);
    }
}
