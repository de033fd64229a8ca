using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Members;
using BleepStore.Cluster.Peers;

namespace BleepStore.Tests.Cluster;

/// <summary>Greetings must not add TLS handshakes to the load of a node that is already slow.</summary>
public sealed class GreeterTests : IDisposable
{
    private readonly ClusterCertificates _certificates = ClusterCertificates.Create(
        new string('s', 32),
        "127.0.0.1",
        TimeProvider.System.GetUtcNow()
    );
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _listener.Dispose();
        _certificates.Dispose();
    }

    [Fact]
    public async Task A_connection_for_greetings_probes_a_silent_host_every_second()
    {
        _listener.Start();

        await using var stream = await PeerSockets.ConnectWithKeepAliveAsync(
            new DnsEndPoint("localhost", ((IPEndPoint)_listener.LocalEndpoint).Port),
            Token
        );

        var socket = stream.ShouldBeOfType<NetworkStream>().Socket;
        socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive).ShouldNotBe(0);
        socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime).ShouldBe(1);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_slow_peer_receives_all_greetings_on_one_connection()
    {
        _listener.Start();
        ClusterPeer[] peers = [new("b", "127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port)];
        await using var greeter = new Greeter(_certificates, TimeProvider.System);
        greeter.Greet(peers, "hello");
        using var connection = await _listener.AcceptTcpClientAsync(Token);
        await GreetUntilAsync(Task.Delay(TimeSpan.FromSeconds(2.5), Token));

        await using var tls = new SslStream(connection.GetStream());
        await tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions { ServerCertificate = _certificates.Own },
            Token
        );
        using var reader = new StreamReader(tls);
        await GreetUntilAsync(AnswerAsync(count: 3));

        _listener.Pending().ShouldBeFalse();

        async Task AnswerAsync(int count)
        {
            while (count > 0)
            {
                if ((await reader.ReadLineAsync(Token)).ShouldNotBeNull().Length == 0)
                {
                    await tls.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), Token);
                    count--;
                }
            }
        }

        async Task GreetUntilAsync(Task done)
        {
            await TestTimeout.UntilAsync(() =>
            {
                greeter.Greet(peers, "hello");
                return done.IsCompleted;
            });
            await done;
        }
    }
}
