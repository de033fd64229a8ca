namespace BleepStore.Tests.Cluster.Faults;

/// <summary>An entry of an object listing or a version listing.</summary>
internal sealed record ListedEntry(string Key, KeyVersion Version, bool IsLatest);

/// <summary>
/// A few keys that share a prefix, and the history of each. A listing need not be a snapshot of all keys, so it counts as a read of each one.
/// The group accepts only as many writes as <see cref="Linearizability"/> can check quickly. Thread-safe.
/// </summary>
internal sealed class KeyGroup(string bucket, string prefix, bool isVersioned)
{
    public const int Size = 3;

    /// <summary>The limit on a key's writes that are in progress or have an unknown outcome.</summary>
    public const int MaxUnsettledWrites = 5;

    private const int MaxWrites = 90;
    private const int RecentVersions = 3;

    private readonly Lock _gate = new();
    private readonly List<KeyRequest>[] _histories = [.. Enumerable.Range(0, Size).Select(_ => new List<KeyRequest>())];
    private readonly int[] _unsettled = new int[Size];
    private int _writes;
    private string? _malformedListing;

    public string Bucket => bucket;

    public string Prefix => prefix;

    public bool IsVersioned => isVersioned;

    public string NameOf(int key) => prefix + (char)('a' + key);

    /// <summary>Reserves a write. Returns false if the clients must continue with another group.</summary>
    public bool TryBeginWrite(int key)
    {
        lock (_gate)
        {
            if (_writes == MaxWrites || _unsettled[key] == MaxUnsettledWrites)
            {
                return false;
            }

            _writes++;
            _unsettled[key]++;
            return true;
        }
    }

    /// <summary>Releases the reservation of a write whose outcome is known.</summary>
    public void SettleWrite(int key)
    {
        lock (_gate)
        {
            _unsettled[key]--;
        }
    }

    public void Add(int key, KeyRequest request)
    {
        lock (_gate)
        {
            _histories[key].Add(request);
        }
    }

    /// <summary>Adds a complete listing of the prefix to the history of every key, including the keys that it omits.</summary>
    public void AddListing(IReadOnlyList<ListedEntry> entries, bool hasVersions, int node, long start, long end)
    {
        var expected = new List<ListedEntry>();
        for (var key = 0; key < Size; key++)
        {
            var name = NameOf(key);
            KeyVersion[] seen = [.. entries.Where(entry => entry.Key == name).Select(entry => entry.Version)];
            KeyRequest request = hasVersions
                ? new KeyRequest.VersionListing(seen)
                : new KeyRequest.Read(seen.FirstOrDefault());
            Add(key, request with { Node = node, Start = start, End = end });

            var distinct = hasVersions ? seen.Distinct() : seen.Take(1);
            expected.AddRange(
                distinct.Select((version, index) => new ListedEntry(name, version, IsLatest: index == 0))
            );
        }

        if (!entries.SequenceEqual(expected))
        {
            Volatile.Write(
                ref _malformedListing,
                $"Node {node} listed foreign, repeated or unsorted entries, or a wrong IsLatest: {string.Join(", ", entries)}"
            );
        }
    }

    /// <summary>Returns the value that a client last wrote or read, as the condition for a write that can succeed.</summary>
    public int GetLastValue(int key)
    {
        lock (_gate)
        {
            return _histories[key].FindLast(request => request is KeyRequest.Write or KeyRequest.Read) switch
            {
                KeyRequest.Write write => write.Version.Value,
                KeyRequest.Read { Seen.Value: > 0 } read => read.Seen.Value,
                _ => KeyRequest.Absent,
            };
        }
    }

    /// <summary>Returns the ID of a recently acknowledged version or delete marker, which may have been removed since.</summary>
    public string? FindRecentId(int key, Random random)
    {
        lock (_gate)
        {
            var ids = _histories[key]
                .OfType<KeyRequest.Write>()
                .Select(write => write.Version.Id)
                .OfType<string>()
                .TakeLast(RecentVersions)
                .ToArray();
            return ids.Length == 0 ? null : ids[random.Next(ids.Length)];
        }
    }

    /// <summary>Describes the first violation, or returns null. No write may be in progress.</summary>
    public string? FindViolation()
    {
        lock (_gate)
        {
            for (var key = 0; key < Size; key++)
            {
                if (Linearizability.FindViolation(_histories[key], isVersioned) is { } violation)
                {
                    return $"{bucket}/{NameOf(key)}: {violation}";
                }
            }

            return _malformedListing;
        }
    }
}
