namespace BleepStore.Events;

/// <summary>
/// Publishes events to a broker or webhook. All members are thread-safe. Callers publish messages with the same subject (bucket and key)
/// one at a time, and messages with different subjects concurrently.
/// </summary>
internal interface IEventSink : IAsyncDisposable
{
    /// <summary>
    /// Publishes a message and waits for the strongest acknowledgment that the broker offers, connecting or reconnecting as needed.
    /// Delivery is at least once: the caller retries if the outcome is unknown.
    /// </summary>
    /// <exception cref="EventRefusedException">The broker rejected this message but may accept others.</exception>
    /// <exception cref="EventSinkUnavailableException">The broker is unreachable or is not accepting any messages.</exception>
    Task PublishAsync(EventMessage message, CancellationToken cancellationToken);
}

/// <summary>A sink that can test its broker connection without publishing.</summary>
internal interface IConnectedSink : IEventSink
{
    /// <summary>Connects if necessary, and returns whether the broker is reachable.</summary>
    /// <exception cref="EventSinkUnavailableException">The connection attempt failed.</exception>
    Task<bool> IsConnectedAsync(CancellationToken cancellationToken);
}

/// <summary>Thrown when a broker rejects a specific message.</summary>
internal sealed class EventRefusedException(string message, Exception? innerException = null)
    : Exception(message, innerException);

/// <summary>Thrown when a broker cannot currently accept any messages. The exception message must not contain secrets.</summary>
internal sealed class EventSinkUnavailableException(string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>How long the broker asked publishers to wait, or null to use the normal backoff.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>True if the failure looks like an outage, but the receiver may only be unable to process this event.</summary>
    internal bool MayBeCausedByEvent { get; init; }
}
