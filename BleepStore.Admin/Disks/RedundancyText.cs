using System.Globalization;
using BleepStore.Common;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Admin.Disks;

/// <summary>Builds the sentences that tell operators which failures the object data and the metadata survive.</summary>
internal static class RedundancyText
{
    public static string OfPool(PoolStatus status, bool isCluster)
    {
        var code = status.Code;
        var survives = status.CurrentTolerance;
        var members = status.Disks.Where(disk => disk.State is DiskState.Active or DiskState.Failed).ToList();
        var name = code.Data > 1 ? $"Erasure code {code}" : $"Code {code} ({Plural.Count(code.Width, "replica")})";
        var online = members.Count(disk => disk.Status.IsOnline);
        var total = Plural.Count(members.Count, "disk");
        var disks =
            online == members.Count ? total : string.Create(CultureInfo.InvariantCulture, $"{online} of {total}");
        List<string> sentences =
        [
            $"{name} on {disks} {Survives(survives.Disks, "disk")}{(survives == status.Tolerance ? "" : " at the moment")}.",
        ];
        if (survives.Devices < survives.Disks)
        {
            sentences.Add($"Some disks share a device, so the data {Survives(survives.Devices, "device")}.");
        }

        if (isCluster)
        {
            sentences.Add($"It {Survives(survives.Nodes, "node")}.");
        }

        if (members.Exists(disk => disk.Status.Zone is not null))
        {
            sentences.Add($"It {Survives(survives.Zones, "zone")}.");
        }

        var mayNeedRepair = status.IsSurveying || status.Queued.Blobs > 0;
        if (
            members.Count(disk => !disk.Status.IsOnline && (disk.State == DiskState.Active || mayNeedRepair))
            is > 0
                and var offline
        )
        {
            var effect = status.Unreadable.Blobs > 0 ? "and some objects cannot be read" : "so redundancy is reduced";
            sentences.Add($"{Plural.Count(offline, "disk")} {(offline == 1 ? "is" : "are")} offline, {effect}.");
        }

        if (status.UnderReplicated.Blobs > 0)
        {
            sentences.Add("Under-replicated objects survive fewer failures until they are repaired.");
        }
        else if (status.IsChecking || status.IsSurveying)
        {
            sentences.Add("This is not yet confirmed for the existing objects.");
        }

        if (status.CheckPercent is { } percent)
        {
            sentences.Add(
                string.Create(CultureInfo.InvariantCulture, $"The search for missing shards is about {percent}% done.")
            );
        }

        return string.Join(' ', sentences.Append(status.HeldCodeNote).OfType<string>());
    }

    /// <summary>Describes the failures that a cluster's metadata survives.</summary>
    /// <param name="voters">The zone of each voting member, or null if it has none, and whether the member is running.</param>
    public static string OfQuorum((string? Zone, bool IsUp)[] voters)
    {
        var quorum = (voters.Length / 2) + 1;
        var up = Array.FindAll(voters, voter => voter.IsUp);
        var spare = up.Length - quorum;
        var down = voters.Length - up.Length;
        var lost = 0;
        var text = $"It is replicated on {Plural.Count(voters.Length, "node")} and needs a quorum of {quorum}";
        var outage = $"{Plural.Count(down, "node")} {(down == 1 ? "is" : "are")} unreachable";
        if (spare < 0)
        {
            return $"{text}. {outage}, so the cluster has no quorum.";
        }

        text +=
            down == 0
                ? $", so it {Survives(spare, "node")}."
                : $". {outage}, so it {Survives(spare, "node")} at the moment.";
        var sizes = up.Select((voter, index) => voter.Zone ?? $" {index}")
            .CountBy(zone => zone, StringComparer.Ordinal)
            .Select(zone => zone.Value)
            .OrderDescending();
        return Array.TrueForAll(voters, voter => voter.Zone is null)
            ? text
            : $"{text} It {Survives(sizes.TakeWhile(size => (lost += size) <= spare).Count(), "zone")}.";
    }

    public static string Survives(int count, string noun) =>
        count <= 0 ? $"does not survive the loss of a {noun}" : $"survives the loss of any {Plural.Count(count, noun)}";
}
