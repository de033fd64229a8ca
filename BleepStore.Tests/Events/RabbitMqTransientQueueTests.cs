using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using BleepStore.Events;

namespace BleepStore.Tests.Events;

/// <summary>RabbitMQ 4.3 rejects a queue that is neither durable nor exclusive. Debian's version is older, so a script plays the broker.</summary>
public sealed class RabbitMqTransientQueueTests
{
    private const byte MethodFrame = 1;
    private const byte Passive = 1;
    private const byte Durable = 2;

    private volatile bool _hasDurableQueue;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_queue_is_durable_if_the_broker_allows_no_other()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var settings = new Dictionary<string, string>
        {
            ["url"] = $"amqp://{listener.LocalEndpoint}",
            ["durable"] = "false",
        };
        await using var sink = Sinks.Create("rabbitmq", settings);

        var connecting = ((IConnectedSink)sink).IsConnectedAsync(Token);
        _ = ServeAsync(await listener.AcceptSocketAsync(Token));
        var accepting = listener.AcceptSocketAsync(Token).AsTask();
        if (await Task.WhenAny(accepting, connecting) == accepting)
            _ = ServeAsync(await accepting);

        (await connecting).ShouldBeTrue();
        _hasDurableQueue.ShouldBeTrue();
    }

    private static byte[] Int16(int value) => [(byte)(value >> 8), (byte)value];

    private static byte[] Int32(int value) => [.. Int16(value >> 16), .. Int16(value)];

    private static byte[] Text(string value) => [(byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

    private static byte[] Frame(int channel, int type, int method, params byte[] fields) =>
        [
            MethodFrame,
            .. Int16(channel),
            .. Int32(fields.Length + 4),
            .. Int16(type),
            .. Int16(method),
            .. fields,
            0xCE,
        ];

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        await stream.ReadExactlyAsync(new byte[8], Token);
        await stream.WriteAsync(
            Frame(0, 10, 10, [0, 9, .. Int32(0), .. Int32(5), .. "PLAIN"u8, .. Int32(5), .. "en_US"u8]),
            Token
        );
        var head = new byte[7];
        while (await stream.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, Token) == head.Length)
        {
            var body = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(3)) + 1];
            await stream.ReadExactlyAsync(body, Token);
            if (head[0] == MethodFrame)
                await stream.WriteAsync(Respond(channel: head[2], body), Token);
        }
    }

    // The numbers are the classes and methods of AMQP 0-9-1: connection 10, channel 20, exchange 40, queue 50 and confirm 85.
    private byte[] Respond(int channel, byte[] body) =>
        (body[1], body[3]) switch
        {
            (10, 11) => Frame(0, 10, 30, [.. Int16(100), .. Int32(131_072), .. Int16(60)]),
            (10, 40) => Frame(0, 10, 41, Text("")),
            (20, 10) => Frame(channel, 20, 11, Int32(0)),
            (50, 10) => DeclareQueue(channel, flags: body[7 + body[6]]),
            (10, 50) or (20, 40) or (40, 10) or (50, 20) or (85, 10) => Frame(channel, body[1], body[3] + 1),
            _ => [],
        };

    private byte[] DeclareQueue(int channel, byte flags)
    {
        if ((flags & Passive) != 0)
            return Frame(channel, 20, 40, [.. Int16(404), .. Text("NOT_FOUND"), .. Int16(50), .. Int16(10)]);
        if ((flags & Durable) == 0)
            return Frame(
                0,
                10,
                50,
                [.. Int16(541), .. Text("Feature `transient_nonexcl_queues` is deprecated"), .. Int16(50), .. Int16(10)]
            );

        _hasDurableQueue = true;
        return Frame(channel, 50, 11, [.. Text("bleepstore-events"), .. Int32(0), .. Int32(0)]);
    }
}
