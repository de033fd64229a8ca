using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>The event delivery state that a server shares with the other servers in its heartbeat.</summary>
/// <param name="LiveTarget">
/// While a client streams events from this server, the name of a temporary event target for that stream; otherwise null. Every server
/// queues all its events for that target.
/// </param>
/// <param name="Redrives">
/// How many times this server has requeued dead letters (events that could not be delivered). One server delivers events for the whole
/// store. When this count changes, that server rescans the event queue.
/// </param>
/// <param name="Targets">The state of each target, if this server delivers the events.</param>
internal sealed record ServerEventStatus(string? LiveTarget, long Redrives, ImmutableArray<EventTargetStatus> Targets)
{
    /// <summary>The targets that are not configured and have no room for more dead letters, if this server delivers the events.</summary>
    internal ImmutableArray<string> FullMissingTargets { get; init; } = [];
}

/// <summary>The delivery state of one event target.</summary>
/// <param name="Delivered">The number of acknowledged events since the delivering server started.</param>
/// <param name="Rejected">The number of rejected attempts since the delivering server started.</param>
/// <param name="PauseReason">Why delivery is paused, or null if it is running.</param>
internal sealed record EventTargetStatus(string Name, long Delivered, long Rejected, string? PauseReason)
{
    /// <summary>The oldest events on which the target has failed.</summary>
    internal ImmutableArray<StuckEvent> Stuck { get; init; } = [];
}

/// <summary>A message on which its target has failed, and that holds up the later events of its keys.</summary>
/// <param name="Sequence">The sequence number of its rows in the outbox.</param>
/// <param name="Ordinals">The ordinals of its rows. A batch delete has several.</param>
internal sealed record StuckEvent(
    long Sequence,
    ImmutableArray<int> Ordinals,
    DateTimeOffset FailingSince,
    string Reason
)
{
    public static StuckEvent Of(ImmutableArray<OutboxEvent> rows, DateTimeOffset failingSince, string reason) =>
        new(rows[0].Sequence, [.. rows.Select(row => row.Ordinal)], failingSince, reason);
}
