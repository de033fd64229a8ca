using BleepStore.Metadata.Commands;
using BleepStore.S3.Operations.Import;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Assigns the source's versions of one key their positions in the target's history. The positions depend only on the listings, so a version
/// that fails to copy in one run gets the same position in the next run.
/// </summary>
/// <param name="target">The key's versions in the target.</param>
/// <param name="unmatched">Those among them that the source does not list.</param>
internal sealed class VersionPlacement(
    List<StoredVersion> target,
    List<StoredVersion> unmatched,
    DateTimeOffset now,
    TimeSpan clockLead
)
{
    // Versions with the same timestamp get order values this far apart, so that other versions can be inserted between them later.
    private const long Gap = 16;

    private readonly HashSet<long> _taken = [.. target.Select(stored => stored.Order)];
    private readonly List<StoredVersion> _writtenHere = unmatched.FindAll(IsWrittenHere);

    /// <summary>Sets the order of each plan that has none.</summary>
    /// <param name="plans">The source's versions, newest first.</param>
    public void Assign(List<VersionPlan> plans)
    {
        // A client's null version has the ID of the source's null version, so it is not among the unmatched ones.
        _writtenHere.AddRange(
            plans.Where(plan => plan.State == VersionState.Occupied).Select(plan => plan.Stored!).Where(IsWrittenHere)
        );
        var limits = new long[plans.Count];
        var limit = long.MaxValue;
        for (var index = 0; index < plans.Count; index++)
        {
            limit = plans[index].Order > 0 ? plans[index].Order : limit - 1;
            limits[index] = limit;
        }

        var previous = DateTime.UnixEpoch.Ticks;
        for (var index = plans.Count - 1; index >= 0; index--)
        {
            var plan = plans[index];
            if (plan is { Order: 0, State: not VersionState.Occupied })
            {
                var order = Math.Max(
                    Math.Min(plan.Source.LastModified.UtcTicks - clockLead.Ticks, now.UtcTicks),
                    previous + Gap
                );
                order = index == 0 ? Math.Max(order, FindFloor(plan, order)) : order;
                var ceiling = Math.Min(limits[index], FindCeiling(plan, previous));
                plans[index] = plan with { Order = Take(order, ceiling) };
            }

            previous = Math.Max(previous, plans[index].Order);
        }
    }

    private static bool IsWrittenHere(StoredVersion stored) =>
        stored is { Mark: null, IsExpiryMarker: false } && !KeptVersions.IsKept(stored.VersionId);

    // The source's newest version must not sort below the content that it has replaced, even if it has an earlier time. An expiration
    // concerns only the version that it hides, so its marker does not count either, unless a client has written the key since.
    private long FindFloor(VersionPlan newest, long order)
    {
        var passesMarkers = !newest.Source.IsDeleteMarker && !_writtenHere.Exists(stored => stored.Order > order);
        return unmatched
            .Where(stored => KeptVersions.IsKept(stored.VersionId) || (stored.IsExpiryMarker && passesMarkers))
            .Select(stored => stored.Order + 1)
            .Append(newest is { State: VersionState.Outdated, Stored: { } replaced } ? replaced.Order + 1 : 0)
            .Max();
    }

    // No listing says whether the source's marker is an expiration, so it ranks like one: with the version that it hides there.
    private long FindCeiling(VersionPlan plan, long previous) =>
        _writtenHere
            .Where(stored =>
                plan.Source.IsDeleteMarker
                && stored is { IsDeleteMarker: false, IsReplica: false }
                && stored.Order > previous
            )
            .Select(stored => stored.Order - 1)
            .Append(long.MaxValue)
            .Min();

    private long Take(long wanted, long ceiling)
    {
        var step = wanted > ceiling ? -1 : 1;
        var order = Math.Min(wanted, ceiling);
        while (!_taken.Add(order))
        {
            order += step;
        }

        return order;
    }
}
