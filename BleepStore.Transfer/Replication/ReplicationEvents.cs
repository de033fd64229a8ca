using System.Collections.Immutable;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Replication;

/// <summary>Builds the notification that a change failed to replicate.</summary>
internal sealed class ReplicationEvents(EventIntents events)
{
    /// <summary>Returns the event, or null if the backlog of a subscriber is full.</summary>
    public EventIntent? Describe(ReplicationRoute route, ReplicationTask task, ObjectRecord version, string reason)
    {
        EventIntent intent;
        try
        {
            intent = events.ForServer(type: null, ReplicationEventData.Failed, route.Source);
        }
        catch (S3Exception)
        {
            // A full event queue must not stop replication. The status still shows the failure.
            return null;
        }

        var data = new ReplicationEventData(
            (route.Rules.Match(version) ?? route.Rules.FindByKey(version.Key))?.Id ?? "",
            route.Rules.Arn,
            task.Kind == ReplicationTaskKind.Delete || version.IsDeleteMarker ? "OBJECT_DELETE" : "OBJECT_PUT",
            task.Time,
            reason
        );
        return intent with { Details = data.AddTo(intent.Details ?? ImmutableDictionary<string, string>.Empty) };
    }

    /// <inheritdoc cref="EventIntents.OnCommitted"/>
    public void OnCommitted(EventIntent? intent) => events.OnCommitted(intent);
}
