using BleepStore.S3.Requests;

namespace BleepStore.S3.Operations.Buckets;

/// <summary>
/// Limits how many pages of list results are built concurrently, and shares that capacity fairly among tenants. A <see cref="Tenant"/> is
/// either one account or the anonymous users of that account's buckets. Building a page is CPU-bound, so more concurrency would not improve
/// throughput. It would only keep each page's records (up to 1,000) in memory long enough for the GC to promote them to Gen2. Thread-safe.
/// </summary>
/// <param name="slots">
/// The limit on concurrent listings across all tenants. When the limit is reached, a tenant with no running listing can still start one, as
/// long as the total stays within 150% of the limit.
/// </param>
internal sealed class ListingLimiter(int slots)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Tenant, int> _running = [];
    private readonly Dictionary<Tenant, LinkedList<TaskCompletionSource>> _queues = [];

    // The tenants that have waiting listings, least recently served first.
    private readonly List<Tenant> _turns = [];
    private int _total;

    public static int DefaultSlots => Math.Max(2, Environment.ProcessorCount);

    public int WaitingRequests { get; private set; }

    /// <summary>
    /// Waits for a free slot and returns a lease on it. Dispose the lease after serializing the response but before sending the response,
    /// so that a slow client does not hold the slot.
    /// </summary>
    public ValueTask<Lease> AcquireAsync(Tenant tenant, CancellationToken cancellationToken)
    {
        LinkedListNode<TaskCompletionSource> node;
        lock (_lock)
        {
            if (TryStart(tenant))
            {
#pragma warning disable CA2000 // The caller disposes.
                return ValueTask.FromResult(new Lease(this, tenant));
#pragma warning restore CA2000
            }

            if (!_queues.TryGetValue(tenant, out var queue))
            {
                _queues[tenant] = queue = [];
                _turns.Add(tenant);
            }

            node = queue.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            WaitingRequests++;
        }

        return WaitAsync(tenant, node, cancellationToken);
    }

    private async ValueTask<Lease> WaitAsync(Tenant tenant, LinkedListNode<TaskCompletionSource> node, CancellationToken cancellationToken)
    {
        await node.Value.Task.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            // Release may have granted this request a slot just after the request was canceled. Release dequeues every request that it
            // grants a slot to, so a request that is not in the queue holds a slot.
            if (node.List is null)
            {
                return new Lease(this, tenant);
            }

            Dequeue(tenant, node);
        }

        throw new OperationCanceledException(cancellationToken);
    }

    private bool TryStart(Tenant tenant)
    {
        var running = _running.GetValueOrDefault(tenant);
        if (_total >= (running == 0 ? slots + (slots / 2) : slots))
        {
            return false;
        }

        _running[tenant] = running + 1;
        _total++;
        return true;
    }

    private void Release(Tenant tenant)
    {
        lock (_lock)
        {
            _total--;
            if (--_running[tenant] == 0)
            {
                _running.Remove(tenant);
            }

            // Serve the tenant with the fewest running listings first, so that a tenant with slow listings cannot take more than its share.
            while (_turns.Count > 0 && _turns.MinBy(waiting => _running.GetValueOrDefault(waiting)) is var next && TryStart(next))
            {
                _turns.Remove(next);
                _turns.Add(next);
                var node = _queues[next].First!;
                Dequeue(next, node);
                node.Value.SetResult();
            }
        }
    }

    private void Dequeue(Tenant tenant, LinkedListNode<TaskCompletionSource> node)
    {
        var queue = _queues[tenant];
        queue.Remove(node);
        WaitingRequests--;
        if (queue.Count == 0)
        {
            _queues.Remove(tenant);
            _turns.Remove(tenant);
        }
    }

    /// <summary>A lease for building one page.</summary>
    public readonly struct Lease(ListingLimiter limiter, Tenant tenant) : IDisposable
    {
        public void Dispose() => limiter.Release(tenant);
    }
}
