using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>The stored record that a copy of a store delivers no events until it is claimed (ADR 24).</summary>
/// <param name="Sequence">The sequence number of the last command that the copy inherited.</param>
/// <param name="Since">When the hold began.</param>
/// <param name="Released">The targets that an operator has released.</param>
internal sealed record EventHold(long Sequence, DateTimeOffset Since, ImmutableArray<string> Released)
{
    /// <summary>The store property. It holds the sequence number, the time in ticks and the released targets, separated by spaces.</summary>
    public const string Property = "event_hold";

    /// <summary>Holds every target, including those that were released in the store that this one was copied from.</summary>
    public static async Task BeginAsync(
        IMetadataStore metadata,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        var activity = await metadata.ReadActivityAsync(cancellationToken);
        await UpdateAsync(metadata, _ => new EventHold(activity.LatestSequence, now, []), now, cancellationToken);
    }

    public static async ValueTask<EventHold?> FindAsync(IMetadataStore metadata, CancellationToken cancellationToken) =>
        Parse(await metadata.FindPropertyAsync(Property, cancellationToken));

    /// <summary>Changes the record. Null stands for no hold.</summary>
    public static async Task UpdateAsync(
        IMetadataStore metadata,
        Func<EventHold?, EventHold?> change,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        for (var isDone = false; !isDone; )
        {
            var stored = await metadata.FindPropertyAsync(Property, cancellationToken);
            var update = new UpdateProperty
            {
                Time = now,
                Name = Property,
                Expected = stored,
                Value = change(Parse(stored))?.Format(),
            };
            isDone = update.Value == stored || await metadata.ExecuteAsync(update, cancellationToken);
        }
    }

    /// <summary>Returns whether the original queued an event. The time is compared too, because a conversion renumbers the events.</summary>
    public bool IsInherited(OutboxEvent row) => row.Sequence <= Sequence && row.Intent.Time <= Since;

    private static EventHold? Parse(string? stored) =>
        stored?.Split(' ') is [var sequence, var ticks, .. var released]
            ? new EventHold(
                long.Parse(sequence, CultureInfo.InvariantCulture),
                new DateTimeOffset(long.Parse(ticks, CultureInfo.InvariantCulture), TimeSpan.Zero),
                [.. released]
            )
            : null;

    private string Format() =>
        string.Join(
            ' ',
            Released.Insert(0, string.Create(CultureInfo.InvariantCulture, $"{Sequence} {Since.UtcTicks}"))
        );
}
