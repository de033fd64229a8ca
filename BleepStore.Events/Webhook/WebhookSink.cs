using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using BleepStore.Events.Http;

namespace BleepStore.Events.Webhook;

/// <summary>Posts events to a URL. Private addresses require an opt-in, because the URL may come from someone other than the server's operator.</summary>
internal sealed class WebhookSink : IEventSink
{
    private const int MaxConnections = 64;

    private readonly HttpClient _client;
    private readonly Uri _url;
    private readonly byte[] _secret;
    private readonly string? _authorization;
    private readonly TimeProvider _time;

    public WebhookSink(SinkSettings settings, TimeProvider time)
    {
        _time = time;
        _url = new Uri(settings.Get("url"));
        _authorization = settings["authorization"];
        _secret = settings["secret"] is { } text && WebhookSignature.TryParseSecret(text, out var secret) ? secret : [];
#pragma warning disable CA2000 // The client takes ownership of the handler.
        _client = new HttpClient(CreateHandler(settings["proxy"], settings.IsEnabled("allow_private"))) { Timeout = SinkConventions.ConfirmationTimeout };
#pragma warning restore CA2000
    }

    private string Receiver => "The webhook at " + _url.Authority;

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        using var request = ToRequest(message);
        try
        {
            using var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
            if (!response.IsSuccessStatusCode)
            {
                throw ToException(response.StatusCode);
            }
        }
        catch (Exception e) when (e is HttpRequestException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw Unavailable(e is OperationCanceledException ? "the request timed out" : SinkConventions.CauseOf(e), e);
        }
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    private static SocketsHttpHandler CreateHandler(string? proxy, bool allowsPrivate) => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = proxy is not null,
        Proxy = proxy is null ? null : new WebProxy(proxy),
        ConnectTimeout = SinkConventions.RequestTimeout,
        MaxConnectionsPerServer = MaxConnections,

        // Recycle connections to pick up DNS changes.
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        ConnectCallback = proxy is not null ? null : (context, token) => GuardedConnection.OpenAsync(
            context.DnsEndPoint, address => allowsPrivate ? !PublicAddresses.IsLinkLocal(address) : PublicAddresses.Contains(address), token),
    };

    private HttpRequestMessage ToRequest(EventMessage message)
    {
        var time = _time.GetUtcNow().ToUnixTimeSeconds();
        var request = new HttpRequestMessage(HttpMethod.Post, _url) { Content = new ReadOnlyMemoryContent(message.Body) };
        request.Content.Headers.ContentType = MediaTypeHeaderValue.Parse(message.ContentType);
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("BleepStore", null));
        request.Headers.Add("webhook-id", message.Id);
        request.Headers.Add("webhook-timestamp", time.ToString(CultureInfo.InvariantCulture));
        request.Headers.Add("bleepstore-event-type", message.Type);
        if (_secret.Length > 0)
        {
            request.Headers.Add("webhook-signature", WebhookSignature.Sign(_secret, message.Id, time, message.Body.Span));
        }

        if (_authorization is not null)
        {
            request.Headers.TryAddWithoutValidation("Authorization", _authorization);
        }

        return request;
    }

    private Exception ToException(HttpStatusCode status)
    {
        var response = string.Create(CultureInfo.InvariantCulture, $"{(int)status} {status}");
        return status switch
        {
            HttpStatusCode.RequestTimeout or (HttpStatusCode)425 or HttpStatusCode.TooManyRequests => Unavailable($"it returned {response}"),
            >= HttpStatusCode.BadRequest and < HttpStatusCode.InternalServerError => SinkConventions.Rejected(Receiver, $"it returned {response}"),
            >= HttpStatusCode.MultipleChoices and < HttpStatusCode.BadRequest => Unavailable($"it returned {response}, and redirects are not followed"),
            _ => Unavailable($"it returned {response}"),
        };
    }

    private EventSinkUnavailableException Unavailable(string cause, Exception? exception = null) => SinkConventions.Unavailable(Receiver, cause, exception);
}
