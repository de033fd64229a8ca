using System.Buffers.Binary;
using System.Globalization;

namespace BleepStore.Metadata.Records;

/// <summary>
/// Generates unique version ids that sort newest first. An id is opaque to clients, but it encodes the version's order (its unique write
/// timestamp). ListObjectVersions can therefore resume from a version id marker even if that version has been deleted.
/// </summary>
internal static class VersionIds
{
    private const int OrderDigits = 16;
    private const int Length = 32;

    // The range of timestamps that a valid version id can encode. The range is wide, to tolerate incorrect clocks.
    private static readonly long Earliest = DateTime.UnixEpoch.Ticks;
    private static readonly long Latest = new DateTime(2200, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks;

    /// <summary>Builds a hex version id from two values: the bitwise complement of the order, followed by a random salt.</summary>
    public static string Of(long order, long salt) => Convert.ToHexStringLower(Bytes(order, salt));

    /// <summary>Extracts the order from a version id. Returns null if the id has a different format.</summary>
    public static long? FindOrder(string versionId) =>
        versionId.Length == Length
        && ulong.TryParse(
            versionId.AsSpan(0, OrderDigits),
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture,
            out var complement
        )
            ? ~(long)complement
            : null;

    /// <summary>Returns whether the id is well formed, regardless of whether the version exists.</summary>
    public static bool CouldBeGiven(string versionId) =>
        versionId.Length == Length
        && versionId.All(char.IsAsciiHexDigitLower)
        && FindOrder(versionId) is { } order
        && order >= Earliest
        && order < Latest;

    private static byte[] Bytes(long order, long salt)
    {
        var bytes = new byte[Length / 2];
        BinaryPrimitives.WriteInt64BigEndian(bytes, ~order);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(sizeof(long)), salt);
        return bytes;
    }
}
