using System.Collections.Immutable;
using System.Threading.Channels;

namespace BleepStore.Api.Maintenance.Events;

/// <summary>A built-in target that streams events to connected subscribers. It does not retain events.</summary>
internal sealed class LiveEvents : IEventSink
{
    public const string Name = "live";

    // A subscriber that falls behind by more than this many events loses the oldest ones.
    private const int MaxBufferedEvents = 10_000;

    private readonly TaskCompletionSource _firstSubscription = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ImmutableArray<Channel<ReadOnlyMemory<byte>>> _subscribers = [];

    /// <summary>True while there is at least one subscriber.</summary>
    public bool HasSubscribers => !_subscribers.IsEmpty;

    /// <summary>Completes when the first subscriber connects.</summary>
    public Task FirstSubscription => _firstSubscription.Task;

    /// <summary>Streams new events as JSON documents.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> WatchAsync([System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var channel = Channel.CreateBounded<ReadOnlyMemory<byte>>(new BoundedChannelOptions(MaxBufferedEvents) { FullMode = BoundedChannelFullMode.DropOldest });
        ImmutableInterlocked.Update(ref _subscribers, (watchers, added) => watchers.Add(added), channel);
        _firstSubscription.TrySetResult();
        try
        {
            await foreach (var body in channel.Reader.ReadAllAsync(cancellationToken))
            {
                yield return body;
            }
        }
        finally
        {
            ImmutableInterlocked.Update(ref _subscribers, (watchers, removed) => watchers.Remove(removed), channel);
        }
    }

    public Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        foreach (var watcher in _subscribers)
        {
            watcher.Writer.TryWrite(message.Body);
        }

        return Task.CompletedTask;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
