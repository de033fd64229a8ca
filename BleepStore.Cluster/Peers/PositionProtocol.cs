using System.Buffers.Binary;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace BleepStore.Cluster.Peers;

/// <summary>The latest commit log position that a node can have shown to a client. The default value means that it is unknown.</summary>
/// <param name="Epoch">The epoch of the log that the node follows.</param>
internal readonly record struct VisiblePosition(long Epoch, long Position);

/// <summary>
/// The protocol with which nodes query each other's <see cref="VisiblePosition"/>. The client upgrades a peer API connection. It then sends
/// one byte per query, and receives the epoch and the position as two little-endian 64-bit numbers.
/// </summary>
internal static class PositionProtocol
{
    public const string Path = "/position";
    public const string Name = "bleepstore-position/1";

    /// <summary>
    /// The request header that names the node that the client expects. All nodes present equivalent certificates, and an outdated DNS
    /// record can lead to a different node.
    /// </summary>
    public const string TargetHeader = "x-bleepstore-target";

    public const int ResponseBytes = 2 * sizeof(long);

    /// <summary>Returns a node's address in a form that is the same in the configuration and in etcd's member list.</summary>
    public static string AddressOf(ClusterPeer node) => node.Blobs.Authority;

    public static VisiblePosition Decode(ReadOnlySpan<byte> response) =>
        new(
            BinaryPrimitives.ReadInt64LittleEndian(response),
            BinaryPrimitives.ReadInt64LittleEndian(response[sizeof(long)..])
        );

    /// <summary>Responds to a connection's queries until the connection closes or the server stops.</summary>
    public static async Task ServeAsync(HttpContext context, ClusterPeer self, Func<VisiblePosition> getPosition)
    {
        if (
            context.Features.Get<IHttpUpgradeFeature>() is not { IsUpgradableRequest: true } upgrade
            || context.Request.Headers.Upgrade != Name
            || context.Request.Headers[TargetHeader] != AddressOf(self)
        )
        {
            context.Response.StatusCode = StatusCodes.Status421MisdirectedRequest;
            return;
        }

        context.Response.Headers.Upgrade = Name;
        await using var stream = await upgrade.UpgradeAsync();
        await using var stopping = context
            .Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>()
            .ConnectionClosedRequested.Register(context.Abort);
        var buffer = new byte[ResponseBytes];
        try
        {
            while (await stream.ReadAsync(buffer.AsMemory(0, 1), CancellationToken.None) > 0)
            {
                var (epoch, position) = getPosition();
                BinaryPrimitives.WriteInt64LittleEndian(buffer, epoch);
                BinaryPrimitives.WriteInt64LittleEndian(buffer.AsSpan(sizeof(long)), position);
                await stream.WriteAsync(buffer, CancellationToken.None);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client reconnects.
        }
    }
}
