using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>Lists and drops the events that the delivering server reports as stuck. Works on any server of a store.</summary>
internal sealed class StuckEvents(EventDelivery delivery, IMetadataStore metadata, TimeProvider time)
{
    /// <summary>Returns the stuck events that are still in the outbox, each with its rows.</summary>
    public async Task<List<(StuckEvent Stuck, ImmutableArray<OutboxEvent> Rows)>> ListAsync(
        CancellationToken cancellationToken
    )
    {
        List<(StuckEvent, ImmutableArray<OutboxEvent>)> found = [];
        foreach (var stuck in delivery.GetTargets().SelectMany(target => target.Stuck))
        {
            var stored = await metadata.ReadOutboxAsync(stuck.Sequence - 1, limit: 1, cancellationToken);
            var rows = stored.RemoveAll(row => row.Sequence != stuck.Sequence || !stuck.Ordinals.Contains(row.Ordinal));
            if (!rows.IsEmpty)
            {
                found.Add((stuck, rows));
            }
        }

        return found;
    }

    /// <summary>Deletes the stuck event whose first row is at this position, and returns its number of rows. Any other event is kept.</summary>
    public async Task<int> DropAsync((long Sequence, int Ordinal) position, CancellationToken cancellationToken)
    {
        var listed = await ListAsync(cancellationToken);
        var rows = listed.Where(entry => entry.Rows[0].Place == position).SelectMany(entry => entry.Rows);
        var drop = new AcknowledgeEvents { Time = time.GetUtcNow(), Events = [.. rows.Select(row => row.Place)] };
        await metadata.ExecuteAsync(drop, cancellationToken);
        return drop.Events.Length;
    }
}
