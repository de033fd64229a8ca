using System.Numerics;

namespace BleepStore.Storage.Checksums;

/// <summary>
/// Combines the CRCs of one polynomial. Values use reflected bit order: the coefficient of x^j is bit (width - 1 - j). Both the
/// initial value and the final XOR mask have all bits set.
/// </summary>
internal sealed class CrcPolynomial
{
    public static readonly CrcPolynomial Crc32 = new(width: 32, 0xEDB88320);
    public static readonly CrcPolynomial Crc32C = new(width: 32, 0x82F63B78);
    public static readonly CrcPolynomial Crc64Nvme = new(width: 64, 0x9A6C9329AC4BC9B5);

    private readonly int _width;
    private readonly ulong _polynomial;
    private readonly ulong[] _powersOfSquares = new ulong[64];

    private CrcPolynomial(int width, ulong polynomial)
    {
        _width = width;
        _polynomial = polynomial;
        _powersOfSquares[0] = One >> 1;
        for (var i = 1; i < 64; i++)
            _powersOfSquares[i] = Multiply(_powersOfSquares[i - 1], _powersOfSquares[i - 1]);
    }

    /// <summary>Length of a CRC in bytes.</summary>
    public int LengthBytes => _width / 8;

    private ulong One => 1UL << (_width - 1);

    /// <summary>Combines the CRCs of two blocks into the CRC of their concatenation.</summary>
    public ulong Combine(ulong first, ulong second, long secondLengthBytes) =>
        Multiply(PowerOfX(checked((ulong)secondLengthBytes * 8)), first) ^ second;

    private ulong PowerOfX(ulong exponent)
    {
        var power = One;
        for (; exponent != 0; exponent &= exponent - 1)
            power = Multiply(_powersOfSquares[BitOperations.TrailingZeroCount(exponent)], power);

        return power;
    }

    private ulong Multiply(ulong a, ulong b)
    {
        var product = 0UL;
        for (var bit = One; bit != 0; bit >>= 1)
        {
            if ((a & bit) != 0)
                product ^= b;

            b = TimesX(b);
        }

        return product;
    }

    private ulong TimesX(ulong value) => (value & 1) != 0 ? (value >> 1) ^ _polynomial : value >> 1;
}
