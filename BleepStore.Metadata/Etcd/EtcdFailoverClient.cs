using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using BleepStore.Metadata.Etcd.Api;
using BleepStore.Metadata.Shared;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace BleepStore.Metadata.Etcd;

/// <summary>
/// An etcd client with failover. It prefers the first endpoint and moves to the next on failure. It periodically probes the first endpoint
/// and switches back once that member has a leader. Requests that may have taken effect are never retried.
/// </summary>
internal sealed class EtcdFailoverClient : IDisposable
{
    // If a member forwards a request to a leader that has failed, no response ever arrives. The timeout is therefore short, about the
    // duration of a leader election.
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FailbackInterval = TimeSpan.FromSeconds(10);

    // Longer than the request timeout, so that a slow connection attempt continues after its request times out. The next request can then
    // use the connection.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    private readonly ImmutableArray<GrpcChannel> _channels;
    private readonly EtcdAuthenticator _login;
    private readonly EtcdOptions _options;
    private readonly TimeProvider _time;
    private readonly EtcdMonitor? _monitor;
    private int _current;
    private long _failedOverAt;

    /// <summary>Creates the client. Connections open on first use.</summary>
    /// <param name="isMonitored">True to end requests early when an <see cref="EtcdMonitor"/> finds them lost. The caller must retry them.</param>
    public EtcdFailoverClient(EtcdOptions options, TimeProvider time, bool isMonitored = false)
    {
        (_time, _login) = (time, new EtcdAuthenticator(options.User));
        _options = options;
        _channels = [.. options.Endpoints.Select(endpoint => GrpcChannel.ForAddress(endpoint, new GrpcChannelOptions
        {
            // etcd enforces its own request limit, and responses can be any size.
            MaxReceiveMessageSize = null,
            MaxSendMessageSize = null,
            InitialReconnectBackoff = TimeSpan.FromMilliseconds(50),
            MaxReconnectBackoff = TimeSpan.FromMilliseconds(500),
            DisposeHttpClient = true,
            HttpHandler = Connect(options),
        }))];
        _monitor = isMonitored && _channels.Length > 1 ? new EtcdMonitor(_channels.Length, ProbeAsync, TimeProvider.System) : null;
    }

    /// <summary>Sends a request to the current member.</summary>
    /// <exception cref="RowStoreException">The request failed.</exception>
    public async Task<T> SendAsync<T>(
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> send, bool isCommit, CancellationToken cancellationToken, bool needsLeader = true)
    {
        var member = Choose();
        try
        {
            return await SendAsync(_channels[member].CreateCallInvoker(), send, needsLeader, cancellationToken, monitored: member);
        }
        catch (RpcException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
        catch (RpcException e)
        {
            throw FailOver(member, EtcdFaults.Translate(e, isCommit));
        }
    }

    /// <summary>Reads a key range.</summary>
    /// <exception cref="RowStoreException">The request failed.</exception>
    public Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellationToken)
        => SendAsync((invoker, options) => new KV.KVClient(invoker).RangeAsync(request, options), isCommit: false, cancellationToken);

    /// <summary>
    /// Runs a transaction and returns the new revision, or null on a conflict. The transaction must write the key <paramref name="head"/>,
    /// and must be conditional on that key's revision.
    /// </summary>
    /// <exception cref="RowStoreException">The request failed.</exception>
    public async Task<long?> TryCommitAsync(TxnRequest request, ByteString head, long expectedRevision, CancellationToken cancellationToken)
    {
        try
        {
            var response = await SendAsync((invoker, options) => new KV.KVClient(invoker).TxnAsync(request, options), isCommit: true, cancellationToken);
            return response.Succeeded ? response.Header.Revision : null;
        }
        catch (RowStoreException full) when (full.Fault == RowStoreFault.Full)
        {
            // When a transaction exceeds the storage quota, etcd can apply it and still report an error. To find out whether it did, read
            // the head key. If its revision is unchanged, the transaction was not applied. Otherwise, the outcome is unknown.
            RangeResponse current;
            try
            {
                current = await RangeAsync(new RangeRequest { Key = head }, cancellationToken);
            }
            catch (RowStoreException e)
            {
                throw new RowStoreException(RowStoreFault.Unknown, full.Message, e);
            }

            if (current.Kvs is [var found] && found.ModRevision != expectedRevision)
            {
                throw new RowStoreException(RowStoreFault.Unknown, full.Message, full);
            }

            throw;
        }
    }

    /// <summary>Watches for changes on one member until that member fails or loses its leader.</summary>
    /// <exception cref="RowStoreException">The watch failed or was closed.</exception>
    public async IAsyncEnumerable<WatchResponse> WatchAsync(WatchCreateRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var member = Choose();
        var invoker = _channels[member].CreateCallInvoker();
        using var call = new Watch.WatchClient(invoker)
            .Watch(await GetWatchHeadersAsync(member, invoker, cancellationToken), cancellationToken: cancellationToken);
        for (var isFirst = true; ; isFirst = false)
        {
            try
            {
                if (isFirst)
                {
                    await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request }, cancellationToken);
                }

                if (!await call.ResponseStream.MoveNext(cancellationToken))
                {
                    throw new RowStoreException(RowStoreFault.Unavailable, "etcd closed the watch stream.");
                }

                RequireOwnCluster(call.ResponseStream.Current);
            }
            catch (RpcException) when (cancellationToken.IsCancellationRequested)
            {
                throw new OperationCanceledException(cancellationToken);
            }
            catch (RpcException e)
            {
                throw FailOver(member, EtcdFaults.Translate(e, isCommit: false));
            }

            yield return call.ResponseStream.Current;
        }
    }

    /// <summary>
    /// Reads the current member's time from the Date header of an HTTP response. Returns null if the endpoint serves only gRPC, because
    /// etcd's gRPC API does not report the time.
    /// </summary>
    public async Task<DateTimeOffset?> FindTimeAsync(CancellationToken cancellationToken)
    {
        using var handler = Connect(_options);
        using var http = new HttpClient(handler, disposeHandler: false) { Timeout = ConnectTimeout };
        try
        {
            using var response = await http.GetAsync(new Uri(_options.Endpoints[Choose()], "/version"), cancellationToken);
            return response.Headers.Date;
        }
        catch (Exception e) when (e is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError } or OperationCanceledException
            && !cancellationToken.IsCancellationRequested)
        {
            throw new RowStoreException(RowStoreFault.Unavailable, $"Failed to read etcd's clock: {e.Message}", e);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Returns the version of each member, or null for a member that does not respond.</summary>
    public async Task<string?[]> FindVersionsAsync(CancellationToken cancellationToken)
        => await Task.WhenAll(_channels.Zip(_options.Endpoints, async (channel, endpoint) =>
        {
            try
            {
                var status = await SendAsync(
                    channel.CreateCallInvoker(),
                    (invoker, options) => new Maintenance.MaintenanceClient(invoker).StatusAsync(new StatusRequest(), options),
                    needsLeader: false,
                    cancellationToken);
                return status.Version;
            }
            catch (RpcException e)
            {
                // Some etcd versions report their status only to the root user. The HTTP endpoint needs no user.
                return e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled
                    ? null
                    : await FindVersionOverHttpAsync(endpoint, cancellationToken);
            }
        }));

    /// <summary>Sends a request to every member. The result is null for each member that fails.</summary>
    public async Task<ImmutableArray<T?>> SendToAllAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> send, CancellationToken cancellationToken)
        where T : class
        => [.. await Task.WhenAll(_channels.Select(async channel =>
        {
            try
            {
                return (T?)await SendAsync(channel.CreateCallInvoker(), send, needsLeader: false, cancellationToken);
            }
            catch (RpcException)
            {
                return null;
            }
        }))];

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var channel in _channels)
        {
            channel.Dispose();
        }
    }

    private async Task<T> SendAsync<T>(
        CallInvoker member, Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> send, bool needsLeader, CancellationToken cancellationToken,
        int? monitored = null)
    {
        var deadline = _time.GetUtcNow().UtcDateTime + RequestTimeout;
        while (true)
        {
            var headers = await _login.GetHeadersAsync(member, needsLeader, deadline, cancellationToken);
            try
            {
                using var call = send(member, new CallOptions(headers, deadline, cancellationToken));
                if (monitored is { } index && _monitor is not null && await _monitor.WaitAsync(index, call.ResponseAsync) is { } reason)
                {
                    throw new RpcException(new Status(StatusCode.Unavailable, reason));
                }

                return RequireOwnCluster(await call);
            }
            catch (RpcException e) when (_login.TryInvalidateToken(e, headers))
            {
                // The request had no effect. Retry with a new token.
            }
        }
    }

    private async Task<string?> FindVersionOverHttpAsync(Uri endpoint, CancellationToken cancellationToken)
    {
        using var handler = Connect(_options);
        using var http = new HttpClient(handler, disposeHandler: false) { Timeout = RequestTimeout, MaxResponseContentBufferSize = 4096 };
        try
        {
            using var document = JsonDocument.Parse(await http.GetStringAsync(new Uri(endpoint, "/version"), cancellationToken));
            return document.RootElement.GetProperty("etcdserver").GetString();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }

    private async ValueTask<Grpc.Core.Metadata?> GetWatchHeadersAsync(int member, CallInvoker invoker, CancellationToken cancellationToken)
    {
        try
        {
            return await _login.GetHeadersAsync(invoker, needsLeader: true, _time.GetUtcNow().UtcDateTime + RequestTimeout, cancellationToken);
        }
        catch (RpcException e)
        {
            throw FailOver(member, EtcdFaults.Translate(e, isCommit: false));
        }
    }

    private async Task<EtcdProbe> ProbeAsync(int member)
    {
        try
        {
            var status = await SendAsync(
                _channels[member].CreateCallInvoker(),
                (invoker, options) => new Maintenance.MaintenanceClient(invoker).StatusAsync(new StatusRequest(), options),
                needsLeader: true,
                CancellationToken.None);
            return new EtcdProbe(IsReachable: true, status.Leader == 0 ? 0 : status.Header.RaftTerm);
        }
        catch (Exception e) when (e is RpcException or ObjectDisposedException)
        {
            return new EtcdProbe(
                IsReachable: e is RpcException error
                    && (EtcdFaults.IsLeaderless(error.Status) || EtcdFaults.Translate(error, isCommit: false).Fault != RowStoreFault.Unavailable),
                Term: 0);
        }
    }

    private RowStoreException FailOver(int member, RowStoreException fault)
    {
        if (fault.Fault is not (RowStoreFault.Unavailable or RowStoreFault.Unknown))
        {
            return fault;
        }

        var isLeaderless = fault.InnerException is RpcException error && EtcdFaults.IsLeaderless(error.Status);
        Interlocked.CompareExchange(ref _current, _monitor?.ChooseAfterFailure(member, isLeaderless) ?? ((member + 1) % _channels.Length), member);
        Interlocked.Exchange(ref _failedOverAt, _time.GetTimestamp());
        return _monitor?.IsCutOff == true
            ? new RowStoreException(fault.Fault, $"This server cannot reach a quorum of the etcd members. {fault.Message}", fault.InnerException)
            {
                IsCutOff = true,
            }
            : fault;
    }

    private T RequireOwnCluster<T>(T response)
    {
        var header = response switch
        {
            RangeResponse range => range.Header,
            TxnResponse transaction => transaction.Header,
            WatchResponse watch => watch.Header,
            MemberListResponse members => members.Header,
            StatusResponse status => status.Header,
            _ => null,
        };
        if (_options.GetClusterId?.Invoke() is > 0 and var expected && header is { ClusterId: > 0 } && header.ClusterId != expected)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "the member belongs to another cluster"));
        }

        if (response is RangeResponse or TxnResponse)
        {
            _monitor?.OnResponse(header?.RaftTerm ?? 0);
        }

        return response;
    }

    private int Choose()
    {
        var (member, failedOverAt) = (Volatile.Read(ref _current), Interlocked.Read(ref _failedOverAt));
        var isFailbackDue = member != 0 && _time.GetElapsedTime(failedOverAt) > FailbackInterval;
        if (isFailbackDue && Interlocked.CompareExchange(ref _failedOverAt, _time.GetTimestamp(), failedOverAt) == failedOverAt)
        {
            // Probe in the background so that requests do not wait for an unavailable member.
            _ = TryFailBackAsync(member);
        }

        return member;
    }

    private async Task TryFailBackAsync(int member)
    {
        if ((await ProbeAsync(0)).Term != 0)
        {
            Interlocked.CompareExchange(ref _current, 0, member);
        }
    }

    private static SocketsHttpHandler Connect(EtcdOptions options)
    {
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = ConnectTimeout,
            EnableMultipleHttp2Connections = true,
            InitialHttp2StreamWindowSize = 8 << 20,
            KeepAlivePingDelay = KeepAliveInterval,
            KeepAlivePingTimeout = KeepAliveInterval,
        };
        if (options.Tls is { } tls)
        {
            handler.SslOptions = tls;
        }

        return handler;
    }
}
