using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>A command as several smaller ones.</summary>
/// <typeparam name="TResult">The outcome.</typeparam>
/// <param name="Commands">The parts, to be executed one after the other.</param>
/// <param name="Join">Makes one outcome of theirs.</param>
internal sealed record CommandParts<TResult>(IReadOnlyList<MetadataCommand<TResult>> Commands, Func<IReadOnlyList<TResult>, TResult> Join);

/// <summary>Divides commands by what they list.</summary>
internal static class CommandParts
{
    /// <summary>A part for each stretch of a list; null where one is enough.</summary>
    public static CommandParts<TResult>? Of<TItem, TResult>(
        ImmutableArray<TItem> items, int itemsPerPart, Func<ImmutableArray<TItem>, MetadataCommand<TResult>> part, Func<IReadOnlyList<TResult>, TResult> join)
        => Of<TItem, TResult>(items, itemsPerPart, intent: null, (chunk, _) => part(chunk), join);

    /// <summary>
    /// Splits a command that publishes events. Each part gets its own event id, because ordinals restart in every command and consumers drop duplicate ids.
    /// </summary>
    public static CommandParts<TResult>? Of<TItem, TResult>(
        ImmutableArray<TItem> items,
        int itemsPerPart,
        EventIntent? intent,
        Func<ImmutableArray<TItem>, EventIntent?, MetadataCommand<TResult>> part,
        Func<IReadOnlyList<TResult>, TResult> join)
        => items.Length <= Math.Max(1, itemsPerPart)
            ? null
            : new CommandParts<TResult>([.. items.Chunk(Math.Max(1, itemsPerPart)).Select((chunk, index) => part([.. chunk], ForPart(intent, index)))], join);

    /// <summary>All outcomes in one list.</summary>
    public static ImmutableArray<T> Concat<T>(IReadOnlyList<ImmutableArray<T>> outcomes) => [.. outcomes.SelectMany(outcome => outcome)];

    private static EventIntent? ForPart(EventIntent? intent, int index)
        => intent is null || index == 0 ? intent : intent with { Id = string.Create(CultureInfo.InvariantCulture, $"{intent.Id}-p{index}") };
}
