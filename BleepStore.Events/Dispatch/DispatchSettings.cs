namespace BleepStore.Events.Dispatch;

/// <summary>The policy for a full outbox. The outbox is the queue of undelivered events in the metadata store.</summary>
internal enum FullOutbox
{
    /// <summary>Reject requests that would produce events until the outbox has capacity. No events are lost.</summary>
    Block,

    /// <summary>The oldest events are dropped.</summary>
    DropOldest,

    /// <summary>The oldest events become dead letters, which are set aside until they are resent or discarded.</summary>
    DeadLetter,
}

/// <summary>Event delivery settings.</summary>
internal sealed record DispatchSettings
{
    /// <summary>The maximum number of delivery attempts for an event that its target rejects.</summary>
    public int MaxAttempts { get; init; } = 5;

    /// <summary>The initial retry delay. It doubles after each failure.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The maximum number of undelivered events per target.</summary>
    public long MaxPending { get; init; } = 10_000_000;

    /// <summary>The policy to apply to a target that has reached <see cref="MaxPending"/>.</summary>
    public FullOutbox OnFull { get; init; }
}

/// <summary>A named destination for events.</summary>
/// <param name="Name">The name that identifies the target in its queued events.</param>
/// <param name="Sink">The sink that publishes the events.</param>
internal sealed record EventTarget(string Name, IEventSink Sink)
{
    /// <summary>Returns whether new events are being produced for this target. If not, only its existing backlog is delivered.</summary>
    public Func<bool> IsTold { get; init; } = () => true;

    /// <summary>The target's own retry settings, or null to use the dispatcher's.</summary>
    internal DispatchSettings? Retries { get; init; }

    /// <summary>Nothing is sent to the target until this task completes.</summary>
    internal Task Released { get; init; } = Task.CompletedTask;

    /// <summary>True if the target orders only messages with the same subject, so that each key of a batch delete needs its own.</summary>
    internal bool IsPartitioned { get; init; }
}

/// <summary>Receives delivery notifications for logs and metrics. Implementations must be thread-safe and fast.</summary>
internal interface IDispatchObserver
{
    /// <summary>A target acknowledged an event.</summary>
    void Delivered(string target, TimeSpan sinceItHappened);

    /// <summary>A target rejected an event. The event is dead-lettered if <paramref name="isLast"/> is true, and retried otherwise.</summary>
    void Refused(string target, string eventId, string reason, bool isLast);

    /// <summary>A target became unavailable. Its events stay in the outbox.</summary>
    void Paused(string target, string reason);

    /// <summary>A target became available again.</summary>
    void Resumed(string target);

    /// <summary>The outbox was full, and its oldest events were dropped or became dead letters.</summary>
    void Displaced(int events);

    /// <summary>Events had a missing target, or one that their account may not use. They became dead letters, and may have displaced older ones.</summary>
    void Unroutable(string target, string reason, int discarded);

    /// <summary>A metadata operation failed. Delivery is retried after a delay.</summary>
    void Failed(string target, Exception exception);
}
