namespace BleepStore.Metadata.Records;

/// <summary>The data in a storage tier. It includes open uploads, and deleted data until garbage collection removes it.</summary>
/// <param name="Blobs">The number of blobs.</param>
/// <param name="Versions">The number of object versions. A multipart version counts through its part 1.</param>
/// <param name="Bytes">The stored size of the blobs.</param>
internal readonly record struct TierUsage(long Blobs, long Versions, long Bytes)
{
    /// <summary>Adds <paramref name="other"/>, multiplied by <paramref name="factor"/>.</summary>
    internal TierUsage Plus(TierUsage other, int factor = 1) =>
        new(Blobs + (factor * other.Blobs), Versions + (factor * other.Versions), Bytes + (factor * other.Bytes));
}
