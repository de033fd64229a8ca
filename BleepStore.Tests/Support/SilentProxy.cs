using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace BleepStore.Tests.Support;

/// <summary>
/// A loopback TCP proxy that loses data silently. A connection that has lost data stays open on both sides and never carries data again, as
/// after a firewall has forgotten it.
/// </summary>
internal sealed class SilentProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentBag<TcpClient> _sockets = [];
    private readonly CancellationTokenSource _end = new();
    private readonly int _upstreamPort;
    private readonly Task _accepting;
    private int _losses;

    public SilentProxy(int upstreamPort)
    {
        _upstreamPort = upstreamPort;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>Returns how many of the bytes get through. The connection is dead afterward, unless all of them do.</summary>
    public delegate int Filter(ReadOnlySpan<byte> bytes);

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public Uri Endpoint => new UriBuilder("http", "127.0.0.1", Port).Uri;

    public Filter? Requests { get; set; }

    public Filter? Responses { get; set; }

    /// <summary>The number of connections that have lost data.</summary>
    public int Losses => Volatile.Read(ref _losses);

    public void DropEverything() => Requests = Responses = static _ => 0;

    /// <summary>Passes the headers of HTTP/1.1 responses, and at most the first byte of a body.</summary>
    public void StallBodies() =>
        Responses = static bytes =>
            bytes.StartsWith("HTTP/1."u8) && bytes.IndexOf("\r\n\r\n"u8) is >= 0 and var end
                ? Math.Min(bytes.Length, end + 5)
                : 0;

    public void Heal() => Requests = Responses = null;

    /// <summary>Resets every connection, as a killed server does.</summary>
    public void Reset()
    {
        while (_sockets.TryTake(out var socket))
        {
            socket.Client?.Close(timeout: 0);
            socket.Dispose();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        foreach (var socket in _sockets)
            socket.Dispose();
        _end.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
            _ = ServeAsync(await _listener.AcceptTcpClientAsync(_end.Token), _end.Token);
    }

    private async Task ServeAsync(TcpClient client, CancellationToken cancellationToken)
    {
        var (upstream, isDead) = (new TcpClient { NoDelay = true }, false);
        client.NoDelay = true;
        _sockets.Add(client);
        _sockets.Add(upstream);
        await upstream.ConnectAsync(IPAddress.Loopback, _upstreamPort, cancellationToken);
        await Task.WhenAny(
            CarryAsync(client.Client, upstream.Client, () => Requests),
            CarryAsync(upstream.Client, client.Client, () => Responses)
        );
        if (!isDead)
        {
            client.Dispose();
            upstream.Dispose();
        }

        async Task CarryAsync(Socket from, Socket to, Func<Filter?> getFilter)
        {
            var buffer = new byte[64 << 10];
            while (await from.ReceiveAsync(buffer, cancellationToken) is > 0 and var count && !isDead)
            {
                var passed = getFilter()?.Invoke(buffer.AsSpan(0, count)) ?? count;
                isDead |= passed < count;
                await to.SendAsync(buffer.AsMemory(0, passed), cancellationToken);
                if (passed < count)
                    Interlocked.Increment(ref _losses);
            }
        }
    }
}
