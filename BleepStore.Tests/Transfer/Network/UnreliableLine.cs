using System.Net;
using System.Net.Sockets;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>A TCP proxy that counts, slows down and resets its traffic.</summary>
internal sealed class UnreliableLine : IAsyncDisposable
{
    // A reset discards what the sockets hold, so they hold no more than on an office line.
    private const int BufferBytes = 128 << 10;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _lock = new();
    private readonly List<Socket> _sockets = [];
    private readonly HashSet<Socket> _forgotten = [];
    private readonly int _port;
    private readonly Task _accepting;
    private Func<bool>? _isDown;
    private Action? _fault;
    private long _faultAt;

    public UnreliableLine(Uri server)
    {
        _port = server.Port;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public Uri Url => new UriBuilder("http", "127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port).Uri;

    public long Up { get; private set; }

    public long Down { get; private set; }

    public int Resets { get; private set; }

    public BandwidthLimiter? Speed { get; set; }

    /// <summary>Runs an action once, when this many more bytes have crossed the line.</summary>
    public void After(long bytes, Action fault)
    {
        lock (_lock)
        {
            _faultAt = Up + Down + bytes;
            _fault = fault;
        }
    }

    public void ResetEvery(long bytes) => After(bytes, () =>
        {
            Cut(() => false);
            ResetEvery(bytes);
        });

    /// <summary>Resets all connections, and each new one while the condition holds.</summary>
    public void Cut(Func<bool> isDown)
    {
        lock (_lock)
        {
            _isDown = isDown;
            Resets++;
            _sockets.ForEach(socket => socket.Close(timeout: 0));
            _sockets.Clear();
        }
    }

    public void CutFor(TimeSpan duration, TimeProvider time)
    {
        var start = time.GetTimestamp();
        Cut(() => time.GetElapsedTime(start) < duration);
    }

    /// <summary>Discards the traffic of the present connections, like a NAT that has lost its table.</summary>
    public void Forget()
    {
        lock (_lock)
            _forgotten.UnionWith(_sockets);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _end.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
            _ = ServeAsync(await _listener.AcceptSocketAsync(_end.Token), _end.Token);
    }

    private async Task ServeAsync(Socket accepted, CancellationToken cancellationToken)
    {
        using var client = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        client.SendBufferSize = BufferBytes;
        lock (_lock)
        {
            if (_isDown?.Invoke() == true)
            {
                client.Close(timeout: 0);
                return;
            }

            _sockets.Add(client);
        }

        await server.ConnectAsync(IPAddress.Loopback, _port, cancellationToken);
        await Task.WhenAny(
            CarryAsync(client, server, isUp: true, cancellationToken),
            CarryAsync(server, client, isUp: false, cancellationToken)
        );
    }

    private async Task CarryAsync(Socket from, Socket to, bool isUp, CancellationToken cancellationToken)
    {
        var buffer = new byte[BufferBytes];
        try
        {
            while (await from.ReceiveAsync(buffer, cancellationToken) is > 0 and var count)
            {
                await (Speed?.WaitAsync(count, cancellationToken) ?? ValueTask.CompletedTask);
                if (Admit(from, count, isUp))
                    await to.SendAsync(buffer.AsMemory(0, count), cancellationToken);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // One side or the line has closed the connection.
        }
    }

    private bool Admit(Socket from, int count, bool isUp)
    {
        lock (_lock)
        {
            Up += isUp ? count : 0;
            Down += isUp ? 0 : count;
            if (Up + Down >= _faultAt)
                Interlocked.Exchange(ref _fault, null)?.Invoke();
            return !_forgotten.Contains(from);
        }
    }
}
