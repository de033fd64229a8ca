namespace BleepStore.Maintenance.MetadataLogs;

/// <summary>A segment of an earlier run, of which startup has read only the header.</summary>
/// <param name="LastIndex">The last record that a restore needs from it.</param>
internal sealed record UnreadSegment(SegmentHeader Header, long LastIndex)
{
    /// <summary>Returns true if a disk's copy has all needed records, and they match their checksums. Blocks.</summary>
    public bool IsIntactOn(MetadataDisk disk, Action onProgress)
    {
        SegmentReader.Evict(disk, Header.Id);
        using var reader = SegmentReader.Open(disk.Files, [disk.Path], Header.Id, Header.StoreId);
        if (reader is null)
        {
            return false;
        }

        while (reader.Next() is not null)
        {
            onProgress();
        }

        return reader.Position.Index >= LastIndex;
    }
}
