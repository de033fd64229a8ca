namespace BleepStore.Storage.Tiers;

/// <summary>The result of a tier's check.</summary>
/// <param name="Problem">Why the tier cannot be written, as a sentence for the operator. Null if it can.</param>
/// <param name="IsOwned">True if the location has proven to belong to this metadata. Only then is a blob deleted, or reported as missing.</param>
internal sealed record TierVerdict(string? Problem, bool IsOwned)
{
    public static readonly TierVerdict Usable = new(Problem: null, IsOwned: true);

    /// <summary>True if the tier is at its location and responds, but belongs to another copy of the store or is an outdated copy.</summary>
    public bool IsForeign { get; init; }

    /// <summary>True if the tier is unusable only because this store may be a clone. A claim ends that.</summary>
    public bool IsHeldBack { get; init; }

    /// <summary>True if the location stays with the original even after a claim, because this store was only partly restored.</summary>
    public bool IsLeftToOriginal { get; init; }

    /// <summary>True if the latest renewal of the ownership token has not reached the tier. See <see cref="DeletionAllowance"/>.</summary>
    public bool IsUnrenewed { get; init; }

    /// <summary>True if the <see cref="Problem"/> is a lack of space.</summary>
    public bool IsFull { get; init; }

    /// <summary>True while another server of the store lacks the tier.</summary>
    public bool IsMissingOnPeer { get; init; }

    /// <summary>True if the check failed before it could decide, such as during an outage.</summary>
    public bool IsUnreachable { get; init; }
}

/// <summary>Connects to the location of a <see cref="StorageTier"/>, and decides what this server may do there.</summary>
internal interface ITierGuard : IAsyncDisposable
{
    /// <summary>The tier's blobs. Null until a check has found the tier at its location.</summary>
    IObjectStorage? Storage { get; }

    /// <summary>True if this process must neither write nor delete.</summary>
    bool IsReadOnly { get; }

    /// <summary>Connects if necessary, and examines the location. Throws if it is unreachable. Calls do not overlap.</summary>
    ValueTask<TierVerdict> CheckAsync(CancellationToken cancellationToken);

    /// <summary>Announces that the next check precedes a deletion.</summary>
    void PrepareDeletion() { }

    /// <summary>Makes sure that the blob will be found and deleted if the metadata never references it.</summary>
    ValueTask PrepareWriteAsync(BlobId blob, CancellationToken cancellationToken);
}
