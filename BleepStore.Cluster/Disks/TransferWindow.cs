using BleepStore.Cluster.Peers;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Cluster.Disks;

/// <summary>
/// Limits the shard transfers to or from one remote disk to about as much data as it delivers in a quarter of a second. The other transfers
/// take turns. Hundreds of connections on a full link would lose so many packets that Raft and heartbeats time out (ADR 84). Thread-safe.
/// </summary>
internal sealed class TransferWindow(TimeProvider time) : IWriteQueue
{
    public const int MinBytes = 2 * DiskProtocol.ChunkSize;

    /// <summary>A shorter transfer counts as this long.</summary>
    public const int MinTransferBytes = 16 << 10;

    /// <summary>How long a transfer keeps its turn while others wait.</summary>
    public static readonly TimeSpan TurnTime = TimeSpan.FromSeconds(1);

    /// <summary>A transfer that waits this long for its client or for another shard loses its turn, so transfers cannot deadlock.</summary>
    public static readonly TimeSpan IdleTime = TimeSpan.FromMilliseconds(20);

    /// <summary>A transfer that waits this long for the peer, such as for a sync, continues outside the window.</summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan Horizon = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CongestionMemory = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly HashSet<Transfer> _running = [];
    private readonly Queue<(Transfer Transfer, TaskCompletionSource Turn)> _waiting = new();
    private long _runningBytes;
    private double _bytesPerSecond;
    private long _measuredAt = time.GetTimestamp();
    private long? _congestedAt;
    private long _progress;
    private bool _isWatching;

    public long Progress => Interlocked.Read(ref _progress);

    /// <summary>True if a transfer has recently had a long wait for its turn.</summary>
    public bool IsCongested
    {
        get
        {
            lock (_lock)
            {
                return _congestedAt is { } at && time.GetElapsedTime(at) < CongestionMemory;
            }
        }
    }

    /// <summary>Creates a transfer, which takes no turn until its first step.</summary>
    public Transfer Open(long? length) =>
        new(this, (int)Math.Clamp(length ?? long.MaxValue, MinTransferBytes, DiskProtocol.ChunkSize));

    private Task BeginStepAsync(Transfer transfer, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            transfer.IsInStep = true;
            transfer.ChangedAt = time.GetTimestamp();
            if (_running.Contains(transfer) && (_waiting.Count == 0 || time.GetElapsedTime(transfer.TurnAt) < TurnTime))
            {
                return Task.CompletedTask;
            }

            EndTurn(transfer);
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue((transfer, turn));
            Admit();
            if (_waiting.Count > 0 && !_isWatching)
            {
                _isWatching = true;
                _ = WatchAsync();
            }

            return turn.Task.WaitAsync(cancellationToken);
        }
    }

    private void EndStep(Transfer transfer, double bytes)
    {
        Interlocked.Increment(ref _progress);
        lock (_lock)
        {
            transfer.IsInStep = false;
            transfer.ChangedAt = time.GetTimestamp();
            _bytesPerSecond = MeasureRate() + bytes;
            _measuredAt = transfer.ChangedAt;
            Admit();
        }
    }

    private void Close(Transfer transfer)
    {
        lock (_lock)
        {
            transfer.IsClosed = true;
            EndTurn(transfer);
            Admit();
        }
    }

    // A moving average with a time constant of one second.
    private double MeasureRate() => _bytesPerSecond * Math.Exp(-time.GetElapsedTime(_measuredAt).TotalSeconds);

    private void EndTurn(Transfer transfer) => _runningBytes -= _running.Remove(transfer) ? transfer.Weight : 0;

    private void Admit()
    {
        while (_waiting.Count > 0 && _runningBytes < Math.Max(MinBytes, MeasureRate() * Horizon.TotalSeconds))
        {
            var (transfer, turn) = _waiting.Dequeue();
            if (!transfer.IsClosed && _running.Add(transfer))
            {
                var now = time.GetTimestamp();
                _congestedAt = time.GetElapsedTime(transfer.ChangedAt, now) >= TurnTime ? now : _congestedAt;
                _runningBytes += transfer.Weight;
                transfer.TurnAt = now;
                transfer.ChangedAt = now;
            }

            turn.SetResult();
        }
    }

    private async Task WatchAsync()
    {
        do
        {
            await Task.Delay(IdleTime, time);
        } while (EndUnusedTurns());
    }

    /// <summary>Returns true if transfers are still waiting.</summary>
    private bool EndUnusedTurns()
    {
        lock (_lock)
        {
            _running.Where(IsUnused).ToList().ForEach(EndTurn);
            Admit();
            _isWatching = _waiting.Count > 0;
            return _isWatching;
        }

        bool IsUnused(Transfer transfer) =>
            time.GetElapsedTime(transfer.ChangedAt) >= (transfer.IsInStep ? StallTime : IdleTime);
    }

    /// <summary>One read or write of a shard. Each wait for the network is a step. Its properties belong to the window.</summary>
    /// <param name="weight">The number of bytes that it is assumed to have in flight.</param>
    internal sealed class Transfer(TransferWindow window, int weight) : IDisposable
    {
        public int Weight => weight;

        public long TurnAt { get; set; }

        public long ChangedAt { get; set; }

        public bool IsInStep { get; set; }

        public bool IsClosed { get; set; }

        /// <summary>Waits for a turn, unless the transfer still has one.</summary>
        public Task BeginStepAsync(CancellationToken cancellationToken) =>
            window.BeginStepAsync(this, cancellationToken);

        public void EndStep(int bytes) => window.EndStep(this, bytes);

        /// <summary>Ends the step in which the peer responded.</summary>
        /// <param name="bytes">The data that this step sent.</param>
        /// <param name="diskTime">How long the peer waited for its disk. That does not load the link, so the window grows to cover it.</param>
        public void OnResponse(int bytes, TimeSpan diskTime) =>
            window.EndStep(this, Math.Max(bytes, MinTransferBytes) + (weight * (diskTime / Horizon)));

        public void Dispose() => window.Close(this);
    }
}
