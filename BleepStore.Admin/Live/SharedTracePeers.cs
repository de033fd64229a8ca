using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Pipeline.Live;

namespace BleepStore.Admin.Live;

/// <summary>Watches the other servers of a shared database through their S3 ports, which their heartbeats announce.</summary>
internal sealed class SharedTracePeers(IMetadataStore metadata, TraceAddress address, RootKey rootKey) : ITracePeers
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    public async Task<TracePeer[]> ListAsync(CancellationToken cancellationToken)
    {
        var others = (await metadata.ListServersAsync(cancellationToken)).Servers.Where(server =>
            server.Boot != address.Own.Boot
        );
        return
        [
            .. others.Select(server => new TracePeer(TraceAddress.NameOf(server), (filter, token) =>
                WatchAsync(server, filter, token)
            )),
        ];
    }

    [SuppressMessage(
        "Security",
        "CA5359",
        Justification = "Certificates rarely list a server's own address. The ticket and the frames protect themselves."
    )]
    private static SocketsHttpHandler CreateHandler() =>
        new()
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            ResponseDrainTimeout = TimeSpan.Zero,
            SslOptions = { RemoteCertificateValidationCallback = static (_, _, _, _) => true },
        };

    private static async Task<HttpResponseMessage> SendAsync(
        HttpMessageInvoker http,
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await http.SendAsync(request, cancellationToken);
        }
        catch (Exception e)
            when (e is HttpRequestException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            var reason = e is HttpRequestException ? e.GetBaseException().Message : "The connection timed out";
            throw new IOException(
                $"Cannot connect to its S3 port at {request.RequestUri!.Authority}: {reason.TrimEnd('.')}.",
                e
            );
        }
    }

    private Uri GetUrl(ServerRecord server)
    {
        if (server.TraceUrl is not { Length: > 0 } text)
        {
            throw new IOException(
                "It has not announced its address. It is starting, or it stopped during its startup."
            );
        }

        var url = new Uri(text + SharedTraceEndpoint.Path);
        return url.IsLoopback && server.Name != address.Own.Name
            ? throw new IOException(
                "It has another host name, and announced only a loopback address. Change its server.host, or watch it directly."
            )
            : url;
    }

    private async IAsyncEnumerable<TraceLine[]> WatchAsync(
        ServerRecord server,
        TraceFilter filter,
        [EnumeratorCancellation] CancellationToken token
    )
    {
        var key = RootKey.Generate();
        using var request = new HttpRequestMessage(HttpMethod.Get, GetUrl(server));
        request.Headers.Add(
            TraceTicket.Header,
            new TraceTicket(server.Beat, key.ToHex(), filter).ToHeader(server, rootKey)
        );
        using var handler = CreateHandler();
        using var http = new HttpMessageInvoker(handler, disposeHandler: false);
        using var response = await SendAsync(http, request, token);
        if (!response.IsSuccessStatusCode)
        {
            throw new IOException(TraceFeed.Describe(response.StatusCode));
        }

        await foreach (
            var batch in new TraceFrames(key).ReadAsync(await response.Content.ReadAsStreamAsync(token), token)
        )
        {
            yield return batch;
        }
    }
}
