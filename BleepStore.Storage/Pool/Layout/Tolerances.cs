using BleepStore.Storage.Pool.Status;

namespace BleepStore.Storage.Pool.Layout;

/// <summary>Compares <see cref="FailureTolerance"/> values. One value can be higher for nodes and lower for zones than another.</summary>
internal static class Tolerances
{
    public static int Of(this FailureTolerance tolerance, DomainKind kind) =>
        kind switch
        {
            DomainKind.Zone => tolerance.Zones,
            DomainKind.Node => tolerance.Nodes,
            _ => tolerance.Devices,
        };

    /// <summary>Returns the lower number for each kind of failure.</summary>
    public static FailureTolerance Min(this FailureTolerance first, FailureTolerance second) =>
        new(
            Math.Min(first.Disks, second.Disks),
            Math.Min(first.Devices, second.Devices),
            Math.Min(first.Nodes, second.Nodes),
            Math.Min(first.Zones, second.Zones)
        );

    /// <summary>Returns true if <paramref name="tolerance"/> is at least as high as <paramref name="floor"/> for every kind of failure.</summary>
    public static bool Meets(this FailureTolerance tolerance, FailureTolerance floor) => tolerance.Min(floor) == floor;

    /// <summary>Returns a phrase such as "1 failed node instead of 2", or null if no number is lower than before.</summary>
    public static string? DescribeDrop(this FailureTolerance after, FailureTolerance before)
    {
        (string Noun, int After, int Before)[] kinds =
        [
            ("disk", after.Disks, before.Disks),
            (
                "device",
                after.Devices,
                (after.Devices, before.Devices) == (after.Disks, before.Disks) ? 0 : before.Devices
            ),
            ("node", after.Nodes, before.Nodes),
            ("zone", after.Zones, before.Zones),
        ];
        var drops = kinds
            .Where(kind => kind.After < kind.Before)
            .Select(kind =>
                FormattableString.Invariant(
                    $"{kind.After} failed {Plural.Noun(kind.After, kind.Noun)} instead of {kind.Before}"
                )
            )
            .ToList();
        return drops.Count == 0 ? null : string.Join(", and ", drops);
    }
}
