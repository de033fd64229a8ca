namespace BleepStore.Api.Operations.Buckets;

/// <summary>
/// Limits how many listing pages are built concurrently. Building a page is CPU-bound and holds up to 1,000 records. More concurrency would
/// not improve throughput and would keep those records alive long enough to be promoted to Gen2.
/// </summary>
internal sealed class ListingLimiter : IDisposable
{
    private readonly SemaphoreSlim _semaphore = new(Math.Max(2, Environment.ProcessorCount));

    /// <summary>Acquires a lease. Dispose it after serializing the response and before sending it, so that slow clients do not block listings.</summary>
    public async ValueTask<Lease> AcquireAsync(CancellationToken cancellationToken)
    {
        await _semaphore.WaitAsync(cancellationToken);
        return new Lease(_semaphore);
    }

    public void Dispose() => _semaphore.Dispose();

    /// <summary>A lease for building one page.</summary>
    public readonly struct Lease(SemaphoreSlim free) : IDisposable
    {
        public void Dispose() => free.Release();
    }
}
