using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Migration;

/// <summary>Writes the rows of a metadata snapshot to an empty store in batches.</summary>
internal sealed class RowRestorer(IMetadataStore metadata, TimeProvider time)
{
    private const int RowsPerCommand = 400;
    private const int BytesPerCommand = 2 << 20;

    private readonly ImmutableArray<SnapshotRow>.Builder _rows = ImmutableArray.CreateBuilder<SnapshotRow>();
    private int _bytes;

    /// <summary>Refuses a linked copy that the engine could not store, or could never delete.</summary>
    /// <exception cref="InvalidDataException">The row has too many segments.</exception>
    public static void RequireFit(SnapshotRow row, int maxSegments)
    {
        var (key, count) = row.Record switch
        {
            ObjectRecord version => (version.Key, version.Segments.Length),
            PartRecord part => (row.Key, part.Segments.Length),
            _ => ("", 0),
        };
        if (count > maxSegments)
        {
            throw new InvalidDataException(
                $"The object '{LogText.EscapeControls(key)}' is a linked copy of {count} parts, but this metadata engine allows {maxSegments}. "
                + "Use the sqlite or postgres engine. From there, 'bleepstore import' can copy the objects to a store with any engine.");
        }
    }

    /// <summary>Buffers a row. It is stored no later than the next <see cref="FlushAsync"/>.</summary>
    public async ValueTask AddAsync(SnapshotRow row, CancellationToken cancellationToken)
    {
        RequireFit(row, metadata.MaxSegments);
        _rows.Add(row);
        _bytes += row.InlineBody.Length;
        if (_rows.Count == RowsPerCommand || _bytes > BytesPerCommand)
        {
            await FlushAsync(cancellationToken);
        }
    }

    /// <summary>Writes the buffered rows.</summary>
    public async ValueTask FlushAsync(CancellationToken cancellationToken)
    {
        await metadata.ExecuteAsync(new RestoreRows { Time = time.GetUtcNow(), Rows = _rows.ToImmutable() }, cancellationToken);
        _rows.Clear();
        _bytes = 0;
    }
}
