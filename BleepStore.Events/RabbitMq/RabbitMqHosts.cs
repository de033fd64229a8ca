using System.Net.Security;
using System.Text.RegularExpressions;
using RabbitMQ.Client;

namespace BleepStore.Events.RabbitMq;

/// <summary>Connects to one of the nodes of a RabbitMQ cluster. Callers make one connection attempt at a time.</summary>
internal sealed partial class RabbitMqHosts(string[] urls, SinkTls tls)
{
    private int _next;

    /// <summary>Splits a list of URLs. A comma inside a password is not a separator.</summary>
    public static string[] Split(string text) => Separator().Split(text);

    /// <summary>
    /// Tries each host in turn. Each call continues through the list from where the previous call stopped, so one unresponsive host cannot
    /// make every call time out.
    /// </summary>
    public async Task<IConnection> ConnectAsync(CancellationToken cancellationToken)
    {
        for (var remaining = urls.Length - 1; ; remaining--)
        {
            var factory = CreateFactory(new Uri(urls[_next]));
            _next = (_next + 1) % urls.Length;
            try
            {
                return await factory.CreateConnectionAsync(cancellationToken);
            }
            catch (IOException) when (remaining > 0 && !cancellationToken.IsCancellationRequested)
            {
                // Only the last host's failure is reported.
            }
        }
    }

    private ConnectionFactory CreateFactory(Uri url)
    {
        var factory = new ConnectionFactory
        {
            Uri = url,
            ClientProvidedName = "bleepstore",

            // After a disconnect, the next publish reconnects and redeclares the exchange and queue.
            AutomaticRecoveryEnabled = false,
            RequestedConnectionTimeout = SinkConventions.RequestTimeout,
            HandshakeContinuationTimeout = SinkConventions.RequestTimeout,
            ContinuationTimeout = SinkConventions.RequestTimeout,
            RequestedHeartbeat = SinkConventions.RequestTimeout,
        };
        if (factory.Ssl.Enabled)
        {
            // When the RabbitMQ client is given an amqps:// URI, it accepts a certificate for any host. Turn host name verification back
            // on.
            factory.Ssl.AcceptablePolicyErrors = SslPolicyErrors.None;
            factory.Ssl.ServerName = url.IdnHost;
            factory.Ssl.CertificateValidationCallback = (_, certificate, chain, errors) =>
                tls.Verify(certificate, chain, errors);
            factory.Ssl.ClientCertificateContext = tls.LoadClientCertificate();
        }

        return factory;
    }

    [GeneratedRegex(
        @"\s*,\s*(?=[a-zA-Z]+://)",
        RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Separator();
}
