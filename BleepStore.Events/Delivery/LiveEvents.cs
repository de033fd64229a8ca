using System.Collections.Immutable;
using System.Globalization;
using System.Threading.Channels;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>
/// A streamed event, with its JSON document and its rows in the outbox (the queue of undelivered events). A batch delete has one row for
/// each object key.
/// </summary>
internal sealed record LiveEvent(ImmutableArray<OutboxEvent> Rows, ReadOnlyMemory<byte> Body);

/// <summary>
/// Tracks subscribers, the clients that stream events. A server with subscribers creates a temporary event destination called a live
/// target. The server announces its live target in the heartbeat that it writes to the shared database. Every server then adds that target
/// to each event that it queues, and <see cref="LiveEventReader"/> consumes those events. Thread-safe.
/// </summary>
internal sealed class LiveEvents(IMetadataStore metadata, IServerPresence heartbeat)
{
    /// <summary>The metric label for all live targets. Earlier releases also gave this name to the live target itself.</summary>
    public const string Name = "live";

    // A subscriber that falls behind by more than this many events loses the oldest ones.
    private const int MaxBufferedEvents = 10_000;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _ended = new(StringComparer.Ordinal);
    private ImmutableArray<(Channel<LiveEvent> Channel, long Start)> _subscribers = [];
    private ImmutableArray<string> _peerTargets = [];
    private int _sessions;

    /// <summary>The name of this server's live target, or null if the server has no subscribers. Names are never reused.</summary>
    public string? OwnTarget { get; private set; }

    /// <summary>The live targets of all servers.</summary>
    public ImmutableArray<string> Targets { get; private set; } = [];

    /// <summary>Set when there may be events to stream or to delete.</summary>
    public WorkSignal Signal { get; } = new();

    public static bool IsLive(string target) =>
        target == Name || target.StartsWith(Name + ":", StringComparison.Ordinal);

    /// <summary>Returns a metadata sequence number that precedes all events of a live target.</summary>
    public static long StartOf(string target) =>
        target.Split(':') is [_, _, _, var sequence] ? long.Parse(sequence, CultureInfo.InvariantCulture) : 0;

    /// <summary>Starts buffering new events. Pair each call with <see cref="Unsubscribe"/>.</summary>
    public ChannelReader<LiveEvent> Subscribe()
    {
        var channel = Channel.CreateBounded<LiveEvent>(
            new BoundedChannelOptions(MaxBufferedEvents) { FullMode = BoundedChannelFullMode.DropOldest }
        );
        Update(() => _subscribers = _subscribers.Add((channel, metadata.PublishedSequence)));
        return channel.Reader;
    }

    public void Unsubscribe(ChannelReader<LiveEvent> events) =>
        Update(() => _subscribers = _subscribers.RemoveAll(subscriber => subscriber.Channel.Reader == events));

    public void SetPeerTargets(ImmutableArray<string> targets) => Update(() => _peerTargets = targets);

    public void Publish(LiveEvent next)
    {
        // Send the event only to subscribers that connected before the event was committed.
        foreach (var subscriber in _subscribers.Where(subscriber => next.Rows[0].Sequence > subscriber.Start))
        {
            subscriber.Channel.Writer.TryWrite(next);
        }
    }

    /// <summary>
    /// Returns true if the target is a live target. The caller can then leave the target's queued events to <see cref="LiveEventReader"/>,
    /// which streams or deletes them.
    /// </summary>
    public bool TryClaim(string target)
    {
        if (!IsLive(target))
        {
            return false;
        }

        lock (_lock)
        {
            // A slow request can commit an event long after the target's last subscriber has left. Add such a target to _ended again, so
            // that LiveEventReader deletes the late event.
            if (target == OwnTarget || (!Targets.Contains(target) && _ended.Add(target)))
            {
                Signal.Set();
            }
        }

        return true;
    }

    /// <summary>Returns and forgets the live targets that have ended but may still have queued events.</summary>
    public string[] TakeEnded()
    {
        lock (_lock)
        {
            string[] ended = [.. _ended];
            _ended.Clear();
            return ended;
        }
    }

    private void Update(Action change)
    {
        lock (_lock)
        {
            var previousOwn = OwnTarget;
            var previous = Targets;
            change();

            // This name cannot collide with the name of a configured target, because configured names cannot contain a colon.
            OwnTarget = _subscribers.IsEmpty
                ? null
                : OwnTarget
                    ?? string.Create(
                        CultureInfo.InvariantCulture,
                        $"{Name}:{heartbeat.Boot}:{++_sessions}:{metadata.PublishedSequence}"
                    );
            Targets = OwnTarget is null ? _peerTargets : _peerTargets.Add(OwnTarget);
            _ended.UnionWith(previous.Except(Targets, StringComparer.Ordinal));

            // A prompt heartbeat also shows a peer that this server has learned of its stream.
            if (Targets.Except(previous, StringComparer.Ordinal).Any() || OwnTarget != previousOwn)
            {
                heartbeat.SendNow();
            }

            if (OwnTarget != previousOwn || _ended.Count > 0)
            {
                Signal.Set();
            }
        }
    }
}
