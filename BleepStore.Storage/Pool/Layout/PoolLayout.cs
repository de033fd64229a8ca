using System.Collections.Immutable;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Layout;

/// <summary>
/// Decides where shards belong, given one version of the pool map. A layout is immutable, except that it sees the live status of each disk.
/// </summary>
internal sealed class PoolLayout
{
    private readonly Dictionary<DiskId, IDisk> _disks = [];
    private readonly Dictionary<DiskId, Member> _members = [];
    private readonly Member[] _candidates;

    public PoolLayout(PoolMap map, ImmutableArray<IDisk> disks, ImmutableArray<string> nodes)
    {
        Map = map;
        Disks = disks;
        Nodes = nodes;
        foreach (var disk in disks.OrderBy(disk => disk.Status.IsOnline))
        {
            _disks[disk.Id] = disk;
        }

        // A node that has not reported its disks counts as one offline disk. If such nodes were ignored, the first node of a new cluster
        // would consider itself the whole pool and accept writes alone. A vacancy already stands for such a node.
        SilentNodes =
        [
            .. nodes.Except(
                map.Disks.Where(entry => !entry.IsGone).Select(entry => entry.Node),
                StringComparer.Ordinal
            ),
        ];
        var placeholders = SilentNodes
            .Skip(map.VacantNodes.Count())
            .Select(node => new DiskEntry(0, node, Zone: null, "", "", HasLegacyBlobs: false));
        Configured = ErasureCode.TryParse(map.Code, out var code) ? code : null;
        Domains = new FailureDomains(
            [.. map.Disks.Where(entry => entry.IsMember), .. placeholders],
            Configured,
            map.PrefersReplicas && !map.HoldsReplicas,
            map.Floor ?? default,
            map.IsCodePending
        );
        var next = 0;
        foreach (var entry in map.Disks)
        {
            if (Find(entry.Id) is { } reported && entry.IsForeignTo(reported.Status.Node, nodes))
            {
                _disks.Remove(entry.Id);
            }

            _members[entry.Id] = new Member(
                entry,
                Domains.DomainOf(entry),
                entry.IsMember ? Domains.Topology.Positions[next++] : default,
                Find(entry.Id)
            );
        }

        _candidates =
        [
            .. _members.Values.Where(member => member.Entry.State == DiskState.Active && member.Disk is not null),
        ];
    }

    public PoolMap Map { get; }

    public ImmutableArray<IDisk> Disks { get; }

    public ImmutableArray<string> Nodes { get; }

    /// <summary>The nodes that have no disk in the map. A server outside a cluster has an empty name.</summary>
    public ImmutableArray<string> SilentNodes { get; }

    /// <summary>Explains why the map may lack disks, as a clause for a message. Null if there are no <see cref="SilentNodes"/>.</summary>
    public string? UnknownDisksReason =>
        SilentNodes switch
        {
            [] => null,
            [""] => "the metadata records no disk of this server",
            [var node] => $"node {node} has not reported any disk",
            _ => $"nodes {string.Join(", ", SilentNodes)} have not reported any disk",
        };

    public FailureDomains Domains { get; }

    public ErasureCode? Configured { get; }

    public ErasureCode Code => Domains.Code;

    /// <summary>Explains why the configured code is not used although it fits the disks. Null in any other case.</summary>
    public string? HeldCodeNote =>
        Configured is { } wanted && wanted != Code && Domains.Fits(wanted)
            ? $"The pool uses {Code}, because the configured code {wanted} would survive "
                + $"{Domains.ToleranceOf(wanted).DescribeDrop(Domains.GetTolerance())}. To accept that, run 'bleepstore disk code {wanted}'."
            : null;

    /// <summary>A hash of the disks' states. It changes whenever the set of repairable blobs may have changed.</summary>
    public int Fingerprint =>
        Map.Disks.Aggregate(HashCode.Combine(Map.Epoch, SilentNodes.Length), (hash, entry) =>
            HashCode.Combine(hash, entry.State, IsOnline(entry.Id), Find(entry.Id)?.Status.AvailableBytes > 0)
        );

    /// <summary>True if the online disks span enough failure domains for a write, whether or not they have free space.</summary>
    public bool ReachesEnoughToWrite =>
        IsDurable(Code.Replicas, _candidates.Select(member => member.Entry.Id).Where(IsOnline));

    /// <summary>True if every blob that has all its shards can be read from the online disks.</summary>
    public bool ReachesAllBlobs => CountPlaceable(isOnline: false) <= Code.Parity;

    /// <summary>The largest number of one blob's shards that the online disks can hold.</summary>
    public int ReachableShards =>
        CountPlaceable(isOnline: true)
        + _disks.Values.Count(disk =>
            disk.Status.IsOnline && _members.GetValueOrDefault(disk.Id)?.Entry.IsMember != true
        );

    /// <summary>Returns the free space that a disk needs for one shard of a blob.</summary>
    public static long SpaceFor(ErasureCode code, long length) =>
        BlobLayout.InBlocks(BlobLayout.StoredLength(code.ShardLength(length)));

    public IDisk? Find(DiskId id) => _disks.GetValueOrDefault(id);

    /// <summary>Like <see cref="PoolMap.Find"/>, but takes constant time.</summary>
    public DiskEntry? FindEntry(DiskId id) => _members.GetValueOrDefault(id)?.Entry;

    public bool IsOnline(DiskId id) => Find(id)?.Status.IsOnline == true;

    public bool HasOnlineDisk(string node) =>
        Disks.Any(disk => disk.Status is { IsOnline: true } status && status.Node == node);

    public bool IsWritable(DiskId id) => Find(id)?.Status.IsWritable == true;

    /// <summary>Returns the position of a disk in the <see cref="DiskState.Active"/> state, or null for any other disk.</summary>
    public Position? FindActive(DiskId id) =>
        _members.GetValueOrDefault(id) is { Entry.State: DiskState.Active } member ? member.Position : null;

    /// <summary>Returns true if a disk is online or may return.</summary>
    public bool MayBeReadable(DiskId id) => IsOnline(id) || _members.GetValueOrDefault(id) is { Entry.IsGone: false };

    /// <summary>
    /// Returns a blob's placement. A blob that was written before the pool existed has no stored placement. It may have a replica on any
    /// disk that predates the pool.
    /// </summary>
    public Placement PlacementOf(StoredBlob blob)
    {
        if (blob.Backend == Placement.BackendName)
        {
            return Placement.Parse(blob.Id, blob.Locator);
        }

        var legacy = Map
            .Disks.Where(entry => entry.HasLegacyBlobs)
            .Select(entry => entry.Id)
            .Union(Disks.Where(disk => disk.Status.HasLegacyBlobs).Select(disk => disk.Id));
        var holders = legacy.Any() ? legacy : _disks.Keys.DefaultIfEmpty();
        return new Placement(1, [.. holders.Select(id => new Slot(id, blob.Locator, IsSuspect: true))]);
    }

    /// <summary>Throws if <see cref="PlacementOf"/> may omit a disk that holds the blob, which can happen to a blob that predates the pool.</summary>
    /// <exception cref="StorageUnavailableException">The map may lack such a disk.</exception>
    public void RequireKnownPlacement(StoredBlob blob)
    {
        if (blob.Backend != Placement.BackendName && UnknownDisksReason is { } reason)
        {
            throw new StorageUnavailableException($"Blob {blob.Id} may be on an unknown disk, because {reason}.");
        }
    }

    /// <summary>
    /// Returns true if a blob may keep its erasure code. Adding disks can change the default code, for example from 2+2 to 4+2. That change
    /// alone does not cause erasure-coded blobs to be converted, as long as they survive the same failures.
    /// </summary>
    public bool Accepts(ErasureCode code, long length) =>
        code == Code
        || code == Code.For(length)
        || (
            Configured != Code
            && code.Data > 1
            && Domains.Fits(code)
            && Domains.SpreadOf(code).Tolerance.Meets(Domains.GetTolerance())
        );

    /// <summary>
    /// Returns true if a blob needs no repair. While full disks prevent the regular placement, that includes a blob that follows one of the
    /// <see cref="FailureDomains.FallbacksOf"/>.
    /// </summary>
    public bool IsSatisfiedBy(Placement placement, long length) =>
        (Accepts(placement.Code, length) && IsComplete(placement))
        || (FindFallback(placement.Code) is { } fallback && IsComplete(fallback, placement) && IsShortOfSpace(length));

    /// <summary>Returns true if a blob has all the shards that its current erasure code requires, and none of them has to move.</summary>
    public bool IsComplete(Placement placement) => IsComplete(Domains.SpreadOf(placement.Code), placement);

    /// <summary>Returns the rule that a blob with all its shards follows, or null if it lacks a shard or has to move.</summary>
    public Spread? FindSpread(Placement placement) =>
        IsComplete(placement) ? Domains.SpreadOf(placement.Code)
        : FindFallback(placement.Code) is { } fallback && IsComplete(fallback, placement) ? fallback
        : null;

    /// <summary>Returns true if a new blob would get fewer shards than it should, because online disks lack the free space.</summary>
    public bool IsShortOfSpace(long length) => IsShortOfSpace(Code.For(length), length);

    /// <inheritdoc cref="IsShortOfSpace(long)"/>
    public bool IsShortOfSpace(ErasureCode code, long length)
    {
        var needed = SpaceFor(code, length);
        return IsShortOfSpace(code, status => status.AvailableBytes >= needed);
    }

    /// <inheritdoc cref="IsShortOfSpace(long)"/>
    public bool IsShortOfSpace(ErasureCode code, Func<DiskStatus, bool> hasSpace)
    {
        return Count(hasSpace) is var placeable && placeable < code.Width && placeable < Count(static _ => true);

        int Count(Func<DiskStatus, bool> isUsable) =>
            Domains
                .SpreadOf(code)
                .CountPlaceable(
                    _candidates
                        .Where(member => member.Disk!.Status is { IsWritable: true } status && isUsable(status))
                        .Select(member => member.Position)
                );
    }

    /// <summary>
    /// Sets a placement's epoch to the map's epoch if the placement satisfies this layout, and to 0 otherwise. Committing a placement with epoch 0 queues the
    /// blob for repair.
    /// </summary>
    public Placement Stamp(Placement placement, long length) =>
        placement with
        {
            Epoch = IsSatisfiedBy(placement, length) ? Map.Epoch : 0,
        };

    /// <summary>
    /// Finds the shards that can stay where they are. A shard that is marked as possibly damaged cannot stay. For each slot (shard
    /// position), returns the disk that keeps its shard, or the default ID if there is none.
    /// </summary>
    public DiskId[] FindKeepers(Spread spread, ImmutableArray<Slot> slots)
    {
        var chosen = new List<Position>(slots.Length);
        var keepers = new DiskId[slots.Length];
        for (var i = 0; i < slots.Length && chosen.Count < spread.Code.Width; i++)
        {
            if (slots[i].IsConfirmed && FindActive(slots[i].Disk) is { } position && spread.Allows(chosen, position))
            {
                chosen.Add(position);
                keepers[i] = slots[i].Disk;
            }
        }

        return keepers;
    }

    /// <summary>
    /// Chooses a disk for each slot (shard position) that has no disk in <paramref name="keepers"/>. The choice is random and weighted by
    /// free space. A slot's entry in the result is null if the slot already has a disk, or if no disk is available.
    /// </summary>
    /// <param name="keepers">The disks that already hold shards, by slot. May be empty.</param>
    /// <param name="shardLength">The free space that a disk needs.</param>
    /// <param name="seed">Determines the random choice. See <see cref="PoolContext.SeedFor"/>.</param>
    /// <param name="excluded">Disks that must not be chosen.</param>
    /// <param name="usesReserves">True to count <see cref="DiskReserves.RebuildBytes"/> as free space.</param>
    public IDisk?[] ChooseTargets(
        Spread spread,
        ReadOnlySpan<DiskId> keepers,
        long shardLength,
        ulong seed,
        ICollection<DiskId>? excluded = null,
        bool usesReserves = false
    )
    {
        var targets = new IDisk?[spread.Code.Width];
        var chosen = new List<Position>(targets.Length);
        foreach (var keeper in keepers)
        {
            if (!keeper.IsNone)
            {
                chosen.Add(_members[keeper].Position);
            }
        }

        // This is weighted random sampling without replacement. Each disk's key is an exponentially distributed random number divided by
        // the disk's free space. Each slot takes the allowed disk with the lowest key.
        var keys = chosen.Count == targets.Length ? [] : Array.ConvertAll(_candidates, KeyOf);
        for (var slot = 0; slot < targets.Length; slot++)
        {
            var best = default(Member);
            var lowest = double.PositiveInfinity;
            for (var i = slot < keepers.Length && !keepers[slot].IsNone ? keys.Length : 0; i < keys.Length; i++)
            {
                if (keys[i] < lowest && spread.Allows(chosen, _candidates[i].Position))
                {
                    best = _candidates[i];
                    lowest = keys[i];
                }
            }

            if (best is not null)
            {
                chosen.Add(best.Position);
                targets[slot] = best.Disk;
            }
        }

        return targets;

        double KeyOf(Member member) =>
            member.Disk!.Status is { IsWritable: true } status
            && excluded?.Contains(member.Entry.Id) != true
            && status.AvailableBytes + (usesReserves ? status.Reserves.RebuildBytes : 0) >= shardLength
                ? -Math.Log(Draw(seed, member.Entry.Id)) / Math.Max(1, status.AvailableBytes)
                : double.PositiveInfinity;
    }

    /// <summary>Chooses disks by the regular rule for a code.</summary>
    public IDisk?[] ChooseTargets(
        ErasureCode code,
        ReadOnlySpan<DiskId> keepers,
        long shardLength,
        ulong seed,
        ICollection<DiskId>? excluded = null
    ) => ChooseTargets(Domains.SpreadOf(code), keepers, shardLength, seed, excluded);

    /// <summary>
    /// Returns true if the shards on these disks are enough to restore a blob after the loss of any one failure domain. A code without
    /// parity needs all shards.
    /// </summary>
    public bool IsDurable(ErasureCode code, IEnumerable<DiskId> disks)
    {
        var domains = disks
            .Where(disk => !disk.IsNone)
            .Select(disk => _members.GetValueOrDefault(disk)?.Domain)
            .OfType<string>()
            .ToList();
        var atRisk = 0;
        for (var i = 0; i < domains.Count && code.Parity > 0; i++)
        {
            var domain = domains[i];
            atRisk = Math.Max(atRisk, domains.Count(other => other == domain));
        }

        return domains.Count - atRisk >= code.Data;
    }

    /// <summary>
    /// Returns how many more shards a blob can lose, or a negative number if the blob is unreadable. A shard counts only if its disk is
    /// online and it is not marked as possibly damaged.
    /// </summary>
    public int MarginOf(Placement placement) =>
        placement.Slots.Count(slot => slot.IsConfirmed && IsOnline(slot.Disk)) - placement.DataShards;

    /// <summary>Returns a pseudorandom number above 0 and at most 1.</summary>
    private static double Draw(ulong seed, DiskId disk)
    {
        unchecked
        {
            // The SplitMix64 generator.
            var bits = seed + (disk.Value * 0x9E3779B97F4A7C15);
            bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
            bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
            return (((bits ^ (bits >> 31)) >> 11) + 1) / (double)(1UL << 53);
        }
    }

    private int CountPlaceable(bool isOnline) =>
        Domains
            .SpreadOf(Code)
            .CountPlaceable(
                _members
                    .Values.Where(member => member.Entry.IsMember && IsOnline(member.Entry.Id) == isOnline)
                    .Select(member => member.Position)
            );

    private bool IsComplete(Spread spread, Placement placement) =>
        Array.TrueForAll(FindKeepers(spread, placement.Slots), disk => !disk.IsNone);

    private Spread? FindFallback(ErasureCode code) =>
        Domains.FallbacksOf(Code).FirstOrDefault(spread => spread.Code == code);

    // Position is valid only if the entry is a member.
    private sealed record Member(DiskEntry Entry, string Domain, Position Position, IDisk? Disk);
}
