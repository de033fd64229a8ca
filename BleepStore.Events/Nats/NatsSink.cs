using System.Net.Security;
using NATS.Client.Core;
using NATS.Client.JetStream;

namespace BleepStore.Events.Nats;

/// <summary>Publishes events to JetStream, which deduplicates them by id within the stream's duplicate window.</summary>
internal sealed class NatsSink : IConnectedSink
{
    private const int MessageTooLarge = 10054;

    private readonly BrokerConnection<NatsSession> _connection;
    private readonly NatsOpts _options;
    private readonly string _broker;
    private readonly string _prefix;
    private readonly NatsStreamSetup _stream;

    public NatsSink(SinkSettings settings)
    {
        _broker = "NATS at " + SinkConventions.WithoutSecrets(settings.Get("url").Split(','));
        _prefix = settings.Get("subject_prefix");
        _stream = new NatsStreamSetup(settings);
        _options = NatsOpts.Default with
        {
            Url = settings.Get("url"),
            Name = "bleepstore",
            ConnectTimeout = SinkConventions.RequestTimeout,
            RequestTimeout = SinkConventions.ConfirmationTimeout,
        };
        if (settings["credentials_file"] is { } file)
        {
            _options = _options with { AuthOpts = _options.AuthOpts with { CredsFile = file } };
        }

        if (new SinkTls(settings) is { HasFiles: true } tls)
        {
            ValueTask ConfigureAsync(SslClientAuthenticationOptions options)
            {
                tls.Apply(options);
                return ValueTask.CompletedTask;
            }

            _options = _options with
            {
                TlsOpts = new NatsTlsOpts { Mode = TlsMode.Require, ConfigureClientAuthentication = ConfigureAsync },
            };
        }

        // After a disconnect, the next publish reconnects and recreates the stream if needed.
        _connection = new BrokerConnection<NatsSession>(
            ConnectAsync,
            session => session.IsOpen,
            e => Unavailable(e, session: null)
        );
    }

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        var subject = $"{_prefix}.{SinkConventions.RouteOf(message)}";
        EventTracing.SetDestination("nats", subject);
        NatsSession? session = null;
        try
        {
            session = await _connection.GetAsync(cancellationToken);
            var ack = await session.PublishAsync(subject, message, cancellationToken);
            if (ack.Error is { } error)
            {
                throw error.ErrCode == MessageTooLarge
                    ? SinkConventions.Rejected(_broker, error.Description ?? "the message is too large")
                    : new NatsJSApiException(error);
            }
        }
        catch (NatsPayloadTooLargeException e)
        {
            throw SinkConventions.Rejected(_broker, e.Message, e);
        }
        catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var mayBeLeftOut = e is NatsNoRespondersException or NatsJSPublishNoResponseException;
            if (mayBeLeftOut && await session!.IsLeftOutAsync(_stream, subject, cancellationToken))
            {
                throw SinkConventions.Rejected(_broker, $"no stream captures the subject {subject}", e);
            }

            if (session is not null && e is not NatsJSApiException)
            {
                _connection.Discard(session);
            }

            throw mayBeLeftOut && session!.Violation is null
                ? SinkConventions.Unavailable(
                    _broker,
                    $"JetStream is disabled, or no available stream captures the subject {subject}",
                    e
                )
                : Unavailable(e, session);
        }
    }

    public async Task<bool> IsConnectedAsync(CancellationToken cancellationToken) =>
        (await _connection.GetAsync(cancellationToken)).IsOpen;

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private EventSinkUnavailableException Unavailable(Exception exception, NatsSession? session) =>
        SinkConventions.Unavailable(_broker, Describe(exception, session), exception);

    private async Task<NatsSession> ConnectAsync(CancellationToken cancellationToken)
    {
#pragma warning disable CA2000 // The session takes ownership.
        var session = new NatsSession(new NatsConnection(_options));
#pragma warning restore CA2000
        try
        {
            await session.OpenAsync(_stream, cancellationToken);
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    // If a connection fails before the NATS server responds, the NATS client logs the cause but omits it from the exception.
    private static string Describe(Exception exception, NatsSession? session) =>
        exception switch
        {
            _ when session?.Violation is { } violation => $"this user lacks a permission ({violation})",
            OperationCanceledException => session is { IsOpen: false }
                ? "the connection was lost"
                : "the request timed out",
            NatsNoRespondersException => "JetStream is disabled",
            NatsException { InnerException: null } when session is null => "the connection failed",
            _ => SinkConventions.CauseOf(exception),
        };
}
