using BleepStore.Storage;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>Reads several blobs of a backup one after another. Only one of them is open at a time.</summary>
internal sealed class JoinedBlobStream(PackCatalog catalog, IEnumerable<BackupBlob> blobs) : ReadOnlyStream
{
    private readonly Queue<BackupBlob> _waiting = new(blobs);
    private BackupBlobStream? _current;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty && (_current is not null || _waiting.Count > 0))
        {
            _current ??= new BackupBlobStream(catalog, _waiting.Dequeue());
            if (await _current.ReadAsync(buffer, cancellationToken) is > 0 and var count)
            {
                return count;
            }

            await _current.DisposeAsync();
            _current = null;
        }

        return 0;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _current?.Dispose();
        }

        base.Dispose(disposing);
    }
}
