using System.Collections.Concurrent;
using BleepStore.Storage;
using BleepStore.Storage.Local;

namespace BleepStore.Cluster.Blobs;

/// <summary>
/// Stores incoming blob replicas. If a peer's push and this node's background repair deliver the same blob concurrently, one writes it and
/// the other waits.
/// </summary>
internal sealed class BlobReceiver(LocalObjectStorage local)
{
    private readonly ConcurrentDictionary<BlobId, Task> _inFlight = new();

    /// <summary>Stores a replica durably. Returns false if it already exists.</summary>
    public async Task<bool> WriteAsync(BlobId id, Stream content, long length, CancellationToken cancellationToken)
    {
        var own = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        while (await local.FindLengthAsync(id, cancellationToken) is null)
        {
            var first = _inFlight.GetOrAdd(id, own.Task);
            if (first != own.Task)
            {
                // If the first write fails, this one takes over.
                await first.WaitAsync(cancellationToken);
                continue;
            }

            try
            {
                if (await local.FindLengthAsync(id, cancellationToken) is null)
                {
                    await local.WriteAsync(new BlobAddress("", "", id), content, length, cancellationToken);
                    return true;
                }
            }
            finally
            {
                _inFlight.TryRemove(id, out _);
                own.SetResult();
            }
        }

        return false;
    }
}
