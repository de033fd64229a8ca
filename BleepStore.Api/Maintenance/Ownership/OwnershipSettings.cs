namespace BleepStore.Api.Maintenance.Ownership;

/// <summary>The database and storage that this process opened, and the rules for deciding whether they belong together.</summary>
/// <param name="Storage">The location of the storage: a canonical path or a provider URL.</param>
internal sealed record OwnershipSettings(DatabaseIdentity Database, string Storage)
{
    /// <summary>True if the storage is at a provider, where several servers write the owner file and writes can arrive out of order.</summary>
    public bool IsRemote { get; init; }

    /// <summary>The node id if the storage is one node's replicas in a cluster.</summary>
    public string? ReplicaOf { get; init; }

    /// <summary>The embedded database that is being converted to a cluster during this start.</summary>
    public DatabaseIdentity? Predecessor { get; init; }

    /// <summary>True if the storage recorded a boot that the metadata does not know. This is the only evidence in stores that have no token yet.</summary>
    public bool HasUnknownBoots { get; init; }

    public bool IsReadOnly { get; init; }

    /// <summary>Explains why the marker is not this database's, or returns null if it is.</summary>
    public string? FindMismatch(OwnerMarker marker, OwnershipToken[] accepted)
    {
        if (marker.Token == OwnerMarker.Unreadable)
        {
            return "The owner.json file in the storage is corrupt.";
        }

        if (!Accepts(marker.Token, accepted))
        {
            return !IsOlder(marker.Token, accepted) ? "The metadata is older than the storage, or is a copy of the database that owns it."
                : marker.Token == default ? "The storage has no owner.json file: it may be unmounted or an incomplete copy."
                : "The storage does not have the metadata's latest token: it is an older copy, or another database has claimed it.";
        }

        if (marker.Database == Predecessor)
        {
            return null;
        }

        if (IsRemote && marker.Database.Id != Database.Id)
        {
            return $"The storage belongs to another database ({marker.Database.Path ?? marker.Database.Id}).";
        }

        // A moved database leaves nothing behind. A copy that has its own copy of the storage is an independent store.
        return marker.Storage == Storage && marker.Database.Path is { } original && Path.Exists(original) && CanonicalPath.Of(original) != Database.Path
            ? $"The storage belongs to the database at {original}, which still exists."
            : null;
    }

    /// <summary>An outdated replica is accepted because cluster repair brings it up to date.</summary>
    public bool Accepts(OwnershipToken token, OwnershipToken[] accepted)
        => accepted.Contains(token) || (ReplicaOf is not null && IsOlder(token, accepted));

    private static bool IsOlder(OwnershipToken token, OwnershipToken[] accepted) => accepted.Length > 0 && token.Generation < accepted[0].Generation;
}
