namespace BleepStore.Events.Delivery;

/// <summary>Determines when a write is acknowledged (<c>queue.consistency</c>).</summary>
internal enum WriteMode
{
    /// <summary>Commit the object's metadata without using the queue, then respond. Events are published after the commit.</summary>
    WriteThrough,

    /// <summary>Enqueue the write and respond after it commits.</summary>
    Sync,

    /// <summary>Respond as soon as the write is enqueued.</summary>
    Async,
}
