using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>
/// A bucket on any S3 server. The server assigns its own version IDs and makes the last write current, so each copy names its source in its
/// user metadata, and no version is written after a newer one.
/// </summary>
internal sealed class PlainS3Bucket(PlainS3Client client, SourceVersions sources, OpenUploads open, TimeProvider time)
    : IReplicaBucket
{
    public const string Loops =
        "The version is a copy of one that the destination holds, so the rules form a loop. Remove the rule that leads back.";

    private readonly PlainS3Copies _copies = new(client, sources);
    private readonly PlainS3Guard _guard = new(
        client,
        new PlainS3Probes(client),
        new PlainS3Copies(client, sources),
        sources
    );
    private readonly PlainS3Probes _probes = new(client);
    private readonly PlainS3Writer _writer = new(client, new PlainS3Probes(client), sources, open, time);

    private PlainS3Remover Remover => new(client, sources, _copies, _writer, time);

    public Task<DeliveryResult> SendAsync(ReplicaJob job, Delivery delivery)
    {
        SourceVersions.RequireReplicable(job.Version);

        // A key that the server rejects has nothing there for a delete marker to hide.
        return _guard.RunAsync(
            job,
            delivery,
            () => WriteAsync(job, delivery),
            problem =>
                job.Version.IsDeleteMarker && !problem.IsRewritten
                    ? DeliveryResult.Done
                    : new DeliveryResult(DeliveryOutcome.NotReplicable, problem.Reason)
        );
    }

    public Task<DeliveryResult> ReleaseAsync(ReplicaJob job, Delivery delivery) =>
        _guard.RunAsync(job, delivery, () => ReleaseCopiesAsync(job, delivery), _ => DeliveryResult.Done);

    public Task<DeliveryResult> DeleteAsync(ReplicaJob job, Delivery delivery) =>
        _guard.RunAsync(job, delivery, () => DeleteVersionAsync(job, delivery), _ => DeliveryResult.Done);

    public Task<DeliveryResult> RecheckAsync(ReplicaJob job, Delivery delivery) =>
        _guard.RunAsync(job, delivery, () => UndoLateRequestsAsync(job, delivery), _ => DeliveryResult.Done);

    public async Task<DestinationCheck> CheckAsync(
        BucketRecord source,
        string prefix,
        Caller.Account author,
        Delivery delivery
    )
    {
        client.ForgetFeatures();
        var features = await _guard.RequireOtherBucketAsync(source, delivery);
        var losesLocks = source.ObjectLockEnabled && !features.HasObjectLock;
        var versionsNote = features.IsVersioned
            ? null
            : "Only the current objects are kept, because the destination bucket does not have versioning.";
        var tagsNote = client.HasTags ? null : CopyHeaders.DropsTags;
        var locksNote = losesLocks ? BleepStoreBucket.DropsLocks : null;
        var encryptionNote = client.Target.AllowUnencrypted
            ? "Encrypted versions are stored unencrypted if the destination cannot encrypt them."
            : null;
        string?[] limitations =
        [
            "Copies have their own version IDs and modification times, and may have other ETags.",
            "ACLs, checksums and storage classes are not kept.",
            versionsNote,
            tagsNote,
            locksNote,
            encryptionNote,
        ];
        var isRejected = losesLocks && !client.Target.AllowUnlocked;
        return new DestinationCheck(
            isRejected
                ? new DeliveryResult(DeliveryOutcome.Rejected, BleepStoreBucket.NeedsObjectLock)
                : DeliveryResult.Done
        )
        {
            KeepsHistory = features.IsVersioned,
            KeepsLocks = features.HasObjectLock,
            KeepsTags = client.HasTags,
            KeepsEncryption = !client.Target.AllowUnencrypted,
            Limitations = [.. limitations.OfType<string>()],
        };
    }

    public IAsyncEnumerable<ListedCopy> ListAsync(string prefix, Caller.Account author, Delivery delivery) =>
        client.ListAsync(prefix, RemoteListing.PageSize, delivery).Select(ToListed);

    public async IAsyncEnumerable<ListedCopy> ListUnlistedAsync(
        BucketRecord source,
        string destinationId,
        string key,
        Delivery delivery
    )
    {
        if (await _probes.FindNameProblemAsync(key, delivery) is null)
        {
            await foreach (var found in _copies.ListByReceiptsAsync(source, destinationId, key, delivery))
            {
                yield return ToListed(found);
            }
        }
    }

    public async Task<ObjectRecord> InspectAsync(BucketRecord source, ObjectRecord listed, Delivery delivery)
    {
        var id = await IdOfAsync(listed, delivery);
        if (
            listed.IsDeleteMarker
            || await _copies.FindAsync(source, listed.Key, id, delivery, (listed.Size, listed.ETag))
                is not { SourceId: { } sourceId } copy
        )
        {
            return listed with { VersionId = "" };
        }

        var described = copy.Headers.Describe(listed, decodesMetadata: true);
        return described with
        {
            VersionId = sourceId,
            Order = copy.SourceOrder.GetValueOrDefault(),
            UserMetadata = described.UserMetadata.RemoveAll(pair => pair.Key == PlainS3Copy.SourceName),
            Tags = [.. await client.FindTagsAsync(listed.Key, id, delivery) ?? []],
        };
    }

    public ValueTask<bool> StoresTagsAsync(string key, Delivery delivery) => _probes.StoresTagsAsync(key, delivery);

    public async Task<string?> HashAsync(
        ObjectRecord listed,
        SourceRange range,
        Caller.Account author,
        Delivery delivery
    ) => await client.HashAsync(listed, await IdOfAsync(listed, delivery), range, delivery);

    private static ListedCopy ToListed(RemoteVersion listed) => new(listed.ToRecord());

    // The original of a withdrawn version has only its ID left to identify it.
    private static bool IsOthers(ReplicaJob job, PlainS3Copy? current) =>
        current is { SourceId: null }
        && (current.VersionId is null or ObjectRecord.NullVersion || current.VersionId != job.Withdrawn);

    // The original may have changed again since it sent a change, so it receives only those that a client made here. A delivery that only
    // adds has none, even if it has no list of changes.
    private static ReplicaJob ForOriginal(ReplicaJob job)
    {
        var changes = job.IsAddOnly ? job.Changes ?? VersionAttributes.None : job.Changes;
        return job with { Changes = changes & ~job.Relayed };
    }

    private static bool IsOriginalOf(ObjectRecord version, PlainS3Copy copy) =>
        version is { Replication.IsReplica: true, IsNull: false } && copy.VersionId == version.VersionId;

    private static DeliveryResult Superseded(ReplicaJob job, PlainS3Features features) =>
        !features.IsVersioned || job.Receipt is not null
            ? DeliveryResult.Done with
            {
                Receipt = job.Receipt,
            }
            : new DeliveryResult(
                DeliveryOutcome.NotReplicable,
                "The destination already has a newer version of the key, and cannot insert an older one."
            );

    private async Task<DeliveryResult> WriteAsync(ReplicaJob job, Delivery delivery)
    {
        var version = job.Version;
        var features = await client.GetFeaturesAsync(delivery);
        await RequireOneWayAsync(version, delivery);

        // An undelete leaves an older copy of the version, whose lock would otherwise stay for good.
        if (job.MayExist && AttributeChanges.Releasing(job.Changes, version.Lock) != VersionAttributes.None)
        {
            await ReleaseCopiesAsync(job, delivery);
        }

        var current = await _copies.FindAsync(job.Source, version.Key, versionId: null, delivery);
        if (await _copies.IsOtherSpellingAsync(job, current, delivery))
        {
            return new DeliveryResult(
                DeliveryOutcome.NotReplicable,
                "The destination takes the key for another one that has a different Unicode spelling."
            );
        }

        if (
            version is { Replication.IsReplica: true, IsDeleteMarker: false, IsNull: false }
            && await _copies.FindOriginalAsync(version.Key, version.VersionId, delivery) is { } original
        )
        {
            return await UpdateOriginalAsync(job, original, current, delivery);
        }

        if (version.IsDeleteMarker)
        {
            return await WriteMarkerAsync(job, current, features, delivery);
        }

        // A recheck can have written a second copy, so the receipt and the current object may be two copies of this version.
        var isCurrent = current?.IsOf(version) == true;
        var earlier =
            !features.IsVersioned || (isCurrent && (job.Receipt ?? current!.VersionId) == current!.VersionId)
                ? null
                : await _copies.FindEarlierAsync(job, delivery);
        var result = earlier is null ? null : await UpdateCopiesAsync(job, earlier, delivery);
        if (isCurrent)
        {
            return result ?? await _writer.UpdateAsync(job, current!, delivery);
        }

        // A version that has arrived is written again only to make it current, and never over what another writer has stored since.
        var hasArrived = result is not null || job.IsDelivered(version);
        if (hasArrived && IsOthers(job, current))
        {
            var isHidden = job.MakesCurrent && await IsLatestAsync(job, delivery);
            return (result ?? DeliveryResult.Done with { Receipt = job.Receipt }) with
            {
                Difference = isHidden ? BleepStoreBucket.Hidden : null,
            };
        }

        if (result is not null && !await IsLatestAsync(job, delivery))
        {
            return result;
        }

        if (await IsSupersededAsync(job, current, delivery))
        {
            return result ?? Superseded(job with { Receipt = null }, features);
        }

        return await _writer.PutAsync(job, current, delivery) with
        {
            Duplicates = result is null ? 0 : 1,
        };
    }

    private async Task<DeliveryResult> WriteMarkerAsync(
        ReplicaJob job,
        PlainS3Copy? current,
        PlainS3Features features,
        Delivery delivery
    )
    {
        if (await _copies.FindOriginalMarkerAsync(job.Version, delivery) is { } original)
        {
            var found = PlainS3Writer.ResultOf(original.VersionId, note: null);
            if (current is null || !await IsLatestAsync(job, delivery))
            {
                return found;
            }

            if (IsOthers(job, current))
            {
                return found with { Difference = BleepStoreBucket.Hidden };
            }
        }

        if (!await IsSupersededAsync(job, current, delivery))
        {
            return await PutMarkerAsync(job, current, features, delivery);
        }

        return job.Receipt is null && await _copies.HasMarkerInPlaceAsync(job, delivery)
            ? DeliveryResult.Done
            : Superseded(job, features);
    }

    private async Task<bool> IsSupersededAsync(ReplicaJob job, PlainS3Copy? current, Delivery delivery)
    {
        if (current?.SourceOrder is not { } order)
        {
            var newer = sources
                .ListKeyAsync(job.Source, job.Version.Key, delivery.Token)
                .TakeWhile(other => other.Order > job.Version.Order);
            if (await newer.AnyAsync(job.IsDelivered, delivery.Token))
            {
                return true;
            }

            return !await IsLatestAsync(job, delivery) && await _copies.HasNewerAsync(job, delivery);
        }

        if (order <= job.Version.Order)
        {
            return false;
        }

        // A copy that is newer than the source's latest version was withdrawn. If deletes replicate, a queued one may be about to remove it.
        var mayAwaitDelete = job is { ReplicatesDeletes: true, MakesCurrent: false } && job.IsDelivered(job.Version);
        return mayAwaitDelete || !await IsLatestAsync(job, delivery);
    }

    private async ValueTask<bool> IsLatestAsync(ReplicaJob job, Delivery delivery) =>
        (
            await sources.ListKeyAsync(job.Source, job.Version.Key, delivery.Token).FirstOrDefaultAsync(delivery.Token)
        )?.Order == job.Version.Order;

    private async Task<DeliveryResult> UndoLateRequestsAsync(ReplicaJob job, Delivery delivery)
    {
        var added = job.WasDeleted ? await Remover.RemoveAsync(job, delivery) : null;
        var found = await sources.FindAsync(job, delivery.Token);
        var isReplacedNullVersion = found is { IsNull: true } && found.Order != job.Version.Order;
        var version = isReplacedNullVersion ? null : found;
        var copies = 0;
        var hasPassedReceipt = false;
        await foreach (var copy in _copies.ListAsync(job, version?.Size, delivery))
        {
            // A late request may also have brought back earlier tags or an earlier lock. A copy that it wrote has an earlier state of both.
            copies++;
            if (version is not null)
            {
                var isKnown = job.Receipt is not null && copy.VersionId == job.Receipt;
                var catchUp = hasPassedReceipt ? job.Changes | FindCatchUp(copy, version) : null;
                var changes = isKnown ? job.Changes : catchUp;
                hasPassedReceipt |= isKnown;
                var update = IsOriginalOf(version, copy) ? ForOriginal(job) : job with { Changes = changes };
                await _writer.UpdateAsync(update with { Version = version }, copy, delivery);
            }
        }

        var restored = await Remover.RestoreCurrentAsync(job, isRemoved: added is not null, leaving: [], delivery);
        return DeliveryResult.Done with { Duplicates = Math.Max(copies - 1, 0) + (added ?? 0) + restored };
    }

    // The destination may have locked a copy that is older than the receipt's, so only a listed change weakens that lock.
    private VersionAttributes FindCatchUp(PlainS3Copy copy, ObjectRecord version)
    {
        var changes = VersionAttributes.Tags | AttributeChanges.Protecting(version.Lock, time.GetUtcNow());
        var stored = copy.Headers.Describe(version, decodesMetadata: false).Lock;

        // A copy's date is rounded up to whole seconds.
        var endsLater = stored.RetainUntil - version.Lock.RetainUntil >= TimeSpan.FromSeconds(1);
        return endsLater ? changes & ~VersionAttributes.Retention : changes;
    }

    private async ValueTask<string?> IdOfAsync(ObjectRecord listed, Delivery delivery) =>
        (await client.GetFeaturesAsync(delivery)).IsVersioned ? listed.VersionId : null;

    // A plain copy has no replica mark, so it could travel back and forth forever. Failing it also holds back the later changes of its key.
    private async Task RequireOneWayAsync(ObjectRecord version, Delivery delivery)
    {
        if (
            version.UserMetadata.FirstOrDefault(pair => pair.Key == PlainS3Copy.SourceName).Value?.Split(' ')
                is [_, var id]
            && await _copies.FindOriginalAsync(version.Key, id, delivery) is not null
        )
        {
            throw new DeliveryException(DeliveryOutcome.Rejected, Loops);
        }
    }

    // A copy of the replica would hide the newer versions at the server from which it came.
    private async Task<DeliveryResult> UpdateOriginalAsync(
        ReplicaJob job,
        PlainS3Copy original,
        PlainS3Copy? current,
        Delivery delivery
    )
    {
        var result = await _writer.UpdateAsync(ForOriginal(job), original, delivery);
        return current?.VersionId != original.VersionId && await IsLatestAsync(job, delivery)
            ? result with
            {
                Difference = BleepStoreBucket.Hidden,
            }
            : result;
    }

    private async Task<DeliveryResult> PutMarkerAsync(
        ReplicaJob job,
        PlainS3Copy? current,
        PlainS3Features features,
        Delivery delivery
    )
    {
        // A second marker would change nothing, and could travel back and forth like a copy.
        var mayHaveMarker = current is null && features.IsVersioned;
        var newest = mayHaveMarker
            ? await _copies.ListKeyAsync(job.Version.Key, delivery).FirstOrDefaultAsync(delivery.Token)
            : null;
        if (newest is { IsDeleteMarker: true } marker)
        {
            // The receipt allows deleting the marker. It is from an earlier attempt only if it hides the version that was delivered before.
            var isOwn =
                job.MayExist
                && await sources
                    .ListKeyAsync(job.Source, job.Version.Key, delivery.Token)
                    .FirstOrDefaultAsync(
                        other => other.Order < job.Version.Order && job.IsDelivered(other),
                        delivery.Token
                    )
                    is { IsDeleteMarker: false };
            return PlainS3Writer.ResultOf(job.Receipt ?? (isOwn ? marker.VersionId : null), note: null);
        }

        // Without versioning, a delete destroys the object, so it must be one that replication wrote.
        return !features.IsVersioned && current is { SourceId: null }
            ? new DeliveryResult(
                DeliveryOutcome.NotReplicable,
                "The object at the destination was not deleted, because replication did not write it."
            )
            : PlainS3Writer.ResultOf(
                (await client.ChangeAsync(client.Call(HttpMethod.Delete, job.Version.Key), delivery))[
                    "x-amz-version-id"
                ],
                note: null
            );
    }

    // A surplus copy above the known one is current, or becomes current if the versions after it are deleted.
    private async Task<DeliveryResult> UpdateCopiesAsync(ReplicaJob job, PlainS3Copy known, Delivery delivery)
    {
        var version = job.Version;
        await foreach (
            var listed in _copies
                .ListKeyAsync(version.Key, delivery)
                .TakeWhile(listed => listed.VersionId != known.VersionId)
        )
        {
            if (listed.IsDeleteMarker || listed.Size != version.Size)
            {
                continue;
            }

            // Encrypted copies of the same data can have different ETags.
            var mayHaveSameData =
                listed.ETag == known.ETag?.Trim('"') || known.Headers[EncryptionHeaders.Algorithm] is not null;
            if (!mayHaveSameData)
            {
                continue;
            }

            var copy = await _copies.FindAsync(job.Source, version.Key, listed.VersionId, delivery);
            if (copy is not null && copy.IsOf(version))
            {
                await _writer.UpdateAsync(job, copy, delivery);
            }
        }

        return await _writer.UpdateAsync(job, known, delivery);
    }

    private async Task<DeliveryResult> ReleaseCopiesAsync(ReplicaJob job, Delivery delivery)
    {
        var version = job.Version;
        if (
            version is { Replication.IsReplica: true, IsNull: false }
            && await _copies.FindOriginalAsync(version.Key, version.VersionId, delivery) is { } original
        )
        {
            return await _writer.UpdateAsync(ForOriginal(job), original, delivery);
        }

        var result = DeliveryResult.Done;
        await foreach (var copy in _copies.ListAsync(job, version.Size, delivery))
        {
            result = await _writer.UpdateAsync(job, copy, delivery);
        }

        return result;
    }

    private async Task<DeliveryResult> DeleteVersionAsync(ReplicaJob job, Delivery delivery)
    {
        if (await Remover.RemoveAsync(job, delivery) is not { } added)
        {
            return new DeliveryResult(DeliveryOutcome.NotReplicable, BleepStoreBucket.KeepsLocked);
        }

        added += await Remover.RestoreCurrentAsync(job, isRemoved: true, leaving: [], delivery);
        var key = job.Version.Key;
        var servesOther =
            !await sources.ListKeyAsync(job.Source, key, delivery.Token).AnyAsync(delivery.Token)
            && await _copies.FindAsync(job.Source, key, versionId: null, delivery) is { SourceId: null };
        return DeliveryResult.Done with
        {
            Duplicates = added,
            Difference = servesOther ? BleepStoreBucket.StillServed : null,
        };
    }
}
