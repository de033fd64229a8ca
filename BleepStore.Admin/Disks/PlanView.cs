using BleepStore.Common;
using BleepStore.Configuration.Values;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Admin.Disks;

/// <summary>The predicted result of a change to the disk pool.</summary>
/// <param name="Code">The erasure code after the change.</param>
/// <param name="Survives">How many disks, devices, nodes or zones can fail once the data has moved.</param>
/// <param name="UsableBytes">An estimate of how much object data the pool can hold, including the existing objects.</param>
/// <param name="FreeBytes">The unused part of <paramref name="UsableBytes"/>.</param>
/// <param name="Moves">The blobs that have to be moved, rebuilt or converted. Rebalancing is not included.</param>
/// <param name="Summary">The same facts as lines of text.</param>
internal sealed record PlanView(
    string Code,
    FailureTolerance Survives,
    long UsableBytes,
    long FreeBytes,
    BlobTally Moves,
    string[] Summary,
    string[] Warnings
)
{
    public static PlanView Of(PoolPlan plan, bool isCluster)
    {
        var survives = plan.Tolerance;
        var usable = plan.UsedBytes + plan.FreeBytes;
        (int Count, string Noun, bool IsShown)[] kinds =
        [
            (survives.Disks, "disk", true),
            (survives.Devices, "device", survives.Devices < survives.Disks),
            (survives.Nodes, "node", isCluster),
            (survives.Zones, "zone", survives.Zones > 0),
        ];
        var failures = string.Join(
            ", or ",
            kinds.Where(kind => kind.IsShown).Select(kind => Plural.Count(kind.Count, kind.Noun))
        );
        var heldBack = plan.IsCodeHeldBack ? " A wider code would use less space, but survive fewer failures." : "";
        var movedSize = plan.Moves.Blobs > 0 ? $" ({ByteSizes.Describe(plan.Moves.Bytes)})" : "";
        var ending = plan.IsEstimate ? ", estimated from a sample." : ".";
        string[] summary =
        [
            $"Redundancy:  Code {plan.Code} survives the loss of {failures}." + heldBack,
            $"Capacity:    About {ByteSizes.Describe(usable)} usable, {ByteSizes.Describe(plan.FreeBytes)} of it free.",
            $"To move:     {Plural.Count(plan.Moves.Blobs, "blob")}{movedSize}" + ending,
        ];
        return new PlanView(
            plan.Code.ToString(),
            survives,
            usable,
            plan.FreeBytes,
            plan.Moves,
            summary,
            [.. plan.Warnings]
        );
    }
}

/// <summary>The response to a request that only returns a plan.</summary>
/// <param name="Plan">Null if no object data has to move.</param>
internal sealed record PlanResponse(PlanView? Plan);
