using System.Globalization;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Api.Disks;

/// <summary>Builds the sentences that tell operators which failures the object data and the metadata survive.</summary>
internal static class RedundancyText
{
    public static string Count(long count, string noun) => string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    public static string OfPool(PoolStatus status, bool isCluster)
    {
        var (code, survives) = (status.Code, status.CurrentTolerance);
        var members = status.Disks.Where(disk => disk.State is DiskState.Active or DiskState.Failed).ToList();
        var name = code.Data > 1 ? $"Erasure code {code}" : $"Code {code} ({Count(code.Width, "replica")})";
        List<string> sentences =
            [$"{name} on {Count(members.Count, "disk")} {Survives(survives.Disks, "disk")}{(survives == status.Tolerance ? "" : " at the moment")}."];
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
        if (members.Count(disk => !disk.Status.IsOnline && (disk.State == DiskState.Active || mayNeedRepair)) is > 0 and var offline)
        {
            var effect = status.Unreadable.Blobs > 0 ? "and some objects cannot be read" : "so redundancy is reduced";
            sentences.Add($"{Count(offline, "disk")} {(offline == 1 ? "is" : "are")} offline, {effect}.");
        }

        if (status.UnderReplicated.Blobs > 0)
        {
            sentences.Add("Under-replicated objects survive fewer failures until they are repaired.");
        }
        else if (status.IsChecking || status.IsSurveying)
        {
            sentences.Add("This is not yet confirmed for the existing objects.");
        }

        return string.Join(' ', sentences);
    }

    /// <summary>Describes the failures that the metadata survives when it is protected by snapshots.</summary>
    /// <param name="window">The maximum time by which the latest snapshot can lag behind the metadata.</param>
    /// <param name="devices">The device that holds each snapshot copy.</param>
    public static string OfSnapshots(string location, TimeSpan window, string[] devices, string metadataDevice)
    {
        if (devices.Length == 0)
        {
            return $"It has one copy, in {location}, and does not survive the loss of that disk. No disk with a snapshot is online.";
        }

        var (others, seconds) = (devices.Except([metadataDevice], StringComparer.Ordinal).Count(), (long)window.TotalSeconds + 1);
        var age = seconds < 120 ? Count(seconds, "second") : Count((long)Math.Round(window.TotalMinutes), "minute");
        var text = $"It is stored in {location}, with snapshots on {Count(devices.Length, "disk")}. "
            + $"If the metadata is lost, 'bleepstore disk restore-metadata' recovers it, except for about the last {age} of changes."
            + (devices.Length > 1 ? $" This works even if you also lose any {Count(devices.Length - 1, "snapshot disk")}." : "");
        return others == devices.Length ? text
            : others == 0 ? $"{text} All snapshots are on the same device as the metadata, so losing that device loses both."
            : $"{text} Some copies share a device, so the metadata {Survives(others, "device")}.";
    }

    /// <summary>Describes the failures that a cluster's metadata survives.</summary>
    /// <param name="zones">The zone of each voting member, or null for a member without a zone.</param>
    public static string OfQuorum(string?[] zones)
    {
        var quorum = (zones.Length / 2) + 1;
        var (spare, lost) = (zones.Length - quorum, 0);
        var text = $"It is replicated on {Count(zones.Length, "node")} and needs a quorum of {quorum}, so it {Survives(spare, "node")}.";
        var sizes = zones.Select((zone, index) => zone ?? $" {index}")
            .CountBy(zone => zone, StringComparer.Ordinal)
            .Select(zone => zone.Value)
            .OrderDescending();
        return Array.TrueForAll(zones, zone => zone is null)
            ? text
            : $"{text} It {Survives(sizes.TakeWhile(size => (lost += size) <= spare).Count(), "zone")}.";
    }

    private static string Survives(int count, string noun)
        => count <= 0 ? $"does not survive the loss of a {noun}" : $"survives the loss of any {Count(count, noun)}";
}
