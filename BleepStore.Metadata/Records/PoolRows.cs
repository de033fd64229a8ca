using System.Globalization;

namespace BleepStore.Metadata.Records;

/// <summary>A queued request to delete one shard from one disk.</summary>
/// <param name="Name">Identifies the disk and the shard.</param>
/// <param name="Length">The shard's length in bytes.</param>
/// <param name="Time">The time at which the request was queued.</param>
internal readonly record struct PoolRelease(string Name, long Length, DateTimeOffset Time);

/// <summary>
/// Defines the names and value formats of the store properties that hold the disk pool's state. These names and formats are persisted. A
/// blob's locator (its address in the pool) starts with <c>epoch:revision:</c>, and the metadata layer does not interpret the rest. The
/// epoch counts the pool changes that can require blobs to move. The revision counts the changes to the locator.
/// </summary>
internal static class PoolRows
{
    /// <summary>The <see cref="Segment.Backend"/> of blobs in the pool.</summary>
    public const string Backend = "pool";

    public const string Map = "pool/map";
    public const string Epoch = "pool/epoch";
    public const string RepairPrefix = "pool/repair/";
    public const string ReleasePrefix = "pool/release/";

    /// <summary>
    /// The prefix of the rows that record each disk's generation, a counter that reveals a disk restored from a snapshot. Each cluster node
    /// writes its own row, so that updates from different nodes do not conflict.
    /// </summary>
    public const string GenerationsPrefix = "pool/generations/";

    public static string RepairName(UInt128 blobId) => string.Create(CultureInfo.InvariantCulture, $"{RepairPrefix}{blobId:x32}");

    public static string EncodeRepair(Segment segment) => string.Create(CultureInfo.InvariantCulture, $"{segment.Length} {segment.Locator}");

    public static (long Length, string Locator) DecodeRepair(string value)
        => value.Split(' ', 2) is [var length, var locator] ? (ParseNumber(length), locator) : throw Malformed(value);

    public static string EncodeRelease(PoolRelease release) => string.Create(CultureInfo.InvariantCulture, $"{release.Length} {release.Time.UtcTicks}");

    public static PoolRelease DecodeRelease(string name, string value)
        => value.Split(' ') is [var length, var ticks] ? new PoolRelease(name, ParseNumber(length), new DateTimeOffset(ParseNumber(ticks), TimeSpan.Zero)) : throw Malformed(value);

    public static string EncodeGenerations(IEnumerable<(uint Disk, long Generation)> generations)
        => string.Join(' ', generations.Select(entry => string.Create(CultureInfo.InvariantCulture, $"{entry.Disk}={entry.Generation}")));

    public static IEnumerable<(uint Disk, long Generation)> DecodeGenerations(string value)
        => value.Split(' ').Select(entry => entry.Split('=') is [var disk, var generation] ? ((uint)ParseNumber(disk), ParseNumber(generation)) : throw Malformed(value));

    /// <summary>Returns the stored epoch, or 0 if there is none.</summary>
    public static long DecodeEpoch(string? value) => value is null ? 0 : ParseNumber(value);

    /// <summary>Returns a locator's epoch, or 0 if the locator is malformed.</summary>
    public static long EpochOf(string locator) => NumberAt(locator, index: 0);

    /// <summary>Returns a locator's revision, or 0 if the locator is malformed.</summary>
    public static long RevisionOf(string locator) => NumberAt(locator, index: 1);

    private static long NumberAt(ReadOnlySpan<char> locator, int index)
    {
        Span<Range> fields = stackalloc Range[3];
        return locator.Split(fields, ':') == fields.Length && long.TryParse(locator[fields[index]], NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
    }

    private static long ParseNumber(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : throw Malformed(text);

    private static MetadataFormatException Malformed(string value) => new($"A record of the disk pool has the invalid value '{value}'.");
}
