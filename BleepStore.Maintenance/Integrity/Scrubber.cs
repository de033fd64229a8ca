using System.Runtime.CompilerServices;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Integrity;

/// <summary>Options for a scrub run.</summary>
/// <param name="BytesPerSecond">The read rate limit, or 0 for unlimited.</param>
/// <param name="WithChecksums">
/// True to also verify the MD5 and the S3 checksum. This detects an intact blob that holds another object's data.
/// </param>
/// <param name="After">The blob to resume after, or null to start from the beginning.</param>
/// <param name="ReadsTiers">True to also read the blobs in tiers.</param>
internal sealed record ScrubSettings(
    long BytesPerSecond = 0,
    bool WithChecksums = false,
    UInt128? After = null,
    bool ReadsTiers = false
)
{
    public StorageTiers Tiers { get; init; } = StorageTiers.None;

    /// <summary>Selects the blobs in tiers that are read in any case, because they were found to be corrupt.</summary>
    public Func<BlobId, bool>? IsSuspect { get; init; }

    /// <summary>True if another node answers for the tiers, so that their unread blobs are no limitation of this scrub.</summary>
    public bool LeavesTiers { get; init; }

    /// <summary>True if the caller already reports the check as incomplete because of offline disks.</summary>
    public bool OmitsOfflineDisks { get; init; }
}

/// <summary>
/// Verifies all object data and reports corrupt objects. It first reads the blobs in ID order, skipping unreferenced ones. It then reads
/// the inline bodies (object data stored in the metadata). Only the current batch of blobs is pinned (protected from garbage collection).
/// </summary>
/// <param name="pool">
/// The disk pool, or null for other storage. With a disk pool, the scrub verifies and repairs only the shards (erasure-coded pieces) on
/// this node.
/// </param>
internal sealed class Scrubber(
    IMetadataStore metadata,
    ObjectReader reader,
    ReaderRegistry readers,
    TimeProvider time,
    PoolObjectStorage? pool = null
)
{
    private const int OwnersPerPage = 500;

    private readonly ShardScrub? _shards = pool is null ? null : new ShardScrub(pool);

    /// <summary>Runs the scrub to completion.</summary>
    /// <param name="onCheckpoint">Invoked with the ID of each finished blob. A later scrub can resume after that ID.</param>
    /// <exception cref="UnreadTierException">The scrub has reached its end, but a tier was unavailable.</exception>
    public async ValueTask RunAsync(
        ScrubSettings settings,
        CheckRun run,
        Action<UInt128> onCheckpoint,
        CancellationToken cancellationToken
    )
    {
        var segments = new OwnedSegments(metadata);
        var garbage = new GarbageIndex(metadata);
        var owners = new OwnerIndex(new StoreScanner(metadata, readers));
        var throttle = new BandwidthLimiter(settings.BytesPerSecond, time);
        var readAhead = new MetadataReadAhead(metadata, isFsck: false);
        var tiers = new TierReads(settings.Tiers, settings.ReadsTiers, settings.IsSuspect);
        var probe = new SegmentProbe(reader.WithInlineBodiesFrom(readAhead.FindInlineBodyAsync), throttle, tiers);
        var expected = (await metadata.CountAllAsync(cancellationToken)).Bytes;
        run.AddLimitation(settings.OmitsOfflineDisks ? null : _shards?.FindLimitation());
        run.Begin("bytes", settings.After is null ? expected : 0);
        await foreach (var page in ListOwnersAsync(settings.After, cancellationToken))
        {
            await foreach (var (owner, owned) in PinAsync(page, segments, cancellationToken))
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (
                    owned is not null
                    && (owned.Segment.Tier is not null || _shards?.Covers(ContentWriter.ToBlob(owned.Segment)) != false)
                )
                {
                    run.CountRecord();
                    run.CountBlob();
                    // If verification fails, confirm that the blob is still in use, because a client may have just deleted or replaced it.
                    // For a part of a multipart upload, check the garbage collection queue first and the part's record second. Garbage
                    // collection removes the record before the queue entry, so at least one of the two checks sees the deletion.
                    if (
                        (
                            await VerifyAsync(owned, settings, probe, throttle, run, cancellationToken)
                            ?? (
                                settings.WithChecksums
                                    ? await JoinedDigests.FindErrorAsync(reader, owned, throttle, cancellationToken)
                                    : null
                            )
                        )
                            is { } fault
                        && (owner.UploadId is null || !await garbage.ContainsAsync(owner, cancellationToken))
                        && await segments.FindAsync(owner, cancellationToken) is not null
                    )
                    {
                        var location = await owners.LocateAsync(owner, owned, cancellationToken);
                        run.Report(
                            new Finding(fault.Kind, location, fault.Detail, new BlobId(owner.BlobId), fault.IsRepaired)
                        );
                        await ReportLinksAsync(fault, segments, owners, run, cancellationToken);
                    }
                }

                onCheckpoint(owner.BlobId);
            }
        }

        await new InlineScrub(
            metadata,
            new StoreScanner(metadata, readers, readAhead),
            probe,
            settings.WithChecksums,
            run
        ).RunAsync(cancellationToken);
        tiers.Finish(run, reportsUnread: !settings.LeavesTiers);
    }

    private async IAsyncEnumerable<IEnumerable<BlobOwner>> ListOwnersAsync(
        UInt128? after,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        if (
            _shards?.ListOwnAsync(
                await metadata.ListBackendsAsync(cancellationToken),
                after is { } id ? new BlobId(id) : null,
                cancellationToken
            ) is
            { } own
        )
        {
            await foreach (var ids in own.Chunk(OwnersPerPage))
            {
                yield return (
                    await Task.WhenAll(
                        ids.Select(blob => metadata.FindBlobOwnerAsync(blob.Value, cancellationToken).AsTask())
                    )
                ).OfType<BlobOwner>();
            }

            yield break;
        }

        for (var count = OwnersPerPage; count == OwnersPerPage; )
        {
            var page = await metadata.ListBlobOwnersAsync(after, OwnersPerPage, cancellationToken);
            yield return page;
            after = page.IsEmpty ? after : page[^1].BlobId;
            count = page.Length;
        }
    }

    /// <summary>
    /// Looks up the blobs' records, in batches if the database is remote. The blobs of a batch stay pinned until the caller has enumerated
    /// the whole batch.
    /// </summary>
    private async IAsyncEnumerable<(BlobOwner Owner, OwnedSegment? Segment)> PinAsync(
        IEnumerable<BlobOwner> owners,
        OwnedSegments segments,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var batch in owners.Chunk(metadata.IsShared ? StoreScanner.RecordsPerPage : 1))
        {
            using var holder = readers.Enter(metadata.PublishedSequence);
            var found = await segments.FindAsync(batch, cancellationToken);
            holder.KeepOnly(HeldContent.Of([.. found.Select(blob => blob.Segment?.Segment).OfType<Segment>()]));
            foreach (var blob in found)
            {
                yield return blob;
            }
        }
    }

    private async ValueTask ReportLinksAsync(
        SegmentError fault,
        OwnedSegments segments,
        OwnerIndex owners,
        CheckRun run,
        CancellationToken cancellationToken
    )
    {
        foreach (var link in fault.RepairedLinks ?? [])
        {
            if (
                await metadata.FindBlobOwnerAsync(link.Value, cancellationToken) is { } owner
                && await segments.FindAsync(owner, cancellationToken) is { } owned
            )
            {
                run.Report(
                    new Finding(
                        fault.Kind,
                        await owners.LocateAsync(owner, owned, cancellationToken),
                        fault.Detail,
                        link,
                        IsRepaired: true
                    )
                );
            }
        }
    }

    private async ValueTask<SegmentError?> VerifyAsync(
        OwnedSegment owned,
        ScrubSettings settings,
        SegmentProbe probe,
        BandwidthLimiter throttle,
        CheckRun run,
        CancellationToken cancellationToken
    )
    {
        var digests = settings.WithChecksums ? owned.Digests : null;
        if (_shards is null || owned.Segment.Tier is not null)
        {
            return await ProbeAsync();
        }

        var blob = ContentWriter.ToBlob(owned.Segment);
        var (bytes, damaged, isInDoubt) = await _shards.VerifyAsync(blob, cancellationToken);
        await throttle.WaitAsync(bytes, cancellationToken);

        // Progress is measured in bytes of object data. If ProbeAsync runs, it counts those bytes, so do not count them twice.
        var isProbed = settings.WithChecksums || isInDoubt;
        run.CountBytes(isProbed ? 0 : blob.Length);
        return (isProbed ? await ProbeAsync() : null)
            ?? (damaged > 0 ? await _shards.RepairAsync(blob.Id, damaged, cancellationToken) : null);

        ValueTask<SegmentError?> ProbeAsync() =>
            probe.ProbeWholeAsync(owned.Segment, owned.Encryption, digests, run, cancellationToken);
    }
}
