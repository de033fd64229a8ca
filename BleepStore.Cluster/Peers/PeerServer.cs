using BleepStore.Cluster.Blobs;
using System.Globalization;
using System.Net;
using System.Text;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// Hosts the peer API over mutual TLS. The state endpoint is available immediately; the other endpoints are added once metadata and storage are open.
/// </summary>
internal sealed class PeerServer : IAsyncDisposable
{
    private readonly WebApplication _server;
    private readonly Func<bool> _isNew;
    private readonly string _self;
    private volatile Blobs? _blobs;
    private volatile RowCopy? _rows;
    private bool _isDisposed;

    private PeerServer(ClusterSettings settings, ClusterCertificates certificates, Func<bool> isNew)
    {
        (_isNew, _self) = (isNew, PeerProtocol.Write(settings.Self));
        // The empty builder does not read or watch configuration files in the working directory.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(IPAddress.Parse(settings.BindHost), settings.Self.Port, listener => listener.UseHttps(new HttpsConnectionAdapterOptions
            {
                ServerCertificate = certificates.Own,
                ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                ClientCertificateValidation = (certificate, _, _) => certificates.IsMember(certificate),
            }));
        });
        _server = builder.Build();
        _server.Run(AnswerAsync);
    }

    /// <summary>Starts listening.</summary>
    /// <param name="isNew">Returns true if the node has never belonged to a cluster.</param>
    public static async Task<PeerServer> StartAsync(ClusterSettings settings, ClusterCertificates certificates, Func<bool> isNew, CancellationToken cancellationToken)
    {
        var server = new PeerServer(settings, certificates, isNew);
        await server._server.StartAsync(cancellationToken);
        return server;
    }

    /// <summary>Serves blobs, too.</summary>
    /// <param name="local">What lies here.</param>
    /// <param name="arriving">Where copies go.</param>
    /// <param name="repair">Gets what this machine lacks.</param>
    public void Serve(LocalObjectStorage local, ArrivingBlobs arriving, BlobRepair repair) => _blobs = new Blobs(local, arriving, repair);

    /// <summary>Serves the metadata of this machine, too.</summary>
    public void Serve(RowCopy rows) => _rows = rows;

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

    private async Task AnswerAsync(HttpContext context)
    {
        var path = context.Request.Path.Value ?? "";
        if (path == PeerProtocol.State)
        {
            context.Response.Headers[PeerProtocol.MachineHeader] = _self;
            await context.Response.WriteAsync(_isNew() ? PeerProtocol.IsNew : "member", Encoding.ASCII, context.RequestAborted);
            return;
        }

        if (path == PeerProtocol.Rows)
        {
            await AnswerAsync(context, _rows);
            return;
        }

        if (_blobs is not { } blobs)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return;
        }

        try
        {
            if (path == PeerProtocol.Repair)
            {
                if (context.Request.Query["leaving"] is [{ Length: > 0 } leaving])
                {
                    blobs.Repair.Leaving = leaving;
                }

                var pass = HttpMethods.IsPost(context.Request.Method) ? blobs.Repair.Ask() : blobs.Repair.PassesDone;
                context.Response.Headers[PeerProtocol.PassHeader] = pass.ToString(CultureInfo.InvariantCulture);
            }
            else if (path == PeerProtocol.Blobs)
            {
                await ListAsync(context, blobs.Local);
            }
            else if (path.StartsWith(PeerProtocol.Blobs + "/", StringComparison.Ordinal) && BlobId.TryParse(path.AsSpan(PeerProtocol.Blobs.Length + 1), out var id))
            {
                await AnswerAsync(context, blobs, id);
            }
            else
            {
                context.Response.StatusCode = StatusCodes.Status404NotFound;
            }
        }
        catch (IOException e) when (!context.Response.HasStarted)
        {
            // Report a corrupt replica as missing, so that the caller tries another node.
            context.Response.StatusCode = e is BlobCorruptException ? StatusCodes.Status404NotFound : StatusCodes.Status507InsufficientStorage;
        }
        catch (Exception) when (context.Response.HasStarted)
        {
            context.Abort();
        }
    }

    private static async Task AnswerAsync(HttpContext context, RowCopy? rows)
    {
        var there = rows?.Describe() ?? default;
        context.Response.Headers[PeerProtocol.PositionHeader] = there.Synced.ToString(CultureInfo.InvariantCulture);
        context.Response.Headers[PeerProtocol.BytesHeader] = there.Bytes.ToString(CultureInfo.InvariantCulture);
        if (HttpMethods.IsHead(context.Request.Method))
        {
            return;
        }

        var after = long.TryParse(context.Request.Query["after"], CultureInfo.InvariantCulture, out var number) ? number : 0;
        if (rows?.View.FindPast(after) is not { } file)
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        try
        {
            await using var snapshot = await file.OpenSnapshotAsync(context.RequestAborted);
            await RowTransfer.SendAsync(snapshot, context.Response.Body, context.RequestAborted);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // Abort so that the peer detects the truncated snapshot.
            context.Abort();
        }
    }

    private static async Task AnswerAsync(HttpContext context, Blobs blobs, BlobId id)
    {
        var cancellationToken = context.RequestAborted;
        var local = blobs.Local;
        var blob = new StoredBlob(id, local.Name, "", Number("total"), StoredLength: 0);
        switch (context.Request.Method)
        {
            case "PUT":
                if (!await blobs.Arriving.WriteAsync(id, context.Request.Body, blob.Length, cancellationToken))
                {
                    // Drain the body. The sender could mistake an early response for a broken connection.
                    await context.Request.Body.CopyToAsync(Stream.Null, cancellationToken);
                }

                context.Response.StatusCode = StatusCodes.Status201Created;
                break;
            case "DELETE":
                await local.DeleteAsync(blob, cancellationToken);
                context.Response.StatusCode = StatusCodes.Status204NoContent;
                break;
            case "HEAD":
                var length = await local.FindLengthAsync(id, cancellationToken);
                context.Response.StatusCode = length is null ? StatusCodes.Status404NotFound : StatusCodes.Status200OK;
                context.Response.Headers[PeerProtocol.LengthHeader] = length?.ToString(CultureInfo.InvariantCulture);
                break;
            default:
                await using (var content = await local.OpenAsync(blob, Number("offset"), Number("length"), cancellationToken))
                {
                    if (content is null)
                    {
                        context.Response.StatusCode = StatusCodes.Status404NotFound;
                        break;
                    }

                    context.Response.ContentLength = Number("length");
                    await content.CopyToAsync(context.Response.Body, cancellationToken);
                }

                break;
        }

        long Number(string name) => long.TryParse(context.Request.Query[name], CultureInfo.InvariantCulture, out var number) ? number : 0;
    }

    private static async Task ListAsync(HttpContext context, LocalObjectStorage local)
    {
        await foreach (var blob in local.ListAsync(context.RequestAborted))
        {
            await context.Response.WriteAsync(PeerProtocol.Write(blob), Encoding.ASCII, context.RequestAborted);
        }
    }

    private sealed record Blobs(LocalObjectStorage Local, ArrivingBlobs Arriving, BlobRepair Repair);
}
