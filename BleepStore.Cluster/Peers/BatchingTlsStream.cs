using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// A client's TLS connection that moves many records per system call. A plain <see cref="SslStream"/> sends and receives each 16 KiB record
/// separately, and each send wakes the receiver.
/// </summary>
internal sealed class BatchingTlsStream : SslStream
{
    private const int RecordSize = 16 * 1024;
    private const int LinuxTcpNotSentLowWatermark = 25;
    private const int MaxUnsentBytes = 128 * 1024;

    private readonly BatchingSocketStream _transport;

    private BatchingTlsStream(BatchingSocketStream transport)
        : base(transport) => _transport = transport;

    /// <summary>Connects and completes the handshake. <see cref="SocketsHttpHandler"/> uses the stream as it is.</summary>
    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "The TLS stream owns the transport, which owns the socket."
    )]
    public static async ValueTask<Stream> ConnectAsync(
        DnsEndPoint endPoint,
        SslClientAuthenticationOptions options,
        CancellationToken cancellationToken
    )
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        BatchingTlsStream? stream = null;
        try
        {
            LimitUnsentData(socket);
            await socket.ConnectAsync(endPoint, cancellationToken);
            stream = new BatchingTlsStream(new BatchingSocketStream(socket));
            options.TargetHost = endPoint.Host;
            await stream.AuthenticateAsClientAsync(options, cancellationToken);
            return stream;
        }
        catch
        {
            await (stream?.DisposeAsync() ?? ValueTask.CompletedTask);
            socket.Dispose();
            throw;
        }
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        for (var rest = buffer; !rest.IsEmpty; )
        {
            var batch = rest[..Math.Min(rest.Length, DiskProtocol.ChunkSize)];
            rest = rest[batch.Length..];
            if (batch.Length <= RecordSize)
            {
                await base.WriteAsync(batch, cancellationToken);
                continue;
            }

            _transport.BeginBatch();
            await base.WriteAsync(batch, cancellationToken);
            await _transport.SendBatchAsync(cancellationToken);
        }
    }

    // Linux would accept megabytes at once, and keep sending them after the transfer's turn has ended.
    private static void LimitUnsentData(Socket socket)
    {
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption(
                    (int)SocketOptionLevel.Tcp,
                    LinuxTcpNotSentLowWatermark,
                    BitConverter.GetBytes(MaxUnsentBytes)
                );
            }
        }
        catch (SocketException)
        {
            // A sandboxed kernel may lack the option.
        }
    }
}
