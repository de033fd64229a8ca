using System.Collections.Immutable;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>Tells which of this server's targets the <see cref="EventHold"/> applies to, and releases them. Thread-safe.</summary>
/// <param name="isUnrecordedCopy">Returns true if the store is a copy, but startup has failed to record that.</param>
internal sealed class HeldTargets(
    DeliverySettings settings,
    IMetadataStore metadata,
    Func<bool> isUnrecordedCopy,
    TimeProvider time
)
{
    private const int PageSize = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, TaskCompletionSource> _releases = settings
        .Targets.Where(target => !settings.OwnTargets.Contains(target.Name))
        .ToDictionary(
            target => target.Name,
            _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            StringComparer.Ordinal
        );

    /// <summary>The held targets as of the last <see cref="RefreshAsync"/>.</summary>
    public ImmutableArray<string> Names { get; private set; } = [];

    /// <summary>Says why a target gets no events, and how to change that.</summary>
    public static string Explain(string target) =>
        $"This store is an unclaimed copy, so it holds the events for {target}. If it replaces the original, run 'bleepstore storage claim --all'. "
        + $"If it is a clone with its own consumers, run 'bleepstore events release {target}'.";

    /// <summary>Returns a task that completes once a refresh has shown that the target is not held.</summary>
    public Task WhenReleasedAsync(string target) => _releases.GetValueOrDefault(target)?.Task ?? Task.CompletedTask;

    /// <summary>Reads the hold again. A hold begins only before the server starts, so this reads nothing once all targets are free.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        if (_releases.Values.All(release => release.Task.IsCompleted))
        {
            return;
        }

        var hold = await EventHold.FindAsync(metadata, cancellationToken);
        lock (_lock)
        {
            var free = _releases.Where(entry => !isUnrecordedCopy() && hold?.Released.Contains(entry.Key) != false);
            foreach (var (_, release) in free)
            {
                release.TrySetResult();
            }

            Names = [.. _releases.Where(entry => !entry.Value.Task.IsCompleted).Select(entry => entry.Key)];
        }
    }

    /// <summary>Ends the hold for all targets, including later ones.</summary>
    public async Task ReleaseAllAsync(CancellationToken cancellationToken)
    {
        await EventHold.UpdateAsync(metadata, _ => null, time.GetUtcNow(), cancellationToken);
        await RefreshAsync(cancellationToken);
    }

    /// <summary>Ends the hold for one target.</summary>
    public async Task ReleaseAsync(string target, CancellationToken cancellationToken)
    {
        await EventHold.UpdateAsync(
            metadata,
            hold =>
                hold is null || hold.Released.Contains(target)
                    ? hold
                    : hold with
                    {
                        Released = hold.Released.Add(target),
                    },
            time.GetUtcNow(),
            cancellationToken
        );
        await RefreshAsync(cancellationToken);
    }

    /// <summary>Deletes the events and dead letters that the original had for a target, and returns their number.</summary>
    public async Task<int> DropInheritedAsync(string target, CancellationToken cancellationToken)
    {
        if (await EventHold.FindAsync(metadata, cancellationToken) is not { } hold)
        {
            return 0;
        }

        var dropped = 0;
        var position = 0L;
        while (
            position < hold.Sequence
            && await metadata.ReadOutboxAsync(position, PageSize, cancellationToken) is [.., var last] rows
        )
        {
            var drop = new AcknowledgeEvents { Time = time.GetUtcNow(), Events = Select(rows) };
            await metadata.ExecuteAsync(drop, cancellationToken);
            dropped += drop.Events.Length;
            position = last.Sequence;
        }

        (long, int)? after = null;
        while (await metadata.ListDeadLettersAsync(after, PageSize, cancellationToken) is [.., var last] letters)
        {
            var drop = new TakeDeadLetters
            {
                Time = time.GetUtcNow(),
                Letters = Select(letters.Select(letter => letter.Event)),
                SendsAgain = false,
            };
            dropped += await metadata.ExecuteAsync(drop, cancellationToken);
            after = last.Event.Place;
        }

        return dropped;

        ImmutableArray<(long, int)> Select(IEnumerable<OutboxEvent> events) =>
            [
                .. events
                    .Where(row => EventRoute.IsFor(row.Target, target) && hold.IsInherited(row))
                    .Select(row => row.Place),
            ];
    }
}
