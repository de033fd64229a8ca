using System.Collections.Immutable;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;

namespace BleepStore.Storage.Pool.Repair;

/// <summary>A request to move a blob's shard off a disk, although the placement rules allow the shard to stay there.</summary>
/// <param name="Excluded">The disks that must not receive the shard, including <paramref name="Source"/>.</param>
internal sealed record Eviction(DiskId Source, HashSet<DiskId> Excluded);

/// <summary>
/// Describes which shards a repair keeps and which it writes, given the disks that are available now. The arrays are indexed by slot, which
/// is the position of a shard in the blob's <see cref="Placement"/>.
/// </summary>
/// <param name="Code">The blob's erasure code after the repair.</param>
/// <param name="Existing">
/// The blob's current slots. Empty if the repair changes the number of data shards, because no current shard can then be reused. The
/// array's length can differ from the number of shards in <paramref name="Code"/>.
/// </param>
/// <param name="Keepers">For each slot, the disk that keeps its existing shard (the keeper), if any.</param>
/// <param name="Targets">For each slot, the disk that receives a new shard (the target), if any.</param>
internal sealed record RepairPlan(ErasureCode Code, ImmutableArray<Slot> Existing, DiskId[] Keepers, IDisk?[] Targets)
{
    public bool HasWrites => Targets.Any(disk => disk is not null);

    /// <summary>True if every slot has a keeper or a target.</summary>
    public bool IsComplete => Targets.Select((disk, index) => disk is not null || (index < Keepers.Length && !Keepers[index].IsNone)).All(isFilled => isFilled);

    /// <summary>
    /// Plans a repair. If the blob needs another erasure code and all shards of that code can be placed, the plan converts the blob.
    /// Otherwise, the plan keeps the blob's current code.
    /// </summary>
    public static RepairPlan Create(PoolLayout layout, Placement placement, long length, ulong seed)
    {
        if (layout.Accepts(placement.Code, length))
        {
            return For(placement.Code);
        }

        var conversion = For(layout.Code.For(length));
        return conversion.IsComplete || conversion.Code.Data == placement.DataShards
            ? conversion
            : For(placement.DataShards == 1 ? layout.Code.Replicas : placement.Code);

        RepairPlan For(ErasureCode code)
        {
            var existing = code.Data != placement.DataShards ? [] : code.Data == 1 ? SortReplicas(layout, code, placement.Slots) : placement.Slots;
            var keepers = layout.FindKeepers(code, [.. existing.Take(code.Width)]);
            return new RepairPlan(code, existing, keepers, layout.ChooseTargets(code, keepers, Math.Max(1, code.ShardLength(length)), seed));
        }
    }

    /// <summary>Plans to move one shard of a blob that has all its shards.</summary>
    public static RepairPlan Create(PoolLayout layout, Placement placement, long length, ulong seed, Eviction eviction)
    {
        DiskId[] keepers = [.. placement.Slots.Select(slot => slot.Disk == eviction.Source ? default : slot.Disk)];
        return new RepairPlan(
            placement.Code,
            placement.Slots,
            keepers,
            layout.ChooseTargets(placement.Code, keepers, placement.Code.ShardLength(length), seed, eviction.Excluded));
    }

    /// <summary>
    /// Returns the slots after the repair. An old shard is dropped if a new shard took its slot. If the blob has more shards than
    /// <see cref="Code"/> needs, the extra shards are also dropped, but only if every remaining shard is known to be intact.
    /// </summary>
    /// <param name="written">The new shards by slot. Empty if none were written.</param>
    /// <param name="areKeepersIntact">True if the keepers have just been verified.</param>
    public ImmutableArray<Slot> Merge(ImmutableArray<Slot> written, bool areKeepersIntact)
    {
        var slots = Enumerable.Range(0, Code.Width)
            .Select(index => IsWritten(index) ? written[index] : Existing.ElementAtOrDefault(index) is { IsMissing: false } old ? old : Slot.Missing)
            .ToList();
        var isComplete = Enumerable.Range(0, Code.Width).All(index => IsWritten(index) || (areKeepersIntact && !Keepers.ElementAtOrDefault(index).IsNone));
        if (!isComplete && Existing.Skip(Code.Width).Any(slot => !slot.IsMissing))
        {
            slots.AddRange(Existing.Skip(Code.Width));
        }

        // A new replica may be on the same disk as an old one in another slot. The disk must not count twice.
        for (var index = 0; index < slots.Count && Code.Data == 1; index++)
        {
            slots[index] = !IsWritten(index) && written.Any(slot => slot.Disk == slots[index].Disk) ? Slot.Missing : slots[index];
        }

        return [.. slots];

        bool IsWritten(int index) => index < written.Length && !written[index].IsMissing;
    }

    // Replicas are interchangeable, so the ones that can stay take the first slots.
    private static ImmutableArray<Slot> SortReplicas(PoolLayout layout, ErasureCode code, ImmutableArray<Slot> slots)
    {
        ImmutableArray<Slot> present = [.. slots.Where(slot => !slot.IsMissing).OrderBy(slot => !layout.IsOnline(slot.Disk))];
        var keepers = layout.FindKeepers(code, present);
        return [.. present.Index().OrderBy(slot => keepers[slot.Index].IsNone).ThenBy(slot => slot.Item.IsConfirmed).Select(slot => slot.Item)];
    }
}
