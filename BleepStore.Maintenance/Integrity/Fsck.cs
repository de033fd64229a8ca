using BleepStore.Common;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Integrity;

/// <summary>Options for an fsck run.</summary>
/// <param name="Boot">
/// Identifies the current server run, from start to shutdown. If no server is running, it identifies the next run. A blob written during
/// that server run is not reported as unreferenced, because its write may still be in progress.
/// </param>
/// <param name="IsDeep">Reads each blob in full instead of only its header and first and last bytes.</param>
/// <param name="MayRepair">Applies repairs that cannot lose data. Requires exclusive access to the store.</param>
/// <param name="Tiers">The tiers, if they are to be read and listed. Otherwise, null.</param>
internal sealed record FsckSettings(
    NodeBoot Boot,
    bool IsDeep = false,
    bool MayRepair = false,
    StorageTiers? Tiers = null
)
{
    /// <inheritdoc cref="ScrubSettings.OmitsOfflineDisks"/>
    public bool OmitsOfflineDisks { get; init; }
}

/// <summary>
/// Checks that the metadata and the stored object data (blobs) are consistent. Three phases check the object and part records, the owner
/// rows, and the blobs, in that order. An owner row maps a blob to its object or part. Differences caused by concurrent writes and deletes
/// are ignored.
/// </summary>
internal sealed class Fsck(
    IMetadataStore metadata,
    IObjectStorage storage,
    ObjectReader reader,
    ReaderRegistry readers,
    TimeProvider time
)
{
    public async ValueTask RunAsync(FsckSettings settings, CheckRun run, CancellationToken cancellationToken)
    {
        var scope = new FsckScope(
            metadata,
            new MetadataReadAhead(metadata, isFsck: true),
            storage,
            reader,
            readers,
            time,
            settings,
            run
        );
        await new RecordCheck(scope).RunAsync(cancellationToken);
        await new OwnerCheck(scope).RunAsync(cancellationToken);
        await new ShardIndexCheck(scope).RunAsync(cancellationToken);
        await new OrphanCheck(scope).RunAsync(cancellationToken);

        // Verify the database as a whole, because the phases above skip some tables, such as those for users and events.
        await metadata.VerifyAsync(cancellationToken);
        scope.Tiers.Finish(run);
    }
}

/// <summary>State shared by the phases of an fsck run.</summary>
internal sealed class FsckScope(
    IMetadataStore metadata,
    MetadataReadAhead readAhead,
    IObjectStorage storage,
    ObjectReader reader,
    ReaderRegistry readers,
    TimeProvider time,
    FsckSettings settings,
    CheckRun run
)
{
    public IMetadataStore Metadata { get; } = metadata;

    public IObjectStorage Storage { get; } = storage;

    public TimeProvider Time { get; } = time;

    public FsckSettings Settings { get; } = settings;

    public CheckRun Run { get; } = run;

    public MetadataReadAhead ReadAhead { get; } = readAhead;

    public StoreScanner Scanner { get; } = new(metadata, readers, readAhead);

    public OwnedSegments Segments { get; } = new(metadata);

    public OwnerIndex Owners { get; } = new(new StoreScanner(metadata, readers));

    public GarbageIndex Garbage { get; } = new(metadata);

    public TierReads Tiers { get; } = new(settings.Tiers ?? StorageTiers.None, isRequested: settings.Tiers is not null);

    public SegmentProbe Probe =>
        field ??= new(
            reader.WithInlineBodiesFrom(ReadAhead.FindInlineBodyAsync),
            new BandwidthLimiter(bytesPerSecond: 0, Time),
            Tiers
        );

    /// <summary>
    /// The blobs for which the first phase found a missing or incorrect owner row (the row that maps a blob to its object or part). Later
    /// phases skip these blobs.
    /// </summary>
    public HashSet<UInt128> Disputed { get; } = [];

    /// <summary>IDs of uploads that are in progress or referenced by an object.</summary>
    public HashSet<string> ReachableUploads { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns true if the blob may belong to a write that has not committed yet.</summary>
    public bool IsInFlight(BlobId blob) => blob.Node == Settings.Boot.Node && blob.Boot >= Settings.Boot.Boot;
}
