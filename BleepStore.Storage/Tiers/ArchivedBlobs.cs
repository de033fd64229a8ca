using System.Collections.Concurrent;

namespace BleepStore.Storage.Tiers;

/// <summary>Remembers the blobs of a tier that could not be read because the provider has archived them. Thread-safe.</summary>
internal sealed class ArchivedBlobs
{
    private const int MaxBlobs = 1000;

    private readonly ConcurrentDictionary<BlobId, StoredBlob> _blobs = [];

    public bool IsEmpty => _blobs.IsEmpty;

    public void Add(StoredBlob blob)
    {
        if (_blobs.Count < MaxBlobs)
        {
            _blobs[blob.Id] = blob;
        }
    }

    /// <summary>Forgets the blobs that have been restored or deleted. Providers charge for requests, so it stops at the first other blob.</summary>
    public async Task RecheckAsync(IObjectStorage tier, CancellationToken cancellationToken)
    {
        foreach (var (id, blob) in _blobs)
        {
            try
            {
                await using var content = await tier.OpenAsync(blob, 0, Math.Min(1, blob.Length), cancellationToken);
            }
            catch (BlobCorruptException)
            {
                // The blob is no longer archived. Reads and checks report its corruption.
            }
            catch (IOException)
            {
                return;
            }

            _blobs.TryRemove(id, out _);
        }
    }
}
