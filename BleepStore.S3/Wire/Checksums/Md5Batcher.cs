using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace BleepStore.S3.Wire.Checksums;

/// <summary>
/// Computes the MD5 of several request bodies at once with SIMD. A single MD5 is inherently sequential, but computing several in parallel,
/// one per vector lane, takes only slightly longer than computing one. When more bodies are being hashed than there are CPUs, each buffer
/// of data waits briefly to form a batch with buffers from other bodies. Otherwise, buffers are hashed immediately.
/// </summary>
internal sealed class Md5Batcher
{
    /// <summary>The maximum time to wait for a batch to fill.</summary>
    public static readonly TimeSpan MaxBatchDelay = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// The number of buffers to hash without batching after a batch times out nearly empty. Such a timeout means that uploads are too slow
    /// to fill batches.
    /// </summary>
    public const int BypassCountAfterTimeout = 64;

    // PipelinedMd5 needs about 1 MiB of memory for each body that it hashes on a second thread, so the number of such bodies is limited.
    private const int MaxPipelinedBodies = 8;

    private readonly Lock _lock = new();
    private readonly Queue<Md5Digest> _waiting = new();
    private readonly ITimer _deadline;
    private readonly int _lanes;
    private readonly int _minBatchSize;
    private readonly int _processors;
    private readonly BatchHasher _hash;
    private int _bodies;
    private int _bypassRemaining;
    private int _running;
    private bool _isDeadlineSet;

    private Md5Batcher(int lanes, int minBatchSize, BatchHasher hash, TimeProvider time, int processors)
    {
        _lanes = lanes;
        _minBatchSize = minBatchSize;
        _hash = hash;
        _processors = processors;
        _deadline = time.CreateTimer(_ => OnDeadline(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private delegate void BatchHasher(Span<Md5Digest> digests);

    /// <summary>The process-wide instance, which uses the widest vectors that the CPU supports.</summary>
    public static Md5Batcher Shared { get; } =
        Vector512.IsHardwareAccelerated ? Create<SixteenLanes>(TimeProvider.System, Environment.ProcessorCount)
        : Avx2.IsSupported ? Create<EightLanes>(TimeProvider.System, Environment.ProcessorCount)
        : Create<OneLane>(TimeProvider.System, Environment.ProcessorCount);

    /// <summary>True if there are enough CPUs to hash every active body on a second thread. See <see cref="PipelinedMd5"/>.</summary>
    public bool HasSpareProcessor => Volatile.Read(ref _bodies) <= Math.Min(_processors / 2, MaxPipelinedBodies);

    /// <summary>Creates an instance with the given vector width.</summary>
    /// <param name="time">Provides the batch timer.</param>
    /// <param name="processors">
    /// The maximum number of concurrent batches. Batching starts when more than this many bodies are being hashed.
    /// </param>
    public static Md5Batcher Create<TLanes>(TimeProvider time, int processors)
        where TLanes : unmanaged, IMd5Lanes<TLanes>
        => new(TLanes.Count, TLanes.MinBatchSize, Hash<TLanes>, time, processors);

    /// <summary>Records that hashing of a large body has started.</summary>
    public void Enter() => Interlocked.Increment(ref _bodies);

    /// <summary>Records that hashing of a large body has ended.</summary>
    public void Leave() => Interlocked.Decrement(ref _bodies);

    /// <summary>Returns true if the next buffer should be batched instead of hashed immediately.</summary>
    public bool ShouldBatch()
        => _lanes > 1
            && Volatile.Read(ref _bodies) > _processors
            && (Volatile.Read(ref _bypassRemaining) <= 0 || Interlocked.Decrement(ref _bypassRemaining) < 0);

    /// <summary>Queues the pending blocks of <paramref name="digest"/>.</summary>
    public void Add(Md5Digest digest)
    {
        lock (_lock)
        {
            _waiting.Enqueue(digest);
            StartOrWait();
        }
    }

    private void StartOrWait()
    {
        while (_waiting.Count >= _lanes && _running < _processors)
        {
            Start();
        }

        if (_waiting.Count > 0 && !_isDeadlineSet)
        {
            _isDeadlineSet = true;
            _deadline.Change(MaxBatchDelay, Timeout.InfiniteTimeSpan);
        }
    }

    private void OnDeadline()
    {
        lock (_lock)
        {
            _isDeadlineSet = false;
            if (_waiting.Count > 0 && _running == 0)
            {
                if (_waiting.Count < _minBatchSize)
                {
                    Volatile.Write(ref _bypassRemaining, BypassCountAfterTimeout);
                }

                Start();
            }

            StartOrWait();
        }
    }

    private void Start()
    {
        var digests = new Md5Digest[Math.Min(_lanes, _waiting.Count)];
        for (var i = 0; i < digests.Length; i++)
        {
            digests[i] = _waiting.Dequeue();
        }

        _running++;
        ThreadPool.UnsafeQueueUserWorkItem(new Batch(this, digests), preferLocal: false);
    }

    private void Hash(Span<Md5Digest> digests)
    {
        while (digests.Length >= _minBatchSize)
        {
            _hash(digests);
            var left = 0;
            foreach (var digest in digests)
            {
                if (digest.Blocks > 0)
                {
                    digests[left++] = digest;
                }
                else
                {
                    digest.Complete();
                }
            }

            digests = digests[..left];
        }

        foreach (var digest in digests)
        {
            digest.HashScalar();
            digest.Complete();
        }

        lock (_lock)
        {
            _running--;
            StartOrWait();
        }
    }

    /// <summary>Hashes the digests in parallel, one per lane, until one of them has no pending blocks left.</summary>
    private static unsafe void Hash<TLanes>(Span<Md5Digest> digests)
        where TLanes : unmanaged, IMd5Lanes<TLanes>
    {
        var blocks = stackalloc byte*[TLanes.Count];
        Span<uint> state = stackalloc uint[Md5Rounds.StateWords * TLanes.Count];
        var count = int.MaxValue;
        for (var lane = 0; lane < TLanes.Count; lane++)
        {
            // Unused lanes duplicate the last digest, and their results are discarded.
            var digest = digests[Math.Min(lane, digests.Length - 1)];
            blocks[lane] = digest.Next;
            count = Math.Min(count, digest.Blocks);
            for (var word = 0; word < Md5Rounds.StateWords; word++)
            {
                state[(word * TLanes.Count) + lane] = digest.State[word];
            }
        }

        Md5Rounds.Run<TLanes>(state, blocks, count);
        for (var lane = 0; lane < digests.Length; lane++)
        {
            for (var word = 0; word < Md5Rounds.StateWords; word++)
            {
                digests[lane].State[word] = state[(word * TLanes.Count) + lane];
            }

            digests[lane].Advance(count);
        }
    }

    /// <summary>A thread pool work item that hashes one batch.</summary>
    private sealed class Batch(Md5Batcher batches, Md5Digest[] digests) : IThreadPoolWorkItem
    {
        /// <inheritdoc/>
        public void Execute() => batches.Hash(digests);
    }
}
