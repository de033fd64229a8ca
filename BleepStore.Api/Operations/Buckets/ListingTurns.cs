namespace BleepStore.Api.Operations.Buckets;

/// <summary>
/// Limits how many listing pages are built concurrently. Building a page is CPU-bound and holds up to 1,000 records. More concurrency would not
/// improve throughput and would promote those records to Gen2.
/// </summary>
internal sealed class ListingTurns : IDisposable
{
    private readonly SemaphoreSlim _free = new(Math.Max(2, Environment.ProcessorCount));

    /// <summary>Acquires a lease. Dispose it after serializing the response and before sending it, so that slow clients do not block listings.</summary>
    public async ValueTask<Turn> TakeAsync(CancellationToken cancellationToken)
    {
        await _free.WaitAsync(cancellationToken);
        return new Turn(_free);
    }

    public void Dispose() => _free.Dispose();

    /// <summary>A lease for building one page.</summary>
    public readonly struct Turn(SemaphoreSlim free) : IDisposable
    {
        public void Dispose() => free.Release();
    }
}
