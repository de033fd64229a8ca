using System.Collections.Concurrent;
using System.Collections.Immutable;
using BleepStore.Events;

namespace BleepStore.Tests.Events;

/// <summary>An in-memory sink whose behavior a test scripts. It records accepted messages in order.</summary>
internal sealed class ScriptedSink : IEventSink
{
    private readonly ConcurrentQueue<EventMessage> _taken = [];
    private int _tried;

    /// <summary>Called before a message is accepted. It may throw or wait.</summary>
    public Func<EventMessage, Task> Before { get; set; } = _ => Task.CompletedTask;

    public ImmutableArray<EventMessage> Taken => [.. _taken];

    /// <summary>The number of publish attempts.</summary>
    public int Tried => Volatile.Read(ref _tried);

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _tried);
        await Before(message).WaitAsync(cancellationToken);
        _taken.Enqueue(message);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
