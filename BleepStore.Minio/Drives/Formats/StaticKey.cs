using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Metadata.Records;
using BleepStore.Minio.Admin;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>MinIO's master key, which opens the data keys of encrypted objects and configuration files.</summary>
internal sealed class StaticKey
{
    public const string Variable = "MINIO_KMS_SECRET_KEY";
    public const int KeyBytes = 32;

    private const int TagBytes = 16;
    private const int IvBytes = 16;
    private const int NonceBytes = 12;
    private const int SealedBytes = KeyBytes + TagBytes + IvBytes + NonceBytes;
    private const int FileHeaderBytes = 5;
    private const string Advice = "If MinIO used KES or ChaCha20, import from the running server instead.";

    private readonly byte[]? _master;

    /// <summary>Parses the key.</summary>
    /// <param name="setting">The value of <see cref="Variable"/>. Without one, every attempt to decrypt asks for it.</param>
    public StaticKey(string? setting)
    {
        if (string.IsNullOrEmpty(setting))
        {
            return;
        }

        _master =
            setting.Split(':') is [_, var encoded]
            && StoredJson.DecodeBase64(encoded, Variable) is { Length: KeyBytes } key
                ? key
                : throw new InvalidDataException($"{Variable} must be a name, a colon and 32 bytes in Base64.");
    }

    /// <summary>Decrypts a data key.</summary>
    /// <param name="context">The values that the key is bound to.</param>
    public byte[] OpenDataKey(string keyId, byte[] stored, JsonObject context)
    {
        if (_master is null)
        {
            throw new InvalidDataException(
                $"It is encrypted with the key {keyId}. Set {Variable} as it was set for MinIO. {Advice}"
            );
        }

        if (stored is [(byte)'{', ..] and not { Length: SealedBytes })
        {
            var fields = StoredJson.Parse(stored);
            stored = [.. fields.GetBytes("bytes"), .. fields.GetBytes("iv"), .. fields.GetBytes("nonce")];
        }

        if (stored.Length != SealedBytes)
        {
            throw new InvalidDataException($"Its data key has an unsupported format. {Advice}");
        }

        try
        {
            var key = new byte[KeyBytes];
            var iv = stored.AsSpan(KeyBytes + TagBytes, IvBytes);
            var tag = stored.AsSpan(KeyBytes, TagBytes);
            using var aes = new AesGcm(HMACSHA256.HashData(_master, iv), TagBytes);
            aes.Decrypt(stored.AsSpan(^NonceBytes), stored.AsSpan(0, KeyBytes), tag, key, Format(context));
            return key;
        }
        catch (AuthenticationTagMismatchException e)
        {
            throw new InvalidDataException(
                $"It is encrypted with the key {keyId}, and {Variable} does not decrypt it. {Advice}",
                e
            );
        }
    }

    /// <summary>Decrypts a JSON configuration file, unless it is stored in plain text.</summary>
    /// <param name="path">The file's path on a drive.</param>
    public byte[] OpenFile(string path, byte[] file)
    {
        if (file is not [1, _, _, _, _, ..])
        {
            return file;
        }

        var length = BinaryPrimitives.ReadUInt32LittleEndian(file.AsSpan(1));
        var end = (int)Math.Min(FileHeaderBytes + (long)length, file.Length);
        var header = StoredJson.Parse(file.AsSpan(FileHeaderBytes..end));
        if (header.GetText("algorithm") != "AES-256-GCM")
        {
            throw new InvalidDataException($"The cipher {header.GetText("algorithm")} is not supported. {Advice}");
        }

        var context = new JsonObject { [path.Split('/')[0]] = path };
        var key = OpenDataKey(header.GetText("keyid"), header.GetBytes("kmskey"), context);
        return PayloadCipher.TryDecrypt(key, header.GetBytes("nonce"), file.AsSpan(end))
            ?? throw new InvalidDataException("The encrypted data failed authentication.");
    }

    // The text is authenticated, so its order and escapes must be exactly MinIO's.
    private static byte[] Format(JsonObject context)
    {
        var members = context
            .Select(member => member.Key)
            .Order(KeyOrder.Instance)
            .Select(name => $"{Quote(name)}:{Quote(context.GetText(name))}");
        return Encoding.UTF8.GetBytes("{" + string.Join(',', members) + "}");
    }

    private static string Quote(string text) => $"\"{string.Concat(text.Select(Escape))}\"";

    private static string Escape(char character) =>
        character switch
        {
            '"' or '\\' => $"\\{character}",
            '\n' => "\\n",
            '\r' => "\\r",
            '\t' => "\\t",
            < ' ' or '<' or '>' or '&' or '\u2028' or '\u2029' => $"\\u{(int)character:x4}",
            _ => character.ToString(),
        };
}
