using System.Globalization;
using BleepStore.Storage.Checksums;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>Computes a multipart object's checksum from its part checksums without reading object data.</summary>
internal sealed class MultipartChecksum(ChecksumAlgorithm algorithm, ChecksumType type) : IDisposable
{
    private readonly RunningChecksum? _composite =
        type == ChecksumType.Composite ? RunningChecksum.Create(algorithm) : null;
    private readonly CrcPolynomial? _polynomial =
        type == ChecksumType.FullObject ? CrcChecksum.PolynomialOf(algorithm) : null;

    // The CRC of empty input is zero, so the first part needs no special case.
    private ulong _crc;

    /// <summary>The number of parts appended, which appears as the <c>-N</c> suffix of a composite checksum.</summary>
    public int PartCount { get; private set; }

    /// <summary>Appends the next part's checksum. Call in part number order.</summary>
    /// <param name="value">The part's stored checksum. It must use the same algorithm as the object's checksum.</param>
    /// <param name="lengthBytes">The part's length before any encryption.</param>
    /// <exception cref="ArgumentException">The checksum has the wrong length for the algorithm.</exception>
    public void Append(ReadOnlySpan<byte> value, long lengthBytes)
    {
        if (value.Length != algorithm.Info().LengthBytes)
        {
            throw new ArgumentException(
                $"A {algorithm.Info().Name} checksum must be {algorithm.Info().LengthBytes} bytes long.",
                nameof(value)
            );
        }

        PartCount++;
        if (_polynomial is null)
        {
            _composite!.Append(value);
            return;
        }

        var crc = 0UL;
        foreach (var b in value)
            crc = (crc << 8) | b;

        _crc = _polynomial.Combine(_crc, crc, lengthBytes);
    }

    /// <summary>Returns the object's checksum in the form that is stored, without the <c>-N</c> suffix. Call once.</summary>
    public byte[] Finish() => _polynomial is null ? _composite!.Finish() : CrcChecksum.ToBytes(algorithm, _crc);

    /// <summary>Formats a stored checksum for a response.</summary>
    /// <param name="partCount">The number of parts. Used only for a composite checksum.</param>
    public static string Format(ReadOnlySpan<byte> value, ChecksumType type, int partCount) =>
        type == ChecksumType.FullObject
            ? Convert.ToBase64String(value)
            : string.Create(CultureInfo.InvariantCulture, $"{Convert.ToBase64String(value)}-{partCount}");

    /// <inheritdoc/>
    public void Dispose() => _composite?.Dispose();
}
