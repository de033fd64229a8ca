namespace BleepStore.Minio.Drives.Formats;

/// <summary>Reads unsigned LEB128 numbers of up to 28 bits.</summary>
internal static class Varint
{
    /// <summary>Removes a number from the start of the bytes.</summary>
    public static int Read(ref ReadOnlySpan<byte> bytes)
    {
        var value = 0;
        for (var index = 0; index < Math.Min(bytes.Length, 4); index++)
        {
            value |= (bytes[index] & 0x7F) << (7 * index);
            if (bytes[index] < 0x80)
            {
                bytes = bytes[(index + 1)..];
                return value;
            }
        }

        throw new InvalidDataException("A stored number is truncated or too large.");
    }
}
