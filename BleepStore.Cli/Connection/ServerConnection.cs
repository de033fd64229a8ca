using System.CommandLine;
using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Admin.Routes;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;

namespace BleepStore.Cli.Connection;

/// <summary>Connects CLI commands to the server described by the configuration.</summary>
internal static class ServerConnection
{
    public static Option<string?> CreateUrlOption() =>
        new("--url") { Description = "Server URL (default: the server on this host)", HelpName = "URL" };

    /// <summary>Resolves the S3 endpoint.</summary>
    /// <param name="url">The value of <c>--url</c>, if specified.</param>
    /// <exception cref="ConfigurationException">The URL is invalid or the port is unknown.</exception>
    public static async Task<Uri> ResolveS3UrlAsync(
        ServerOptions server,
        string? url,
        CancellationToken cancellationToken
    ) =>
        url is null
            ? ReadS3Url(server, url)
            : await FindListenerAsync(server, ReadS3Url(server, url), ListenerKind.S3, cancellationToken);

    /// <summary>
    /// Returns the URL of a server's S3 or admin port, given the URL of either. Returns the given URL if the other port does not lead to the
    /// same process, because a container or proxy may map it to another server.
    /// </summary>
    public static async Task<Uri> FindListenerAsync(
        ServerOptions server,
        Uri url,
        ListenerKind wanted,
        CancellationToken cancellationToken
    )
    {
        using var handler = CreateHandler(server);
        using var http = new HttpClient(handler, disposeHandler: false)
        {
            Timeout = Deadlines.Scale(TimeSpan.FromSeconds(3)),
        };
        if (
            await DescribeAsync(url) is not [var kind, var text, var process]
            || kind == wanted.ToString()
            || !ushort.TryParse(text, CultureInfo.InvariantCulture, out var port)
            || port == 0
        )
        {
            return url;
        }

        var other = new UriBuilder(url) { Port = port }.Uri;
        return await DescribeAsync(other) is [_, _, var found] && found == process ? other : url;

        async Task<string[]> DescribeAsync(Uri address)
        {
            try
            {
                using var request = new HttpRequestMessage(HttpMethod.Head, new Uri(address, "/healthz"));
                request.Headers.Add(ListenerProtocol.Header, "?");
                using var response = await http.SendAsync(request, cancellationToken);
                return response.Headers.TryGetValues(ListenerProtocol.Header, out var values)
                    ? values.First().Split(' ')
                    : [];
            }
            catch (Exception e)
                when (e is HttpRequestException or OperationCanceledException
                    && !cancellationToken.IsCancellationRequested
                )
            {
                // The command's own request reports an unreachable server.
                return [];
            }
        }
    }

    private static Uri ReadS3Url(ServerOptions server, string? url)
    {
        if (url is null)
        {
            if (server.Port == 0)
            {
                throw new ConfigurationException(
                    "server.port = 0: the server's port is unknown. Specify the address with --url."
                );
            }

            return GetLocalUrl(server.Host, server.Port, server.IsTls);
        }

        if (Uri.TryCreate(url, UriKind.Absolute, out var parsed) && parsed.Scheme is "http" or "https")
        {
            return parsed;
        }

        throw new ConfigurationException($"--url = {url}: must be the URL of a server, such as http://127.0.0.1:9000.");
    }

    /// <summary>Builds a listener's URL, replacing a wildcard host with loopback.</summary>
    public static Uri GetLocalUrl(string host, int port, bool isTls) =>
        new UriBuilder(
            isTls ? "https" : "http",
            host is "*" or "0.0.0.0" or "::" or "[::]" ? "127.0.0.1" : host,
            port
        ).Uri;

    /// <summary>
    /// Creates a handler that also trusts the server's configured certificate. Normal validation would often fail, because commands usually
    /// connect to a loopback address and the certificate rarely lists that address.
    /// </summary>
    public static HttpMessageHandler CreateHandler(ServerOptions server)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false };
        if (server.TlsCertificate is { } path)
        {
            handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
                errors == SslPolicyErrors.None
                || (certificate is not null && MatchesCertificateFile(path, certificate));
        }

        return handler;
    }

    /// <summary>Returns the cause of a failed connection, and what to check.</summary>
    public static string Explain(Exception error) =>
        error switch
        {
            HttpRequestException
            {
                HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
            } => $"{error.Message}. Check that the server is running, or name it with --config or --url.",

            // The outer message only refers to the inner exception.
            HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
                $"The TLS handshake failed: {error.GetBaseException().Message.TrimEnd('.')}. Check that the port uses TLS with a trusted certificate.",
            _ => error.Message,
        };

    private static bool MatchesCertificateFile(string path, X509Certificate presented)
    {
        try
        {
            using var own = X509Certificate2.CreateFromPem(File.ReadAllText(path));
            return own.RawDataMemory.Span.SequenceEqual(presented.GetRawCertData());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return false;
        }
    }
}
