namespace BleepStore.Storage.Pool.Coding;

/// <summary>Arithmetic in GF(2^8) with the polynomial 0x11D. Addition is XOR.</summary>
internal static class GaloisField
{
    private const int Polynomial = 0x11D;

    public static byte Multiply(int left, int right)
    {
        var product = 0;
        for (; right != 0; right >>= 1)
        {
            product ^= (right & 1) * left;
            left = (left << 1) ^ ((left >> 7) * Polynomial);
        }

        return (byte)product;
    }

    /// <summary>Returns the multiplicative inverse of a nonzero value, which is its 254th power.</summary>
    public static byte Inverse(int value)
    {
        byte inverse = 1;
        for (var exponent = 2; exponent <= 128; exponent *= 2)
        {
            value = Multiply(value, value);
            inverse = Multiply(inverse, value);
        }

        return inverse;
    }

    /// <summary>Inverts a square, invertible matrix by Gauss-Jordan elimination.</summary>
    public static byte[][] Invert(byte[][] matrix)
    {
        var size = matrix.Length;
        var rows = new byte[size][];
        for (var row = 0; row < size; row++)
        {
            rows[row] = new byte[2 * size];
            matrix[row].CopyTo(rows[row], 0);
            rows[row][size + row] = 1;
        }

        for (var column = 0; column < size; column++)
        {
            var found = Array.FindIndex(rows, column, row => row[column] != 0);
            var scale = Inverse(rows[found][column]);
            var pivot = Array.ConvertAll(rows[found], value => Multiply(value, scale));
            rows[found] = rows[column];
            rows[column] = pivot;
            foreach (var row in rows)
            {
                if (row != pivot)
                {
                    AddMultiple(row, pivot, row[column]);
                }
            }
        }

        return Array.ConvertAll(rows, row => row[size..]);
    }

    private static void AddMultiple(byte[] target, byte[] source, byte factor)
    {
        for (var i = 0; i < target.Length; i++)
        {
            target[i] ^= Multiply(source[i], factor);
        }
    }
}
