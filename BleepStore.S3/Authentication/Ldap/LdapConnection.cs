using System.Formats.Asn1;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authentication.Ldap;

/// <summary>A search request.</summary>
internal sealed record LdapSearch(string BaseDn, LdapFilter Filter, IReadOnlyList<string> Attributes)
{
    /// <summary>Requests only the DNs.</summary>
    public static readonly string[] NoAttributes = ["1.1"];

    /// <summary>The base DN, escaped for logs.</summary>
    public string Description => BaseDn.Length == 0 ? "the root entry" : LogText.EscapeControls(BaseDn);

    /// <summary>True to read only the base entry, instead of its whole subtree.</summary>
    public bool IsBaseOnly { get; init; }

    public FilterValues Values { get; init; } = new("", "");

    /// <summary>The number of entries after which the server ends the search with <see cref="LdapResult.SizeLimitExceeded"/>.</summary>
    public int Limit { get; init; } = 2;
}

/// <summary>
/// A connection to an LDAP server (RFC 4511) that sends one request at a time. Every failure is an <see cref="LdapException"/>, after which the
/// connection must be disposed. It never follows referrals.
/// </summary>
internal sealed class LdapConnection(Uri server, LdapSettings settings) : IAsyncDisposable
{
    private const int MaxResponseBytes = 4 << 20;

    // Charged for each message, so that tiny messages cannot add up to much more memory than the limit.
    private const int MessageOverhead = 256;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private Stream _stream = Stream.Null;
    private int _lastId;

    /// <summary>Connects and negotiates TLS.</summary>
    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        var isLdaps = server.Scheme == "ldaps";
        await LimitAsync(
            async token =>
            {
                await _socket.ConnectAsync(
                    server.IdnHost,
                    server.Port > 0 ? server.Port
                        : isLdaps ? 636
                        : 389,
                    token
                );
                _stream = new NetworkStream(_socket);
            },
            cancellationToken
        );
        if (!isLdaps && settings.UsesStartTls)
        {
            var (_, response) = await ExchangeAsync(
                LdapOperation.ExtendedRequest,
                LdapOperation.ExtendedResponse,
                writer => writer.WriteOctetString("1.3.6.1.4.1.1466.20037"u8, LdapFilter.Tag(0)),
                cancellationToken
            );
            if (response.Result != LdapResult.Success)
            {
                throw new LdapException(
                    $"The server rejected StartTLS with {response.Description}. Enable TLS on the server, or use its ldaps:// port."
                );
            }
        }

        if (isLdaps || settings.UsesStartTls)
        {
            await LimitAsync(StartTlsAsync, cancellationToken);
        }
    }

    /// <summary>Sends a simple bind. The password must not be empty, because a server may accept that as an anonymous bind.</summary>
    public async Task<LdapResponse> BindAsync(string dn, string password, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(password);
        return (
            await ExchangeAsync(LdapOperation.BindRequest, LdapOperation.BindResponse, Write, cancellationToken)
        ).Done;

        void Write(AsnWriter writer)
        {
            writer.WriteInteger(3);
            writer.WriteOctetString(Encoding.UTF8.GetBytes(dn));
            writer.WriteOctetString(Encoding.UTF8.GetBytes(password), LdapFilter.Tag(0));
        }
    }

    /// <summary>Runs a search. The entries are complete only if the result is a success.</summary>
    public async Task<(List<LdapEntry> Entries, LdapResponse Done)> SearchAsync(
        LdapSearch search,
        CancellationToken cancellationToken
    )
    {
        var result = await ExchangeAsync(
            LdapOperation.SearchRequest,
            LdapOperation.SearchDone,
            Write,
            cancellationToken
        );

        // Only the root entry has an empty DN. A bind with that DN would be anonymous.
        return search.BaseDn.Length > 0 && result.Entries.Exists(entry => entry.Dn.Length == 0)
            ? throw new LdapException("An entry's DN is empty.")
            : result;

        void Write(AsnWriter writer)
        {
            writer.WriteOctetString(Encoding.UTF8.GetBytes(search.BaseDn));

            // Two enumerated values: the scope, and "never dereference aliases".
            writer.WriteEncodedValue([0x0A, 1, (byte)(search.IsBaseOnly ? 0 : 2)]);
            writer.WriteEncodedValue([0x0A, 1, 0]);
            writer.WriteInteger(search.Limit);
            writer.WriteInteger((long)Math.Ceiling(settings.Timeout.TotalSeconds));
            writer.WriteBoolean(value: false);
            search.Filter.Write(writer, search.Values);
            using var attributes = writer.PushSequence();
            foreach (var attribute in search.Attributes)
            {
                writer.WriteOctetString(Encoding.UTF8.GetBytes(attribute));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync();
        _socket.Dispose();
    }

    private async Task StartTlsAsync(CancellationToken cancellationToken)
    {
        var policy = OfflineChainPolicy.Create();
        if (settings.CaCertificates is { } authorities)
        {
            policy.TrustOnly(authorities);
        }

        var problems = SslPolicyErrors.None;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = server.IdnHost,
            CertificateChainPolicy = policy,
            RemoteCertificateValidationCallback = (_, _, _, errors) =>
            {
                problems = errors;
                return errors == SslPolicyErrors.None || !settings.VerifiesCertificate;
            },
        };
        var tls = new SslStream(_stream);
        _stream = tls;
        try
        {
            await tls.AuthenticateAsClientAsync(options, cancellationToken);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            throw new LdapException(
                problems == SslPolicyErrors.None || !settings.VerifiesCertificate
                        ? $"The TLS handshake failed. Check whether the port needs ldaps:// or ldap://. {e.GetBaseException().Message}"
                    : problems == SslPolicyErrors.RemoteCertificateNameMismatch
                        ? $"The server's certificate is not issued for {server.IdnHost}."
                    : "The server's certificate has expired or is not trusted. Set auth.ldap.ca_file to its root CA certificate.",
                e
            );
        }
    }

    private async Task<(List<LdapEntry> Entries, LdapResponse Done)> ExchangeAsync(
        LdapOperation request,
        LdapOperation expected,
        Action<AsnWriter> write,
        CancellationToken cancellationToken
    )
    {
        var writer = new AsnWriter(AsnEncodingRules.BER);
        using (writer.PushSequence())
        {
            writer.WriteInteger(++_lastId);
            using var operation = writer.PushSequence(new Asn1Tag(TagClass.Application, (int)request));
            write(writer);
        }

        var entries = new List<LdapEntry>();
        LdapResponse? response = null;
        await LimitAsync(SendAndReceiveAsync, cancellationToken);
        return (entries, response!);

        async Task SendAndReceiveAsync(CancellationToken token)
        {
            await _stream.WriteAsync(writer.Encode(), token);
            for (var bytes = 0; response?.Operation != expected; )
            {
                response = await LdapResponse.ReadAsync(_stream, token);
                var isPart =
                    request == LdapOperation.SearchRequest
                    && response.Operation is LdapOperation.SearchEntry or LdapOperation.SearchReference;
                if (response.MessageId != _lastId || !(isPart || response.Operation == expected))
                {
                    throw new LdapException($"The server sent an unexpected message. {response.Description}".TrimEnd());
                }

                if ((bytes += response.SizeBytes + MessageOverhead) > MaxResponseBytes)
                {
                    throw new LdapException($"A search result is larger than {MaxResponseBytes >> 20} MiB.");
                }

                if (response.Entry is { } entry)
                {
                    entries.Add(entry);
                }
            }
        }
    }

    private async Task LimitAsync(Func<CancellationToken, Task> step, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(settings.Timeout);
        try
        {
            await step(timeout.Token);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new LdapException(LdapException.Timeout, e);
        }
        catch (Exception e) when (e is (IOException and not LdapException) or SocketException)
        {
            throw new LdapException(
                e is EndOfStreamException ? "The server closed the connection." : $"The connection failed: {e.Message}",
                e
            );
        }
    }
}
