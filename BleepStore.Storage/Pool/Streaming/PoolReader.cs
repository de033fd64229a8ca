using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Streaming;

/// <summary>
/// Reads blobs. A blob can move to other disks after a request has looked up its locator (the record of where its shards are). If a read
/// fails, the reader therefore looks up the locator again and continues at the new location, even if the object has since been deleted.
/// </summary>
internal sealed class PoolReader(PoolContext pool, DamageReports damage)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    public async ValueTask<Stream?> OpenAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var (content, current) = await OpenCurrentAsync(blob, offset, length, cancellationToken);
        return content is null ? null : new ResumingStream(this, current, content, offset, offset + length);
    }

    private async ValueTask<(Stream? Content, StoredBlob Blob)> OpenCurrentAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var started = pool.Time.GetTimestamp();
        var isDeleted = false;
        while (true)
        {
            IOException? failure = null;
            try
            {
                if (await OpenPlacementAsync(blob, offset, length, cancellationToken) is { } content)
                {
                    return (content, blob);
                }
            }
            catch (IOException e) when (e is BlobCorruptException or StorageUnavailableException)
            {
                failure = e;
            }

            // A deleted blob no longer moves, so its last location is looked up only once.
            var entry = isDeleted ? default : await pool.Catalog.FindAsync(blob.Id, cancellationToken);
            var current = entry.Blob;
            if (entry is { IsOwned: true, Blob: null })
            {
                isDeleted = true;
                current = await pool.Catalog.FindDeletedAsync(blob.Id, cancellationToken);
            }

            if (current is { } moved && moved.Locator != blob.Locator)
            {
                blob = moved;
            }
            else if (failure is StorageUnavailableException && ShouldWait(blob, started))
            {
                await Task.Delay(RetryInterval, pool.Time, cancellationToken);
            }
            else
            {
                return failure is null ? (null, blob) : throw failure;
            }
        }
    }

    private bool ShouldWait(StoredBlob blob, long started)
    {
        var layout = pool.Layout;
        var series = ReadSeries.Current;
        if (pool.Time.GetElapsedTime(started) >= pool.RetryTimeout)
        {
            series?.Outage = layout.Fingerprint;
            return false;
        }

        // A disk that is not in the map may be new, so only a disk that is known to be gone is ruled out.
        var placement = layout.PlacementOf(blob);
        var possible = placement.Slots.Count(slot =>
            !slot.IsMissing && (layout.IsOnline(slot.Disk) || layout.FindEntry(slot.Disk) is not { IsGone: true })
        );
        return series?.Outage != layout.Fingerprint
            && (possible >= placement.DataShards || blob.Backend != Placement.BackendName);
    }

    private async ValueTask<Stream?> OpenPlacementAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var layout = pool.Layout;
        var placement = layout.PlacementOf(blob);
        var content = await ShardReader.OpenAsync(
            blob.Id,
            blob.Length,
            placement,
            layout.Find,
            offset,
            length,
            index => damage.Add(placement.Slots[index].Disk, placement.ShardAt(index, blob.Id, blob.Length)),
            pool.Time,
            cancellationToken
        );
        if (content is null)
        {
            layout.RequireKnownPlacement(blob);
        }

        return content;
    }

    private sealed class ResumingStream(PoolReader reader, StoredBlob blob, Stream content, long position, long end)
        : ReadOnlyStream
    {
        private StoredBlob _blob = blob;
        private Stream _content = content;
        private long _position = position;
        private long _resumedAt = -1;

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            while (true)
            {
                try
                {
                    var read = await _content.ReadAsync(buffer, cancellationToken);
                    _position += read;
                    return read;
                }
                catch (IOException e)
                    when (e is BlobCorruptException or StorageUnavailableException && _position != _resumedAt)
                {
                    _resumedAt = _position;
                    var (resumed, current) = await reader.OpenCurrentAsync(
                        _blob,
                        _position,
                        end - _position,
                        cancellationToken
                    );
                    if (resumed is null)
                    {
                        throw;
                    }

                    await _content.DisposeAsync();
                    _content = resumed;
                    _blob = current;
                }
            }
        }

        public override async ValueTask DisposeAsync()
        {
            await _content.DisposeAsync();
            await base.DisposeAsync();
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                _content.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
