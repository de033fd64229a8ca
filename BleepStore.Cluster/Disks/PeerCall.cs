using BleepStore.Cluster.Peers;
using BleepStore.Storage;

namespace BleepStore.Cluster.Disks;

/// <summary>
/// One request to a peer's disk. It fails as soon as the peer goes offline. Its timeout covers only the time spent waiting for the peer, so
/// a slow S3 client is never mistaken for a stalled peer.
/// </summary>
internal sealed class PeerCall(PeerLink link, PeerConnection connection) : IDisposable
{
    /// <summary>
    /// A last-resort timeout for when one connection hangs although the peer is healthy. Other failures are detected much sooner: polling
    /// finds an unresponsive node, and each node reports its own hung disks.
    /// </summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _limit = CancellationTokenSource.CreateLinkedTokenSource(
        connection.Closed
    );
    private HttpResponseMessage? _response;
    private Stream? _body;
    private PollSchedule? _counted;

    /// <summary>Sends the request and returns the response, which this instance owns. Call it only once.</summary>
    /// <exception cref="StorageUnavailableException">The peer did not respond.</exception>
    public async ValueTask<HttpResponseMessage> SendAsync(
        HttpMethod method,
        string path,
        HttpContent? content,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var request = new HttpRequestMessage(method, link.Address + path) { Content = content };
        using var registration = CancelWith(cancellationToken);
        try
        {
            // Only the polls of a node that is awake end a stalled call quickly.
            link.Rest.WakeForWork();
            (_counted = link.Schedule).OnCallStarted();
            _limit.CancelAfter(timeout);
            _response = await connection.Http.SendAsync(request, _limit.Token);
            StopTimeout();
            link.OnResponse();
            return _response;
        }
        catch (Exception e) when (IsTransportError(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw Unavailable(e);
        }
    }

    /// <summary>Reads from the response body.</summary>
    /// <exception cref="StorageUnavailableException">The body ended early or stalled.</exception>
    public async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        using var registration = CancelWith(cancellationToken);
        try
        {
            _body ??= await _response!.Content.ReadAsStreamAsync(_limit.Token);
            var read = _body.ReadAsync(buffer, _limit.Token);
            if (read.IsCompleted)
            {
                return await read;
            }

            StartTimeout();
            var count = await read;
            StopTimeout();
            link.OnResponse();
            return count;
        }
        catch (Exception e) when (IsTransportError(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw Unavailable(e);
        }
    }

    /// <summary>Returns a stream over <see cref="ReadAsync"/>.</summary>
    public Stream OpenBody() => new BodyStream(this);

    /// <summary>True if the call timed out, was canceled, or was aborted because the peer went offline.</summary>
    public bool IsAborted => _limit.IsCancellationRequested;

    /// <summary>How long the peer waited for its disk before it responded.</summary>
    public TimeSpan DiskTime => DiskProtocol.ReadDiskTime(_response!);

    public void StartTimeout() => _limit.CancelAfter(StallTimeout);

    public void StopTimeout() => _limit.CancelAfter(Timeout.InfiniteTimeSpan);

    public void Dispose()
    {
        Interlocked.Exchange(ref _counted, null)?.OnCallEnded();
        _body?.Dispose();
        _response?.Dispose();
        _limit.Dispose();
    }

    private static bool IsTransportError(Exception error) =>
        error is HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException;

    private CancellationTokenRegistration CancelWith(CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(static limit => ((CancellationTokenSource)limit!).Cancel(), _limit);

    private StorageUnavailableException Unavailable(Exception error)
    {
        link.Schedule.OnTrouble();
        return new(
            IsAborted
                ? $"Node {link.Peer.Id} is not responding."
                : $"The request to node {link.Peer.Id} failed: {error.Message}",
            innerException: error
        );
    }

    private sealed class BodyStream(PeerCall call) : ReadOnlyStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            call.ReadAsync(buffer, cancellationToken);
    }
}
