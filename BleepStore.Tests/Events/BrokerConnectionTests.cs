using BleepStore.Events;

namespace BleepStore.Tests.Events;

[RealDeadlines]
public sealed class BrokerConnectionTests
{
    [Fact]
    public async Task A_client_whose_cancellation_callback_throws_does_not_break_shutdown()
    {
        var token = TestContext.Current.CancellationToken;
        var connecting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var connection = new BrokerConnection<MemoryStream>(
            ConnectAsync,
            _ => true,
            e => SinkConventions.Unavailable("the broker", "stopped", e)
        );
        var attempt = connection.GetAsync(token).AsTask();
        await connecting.Task.WaitAsync(TestTimeout.Limit, token);

        await connection.DisposeAsync();

        await Should.ThrowAsync<EventSinkUnavailableException>(() => attempt);

        async Task<MemoryStream> ConnectAsync(CancellationToken cancellationToken)
        {
            var waiting = Task.Delay(Timeout.Infinite, cancellationToken);
            await using var registration = cancellationToken.Register(() =>
                throw new ObjectDisposedException("client")
            );
            connecting.SetResult();
            await waiting;
            return new MemoryStream();
        }
    }

    [Fact]
    public async Task An_attempt_that_fails_while_its_caller_is_canceled_ends_as_canceled()
    {
        using var stop = new CancellationTokenSource();
        var connecting = new TaskCompletionSource<Connection>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var broker = new BrokerConnection<Connection>(
            _ => connecting.Task,
            _ => true,
            e => SinkConventions.Unavailable("the broker", "stopped", e)
        );
        var attempt = broker.GetAsync(stop.Token).AsTask();

        // The newest callback runs first, so the failure reaches the caller before the cancellation does.
        await using var registration = stop.Token.Register(() =>
        {
            connecting.SetException(new IOException("Connection refused."));
            SpinWait.SpinUntil(() => attempt.IsCompleted, TestTimeout.Limit);
        });
        await stop.CancelAsync();

        attempt.Status.ShouldBe(TaskStatus.Canceled);
    }

    [Fact]
    public async Task A_connection_that_never_finishes_closing_is_replaced()
    {
        var token = TestContext.Current.CancellationToken;
        await using var broker = new BrokerConnection<Connection>(
            _ => Task.FromResult(new Connection()),
            connection => !connection.IsStuck,
            e => SinkConventions.Unavailable("the broker", "stopped", e),
            TimeSpan.FromMilliseconds(50)
        );
        var first = await broker.GetAsync(token);
        first.IsStuck = true;

        var second = await broker.GetAsync(token).AsTask().WaitAsync(TestTimeout.Limit, token);

        second.ShouldNotBeSameAs(first);
    }

    [Fact]
    public async Task An_attempt_that_ignores_its_timeout_is_abandoned_and_its_late_connection_is_closed()
    {
        var token = TestContext.Current.CancellationToken;
        var (hung, attempts) = (new TaskCompletionSource<Connection>(), 0);
        await using var broker = new BrokerConnection<Connection>(
            _ => ++attempts == 1 ? hung.Task : Task.FromResult(new Connection()),
            _ => true,
            e => SinkConventions.Unavailable("the broker", "stopped", e),
            TimeSpan.FromMilliseconds(50)
        );
        await Should.ThrowAsync<EventSinkUnavailableException>(
            broker.GetAsync(token).AsTask().WaitAsync(TestTimeout.Limit, token)
        );

        var current = await broker.GetAsync(token);
        hung.SetResult(new Connection());
        var late = await hung.Task;

        await TestTimeout.UntilAsync(() => late.IsClosed);
        (await broker.GetAsync(token)).ShouldBeSameAs(current);
        current.IsClosed.ShouldBeFalse();
    }

    [Fact]
    public async Task A_connection_that_never_finishes_closing_does_not_block_shutdown()
    {
        var token = TestContext.Current.CancellationToken;
        var broker = new BrokerConnection<Connection>(
            _ => Task.FromResult(new Connection { IsStuck = true }),
            _ => true,
            e => SinkConventions.Unavailable("the broker", "stopped", e),
            TimeSpan.FromMilliseconds(50)
        );
        var connection = await broker.GetAsync(token);

        await broker.DisposeAsync().AsTask().WaitAsync(TestTimeout.Limit, token);

        connection.IsClosed.ShouldBeTrue();
    }

    private sealed class Connection : IAsyncDisposable
    {
        public bool IsStuck { get; set; }

        public bool IsClosed { get; private set; }

        public ValueTask DisposeAsync()
        {
            IsClosed = true;
            return IsStuck ? new ValueTask(new TaskCompletionSource().Task) : ValueTask.CompletedTask;
        }
    }
}
