using System.Net.Sockets;

namespace BleepStore.Tests.Common;

/// <summary>Connections use the keep-alive options that their system has.</summary>
public sealed class TransferHandlerTests
{
    [Fact]
    public void A_silent_connection_is_probed()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);

        TransferHandler.DetectSilence(socket);

        socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive).ShouldNotBe(0);
        socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime).ShouldBe(15);
    }

    [Fact]
    public void Unsupported_options_are_ignored()
    {
        // A UDP socket rejects the options, as a system without them does.
        using var socket = new Socket(SocketType.Dgram, ProtocolType.Udp);

        Should.NotThrow(() => TransferHandler.DetectSilence(socket));
    }
}
