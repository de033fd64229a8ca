using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Migration;

/// <summary>Writes the rows of a metadata snapshot to an empty store in batches.</summary>
internal sealed class RowRestorer(IMetadataStore metadata, TimeProvider time)
{
    private const int RowsPerCommand = 400;
    private const int BytesPerCommand = 2 << 20;

    private readonly ImmutableArray<SnapshotRow>.Builder _rows = ImmutableArray.CreateBuilder<SnapshotRow>();
    private int _bytes;

    /// <summary>Buffers a row. It is stored no later than the next <see cref="FlushAsync"/>.</summary>
    public async ValueTask AddAsync(SnapshotRow row, CancellationToken cancellationToken)
    {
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
