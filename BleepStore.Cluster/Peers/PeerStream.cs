using BleepStore.Storage;

namespace BleepStore.Cluster.Peers;

/// <summary>Applies a read timeout to a peer's response. Without it, a read would hang if the peer lost power and never closed the connection.</summary>
/// <param name="peer">The node ID, for error messages.</param>
/// <param name="timeout">The timeout for each read.</param>
internal sealed class PeerStream(Stream content, string peer, TimeSpan timeout) : ReadOnlyStream
{
    /// <inheritdoc/>
    /// <exception cref="StorageUnavailableException">The read timed out.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            return await content.ReadAsync(buffer, limit.Token);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new StorageUnavailableException($"Timed out reading from node {peer}.", innerException: e);
        }
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            content.Dispose();
        }

        base.Dispose(disposing);
    }
}
