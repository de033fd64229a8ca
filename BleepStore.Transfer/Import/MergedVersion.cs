using BleepStore.Metadata.Records;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>An entry in the history of an object key that combines the listings of the source and the target.</summary>
internal sealed record MergedVersion(RemoteVersion Version, bool IsAtSource, bool IsInTarget)
{
    public bool IsOnBothSides => IsAtSource && IsInTarget;

    /// <summary>Merges two listings, newest first. Versions that only one side has are placed by time, between those that both have.</summary>
    public static List<MergedVersion> Merge(List<RemoteVersion> source, List<RemoteVersion> target)
    {
        var atSource = source.Select(IdentityOf).ToHashSet();
        var inTarget = target.Select(IdentityOf).ToHashSet();
        var copies = new Queue<RemoteVersion>(target);
        List<MergedVersion> history = [];
        foreach (var version in source)
        {
            var isShared = inTarget.Contains(IdentityOf(version));
            while (
                copies.TryPeek(out var copy)
                && !atSource.Contains(IdentityOf(copy))
                && (isShared || SecondsOf(copy) >= SecondsOf(version))
            )
            {
                history.Add(new MergedVersion(copies.Dequeue(), IsAtSource: false, IsInTarget: true));
            }

            history.Add(new MergedVersion(version, IsAtSource: true, isShared));
            if (isShared)
            {
                copies.TryDequeue(out _);
            }
        }

        var oldest = copies.Where(copy => !atSource.Contains(IdentityOf(copy)));
        return [.. history, .. oldest.Select(copy => new MergedVersion(copy, IsAtSource: false, IsInTarget: true))];
    }

    // Each server can put its own delete marker in the place of the null version.
    private static (string, long?) IdentityOf(RemoteVersion version) =>
        (
            version.VersionId,
            version is { IsDeleteMarker: true, VersionId: ObjectRecord.NullVersion } ? SecondsOf(version) : null
        );

    private static long SecondsOf(RemoteVersion version) => version.LastModified.ToUnixTimeSeconds();
}
