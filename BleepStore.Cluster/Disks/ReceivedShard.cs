using System.Diagnostics;
using BleepStore.Storage;
using BleepStore.Storage.Local;

namespace BleepStore.Cluster.Disks;

/// <summary>The body of a peer's write. It separates the time spent on the network from the time spent on the disk.</summary>
/// <param name="clients">Notified while data arrives, so that background work pauses. Null for a repair.</param>
internal sealed class ReceivedShard(Stream body, ClientTraffic? clients) : ReadOnlyStream
{
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private TimeSpan _networkTime;

    public TimeSpan DiskTime => Stopwatch.GetElapsedTime(_startedAt) - _networkTime;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        clients?.OnRequest();
        var read = body.ReadAsync(buffer, cancellationToken);
        return read.IsCompleted ? read : MeasureAsync(read);
    }

    private async ValueTask<int> MeasureAsync(ValueTask<int> read)
    {
        var started = Stopwatch.GetTimestamp();
        var count = await read;
        _networkTime += Stopwatch.GetElapsedTime(started);
        return count;
    }
}
