using System.Buffers;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Checks;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Connection;

/// <summary>An admin API client. Authenticates with the admin token if one is configured, and otherwise signs with the root credentials.</summary>
internal sealed class AdminClient(BleepStoreOptions options, string? url, HttpMessageHandler? handler = null)
    : IDisposable
{
    private readonly HttpMessageHandler _handler = handler ?? ServerConnection.CreateHandler(options.Server);
    private readonly ClusterSettings? _ownNode = url is null ? options.Cluster : null;
    private Uri _server = ResolveUrl(options, url);
    private bool _isPortChecked = url is null || handler is not null;
    private HttpClient? _http;
    private bool _isDataChecked = !DataDirectoryCheck.IsNeeded(options);

    /// <summary>The base URL of the admin API.</summary>
    public Uri Server => _server;

    /// <summary>Receives the server's warnings about successful requests.</summary>
    public TextWriter Warnings { get; set; } = TextWriter.Null;

    /// <summary>Removes the response timeout, for operations whose duration depends on the size of the store. No request may be running.</summary>
    public void DisableTimeout()
    {
        _http?.Dispose();
        _http = new HttpClient(_handler, disposeHandler: false) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>Sends a request, and returns the response both parsed and as the server wrote it.</summary>
    /// <exception cref="CommandException">The server returned an error or was unreachable.</exception>
    public async Task<AdminReply<T>> CallAsync<T>(RouteCall<T> call, CancellationToken cancellationToken)
    {
        var json = await SendAsync(call, cancellationToken);
        return new AdminReply<T>(ClientJson.Parse<T>(json), json);
    }

    /// <summary>Sends a request and returns the JSON response body, which may be empty.</summary>
    /// <exception cref="CommandException">The server returned an error or was unreachable.</exception>
    public async Task<string> SendAsync(RouteCall call, CancellationToken cancellationToken)
    {
        using var response = await OpenAsync(call, cancellationToken);
        return await ReadBodyAsync(response, cancellationToken);
    }

    /// <summary>Requests every page of a list, and returns JSON in the form of one page that holds all items.</summary>
    /// <param name="call">A request whose response has one list of items, and one string with the position of the next page.</param>
    /// <exception cref="CommandException">The server returned an error or was unreachable.</exception>
    public async Task<string> ListAsync(RouteCall call, CancellationToken cancellationToken)
    {
        var fields = ClientJson.Options.GetTypeInfo(call.Route.ResponseType).Properties;
        var itemsName = fields.Single(each => each.PropertyType != typeof(string)).Name;
        var nextName = fields.Single(each => each.PropertyType == typeof(string)).Name;
        var text = new ArrayBufferWriter<byte>();
        await using var json = new Utf8JsonWriter(text, new JsonWriterOptions { Indented = true });
        json.WriteStartObject();
        json.WriteStartArray(itemsName);
        var first = call.With("limit", "1000");
        for (var target = first; target is not null; )
        {
            using var page = JsonDocument.Parse(await SendAsync(target, cancellationToken));
            foreach (var item in page.RootElement.GetProperty(itemsName).EnumerateArray())
            {
                item.WriteTo(json);
            }

            target = page.RootElement.GetProperty(nextName).GetString() is { } after
                ? first.With("after", after)
                : null;
        }

        json.WriteEndArray();
        json.WriteNull(nextName);
        json.WriteEndObject();
        await json.FlushAsync(cancellationToken);
        return Encoding.UTF8.GetString(text.WrittenSpan);
    }

    /// <summary>Streams response lines until the server closes the response or the caller cancels.</summary>
    /// <exception cref="CommandException">The server returned an error or was unreachable.</exception>
    public async IAsyncEnumerable<string> ReadLinesAsync(
        RouteCall call,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var response = await OpenAsync(call, cancellationToken);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
        while (await reader.ReadLineAsync(cancellationToken) is { } line)
        {
            yield return line;
        }
    }

    /// <summary>Checks that the server uses the directory that <c>--data</c> names, if any. Every request does this first.</summary>
    /// <exception cref="ConfigurationException">The server uses another data directory.</exception>
    public async Task CheckDataDirectoryAsync(CancellationToken cancellationToken)
    {
        if (_isDataChecked)
        {
            return;
        }

        try
        {
            using var response = await RequestAsync(StorageRoutes.GetOwnership.Call(), cancellationToken);
            DataDirectoryCheck.Compare(options, _server, await ReadBodyAsync(response, cancellationToken));
            _isDataChecked = true;
        }
        catch (CommandException)
        {
            // The command's own request reports an unavailable server or wrong credentials.
        }
    }

    public void Dispose()
    {
        _http?.Dispose();
        _handler.Dispose();
    }

    private async Task<string> ReadBodyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        try
        {
            return await response.Content.ReadAsStringAsync(cancellationToken);
        }
        catch (HttpRequestException e)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"The response from {_server} is incomplete. {StreamedResult.ConnectionClosed}",
                e
            );
        }
    }

    private async Task<HttpResponseMessage> OpenAsync(RouteCall call, CancellationToken cancellationToken)
    {
        await CheckDataDirectoryAsync(cancellationToken);
        return await RequestAsync(call, cancellationToken);
    }

    private async Task<HttpResponseMessage> RequestAsync(RouteCall call, CancellationToken cancellationToken)
    {
        if (!_isPortChecked)
        {
            _server = await ServerConnection.FindListenerAsync(
                options.Server,
                _server,
                ListenerKind.Admin,
                cancellationToken
            );
            _isPortChecked = true;
        }

        using var request = new HttpRequestMessage(HttpMethod.Parse(call.Route.Method), new Uri(_server, call.Target));
        var bytes = Encoding.UTF8.GetBytes(call.Body ?? "");
        if (call.Body is not null)
        {
            request.Content = new ByteArrayContent(bytes);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        if (options.Server.AdminToken is { } token)
        {
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }
        else
        {
            Sign(request, bytes);
        }

        try
        {
            _http ??= new HttpClient(_handler, disposeHandler: false);
            var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
            if (response.IsSuccessStatusCode)
            {
                foreach (
                    var warning in response.Headers.TryGetValues(ServerRoleGuard.WarningHeader, out var all) ? all : []
                )
                {
                    await Warnings.WriteLineAsync(
                        $"bleepstore: warning: {LogText.EscapeControls(warning)}",
                        CancellationToken.None
                    );
                }

                return response;
            }

            using (response)
            {
                var text = await response.Content.ReadAsStringAsync(cancellationToken);
                var message = response.Content.Headers.ContentType?.MediaType switch
                {
                    "application/xml" when text.Contains(ListenerProtocol.TlsRequired, StringComparison.Ordinal) =>
                        $"{_server} requires TLS. Pass the server's --config file, or an https:// address with --url.",
                    "application/xml" =>
                        $"{_server} responded like an S3 port. This command needs the admin port (server.admin_port, 9001 by default).",
                    "text/html" => $"{_server} responded with a web page, as a proxy does, and not like the admin API.",
                    _ => AddAdvice(GetErrorMessage(text)),
                };
                throw new CommandException(
                    ExitCodes.Failure,
                    $"Request failed ({(int)response.StatusCode}): {message}",
                    new HttpRequestException(text, inner: null, response.StatusCode)
                );
            }
        }
        catch (HttpRequestException e)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"Cannot connect to the admin API at {_server}: {await ExplainAsync(e, cancellationToken)}",
                e
            );
        }
    }

    private async Task<string> ExplainAsync(HttpRequestException error, CancellationToken cancellationToken) =>
        _ownNode is not null
        && error.HttpRequestError == HttpRequestError.ConnectionError
        && await StartupWait.ExplainAsync(_ownNode, TimeProvider.System, cancellationToken) is { } wait
            ? $"{error.Message}. {wait}"
            : ServerConnection.Explain(error);

    /// <summary>Returns the value of <c>--url</c>, or else the configured address.</summary>
    public static Uri ResolveUrl(BleepStoreOptions options, string? url)
    {
        if (url is not null)
        {
            return Uri.TryCreate(url, UriKind.Absolute, out var parsed) && parsed.Scheme is "http" or "https"
                ? new Uri(url)
                : throw new ConfigurationException(
                    $"--url = {url}: must be the URL of a server's admin API, such as http://127.0.0.1:9001."
                );
        }

        var server = options.Server;
        if (server.AdminPort is not { } port || port == 0)
        {
            throw new ConfigurationException(
                "server.admin_port is off or 0, so the admin API address is unknown. Specify it with --url."
            );
        }

        return ServerConnection.GetLocalUrl(server.AdminHost, port, server.IsTls);
    }

    private void Sign(HttpRequestMessage request, byte[] body) =>
        new ClientSigner(TimeProvider.System).Sign(
            request,
            Convert.ToHexStringLower(SHA256.HashData(body)),
            options.Server.Region,
            (options.Auth.AccessKey, options.Auth.SecretKey),
            headers: []
        );

    // The server does not say what is wrong with a credential, but the client knows which one it sent.
    private string AddAdvice(string message) =>
        (message, options.Server.AdminToken) switch
        {
            (AdminPipeline.DeniedMessage, null) =>
                $"{message} Set auth.access_key and auth.secret_key to the server's root credentials, or pass the server's --config file. "
                    + "Your own key works if you have a server role.",
            (AdminPipeline.DeniedMessage, _) =>
                $"{message} Set server.admin_token to the server's token, or pass the server's --config file.",
            (_, null) when message == S3Errors.ServiceUnavailable.Message =>
                $"{message} The server may be unable to read its metadata. In that state, the status commands need server.admin_token.",
            _ => message,
        };

    private static string GetErrorMessage(string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            return json.RootElement.TryGetProperty("message", out var message) ? message.GetString() ?? text : text;
        }
        catch (JsonException)
        {
            return text;
        }
    }
}

/// <summary>A response of the admin API.</summary>
/// <param name="Json">The server's text, including the fields that this release does not know.</param>
internal sealed record AdminReply<T>(T Value, string Json);
