using System.Net;
using System.Net.Sockets;
using System.Text;
using BleepStore.Cluster.Members;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// Hosts the peer API over mutual TLS. The state endpoint is available immediately; the other endpoints are added once metadata and storage are open.
/// </summary>
internal sealed class PeerServer : IAsyncDisposable
{
    private readonly WebApplication _server;
    private readonly Func<bool> _isNew;
    private readonly string _self;
    private volatile RequestDelegate _disks = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _rows = Respond(StatusCodes.Status404NotFound);
    private volatile RequestDelegate _health = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _restartCheck = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _trace = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _scrub = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _departure = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _position = Respond(StatusCodes.Status503ServiceUnavailable);
    private volatile RequestDelegate _database = Respond(StatusCodes.Status503ServiceUnavailable);
    private bool _isDisposed;
    private long _requests;

    private PeerServer(ClusterSettings settings, ClusterCertificates certificates, Func<bool> isNew)
    {
        _isNew = isNew;
        _self = PeerProtocol.Write(settings.Self);
        // The empty builder does not read or watch configuration files in the working directory.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel =>
            {
                kestrel.Limits.MaxRequestBodySize = null;
                kestrel.Limits.KeepAliveTimeout = TimeSpan.FromMinutes(6);

                // Require no minimum data rate, because a shard transfer stalls whenever the S3 client pauses. TCP keep-alive detects a dead
                // peer.
                kestrel.Limits.MinRequestBodyDataRate = null;
                kestrel.Limits.MinResponseDataRate = null;
                kestrel.Listen(IPAddress.Parse(settings.BindHost), settings.Self.Port, listener =>
                {
                    var handshakes = new HandshakeLimit();
                    listener.Use(EnableKeepAlive);
                    listener.Use(handshakes.Begin);
                    listener.Use(BatchedResponses.BelowTls);
                    listener.UseHttps(
                        new HttpsConnectionAdapterOptions
                        {
                            ServerCertificate = certificates.Own,
                            ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                            ClientCertificateValidation = (certificate, _, _) => certificates.IsMember(certificate),
                            OnAuthenticate = (_, tls) => tls.CertificateChainPolicy = certificates.CreateChainPolicy(),
                        }
                    );
                    listener.Use(handshakes.End);
                    listener.Use(BatchedResponses.AboveTls);
                });
            });

        // Run each handler on the thread pool thread that received its data, which saves a thread switch for every buffer.
        builder.WebHost.UseSockets(static sockets => sockets.UnsafePreferInlineScheduling = true);
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(static _ => new PeerMemoryPool());
        _server = builder.Build();
        _server.Use(PeerTracing.NameSpanAsync);
        _server.Run(context =>
        {
            Interlocked.Increment(ref _requests);
            return HandleAsync(context);
        });
    }

    /// <summary>The callback that takes the value of a request's <see cref="PeerProtocol.GreetingHeader"/> and returns the reply.</summary>
    public Func<string, string>? OnGreeting { get; set; }

    /// <summary>The number of requests that this node has received from its peers.</summary>
    public long Requests => Interlocked.Read(ref _requests);

    /// <summary>Starts listening.</summary>
    /// <param name="isNew">Returns true if the node has never belonged to a cluster.</param>
    /// <exception cref="PeerPortException">The port cannot be bound.</exception>
    public static async Task<PeerServer> StartAsync(
        ClusterSettings settings,
        ClusterCertificates certificates,
        Func<bool> isNew,
        CancellationToken cancellationToken
    )
    {
        var server = new PeerServer(settings, certificates, isNew);
        try
        {
            await server._server.StartAsync(cancellationToken);
            return server;
        }
        catch (Exception e) when (e.GetBaseException() is SocketException cause)
        {
            await server.DisposeAsync();
            throw new PeerPortException(PeerPort.Explain(settings, cause), e);
        }
    }

    /// <summary>Sets the handler for disk and shard requests.</summary>
    public void MapDisks(RequestDelegate handler) => _disks = handler;

    /// <summary>Sets the handler for metadata replica requests. Until it is set, peers see an empty replica.</summary>
    public void MapRows(RequestDelegate handler) => _rows = handler;

    /// <summary>Sets the handler for <see cref="PositionProtocol"/> connections.</summary>
    public void MapPosition(RequestDelegate handler) => _position = handler;

    /// <summary>Sets the handler that returns a <see cref="DatabaseReport"/>.</summary>
    public void MapDatabase(RequestDelegate handler) => _database = handler;

    /// <summary>Sets the handler for health requests.</summary>
    public void MapHealth(RequestDelegate handler) => _health = handler;

    /// <summary>Sets the handler that runs the restart check.</summary>
    public void MapRestartCheck(RequestDelegate handler) => _restartCheck = handler;

    /// <summary>Sets the handler that controls the scrub.</summary>
    public void MapScrub(RequestDelegate handler) => _scrub = handler;

    /// <summary>Sets the handler that prepares this node for its removal.</summary>
    public void MapDeparture(RequestDelegate handler) => _departure = handler;

    /// <summary>Sets the handler that streams finished requests.</summary>
    public void MapTrace(RequestDelegate handler) => _trace = handler;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        await _server.StopAsync(limit.Token);
        await _server.DisposeAsync();
    }

    private static ConnectionDelegate EnableKeepAlive(ConnectionDelegate next) =>
        connection =>
        {
            if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket)
            {
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, optionValue: true);
                socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 20);
                socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 5);
            }

            return next(connection);
        };

    private static RequestDelegate Respond(int statusCode) =>
        context =>
        {
            context.Response.StatusCode = statusCode;
            return Task.CompletedTask;
        };

    private Task HandleAsync(HttpContext context) =>
        context.Request.Path.Value switch
        {
            PeerProtocol.State => WriteStateAsync(context),
            PeerProtocol.Rows => _rows(context),
            PeerProtocol.Health => _health(context),
            PeerProtocol.RestartCheck => _restartCheck(context),
            PeerProtocol.Trace => _trace(context),
            PeerProtocol.Scrub => _scrub(context),
            PeerProtocol.Departure => _departure(context),
            PeerProtocol.Database => _database(context),
            PositionProtocol.Path => _position(context),
            { } path when path.StartsWith(DiskProtocol.Root, StringComparison.Ordinal) => _disks(context),

            // Peers take this status for a node that is starting, and never as proof that something is missing.
            _ => Respond(StatusCodes.Status503ServiceUnavailable)(context),
        };

    private Task WriteStateAsync(HttpContext context)
    {
        context.Response.Headers[PeerProtocol.NodeHeader] = _self;
        if (context.Request.Headers[PeerProtocol.GreetingHeader] is [{ } greeting])
        {
            context.Response.Headers[PeerProtocol.GreetingHeader] = OnGreeting?.Invoke(greeting);
        }

        return context.Response.WriteAsync(
            _isNew() ? PeerProtocol.IsNew : "member",
            Encoding.ASCII,
            context.RequestAborted
        );
    }
}
