using System.Buffers.Binary;
using System.IO.Hashing;
using System.Security.Cryptography;
using BleepStore.Storage.Checksums;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>An incremental checksum. An instance is not thread-safe and cannot be reused.</summary>
internal abstract class RunningChecksum : IDisposable
{
    public abstract ChecksumAlgorithm Algorithm { get; }

    public static RunningChecksum Create(ChecksumAlgorithm algorithm) =>
        algorithm switch
        {
            ChecksumAlgorithm.Sha1 => new HashChecksum(algorithm, HashAlgorithmName.SHA1),
            ChecksumAlgorithm.Sha256 => new HashChecksum(algorithm, HashAlgorithmName.SHA256),
            ChecksumAlgorithm.Sha512 => new HashChecksum(algorithm, HashAlgorithmName.SHA512),
            ChecksumAlgorithm.Md5 => new HashChecksum(algorithm, HashAlgorithmName.MD5),
            ChecksumAlgorithm.XxHash64 => new XxHashChecksum(algorithm, new XxHash64()),
            ChecksumAlgorithm.XxHash3 => new XxHashChecksum(algorithm, new XxHash3()),
            ChecksumAlgorithm.XxHash128 => new XxHashChecksum(algorithm, new XxHash128()),
            _ => new CrcChecksum(algorithm),
        };

    public static byte[] Compute(ChecksumAlgorithm algorithm, ReadOnlySpan<byte> data)
    {
        using var checksum = Create(algorithm);
        checksum.Append(data);
        return checksum.Finish();
    }

    public abstract void Append(ReadOnlySpan<byte> data);

    /// <summary>Returns the checksum in big-endian order. Call once.</summary>
    public abstract byte[] Finish();

    /// <inheritdoc/>
    public virtual void Dispose() { }
}

/// <summary>CRC32, CRC32C and CRC64NVME as running checksums.</summary>
internal sealed class CrcChecksum(ChecksumAlgorithm algorithm) : RunningChecksum
{
    private readonly NonCryptographicHashAlgorithm _crc = algorithm switch
    {
        ChecksumAlgorithm.Crc32 => new Crc32(),
        ChecksumAlgorithm.Crc32C => new Crc32(Crc32ParameterSet.Crc32C),
        ChecksumAlgorithm.Crc64Nvme => new Crc64(Crc64ParameterSet.Nvme),
        _ => throw new ArgumentOutOfRangeException(nameof(algorithm), algorithm, "Not a CRC."),
    };

    /// <inheritdoc/>
    public override ChecksumAlgorithm Algorithm => algorithm;

    /// <summary>Returns the polynomial of a CRC algorithm.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The algorithm is not a CRC.</exception>
    public static CrcPolynomial PolynomialOf(ChecksumAlgorithm algorithm) =>
        algorithm switch
        {
            ChecksumAlgorithm.Crc32 => CrcPolynomial.Crc32,
            ChecksumAlgorithm.Crc32C => CrcPolynomial.Crc32C,
            ChecksumAlgorithm.Crc64Nvme => CrcPolynomial.Crc64Nvme,
            _ => throw new ArgumentOutOfRangeException(nameof(algorithm), algorithm, "Not a CRC."),
        };

    /// <summary>Converts a CRC to big-endian bytes.</summary>
    public static byte[] ToBytes(ChecksumAlgorithm algorithm, ulong crc)
    {
        Span<byte> eight = stackalloc byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(eight, crc);
        return eight[^PolynomialOf(algorithm).LengthBytes..].ToArray();
    }

    /// <inheritdoc/>
    public override void Append(ReadOnlySpan<byte> data) => _crc.Append(data);

    /// <inheritdoc/>
    public override byte[] Finish()
    {
        // The library returns a reflected CRC in little-endian order.
        var crc = _crc.GetHashAndReset();
        Array.Reverse(crc);
        return crc;
    }
}

/// <summary>Incremental MD5 and SHA checksums.</summary>
internal sealed class HashChecksum(ChecksumAlgorithm algorithm, HashAlgorithmName name) : RunningChecksum
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(name);

    /// <inheritdoc/>
    public override ChecksumAlgorithm Algorithm => algorithm;

    /// <inheritdoc/>
    public override void Append(ReadOnlySpan<byte> data) => _hash.AppendData(data);

    /// <inheritdoc/>
    public override byte[] Finish() => _hash.GetHashAndReset();

    /// <inheritdoc/>
    public override void Dispose()
    {
        _hash.Dispose();
        base.Dispose();
    }
}

/// <summary>The xxHash family as running checksums.</summary>
internal sealed class XxHashChecksum(ChecksumAlgorithm algorithm, NonCryptographicHashAlgorithm hash) : RunningChecksum
{
    /// <inheritdoc/>
    public override ChecksumAlgorithm Algorithm => algorithm;

    /// <inheritdoc/>
    public override void Append(ReadOnlySpan<byte> data) => hash.Append(data);

    /// <inheritdoc/>
    public override byte[] Finish() => hash.GetHashAndReset();
}
