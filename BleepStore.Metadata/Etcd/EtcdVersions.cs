namespace BleepStore.Metadata.Etcd;

/// <summary>
/// Recognizes etcd versions whose linearizable reads can be stale after a member was paused (etcd issue 20418). Such a version reuses the
/// ID of a retried ReadIndex request, so a delayed response can confirm a leader that has been replaced.
/// </summary>
internal static class EtcdVersions
{
    private const string Issue = "etcd issue 20418";
    private const string Fixed = "3.4.42, 3.5.28, 3.6.9 or 3.7, or to a later patch release of one of them";

    /// <summary>Returns a warning if any of the versions is affected, or null. A version that cannot be parsed is ignored.</summary>
    public static string? FindWarning(IEnumerable<string?> versions)
    {
        var affected = versions.Select(Parse).OfType<Version>().Where(IsAffected).Distinct().Order().ToList();
        return affected.Count == 0
            ? null
            : $"etcd {string.Join(" and ", affected)} can return stale reads after a member is paused ({Issue}), "
                + $"so the server confirms each read with a write, which is slower. Upgrade every etcd member to {Fixed}.";
    }

    /// <summary>Returns true for a result of <see cref="FindWarning"/>.</summary>
    public static bool IsWarning(string text) => text.Contains(Issue, StringComparison.Ordinal);

    private static bool IsAffected(Version version) =>
        version
        < version switch
        {
            { Major: 3, Minor: 5 } => new Version(3, 5, 28),
            { Major: 3, Minor: 6 } => new Version(3, 6, 9),
            _ => new Version(3, 4, 42),
        };

    private static Version? Parse(string? text) =>
        Version.TryParse(text?.TrimStart('v').Split('-', '+')[0], out var version) ? version : null;
}
