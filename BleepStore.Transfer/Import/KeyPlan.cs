using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Versions;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>How a source version relates to the target.</summary>
internal enum VersionState
{
    /// <summary>The target does not have the version.</summary>
    Missing,

    /// <summary>
    /// The target has a copy that must be replaced. Either the source overwrote this version ID after it was imported, or an earlier
    /// BleepStore release imported the version under a different ID.
    /// </summary>
    Outdated,

    /// <summary>The target has the version. Its attributes may differ.</summary>
    Present,

    /// <summary>The target has different data under the same version ID, and that data was not imported from this source.</summary>
    Occupied,

    /// <summary>A lifecycle rule of the target has removed the copy, and no client needs it. Only <see cref="LocalExpirations"/> sets this.</summary>
    Expired,
}

/// <summary>The plan for one source version.</summary>
/// <param name="Stored">The matching version in the target, or null if the state is <see cref="VersionState.Missing"/>.</param>
/// <param name="Order">The value that sorts the version among its key's versions in the target. Higher is newer.</param>
/// <param name="IsCurrent">Whether the version is the newest of its key in the target.</param>
internal sealed record VersionPlan(
    RemoteVersion Source,
    VersionState State,
    StoredVersion? Stored,
    long Order,
    bool IsCurrent
)
{
    /// <summary>The source's version with its tags and ACL, once the copier has read them.</summary>
    public ObjectRecord? Original { get; set; }

    /// <summary>The version's KMS key if the target lacks it, once the copier has read the version.</summary>
    public string? MissingKeyId { get; set; }

    /// <summary>Whether a lifecycle rule of the target removed an earlier copy, which must return.</summary>
    public bool IsRevived { get; init; }

    /// <summary>Whether this run has copied the version, or would in a real run.</summary>
    public bool IsCopied { get; set; }

    /// <summary>Whether this run has changed a copy that was present.</summary>
    public bool IsUpdated { get; set; }

    /// <summary>Whether the <see cref="ImportGate"/> has rejected the version.</summary>
    public bool IsWithheld { get; set; }

    /// <summary>Whether the target has a newer version of the source. Set by <see cref="KeyPlan.Admit"/>.</summary>
    public bool HasNewerCopy { get; set; }
}

/// <summary>Decides what to do with one object key, using only the listings of the source and the target.</summary>
/// <param name="Versions">The source's versions, newest first.</param>
/// <param name="Unlisted">The target's versions that were imported from this source bucket but are missing from the source's
/// listing.</param>
internal sealed record KeyPlan(List<VersionPlan> Versions, List<StoredVersion> Unlisted)
{
    /// <summary>
    /// The order of the kept version that would decide what clients read once <see cref="Unlisted"/> is removed, although the source
    /// serves an object. Null if there is none.
    /// </summary>
    public long? HidingOrder { get; private init; }

    /// <summary>The key's versions in the target when it was listed, newest first.</summary>
    public List<StoredVersion> Target { get; private init; } = [];

    /// <summary>The newest version of <see cref="Unlisted"/> that has had its turn, and is still in the target.</summary>
    public StoredVersion? Unremoved { get; set; }

    /// <summary>
    /// Plans the import of one object key. Imported versions keep the order that they have at the source. Versions that clients wrote
    /// directly to the target are placed among them by timestamp.
    /// </summary>
    /// <param name="origin">Identifies the source.</param>
    /// <param name="clockLead">
    /// How far the source's clock is ahead of the local clock. This amount is subtracted from the source's timestamps when versions are
    /// ordered. Otherwise, an imported version could sort as newer than a version that a client writes to the target afterward.
    /// </param>
    public static KeyPlan Create(KeyPair<StoredVersion> pair, ImportMark origin, DateTimeOffset now, TimeSpan clockLead)
    {
        var unmatched = pair
            .Target.DistinctBy(stored => stored.VersionId, StringComparer.Ordinal)
            .ToDictionary(stored => stored.VersionId, StringComparer.Ordinal);
        var plans = pair
            .Source.DistinctBy(source => source.VersionId, StringComparer.Ordinal)
            .Select(source => Match(source, unmatched.Remove(source.VersionId, out var stored) ? stored : null, origin))
            .ToList();
        AdoptEarlierCopies(plans, unmatched);
        new VersionPlacement(pair.Target, [.. unmatched.Values], now, clockLead).Assign(plans);
        if (plans is [var newest, ..] && pair.Target.All(stored => stored.Order <= newest.Order))
        {
            plans[0] = newest with { IsCurrent = true };
        }

        var unlisted = unmatched
            .Values.Where(stored => ImportMark.Parse(stored.Mark)?.Bucket == origin.Bucket)
            .OrderBy(stored => stored.Order)
            .ToList();
        return new KeyPlan(plans, unlisted)
        {
            HidingOrder = FindHidingOrder(plans, pair.Target.Except(unlisted)),
            Target = pair.Target,
        };
    }

    /// <summary>Prepares a version for its turn. Returns false if its copy would take the place of a newer one that was withheld.</summary>
    public bool Admit(VersionPlan version)
    {
        var newer = Versions.TakeWhile(other => !ReferenceEquals(other, version));
        version.HasNewerCopy = newer.Any(other => other.State == VersionState.Present || other.IsCopied);
        return version.HasNewerCopy || !Versions.Exists(other => other.IsWithheld);
    }

    /// <summary>Returns whether an unlisted version must stay, because <see cref="Unremoved"/> would become current without it.</summary>
    public bool HidesUnremoved(StoredVersion stored)
    {
        if (Unremoved is not { IsDeleteMarker: false } older || Versions.Exists(plan => plan.Order > older.Order))
        {
            return false;
        }

        // If a newer delete marker can stay instead, the version's data is not needed.
        var hasNewerMarker = Target.Exists(other => other.IsDeleteMarker && other.Order > stored.Order);
        return !hasNewerMarker && !Target.Except(Unlisted).Any(other => other.Order > older.Order);
    }

    private static long? FindHidingOrder(List<VersionPlan> plans, IEnumerable<StoredVersion> remaining)
    {
        if (plans is not [{ Source.IsDeleteMarker: false } served, ..])
        {
            return null;
        }

        var newest = remaining.MaxBy(stored => stored.Order);
        if (newest is null || !KeptVersions.IsKept(newest.VersionId))
        {
            return null;
        }

        return newest.Order >= served.Order ? newest.Order : null;
    }

    private static VersionPlan Match(RemoteVersion source, StoredVersion? stored, ImportMark origin)
    {
        var state = stored is null ? VersionState.Missing : Classify(source.ToRecord(), stored, origin);
        return new VersionPlan(
            source,
            state,
            stored,
            state == VersionState.Present ? stored!.Order : 0,
            IsCurrent: false
        );
    }

    private static VersionState Classify(ObjectRecord version, StoredVersion stored, ImportMark origin)
    {
        var copy = stored.ToRecord();
        var isSame = VersionComparison.Exact.IsSameVersion(version, copy);
        if (ImportMark.Parse(stored.Mark) is { } mark)
        {
            if (isSame)
            {
                return VersionState.Present;
            }

            return mark.Bucket == origin.Bucket && mark.Server == origin.Server
                ? VersionState.Outdated
                : VersionState.Occupied;
        }

        // While versioning is suspended, an expiration's marker takes the ID "null".
        if (stored.IsExpiryMarker && !isSame)
        {
            return VersionState.Outdated;
        }

        // Replacing a replica that has the same data loses nothing, and gives it the source's time and ETag.
        if (stored.IsReplica && VersionComparison.Exact.HasSameData(version, copy))
        {
            return isSame && version.ETag == copy.ETag ? VersionState.Present : VersionState.Outdated;
        }

        // A client may have written a null version here within the same second, and a present one would be overwritten.
        var mayBeLocal = version.VersionId == ObjectRecord.NullVersion && version.LastModified != copy.LastModified;
        return isSame && !mayBeLocal ? VersionState.Present : VersionState.Occupied;
    }

    // Earlier BleepStore releases imported a version's data and timestamp, but not its ID, encryption or ACL. This method finds such copies
    // and marks them as outdated.
    private static void AdoptEarlierCopies(List<VersionPlan> plans, Dictionary<string, StoredVersion> unmatched)
    {
        var candidates = unmatched
            .Values.Where(stored => stored.Mark is null && !KeptVersions.IsKept(stored.VersionId))
            .ToLookup(stored => stored.LastModified);
        for (var index = 0; index < plans.Count; index++)
        {
            var plan = plans[index];
            if (
                plan.State == VersionState.Missing
                && candidates[plan.Source.LastModified]
                    .FirstOrDefault(stored =>
                        VersionComparison.Exact.HasSameData(plan.Source.ToRecord(), stored.ToRecord())
                        && unmatched.ContainsKey(stored.VersionId)
                    )
                    is { } copy
            )
            {
                unmatched.Remove(copy.VersionId);
                plans[index] = plan with { State = VersionState.Outdated, Stored = copy, Order = copy.Order };
            }
        }
    }
}
