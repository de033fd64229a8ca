using BleepStore.S3.Requests;

namespace BleepStore.S3.Operations.Buckets;

/// <summary>
/// Limits how many pages of list results are built concurrently, and shares that capacity fairly among tenants. Building a page is
/// CPU-bound, so more concurrency would not improve throughput. It would only keep each page's records (up to 1,000) in memory long enough
/// for the GC to promote them to Gen2. Dispose a lease after serializing the response but before sending it, so that a slow client does not
/// hold the slot.
/// </summary>
internal sealed class ListingLimiter(int slots) : FairQueue<Tenant>(slots)
{
    public static int DefaultSlots => Math.Max(2, Environment.ProcessorCount);
}
