using BleepStore.Metadata.Records;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>A version at the destination.</summary>
/// <param name="Copy">The result of <see cref="IReplicaBucket.InspectAsync"/>.</param>
internal sealed record FoundCopy(ListedCopy Listed, ObjectRecord Copy);

/// <summary>
/// Finds the copies of one key's versions, which the caller asks for newest first. The destination lists them in nearly the same order, so
/// only a window of them is kept in memory. A copy that is further out of order is not found.
/// </summary>
internal sealed class CopyWindow(string key, KeyCursor<ListedCopy> listing, IReplicaBucket destination, bool keepsIdentity, Delivery delivery)
{
    public const int Size = 1000;

    private readonly Dictionary<string, FoundCopy> _unmatched = new(StringComparer.Ordinal);
    private long _extra;

    /// <summary>The key's newest version at the destination, or null if it has none. Set by the first <see cref="TakeAsync"/>.</summary>
    public ObjectRecord? Newest { get; private set; }

    /// <summary>Returns the newest copy of a version, or null.</summary>
    public async ValueTask<FoundCopy?> TakeAsync(ObjectRecord version)
    {
        while (true)
        {
            await FillAsync();
            if (_unmatched.Remove(version.VersionId, out var found) || listing.Key != key)
            {
                return found;
            }

            // The source has passed these copies, so it no longer has their versions.
            var passed = _unmatched.Where(entry => entry.Value.Copy.Order > version.Order).Select(entry => entry.Key).ToList();
            if (passed.Count == 0)
            {
                return null;
            }

            _extra += passed.Count(_unmatched.Remove);
        }
    }

    /// <summary>Reads to the end of the key, and returns the number of versions that only the destination has.</summary>
    public async ValueTask<long> CountRestAsync()
    {
        while (listing.Key == key)
        {
            _extra += CountsAsExtra(await listing.TakeAsync(delivery)) ? 1 : 0;
        }

        return _extra + _unmatched.Count;
    }

    private bool CountsAsExtra(ListedCopy listed) => keepsIdentity || !listed.Version.IsDeleteMarker;

    private async ValueTask FillAsync()
    {
        while (listing.Key == key && _unmatched.Count < Size)
        {
            var listed = await listing.TakeAsync(delivery);
            var copy = await destination.InspectAsync(listed.Version, delivery);
            Newest ??= copy;
            if (copy.VersionId.Length == 0)
            {
                _extra += CountsAsExtra(listed) ? 1 : 0;
            }
            else
            {
                _unmatched.TryAdd(copy.VersionId, new FoundCopy(listed, copy));
            }
        }
    }
}
