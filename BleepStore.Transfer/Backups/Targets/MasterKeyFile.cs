using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Rules.Encryption;
using Konscious.Security.Cryptography;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>The file that holds an encrypted target's master key, wrapped by its password. A target stores it twice.</summary>
/// <remarks>The file has "BleepKey", a version byte, a salt for Argon2id (16), a <see cref="KeyEnvelope"/>, and the SHA-256 of all that.</remarks>
internal static class MasterKeyFile
{
    public const string Folder = "encryption";

    private const byte Version = 1;
    private const int SaltBytes = 16;
    private const int MaxBytes = 4096;
    private const int MaxCachedKeys = 32;

    // A schedule opens its target every few minutes, and a derivation takes 64 MiB and a large part of a second.
    private static readonly ConcurrentDictionary<(string Salt, string Password), byte[]> DerivedKeys = [];

    public static IReadOnlyList<string> Names { get; } = [$"{Folder}/key", $"{Folder}/key-copy"];

    private static ReadOnlySpan<byte> Magic => "BleepKey"u8;

    private static ReadOnlySpan<byte> Purpose => "bleepstore backup master key 1"u8;

    private static int SaltOffset => Magic.Length + 1;

    public static async Task<byte[]> WrapAsync(byte[] masterKey, string password)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        var wrappingKey = await DeriveAsync(password, salt);
        byte[] body = [.. Magic, Version, .. salt, .. KeyEnvelope.Wrap(wrappingKey, masterKey, Purpose)];
        return [.. body, .. SHA256.HashData(body)];
    }

    /// <summary>Returns the master key of an intact file, or null if the password is wrong.</summary>
    /// <exception cref="BackupTargetException">A newer release wrote the file.</exception>
    public static async Task<byte[]?> UnwrapAsync(byte[] file, string password)
    {
        if (file[Magic.Length] != Version)
        {
            throw new BackupTargetException(
                "The target's encryption is newer than this release supports. Upgrade BleepStore."
            );
        }

        var wrappingKey = await DeriveAsync(password, file[SaltOffset..(SaltOffset + SaltBytes)]);
        return KeyEnvelope.TryUnwrap(
            wrappingKey,
            file.AsSpan((SaltOffset + SaltBytes)..^SHA256.HashSizeInBytes),
            Purpose
        );
    }

    /// <summary>Reads one copy. Returns null if it is missing or corrupt, which the checksum tells from a wrong password.</summary>
    public static async Task<byte[]?> FindAsync(IBackupTarget target, string name, CancellationToken cancellationToken)
    {
        var buffer = new byte[MaxBytes];
        try
        {
            var length = await target.ReadAsync(name, 0, buffer, cancellationToken) ?? 0;
            return IsIntact(buffer.AsSpan(0, length)) ? buffer[..length] : null;
        }
        catch (MediaErrorException)
        {
            return null;
        }
    }

    private static bool IsIntact(ReadOnlySpan<byte> file) =>
        file.Length > SaltOffset + SaltBytes + SHA256.HashSizeInBytes
        && file.StartsWith(Magic)
        && file.EndsWith(SHA256.HashData(file[..^SHA256.HashSizeInBytes]));

    private static async Task<byte[]> DeriveAsync(string password, byte[] salt)
    {
        // A secret file loses its trailing whitespace, and the same password must work from every source.
        var input = (Salt: Convert.ToHexString(salt), Password: password.TrimEnd());
        if (DerivedKeys.TryGetValue(input, out var known))
        {
            return known;
        }

        using var argon2 = new Argon2id(Encoding.UTF8.GetBytes(input.Password))
        {
            Salt = salt,
            Iterations = 3,
            MemorySize = 64 << 10,
            DegreeOfParallelism = 4,
        };
        var key = await argon2.GetBytesAsync(DataKey.SizeBytes);
        if (DerivedKeys.Count >= MaxCachedKeys)
        {
            DerivedKeys.Clear();
        }

        return DerivedKeys[input] = key;
    }
}
