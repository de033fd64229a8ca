using System.Collections.Immutable;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Layout;

/// <summary>
/// Groups disks into failure domains, and decides which erasure codes are usable with those domains. A failure domain is a set of disks
/// that can fail together. With three or more zones, each zone is a domain. Otherwise, with two or more nodes, each node is a domain. On a
/// single node, each device is a domain if there are three or more devices, and each disk is a domain if there are fewer. A disk is a
/// directory, so several disks can share a device.
/// </summary>
internal sealed class FailureDomains
{
    private static readonly ErasureCode[] DefaultCodes = [new(4, 2), new(2, 2), new(1, 2), new(1, 1)];

    private readonly ImmutableArray<DiskEntry> _members;
    private readonly Func<DiskEntry, string> _domainOf;
    private readonly int[] _sizes;

    /// <summary>Groups the disks and chooses the erasure code.</summary>
    /// <param name="members">The disks to consider when choosing the erasure code.</param>
    /// <param name="configured">The code that an operator configured, or null.</param>
    public FailureDomains(ImmutableArray<DiskEntry> members, ErasureCode? configured, bool prefersReplicas)
    {
        _members = members;
        var zones = members.Any(disk => disk.Zone is not null) ? Count(ZoneOf) : 0;
        HasTwoZones = zones == 2;
        _domainOf = zones >= 3 ? ZoneOf : Count(NodeOf) > 1 ? NodeOf : Count(DeviceOf) >= 3 ? DeviceOf : DiskOf;
        _sizes = SizesBy(_domainOf);
        if (configured is { } wanted && !Fits(wanted) && Count(NodeOf) == 1 && members.Length >= wanted.Width)
        {
            // There are too few devices for the configured code to survive the loss of any one device. Use the code anyway, and treat each
            // disk as a domain. GetTolerance reports how many device failures a blob still survives.
            _domainOf = DiskOf;
            _sizes = SizesBy(_domainOf);
        }

        Code = configured is { } code && Fits(code)
            ? code
            : DefaultCodes.FirstOrDefault(candidate => Fits(candidate) && (candidate.Data == 1 || !prefersReplicas), new ErasureCode(1, 0));
    }

    /// <summary>The configured code if it fits, otherwise the best default.</summary>
    public ErasureCode Code { get; }

    /// <summary>
    /// True if there are exactly two zones. The domains are then nodes, but every blob must also have a shard in each zone.
    /// </summary>
    public bool HasTwoZones { get; }

    public static string ZoneOf(DiskEntry disk) => disk.Zone ?? $" {disk.Node}";

    public string DomainOf(DiskEntry disk) => _domainOf(disk);

    /// <summary>
    /// Returns true if there are enough disks for the code, and its shards can be placed so that a blob survives the loss of any one
    /// domain. A code without parity only needs enough disks.
    /// </summary>
    public bool Fits(ErasureCode code) => _members.Length >= code.Width && (code.Parity == 0 || MaxShardsPerDomain(code) <= code.Parity);

    /// <summary>
    /// Returns how many shards of a blob one domain may hold. This is the lowest limit at which all shards can still be placed.
    /// </summary>
    public int MaxShardsPerDomain(ErasureCode code)
    {
        for (var limit = 1; limit < code.Width; limit++)
        {
            var room = 0;
            foreach (var size in _sizes)
            {
                room += Math.Min(size, limit);
            }

            if (room >= code.Width)
            {
                return limit;
            }
        }

        return code.Width;
    }

    public int MaxShardsPerZone(ErasureCode code) => HasTwoZones ? Math.Max(1, code.Width - 1) : code.Width;

    /// <summary>
    /// Returns how many disks, devices, nodes or zones can fail without making any blob unreadable. Assumes that every blob has all its
    /// shards.
    /// </summary>
    public FailureTolerance GetTolerance()
        => new(Code.Parity, Survives(DeviceOf), Survives(NodeOf), _members.Any(disk => disk.Zone is not null) ? Survives(ZoneOf, isZone: true) : 0);

    private static string NodeOf(DiskEntry disk) => disk.Node;

    private static string DeviceOf(DiskEntry disk) => disk.Device.Length == 0 ? DiskOf(disk) : $"{disk.Node} {disk.Device}";

    private static string DiskOf(DiskEntry disk) => $"{disk.Node} {disk.Id}";

    private int Count(Func<DiskEntry, string> keyOf) => SizesBy(keyOf).Length;

    private int[] SizesBy(Func<DiskEntry, string> keyOf) => [.. _members.CountBy(keyOf, StringComparer.Ordinal).Select(group => group.Value)];

    private int Survives(Func<DiskEntry, string> keyOf, bool isZone = false)
    {
        return Math.Min(For(Code), For(Code.Replicas));

        int For(ErasureCode code)
        {
            var mostShards = _members.GroupBy(keyOf, StringComparer.Ordinal)
                .Select(group => group.CountBy(_domainOf, StringComparer.Ordinal).Sum(domain => Math.Min(domain.Value, MaxShardsPerDomain(code))))
                .Select(shards => isZone ? Math.Min(shards, MaxShardsPerZone(code)) : shards);
            var lost = 0;
            return mostShards.OrderDescending().TakeWhile(shards => (lost += shards) <= code.Parity).Count();
        }
    }
}
