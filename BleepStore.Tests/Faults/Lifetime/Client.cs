using System.Globalization;
using BleepStore.Tests.S3.Fuzz;
using BleepStore.Tests.Support.Http;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>An S3 request.</summary>
internal sealed record Call(string Method, string Bucket, string? Key = null, string Query = "")
{
    public List<KeyValuePair<string, string>> Headers { get; init; } = [];

    public byte[] Body { get; init; } = [];

    /// <summary>Null for the root credentials.</summary>
    public ModelKey? Caller { get; init; }

    /// <summary>True if it reads or writes data in the tier.</summary>
    public bool UsesTier { get; init; }

    public bool IsDeletion => Method == "DELETE" || Query == "delete";

    public Call With(string name, string value) => this with { Headers = [.. Headers, new(name, value)] };

    public Call With(IEnumerable<KeyValuePair<string, string>> headers) =>
        this with
        {
            Headers = [.. Headers, .. headers],
        };

    public Call WithBody(string text) => this with { Body = FuzzWorld.Utf8(text) };

    public override string ToString() => $"{Method} /{Bucket}/{Key}?{Query}";
}

/// <summary>Sends exactly the headers that a step chose, to each server in turn. It retries 503, as an SDK does.</summary>
internal sealed class Client(World world) : IDisposable
{
    public const string Success = "success";

    private readonly List<(string RequestId, Call Call)> _awaitedEvents = [];
    private readonly List<(string RequestId, Call Call)> _rejected = [];
    private readonly Dictionary<Uri, RawConnection> _readers = [];
    private readonly byte[] _buffer = new byte[64 << 10];
    private int _turn;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static string OutcomeOf(RawResponse response) =>
        response.Status < 300 ? Success : $"{response.Status} {response.ErrorCode}";

    public TestRequest Sign(Site site, Uri endpoint, Call call)
    {
        var path = "/" + call.Bucket + (call.Key is null ? "" : "/" + FuzzWorld.Escape(call.Key));
        var request = new TestRequest(
            call.Method,
            call.Query.Length == 0 ? path : $"{path}?{call.Query}",
            endpoint.Authority
        )
        {
            Body = call.Body,
        };
        request.Headers.AddRange(call.Headers);
        if (call.Method is "PUT" or "POST" && request.Header("x-amz-copy-source") is null)
        {
            request.With("Content-MD5", Convert.ToBase64String(Convert.FromHexString(FuzzWorld.Md5(call.Body))));
        }

        var caller = call.Caller ?? site.Settings.Root;
        new TestSigner(caller.AccessKey, caller.Secret).SignHeader(request, world.Now, TestSigner.UnsignedPayload);
        return request;
    }

    public async Task<RawResponse> SendAsync(Site site, Call call)
    {
        RawResponse response = null!;
        await world.Wait.UntilAsync("a request stops failing with 503", async () =>
        {
            var endpoint = site.Servers[_turn++ % site.Servers.Length].Endpoint;
            var sending = ExchangeAsync(endpoint, Sign(site, endpoint, call));
            await (
                world.Excuses is null
                    ? world.Wait.WatchAsync("a request", sending)
                    : world.Wait.HurryAsync("a request", sending, TimeSpan.FromMilliseconds(200))
            );
            response = await sending;
            return response.Status == 503 && !IsExcused(call, response) ? $"{call}: {response.Text}" : null;
        });
        return response;
    }

    /// <summary>Sends a request that must succeed.</summary>
    public async Task<RawResponse> RequireAsync(Site site, Call call)
    {
        var response = await SendAsync(site, call);
        BrokenClaimException.Require(
            response.Status < 300,
            $"{call.Method} succeeds",
            $"{site.Name}: {call}: {response.Status} {response.Text}"
        );
        return response;
    }

    /// <summary>Sends a change to the store. Returns null if it was rejected, as the model predicted or the current outage excuses.</summary>
    public async Task<RawResponse?> ChangeAsync(Call call, string expected = Success)
    {
        var response = await SendAsync(world.Store, call);
        var outcome = OutcomeOf(response);
        var headers = string.Join(
            ' ',
            call.Headers.Select(header =>
                $"{header.Key.Replace("x-amz-", "", StringComparison.Ordinal)}={header.Value}"
            )
        );
        world.Note($"{call} {call.Body.Length} B => {outcome} {response.Header("x-amz-version-id")} {headers}");
        BrokenClaimException.Require(
            outcome == expected || IsExcused(call, response),
            $"{call.Method} ends with {expected}, not {outcome}",
            $"{call}: {response.Text}"
        );
        if (outcome == Success)
        {
            return response;
        }

        _rejected.Add((response.Header("x-amz-request-id")!, call));
        return null;
    }

    /// <summary>Records that a request has created or removed a version.</summary>
    public void ExpectEvent(Call call, RawResponse response)
    {
        if (world.Model.Buckets[call.Bucket].Settings.ContainsKey("notification"))
        {
            _awaitedEvents.Add((response.Header("x-amz-request-id")!, call));
        }
    }

    public async Task AwaitEventsAsync()
    {
        await world.Wait.UntilAsync("every acknowledged write has its event", () =>
        {
            _awaitedEvents.RemoveAll(write => world.Outside.HasEventOf(write.RequestId));
            return Task.FromResult(_awaitedEvents.Count == 0 ? null : string.Join('\n', _awaitedEvents));
        });
        var announced = _rejected.FindAll(write => world.Outside.HasEventOf(write.RequestId));
        BrokenClaimException.Require(
            announced.Count == 0,
            "a rejected write has no event",
            string.Join('\n', announced)
        );
    }

    public void Dispose()
    {
        foreach (var connection in _readers.Values)
        {
            connection.Dispose();
        }
    }

    /// <summary>Reads share a connection, which halves their cost. A write gets its own, because it must not be repeated.</summary>
    private async Task<RawResponse> ExchangeAsync(Uri endpoint, TestRequest request)
    {
        if (request.Method != "GET")
        {
            return await RawConnection.SendAsync(endpoint, request, Token);
        }

        var bytes = request.With("Connection", "keep-alive").ToBytes();
        if (_readers.GetValueOrDefault(endpoint) is { } open && await TryReadAsync(open, bytes) is { } response)
        {
            return response;
        }

        _readers.GetValueOrDefault(endpoint)?.Dispose();
        var connection = _readers[endpoint] = await RawConnection.OpenAsync(endpoint, Token);
        return await TryReadAsync(connection, bytes)
            ?? throw new BrokenClaimException("a response is whole", request.Target);
    }

    /// <summary>Returns null if the connection closed before the end of the response.</summary>
    private async Task<RawResponse?> TryReadAsync(RawConnection connection, byte[] request)
    {
        using var received = new MemoryStream();
        long expected = 0;
        await connection.WriteAsync(request, Token);
        try
        {
            while (await connection.ReadAsync(_buffer, Token) is > 0 and var count)
            {
                await received.WriteAsync(_buffer.AsMemory(0, count), Token);
                if (received.Length < expected || received.GetBuffer().AsSpan().IndexOf("\r\n\r\n"u8) < 0)
                {
                    continue;
                }

                var response = RawResponse.Parse(received.ToArray(), "GET");
                if (response.IsWhole)
                {
                    return response;
                }

                expected = long.Parse(response.Header("Content-Length") ?? "0", CultureInfo.InvariantCulture);
            }
        }
        catch (IOException)
        {
            // The server has stopped since the last request.
        }

        return null;
    }

    private bool IsExcused(Call call, RawResponse response) => world.Excuses?.Invoke(call, response.Status) == true;
}
