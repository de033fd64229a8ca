using BleepStore.Common;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Rules.Copies;

/// <summary>The kinds of results of an <see cref="AccessReview"/>, in the order in which they are reported.</summary>
internal enum AccessFindingKind
{
    /// <summary>The public can do something at the destination that it could not do at the source.</summary>
    Exposed,

    /// <summary>A Deny names a principal that the destination does not have.</summary>
    DenyUnmatched,

    /// <summary>An Allow was not given to a user or role that has only the same name.</summary>
    AllowUnbound,

    /// <summary>A condition favors a user or role by name, so it also applies to a namesake.</summary>
    AllowByName,

    /// <summary>A statement names a principal of another server, whose absence exposes nothing.</summary>
    PrincipalUnmatched,

    /// <summary>A rule of the destination changed the owner or ACL.</summary>
    AclChanged,

    /// <summary>The public could do something at the source that it cannot do at the destination.</summary>
    Closed,

    /// <summary>An ACL makes versions public at the destination, whatever it did at the source.</summary>
    PublicByAcl,
}

/// <summary>A result of an <see cref="AccessReview"/>, as complete sentences.</summary>
internal sealed record AccessFinding(AccessFindingKind Kind, string Message);

/// <summary>
/// Compares who can reach the versions of an import or bucket restore at the source and at the destination. Keeps only counts and a few keys.
/// Thread-safe.
/// </summary>
/// <remarks>
/// The review predicts access from the settings, because it must decide before the copy exists. An Allow for a user is never bound by name,
/// because a user with that name in another store may be someone else.
/// </remarks>
/// <param name="principals">The principals of the destination's policy that match nobody, or that may favor a namesake.</param>
internal sealed class AccessReview(
    AccessScope source,
    AccessScope destination,
    IEnumerable<AccessFinding> principals,
    DateTimeOffset now
)
{
    private const int MaxExamples = 3;

    // Messages about unknown accounts contain their IDs, so there can be any number.
    private const int MaxTallies = 32;

    // An import does not know the number of the source's account.
    private readonly PublicAccess _before = new(source, destination.Bucket.OwnerId, now);
    private readonly PublicAccess _after = new(destination, destination.Bucket.OwnerId, now);
    private readonly Dictionary<AccessFinding, Tally> _tallies = [];
    private readonly Lock _lock = new();

    /// <summary>Compares a version with its copy, which differs only in its owner and ACL.</summary>
    /// <returns>True if only the copy is open to the public.</returns>
    public bool Add(ObjectRecord original, AdaptedAcl copy, bool isCurrent)
    {
        if (original.IsDeleteMarker)
        {
            return false;
        }

        var key = original.Key;
        var changes = ListChanges(original, copy.Acl, isCurrent, becomesCurrent: isCurrent).ToList();
        changes.ForEach(change => Count(change.Kind, change.Message, key));
        var after = _after.Find(original with { Acl = copy.Acl }, isCurrent);
        if ((after & ~PublicThrough.Policy) != PublicThrough.None)
        {
            Count(AccessFindingKind.PublicByAcl, "Their ACLs make versions public here.", key);
        }

        foreach (var change in copy.Changes)
        {
            Count(AccessFindingKind.AclChanged, change.Message, key);
        }

        return changes.Exists(change => change.Kind == AccessFindingKind.Exposed);
    }

    /// <summary>Returns a sentence for each thing that the public could do only with the copy of a version. Counts nothing.</summary>
    /// <param name="becomesCurrent">Whether the copy would be current, which an older version is if the newer ones are missing.</param>
    public List<string> ListExposures(
        ObjectRecord original,
        AccessControlList acl,
        bool isCurrent,
        bool becomesCurrent
    ) =>
        original.IsDeleteMarker
            ? []
            :
            [
                .. ListChanges(original, acl, isCurrent, becomesCurrent)
                    .Where(change => change.Kind == AccessFindingKind.Exposed)
                    .Select(change => change.Message),
            ];

    /// <summary>Counts a result of <see cref="ListExposures"/> for a version that is not copied.</summary>
    public void AddExposure(string exposure, string key) => Count(AccessFindingKind.Exposed, exposure, key);

    /// <summary>Returns the results so far.</summary>
    public List<AccessFinding> ListFindings()
    {
        List<AccessFinding> findings = [.. principals];
        lock (_lock)
        {
            findings.AddRange(_tallies.Select(entry => entry.Value.Describe(entry.Key)));
        }

        return
        [
            .. findings.OrderBy(finding => finding.Kind).ThenBy(finding => finding.Message, StringComparer.Ordinal),
        ];
    }

    // Anonymous clients are a wider audience than all authenticated users.
    private static int AudienceOf(PublicThrough access) =>
        access switch
        {
            PublicThrough.None => 0,
            PublicThrough.AuthenticatedAcl => 1,
            _ => 2,
        };

    private IEnumerable<AccessFinding> ListChanges(
        ObjectRecord original,
        AccessControlList acl,
        bool isCurrent,
        bool becomesCurrent
    )
    {
        var key = original.Key;
        var before = _before.Find(original, isCurrent);
        var after = _after.Find(original with { Acl = acl }, becomesCurrent);
        var cause = after.HasFlag(PublicThrough.Policy) ? "The bucket policy" : "An ACL";
        (int Growth, string Exposed, string Closed)[] comparisons =
        [
            (
                AudienceOf(after).CompareTo(AudienceOf(before)),
                $"{cause} makes versions public that were private.",
                "Versions that were public stop being public."
            ),
            (
                _after.CanChange(key).CompareTo(_before.CanChange(key)),
                "Public access lets anyone overwrite or delete protected versions.",
                "The public can no longer upload or delete objects."
            ),
            (
                _after.CanList(key).CompareTo(_before.CanList(key)),
                "Public access lets anyone list keys that were private.",
                "The public can no longer list keys."
            ),
        ];
        return comparisons
            .Where(comparison => comparison.Growth != 0)
            .Select(comparison =>
                comparison.Growth > 0
                    ? new AccessFinding(AccessFindingKind.Exposed, comparison.Exposed)
                    : new AccessFinding(AccessFindingKind.Closed, comparison.Closed)
            );
    }

    private void Count(AccessFindingKind kind, string message, string key)
    {
        var finding = new AccessFinding(kind, message);
        lock (_lock)
        {
            if (kind == AccessFindingKind.AclChanged && _tallies.Count >= MaxTallies && !_tallies.ContainsKey(finding))
            {
                finding = finding with { Message = "Other owners or ACL grants were changed." };
            }

            if (!_tallies.TryGetValue(finding, out var tally))
            {
                tally = new Tally();
                _tallies[finding] = tally;
            }

            tally.Add(key);
        }
    }

    private sealed class Tally
    {
        private readonly SortedSet<string> _examples = new(StringComparer.Ordinal);
        private long _count;

        // Keeping the lowest keys makes the report independent of the order in which parallel copies finish.
        public void Add(string key)
        {
            _count++;
            _examples.Add(key);
            if (_examples.Count > MaxExamples)
            {
                _examples.Remove(_examples.Max!);
            }
        }

        public AccessFinding Describe(AccessFinding finding) =>
            finding with
            {
                Message =
                    $"{finding.Message} This affects {Plural.PlainCount(_count, "version")}, such as: {string.Join(", ", _examples)}",
            };
    }
}
