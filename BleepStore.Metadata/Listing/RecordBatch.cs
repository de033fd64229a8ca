namespace BleepStore.Metadata.Listing;

/// <summary>Collects consecutive records until it reaches a count or a size. A batch that is not full is the end of the listing.</summary>
/// <param name="sizeOf">Estimates the memory of a record.</param>
internal sealed class RecordBatch<T>(int limit, Func<T, long> sizeOf)
{
    private const long MaxBytes = 2 << 20;

    private readonly List<T> _records = [];
    private long _bytes;

    public IReadOnlyList<T> Records => _records;

    public bool IsFull => _records.Count >= limit || _bytes >= MaxBytes;

    /// <summary>The number of records that can still be added, if they are small.</summary>
    public int Remaining => limit - _records.Count;

    /// <summary>Reads records from the sequence until the batch is full. The first record is added whatever its size.</summary>
    public RecordBatch<T> Fill(IEnumerable<T> records)
    {
        using var enumerator = records.GetEnumerator();
        while (!IsFull && enumerator.MoveNext())
        {
            _records.Add(enumerator.Current);
            _bytes += sizeOf(enumerator.Current);
        }

        return this;
    }
}
