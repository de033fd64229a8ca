using System.Buffers.Binary;
using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Minio.Drives;

/// <summary>Verifies that every pool of a deployment is present, and that MinIO was not moving objects between them.</summary>
internal static class PoolCheck
{
    /// <summary>Compares the number of pools that were passed with MinIO's own list.</summary>
    /// <exception cref="InvalidDataException">The drives cannot be imported.</exception>
    public static void Run(MinioDrives drives, int poolCount)
    {
        if (drives.FindMap("pool.bin")?.List<MessagePackMap>("pls") is not { } pools)
        {
            drives.Omissions.Add(
                "the pools",
                "The drives have no list of pools (pool.bin), so a pool may be missing. MinIO writes the list when it starts."
            );
            return;
        }

        if (pools.Length != poolCount)
        {
            var arguments = string.Join(' ', pools.Select(pool => pool.Get<string>("cl")));
            throw new InvalidDataException(
                $"Pass the drives of each pool that MinIO last used. It had {pools.Length} ({arguments}), and --from names {poolCount}."
            );
        }

        if (pools.Any(IsDecommissioning))
        {
            throw new InvalidDataException(
                "MinIO was decommissioning a pool. Start it, and wait for that to finish or run mc admin decommission cancel."
            );
        }

        if (poolCount > 1 && drives.FindMap("rebalance.bin") is { } rebalance && IsRunning(rebalance))
        {
            throw new InvalidDataException(
                "MinIO was rebalancing its pools. Start it, and wait for that to finish or run mc admin rebalance stop."
            );
        }
    }

    // The flags mean completed, canceled and failed.
    private static bool IsDecommissioning(MessagePackMap pool) =>
        pool.Find<MessagePackMap>("dec") is { } state
        && IsSet(state, "st")
        && !(state.Get<bool>("cmp") || state.Get<bool>("cnl") || state.Get<bool>("fl"));

    private static bool IsRunning(MessagePackMap rebalance) =>
        !IsSet(rebalance, "stopTs")
        && rebalance
            .List<MessagePackMap>("rss")
            .Any(pool => pool.Get<bool>("par") && !IsSet(pool.Get<MessagePackMap>("inf"), "stopTs"));

    // A time is a type byte, Unix seconds and nanoseconds. An unset time is in the year 1.
    private static bool IsSet(MessagePackMap map, string name) =>
        map.Get<byte[]>(name) is { Length: 13 } time
            ? BinaryPrimitives.ReadInt64BigEndian(time.AsSpan(1)) > 0
            : throw new InvalidDataException($"The metadata field {name} is not a time.");
}
