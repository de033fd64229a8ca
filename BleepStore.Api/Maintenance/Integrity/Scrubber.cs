using BleepStore.Api.Rules.Content;
using BleepStore.Metadata;
using BleepStore.Storage;

namespace BleepStore.Api.Maintenance.Integrity;

/// <summary>Options for a scrub run.</summary>
/// <param name="BytesPerSecond">The read rate limit, or 0 for unlimited.</param>
/// <param name="WithChecksums">Also verifies the MD5 and S3 checksum, which detects swapped blobs.</param>
/// <param name="After">The blob to resume after, or null to start from the beginning.</param>
internal sealed record ScrubSettings(long BytesPerSecond = 0, bool WithChecksums = false, UInt128? After = null);

/// <summary>
/// Reads and verifies all blobs in ID order, then all inline bodies (object data stored in the metadata), and reports corrupt objects. Only
/// the blob being read is pinned against garbage collection. Unreferenced blobs are skipped.
/// </summary>
internal sealed class Scrubber(IMetadataStore metadata, ObjectReader reader, ReaderRegistry readers, TimeProvider time)
{
    private const int OwnersPerPage = 500;

    /// <summary>Runs the scrub to completion.</summary>
    /// <param name="onCheckpoint">Invoked after each blob with a position from which a later scrub can resume.</param>
    public async ValueTask RunAsync(ScrubSettings settings, CheckRun run, Action<UInt128> onCheckpoint, CancellationToken cancellationToken)
    {
        var segments = new OwnedSegments(metadata);
        var garbage = new GarbageIndex(metadata);
        var owners = new OwnerIndex(new StoreScanner(metadata, readers));
        var probe = new SegmentProbe(reader, new Throttle(settings.BytesPerSecond, time));
        var expected = (await metadata.CountAllAsync(cancellationToken)).Bytes;
        run.Begin("bytes", settings.After is null ? expected : 0);
        for (var after = settings.After; ;)
        {
            var page = await metadata.ListBlobOwnersAsync(after, OwnersPerPage, cancellationToken);
            foreach (var owner in page)
            {
                cancellationToken.ThrowIfCancellationRequested();
                using var holder = readers.Enter(metadata.PublishedSequence);
                if (await segments.FindAsync(owner, cancellationToken) is { } owned)
                {
                    holder.KeepOnly(HeldContent.Of([owned.Segment]));
                    run.CountRecord();
                    run.CountBlob();
                    var digests = settings.WithChecksums ? owned.Digests : null;
                    // Recheck, so that data deleted or replaced concurrently is not reported. Look for a pending deletion before looking
                    // for the part, because garbage collection removes the part first and its pending deletion entry second.
                    if (await probe.ProbeWholeAsync(owned.Segment, owned.Encryption, digests, run, cancellationToken) is { } fault
                        && (owner.UploadId is null || !await garbage.ContainsAsync(owner, cancellationToken))
                        && await segments.FindAsync(owner, cancellationToken) is not null)
                    {
                        var location = await owners.LocateAsync(owner, owned, cancellationToken);
                        run.Report(new Finding(fault.Kind, location, fault.Detail, new BlobId(owner.BlobId)));
                    }
                }

                onCheckpoint(owner.BlobId);
            }

            if (page.Length < OwnersPerPage)
            {
                break;
            }

            after = page[^1].BlobId;
        }

        await new InlineScrub(metadata, new StoreScanner(metadata, readers), probe, settings.WithChecksums, run).RunAsync(cancellationToken);
    }
}
