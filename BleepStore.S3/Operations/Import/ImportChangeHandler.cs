using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// Handles the list, update and remove requests of <c>bleepstore import</c>. List returns the object versions in the target bucket. Update
/// and remove apply to an imported version that has since been changed or deleted on the source server.
/// </summary>
internal sealed class ImportChangeHandler(
    IMetadataStore metadata,
    ImportedAccess access,
    TimeProvider time,
    IDeletionObserver? deletions = null
) : IS3Handler
{
    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var bucket = await ImportProtocol.GetBucketAsync(metadata, request, cancellationToken);
        var action = request.Query[ImportProtocol.Parameter];
        if (action == ImportProtocol.List)
        {
            return await ListAsync(
                bucket,
                await ImportProtocol.ReadBodyAsync(request, ImportJson.Default.ListRequest, cancellationToken),
                cancellationToken
            );
        }

        var sent = ImportProtocol.ReadVersion(request).Version;
        var stored = await metadata.FindVersionAsync(bucket.BucketId, sent.Key, sent.Order, cancellationToken);
        if (stored?.VersionId != sent.VersionId)
        {
            return ImportProtocol.Respond(
                action == ImportProtocol.Remove ? WriteStatus.Done : WriteStatus.ObjectChanged,
                bucket,
                []
            );
        }

        var losses = new List<string>();
        ObjectRecord? changed = null;
        if (action == ImportProtocol.Update)
        {
            // A rule that the bucket has gained since the import must not change an ACL along with another attribute.
            var acl =
                ImportMark.Parse(sent.ImportMark)?.Acl == ImportMark.Parse(stored.ImportMark)?.Acl
                    ? ImportedAcl.Parse(ImportedAcl.Format(sent.Acl, ""), bucket.OwnerId)
                    : await access.AdaptVersionAsync(sent.Acl, bucket, losses, cancellationToken);
            changed = Merge(stored, sent with { Acl = acl }, bucket.OwnerId, losses);
            if (changed == stored)
            {
                return ImportProtocol.Respond(WriteStatus.Done, bucket, losses);
            }
        }
        else if (
            ImportMark.Parse(stored.ImportMark) is not { } mark
            || mark != mark.WithAttributes(stored, bucket.OwnerId)
        )
        {
            throw ImportProtocol.Invalid("The version's tags, ACL or lock were changed locally.");
        }

        // Object Lock can forbid removing the version. If this server's clock ran fast, a retention period would end early. To prevent
        // that, also read the database's or cluster's clock, and check the lock against the earlier of the two times.
        var now = (await metadata.CheckTimeAsync(time.GetUtcNow(), cancellationToken)).Earliest;
        var command = new ChangeImportedVersion
        {
            Time = now,
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Expected = stored,
            Changed = changed,
        };
        var outcome = await (changed is null ? deletions : null).ObserveAsync(
            new DeletionSource("import", bucket.Name, request),
            new ObjectToDelete(stored.Key, VersionId: stored.VersionId),
            stored.IsDeleteMarker,
            () => metadata.ExecuteAsync(command, cancellationToken)
        );
        return ImportProtocol.Respond(outcome.Status, bucket, losses);
    }

    /// <summary>
    /// Merges the source's tags, ACL, legal hold and retention into the stored version. Each attribute normally takes the source's value,
    /// unless that attribute was changed on this server after the import.
    /// </summary>
    private ObjectRecord Merge(ObjectRecord stored, ObjectRecord sent, string ownerId, List<string> losses)
    {
        // A marker that arrived by replication has no attributes. Its empty ACL would look like a local change.
        if (stored is { IsDeleteMarker: true, ImportMark: null })
        {
            return stored;
        }

        var wanted = (
            ImportMark.Parse(sent.ImportMark) ?? throw ImportProtocol.Invalid("The import request is incomplete.")
        ).WithAttributes(sent, ownerId);
        var local = wanted.WithAttributes(stored, ownerId);
        var imported = ImportMark.Parse(stored.ImportMark);
        var merged = stored;
        var now = time.GetUtcNow();
        var extendsRetention = sent.Lock.Mode >= stored.Lock.Mode && sent.Lock.RetainUntil >= stored.Lock.RetainUntil;
        var mark = wanted with
        {
            Tags = Choose("tags", of => of.Tags, () => merged with { Tags = sent.Tags }),
            Acl = Choose("ACL", of => of.Acl, () => merged with { Acl = sent.Acl }),
            Hold = Choose(
                "legal hold",
                of => of.Hold,
                () => MergeLock(VersionAttributes.Hold),
                sent.Lock.LegalHold == LegalHold.On
            ),
            Retention = Choose(
                "retention",
                of => of.Retention,
                () => MergeLock(VersionAttributes.Retention),
                extendsRetention
            ),
        };
        return imported is null ? merged : merged with { ImportMark = mark.ToString() };

        // Returns null if the stored lock forbids the change.
        ObjectRecord? MergeLock(VersionAttributes attribute)
        {
            var locked = LockMerge.Apply(merged.Lock, sent.Lock, attribute, now, bypassesGovernance: true);
            return locked == merged.Lock ? null : merged with { Lock = locked };
        }

        // Merges one attribute and returns the digest to record in the ImportMark. If the source has added a legal hold or extended the
        // retention period, that change is applied even if the attribute was also changed locally.
        string Choose(
            string name,
            Func<ImportMark, string> digest,
            Func<ObjectRecord?> apply,
            bool addsProtection = false
        )
        {
            var before = imported is null ? null : digest(imported);
            if (digest(wanted) == before || digest(wanted) == digest(local))
            {
                return digest(wanted);
            }

            if ((digest(local) == before || addsProtection) && apply() is { } applied)
            {
                merged = applied;
                return digest(wanted);
            }

            losses.Add(
                $"The source's change to the {name} was not applied, "
                    + "because the value was also changed on this server, or compliance-mode retention forbids the change."
            );
            return before ?? "";
        }
    }

    private async ValueTask<S3Response> ListAsync(
        BucketRecord bucket,
        ListRequest list,
        CancellationToken cancellationToken
    )
    {
        var query = new VersionListQuery(
            list.Prefix,
            "",
            list.KeyMarker,
            list.VersionIdMarker,
            Math.Clamp(list.Limit, 1, S3Limits.MaxListKeys)
        );
        var page = await metadata.ListVersionsAsync(bucket.BucketId, query, cancellationToken);
        var versions = new List<StoredVersion>();
        foreach (var (version, _) in page.Versions)
        {
            var stored = new StoredVersion(
                version.Key,
                version.VersionId,
                version.IsDeleteMarker,
                version.Size,
                version.ETag,
                version.LastModified,
                version.Order,
                version.ImportMark,
                version.Replication is { IsReplica: true }
            )
            {
                Acl = version.IsDeleteMarker ? null : ImportedAcl.Format(version.Acl, bucket.OwnerId),
                IsExpiryMarker = await ImportedExpiries.IsExpiryMarkerAsync(
                    metadata,
                    bucket.BucketId,
                    version,
                    cancellationToken
                ),
            };
            versions.Add(stored);
        }

        return ImportProtocol.Respond(
            new ListResponse([.. versions], page.IsTruncated),
            ImportJson.Default.ListResponse
        );
    }
}
