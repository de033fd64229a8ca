using System.Collections.Immutable;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Interprets <c>--snapshot</c>. Names are in the order of writing, so after one backup with a clock that was ahead, they no longer tell the
/// time. <see cref="SnapshotManifest.TakenAt"/> still does.
/// </summary>
internal static class SnapshotSelector
{
    /// <summary>Returns the snapshot that a selector chooses, or null if none matches.</summary>
    /// <param name="names">The candidates, oldest first.</param>
    /// <param name="selector">
    /// A name, the start of a name such as a date, or a time, which matches the snapshots at or before it. Null matches any snapshot.
    /// </param>
    public static async Task<string?> FindAsync(
        BackupRepository repository,
        ImmutableArray<string> names,
        string? selector,
        CancellationToken cancellationToken
    )
    {
        if (names.LastOrDefault(name => selector is null || IsSame(name, selector)) is { } named)
        {
            return named;
        }

        var snapshots = new List<(string Name, DateTimeOffset? TakenAt)>();
        foreach (var name in names)
        {
            // A snapshot with a corrupt manifest stays a candidate, so that the restore fails instead of silently using an older one.
            var manifest = await repository.FindManifestAsync(name, cancellationToken);
            snapshots.Add((name, manifest?.TakenAt ?? BackupLayout.TimeOf(name)));
        }

        var time = Timestamp.Parse(selector, TimestampSyntax.DateOrTime);
        return snapshots.FindLast(snapshot => Starts(snapshot.Name) || Starts(FindTrueName(snapshot))).Name
            ?? snapshots
                .Where(snapshot => snapshot.TakenAt <= time)
                .OrderBy(snapshot => snapshot.TakenAt)
                .LastOrDefault()
                .Name;

        bool Starts(string? name) => name?.StartsWith(selector ?? "", StringComparison.OrdinalIgnoreCase) == true;
    }

    private static bool IsSame(string name, string selector) =>
        name.Equals(selector, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the name that a snapshot would have by its own clock, or null unless its real name is later.</summary>
    private static string? FindTrueName((string Name, DateTimeOffset? TakenAt) snapshot) =>
        snapshot.TakenAt is { } time && time < BackupLayout.TimeOf(snapshot.Name) ? BackupLayout.NewRun(time) : null;
}
