using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace BleepStore.Events.Nats;

/// <summary>A single NATS connection. Pending publishes are canceled on disconnect, because their acknowledgments cannot arrive on a new connection.</summary>
internal sealed class NatsSession : IAsyncDisposable
{
    private readonly NatsConnection _connection;
    private readonly NatsJSContext _streams;
    private readonly CancellationTokenSource _broken = new();

    // NATS does not answer a request that the user may not send. It reports the violation separately.
    private readonly TaskCompletionSource<string> _apiViolation = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );
    private volatile string? _violation;

    public NatsSession(NatsConnection connection)
    {
        _connection = connection;
        _streams = new NatsJSContext(connection);
        connection.ConnectionDisconnected += async (_, _) => await _broken.CancelAsync();
        connection.ServerError += (_, error) =>
        {
            Record(error);
            return ValueTask.CompletedTask;
        };
    }

    public bool IsOpen => !_broken.IsCancellationRequested;

    /// <summary>The server's last report of a missing permission to publish an event or to receive a response, or null.</summary>
    public string? Violation => _violation;

    /// <summary>Connects and sets up the stream. A user who may only publish relies on the stream that the operator has prepared.</summary>
    public async Task OpenAsync(NatsStreamSetup stream, CancellationToken cancellationToken)
    {
        await _connection.ConnectAsync().AsTask().WaitAsync(cancellationToken);
        var violation = await UseApiAsync(token => stream.ApplyAsync(_streams, token), cancellationToken);
        if (violation is not null && stream.FindConfigured() is { } setting)
        {
            throw new InvalidOperationException(
                $"the '{setting}' setting needs a permission that this user lacks ({violation})"
            );
        }
    }

    /// <summary>Returns true if a stream captures other subjects of the sink, but none captures this one. Returns false if that is unknown.</summary>
    public async Task<bool> IsLeftOutAsync(NatsStreamSetup stream, string subject, CancellationToken cancellationToken)
    {
        var isLeftOut = false;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(SinkConventions.RequestTimeout);
        try
        {
            await UseApiAsync(
                async token => isLeftOut = await stream.LeavesOutAsync(_streams, subject, token),
                limit.Token
            );
            return isLeftOut;
        }
        catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Publishes a message and waits for the JetStream acknowledgment.</summary>
    public async Task<PubAckResponse> PublishAsync(
        string subject,
        EventMessage message,
        CancellationToken cancellationToken
    )
    {
        var headers = new NatsHeaders { ["Content-Type"] = message.ContentType };
        foreach (var (name, value) in message.TraceHeaders)
        {
            headers[name] = value;
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _broken.Token);
        end.CancelAfter(SinkConventions.ConfirmationTimeout);
        return await _streams.PublishAsync(
            subject,
            message.Body,
            NatsRawSerializer<ReadOnlyMemory<byte>>.Default,
            new NatsJSPubOpts { MsgId = message.Id },
            headers,
            end.Token
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _broken.Dispose();
    }

    private void Record(NatsServerErrorEventArgs error)
    {
        if (error.Kind != NatsServerErrorKind.PermissionsViolation)
        {
            return;
        }

        var isApiRequest = error.Error.Contains("$JS.API.", StringComparison.Ordinal);
        if (!isApiRequest)
        {
            _violation = error.Error;
        }

        // Without its subscription, the client gets no response from the API either.
        if (isApiRequest || error.Error.Contains("for Subscription", StringComparison.Ordinal))
        {
            _apiViolation.TrySetResult(error.Error);
        }
    }

    /// <summary>Sends requests to the JetStream API. Returns the violation if this user may not, and otherwise null.</summary>
    private async Task<string?> UseApiAsync(Func<CancellationToken, Task> send, CancellationToken cancellationToken)
    {
        if (_apiViolation.Task.IsCompleted)
        {
            return await _apiViolation.Task;
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var sending = send(end.Token);
        if (await Task.WhenAny(sending, _apiViolation.Task) == sending)
        {
            await sending;
            return null;
        }

        await end.CancelAsync();
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await _apiViolation.Task;
    }
}
