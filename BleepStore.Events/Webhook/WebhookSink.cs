using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;

namespace BleepStore.Events.Webhook;

/// <summary>
/// Posts events to a URL. The URL may come from someone other than the server's operator, so private IP addresses are rejected unless
/// <c>allow_private</c> is set.
/// </summary>
internal sealed class WebhookSink : IEventSink
{
    public const int MaxConcurrentRequests = 64;

    // A receiver that drops this many connections in a row counts as unavailable.
    private const int MaxAttempts = 3;

    private readonly SemaphoreSlim _slots = new(MaxConcurrentRequests);
    private readonly BrokerConnection<WebhookClient> _client;
    private readonly Uri _url;
    private readonly byte[] _secret;
    private readonly string? _authorization;
    private readonly TimeProvider _time;
    private long _responses;
    private volatile EventSinkUnavailableException? _lastOutage;

    public WebhookSink(SinkSettings settings, TimeProvider time)
    {
        _time = time;
        var url = new Uri(settings.Get("url"));
        _url = new Uri(url.GetComponents(UriComponents.HttpRequestUrl, UriFormat.UriEscaped));
        _authorization = settings["authorization"]
            ?? (
                WebhookClient.FindCredential(url) is { } user
                    ? "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user.UserName}:{user.Password}"))
                    : null
            );
        _secret = settings["secret"] is { } text && WebhookSignature.TryParseSecret(text, out var secret) ? secret : [];
        _client = new BrokerConnection<WebhookClient>(
            _ => Task.FromResult(new WebhookClient(settings, new SinkTls(settings))),
            _ => true,
            e => Unavailable(SinkConventions.CauseOf(e), e)
        );
    }

    private string Receiver => "The webhook at " + _url.Authority;

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        EventTracing.SetDestination("webhook", _url.Authority);
        var earlierOutage = _lastOutage;

        // Limit concurrency with a semaphore. Waiting in the HTTP connection pool instead would count toward the request timeout.
        await _slots.WaitAsync(cancellationToken);
        try
        {
            // If another request found the webhook unavailable while this event was waiting, fail without sending. The caller retries the
            // event with backoff.
            if (_lastOutage is { } outage && outage != earlierOutage)
            {
                throw new EventSinkUnavailableException(outage.Message, outage) { RetryAfter = outage.RetryAfter };
            }

            var client = await _client.GetAsync(cancellationToken);
            if (await TrySendAsync(client, message, cancellationToken) is { } failure)
            {
                if (failure is EventSinkUnavailableException { MayBeCausedByEvent: false } unavailable)
                {
                    _lastOutage = unavailable;
                }

                if (client.HasOutdatedCertificates())
                {
                    _client.Discard(client);
                }

                throw failure;
            }
        }
        finally
        {
            _slots.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        _slots.Dispose();
    }

    /// <summary>Returns the failure, or null if the receiver accepted the event.</summary>
    private async Task<Exception?> TrySendAsync(
        WebhookClient client,
        EventMessage message,
        CancellationToken cancellationToken
    )
    {
        for (var attempt = 1; ; attempt++)
        {
            using var timeout = new CancellationTokenSource(SinkConventions.ConfirmationTimeout, _time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
            using var request = ToRequest(message);
            var responses = Interlocked.Read(ref _responses);
            try
            {
                using var response = await client.SendAsync(request, isRetry: attempt > 1, linked.Token);
                Interlocked.Increment(ref _responses);
                return response.IsSuccessStatusCode ? null : ToException(response);
            }
            catch (Exception e)
                when (e is HttpRequestException or ObjectDisposedException
                    || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
                )
            {
                // One failed connection is no outage. A receiver may close a connection just as it is reused, and a receiver with a short
                // accept queue drops connection attempts while it serves others.
                var isConnectTimeout = e is OperationCanceledException && !linked.IsCancellationRequested;
                if (
                    attempt == MaxAttempts
                    || !(WasClosed(e) || (isConnectTimeout && Interlocked.Read(ref _responses) > responses))
                )
                {
                    // A receiver that hangs or crashes may do so only on this event.
                    var cause = e is OperationCanceledException ? "the request timed out" : SinkConventions.CauseOf(e);
                    var wasSent = WasClosed(e) || timeout.IsCancellationRequested;
                    return SinkConventions.Unavailable(Receiver, cause, e, mayBeCausedByEvent: wasSent);
                }
            }
        }
    }

    private static bool WasClosed(Exception error) =>
        error is HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded }
        || error.GetBaseException()
            is SocketException
            {
                SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown
            };

    private HttpRequestMessage ToRequest(EventMessage message)
    {
        var time = _time.GetUtcNow().ToUnixTimeSeconds();
        var request = new HttpRequestMessage(HttpMethod.Post, _url)
        {
            Content = new ReadOnlyMemoryContent(message.Body),
        };
        request.Content.Headers.ContentType = MediaTypeHeaderValue.Parse(message.ContentType);
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("BleepStore", null));
        request.Headers.Add("webhook-id", message.Id);
        request.Headers.Add("webhook-timestamp", time.ToString(CultureInfo.InvariantCulture));
        request.Headers.Add("bleepstore-event-type", message.Type);
        if (_secret.Length > 0)
        {
            request.Headers.Add(
                "webhook-signature",
                WebhookSignature.Sign(_secret, message.Id, time, message.Body.Span)
            );
        }

        if (_authorization is not null)
        {
            request.Headers.TryAddWithoutValidation("Authorization", _authorization);
        }

        foreach (var (name, value) in message.TraceHeaders)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        return request;
    }

    private Exception ToException(HttpResponseMessage response)
    {
        var cause = string.Create(
            CultureInfo.InvariantCulture,
            $"it returned {(int)response.StatusCode} {response.StatusCode}"
        );

        // If Retry-After is a date, compute the delay from the response's Date header, because the receiver's clock may differ from this server's.
        var retryAfter = response.Headers.RetryAfter is { } header
            ? header.Delta ?? (header.Date - (response.Headers.Date ?? _time.GetUtcNow()))
            : null;
        return (int)response.StatusCode switch
        {
            401 => Pause($"{cause}; check the webhook's credentials and signing secret"),
            407 => Pause($"{cause}; check the proxy's credentials"),
            408 or 425 or 429 => Pause(cause),

            // Some services report a rate limit or another temporary state as 403, 409 or 413 with Retry-After.
            >= 400 and < 500 when retryAfter is not null => Pause(cause),
            >= 400 and < 500 => SinkConventions.Rejected(Receiver, cause),
            >= 300 and < 400 => Pause($"{cause}, and redirects are not followed"),
            not 503 when !response.Headers.Contains("Retry-After") => SinkConventions.Unavailable(
                Receiver,
                cause,
                mayBeCausedByEvent: true
            ),
            _ => Pause(cause),
        };

        Exception Pause(string reason) => SinkConventions.Unavailable(Receiver, reason, retryAfter: retryAfter);
    }

    private EventSinkUnavailableException Unavailable(string cause, Exception? exception = null) =>
        SinkConventions.Unavailable(Receiver, cause, exception);
}
