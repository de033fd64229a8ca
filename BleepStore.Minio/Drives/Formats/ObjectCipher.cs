using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>The keys of a version that MinIO encrypted with SSE-S3 or SSE-KMS.</summary>
internal sealed class ObjectCipher
{
    private const string Prefix = "server-side-encryption-";
    private const string Algorithm = "DAREv2-HMAC-SHA256";
    private const int SealedETagLength = 96;

    private readonly XlVersion _version;
    private readonly bool _isKms;
    private readonly string _keyId;
    private readonly byte[] _key;

    private ObjectCipher(XlVersion version, string path, StaticKey master)
    {
        _version = version;
        _isKms = FindField("kms-sealed-key") is not null;
        _keyId = FindField("s3-kms-key-id") ?? "";
        if (!_isKms && FindField("s3-sealed-key") is null)
        {
            throw new InvalidDataException(
                "It is encrypted with a customer key (SSE-C), so a client that has the key must copy it from MinIO."
            );
        }

        if (FindField("seal-algorithm") is not Algorithm and var other)
        {
            throw new InvalidDataException($"Its key is sealed with the unsupported algorithm {other}.");
        }

        var context = _isKms && FindField("context") is not null ? StoredJson.Parse(Decode("context")) : [];
        context[path.Split('/')[0]] ??= path;
        var dataKey = master.OpenDataKey(_keyId, Decode("s3-kms-sealed-key"), context);
        var mode = _isKms ? "SSE-KMS" : "SSE-S3";
        byte[] binding = [.. Decode("iv"), .. Encoding.UTF8.GetBytes(mode + Algorithm + path)];
        _key = Dare.Decrypt(HMACSHA256.HashData(dataKey, binding), Decode(_isKms ? "kms-sealed-key" : "s3-sealed-key"));
        if (_key.Length != StaticKey.KeyBytes)
        {
            throw new InvalidDataException("Its key has an unsupported length.");
        }
    }

    /// <summary>Opens a version's key. Returns null if the version is not encrypted.</summary>
    /// <param name="path">The bucket and the object key, separated by a slash.</param>
    public static ObjectCipher? Find(XlVersion version, string path, StaticKey master) =>
        version.Internal.Keys.Any(name =>
            name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith("sealed-key", StringComparison.Ordinal)
        )
            ? new ObjectCipher(version, path.TrimEnd('/'), master)
            : null;

    public IEnumerable<(string Name, string Value)> ListHeaders() =>
        _isKms
            ?
            [
                (EncryptionHeaders.Algorithm, EncryptionHeaders.SseKms),
                (EncryptionHeaders.KmsKeyId, "arn:aws:kms:" + _keyId.Split("arn:aws:kms:")[^1]),
                (EncryptionHeaders.Context, FindField("context") ?? ""),
            ]
            : [(EncryptionHeaders.Algorithm, EncryptionHeaders.SseS3)];

    public byte[] KeyOf(XlPart part)
    {
        Span<byte> number = stackalloc byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(number, part.Number);
        return _version.Internal.ContainsKey("encrypted-multipart") ? HMACSHA256.HashData(_key, number) : _key;
    }

    /// <summary>Returns the ETag that MinIO shows. With SSE-KMS, that is the end of the ciphertext.</summary>
    public string OpenETag(string stored)
    {
        if (stored.Length != SealedETagLength || !stored.All(char.IsAsciiHexDigit))
        {
            return stored;
        }

        return _isKms ? stored[^32..] : Convert.ToHexStringLower(Open("SSE-etag"u8, Convert.FromHexString(stored)));
    }

    /// <summary>Returns null if the checksum does not belong to this key, as in a copy of another object.</summary>
    public byte[]? FindChecksum(byte[] stored)
    {
        try
        {
            return Open("object-checksum"u8, stored);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private byte[] Open(ReadOnlySpan<byte> purpose, byte[] value) =>
        Dare.Decrypt(HMACSHA256.HashData(_key, purpose), value);

    private string? FindField(string name) => _version.Internal.GetValueOrDefault(Prefix + name);

    private byte[] Decode(string name) => StoredJson.DecodeBase64(FindField(name), Prefix + name);
}
