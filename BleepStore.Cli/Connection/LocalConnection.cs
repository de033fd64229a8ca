using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Admin.Local;
using BleepStore.Admin.Routes;
using BleepStore.Common;

namespace BleepStore.Cli.Connection;

/// <summary>Opens connections to the server of a runtime file. Nothing but a nonce is sent until the other end has proved that it wrote the file.</summary>
internal static class LocalConnection
{
    private const int MaxResponseBytes = 8 << 10;

    /// <summary>Creates a handler whose every connection is verified.</summary>
    /// <param name="read">Returns the current record, which changes if the server restarts while a command waits.</param>
    /// <param name="signsIn">False if the requests carry credentials of their own.</param>
    public static HttpMessageHandler CreateHandler(Func<RuntimeRecord> read, bool signsIn) =>
        new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,

            // The handler does not repeat the TLS handshake on a stream that is already encrypted.
            ConnectCallback = async (context, token) =>
                await OpenAsync(read(), context.InitialRequestMessage.RequestUri!, signsIn, token),
        };

    /// <summary>Returns a connection that is ready for HTTP/1.1 requests.</summary>
    /// <exception cref="SocketException">Nothing accepts the connection.</exception>
    /// <exception cref="IOException">The other end did not prove itself.</exception>
    [SuppressMessage("Reliability", "CA2000", Justification = "The returned stream owns the socket.")]
    public static async Task<Stream> OpenAsync(
        RuntimeRecord record,
        Uri url,
        bool signsIn,
        CancellationToken cancellationToken
    )
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        Stream? stream = null;
        try
        {
            await socket.ConnectAsync(url.IdnHost, url.Port, cancellationToken);
            var own = (IPEndPoint)socket.LocalEndPoint!;
            var server = (IPEndPoint)socket.RemoteEndPoint!;
            stream = new NetworkStream(socket, ownsSocket: true);
            if (url.Scheme == Uri.UriSchemeHttps)
            {
                stream = await EncryptAsync(stream, url, cancellationToken);
            }

            var nonce = RandomNumberGenerator.GetHexString(32);
            var proof = await AskAsync(stream, url, $"{RuntimeRecord.ProveVerb} {nonce}", cancellationToken);
            if (!RuntimeRecord.IsSameProof(proof, record.ProveServer(nonce, own, server)))
            {
                throw new IOException("The process on that port did not prove that it is the local server");
            }

            var signIn = $"{RuntimeRecord.SignInVerb} {record.ProveCommand(own, server)}";
            if (signsIn && await AskAsync(stream, url, signIn, cancellationToken) != RuntimeRecord.SignInVerb)
            {
                throw new IOException("The server rejected the local credential");
            }

            return stream;
        }
        catch
        {
            await (stream?.DisposeAsync() ?? ValueTask.CompletedTask);
            socket.Dispose();
            throw;
        }
    }

    [SuppressMessage("Security", "CA5359", Justification = "The proof that follows authenticates the server.")]
    private static async Task<Stream> EncryptAsync(Stream plain, Uri url, CancellationToken cancellationToken)
    {
        var tls = new SslStream(plain);
        try
        {
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = url.IdnHost,
                CertificateChainPolicy = OfflineChainPolicy.Create(),
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
            };
            await tls.AuthenticateAsClientAsync(options, cancellationToken);
            return tls;
        }
        catch (AuthenticationException e)
        {
            await tls.DisposeAsync();
            throw new IOException("The TLS handshake failed", e);
        }
    }

    // The second header makes a server that does not take the question respond without logging a denied request.
    private static async Task<string?> AskAsync(
        Stream stream,
        Uri url,
        string question,
        CancellationToken cancellationToken
    )
    {
        var request =
            $"HEAD /healthz HTTP/1.1\r\nHost: {url.Authority}\r\n{RuntimeRecord.Header}: {question}\r\n{ListenerProtocol.Header}: ?\r\n\r\n";
        await stream.WriteAsync(Encoding.ASCII.GetBytes(request), cancellationToken);
        var buffer = new byte[MaxResponseBytes];
        var length = 0;
        while (buffer.AsSpan(0, length).IndexOf("\r\n\r\n"u8) < 0)
        {
            var count = length < buffer.Length ? await stream.ReadAsync(buffer.AsMemory(length), cancellationToken) : 0;
            if (count == 0)
            {
                return null;
            }

            length += count;
        }

        const string prefix = RuntimeRecord.Header + ": ";
        var lines = Encoding.ASCII.GetString(buffer, 0, length).Split("\r\n");
        return Array.Find(lines, line => line.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))?[prefix.Length..];
    }
}
