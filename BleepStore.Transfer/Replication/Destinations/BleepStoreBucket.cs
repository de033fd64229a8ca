using System.Security.Cryptography;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>A bucket on this or another BleepStore server. Replicas keep their IDs and times, so they may arrive in any order.</summary>
/// <param name="allowsUnlocked">Whether to drop the locks if the bucket does not have Object Lock.</param>
internal sealed class BleepStoreBucket(
    IReplicaChannel channel,
    SourceVersions sources,
    bool allowsUnlocked,
    TimeProvider time
) : IReplicaBucket
{
    public const string NeedsObjectLock =
        "The source bucket has Object Lock, but the destination bucket does not. Enable Object Lock at the destination.";
    public const string DropsLocks =
        "Retention and legal holds are not kept, because the destination bucket does not have Object Lock.";
    public const string KeepsLocked =
        "The version was not deleted at the destination, because Object Lock protects it there.";

    public const string Hidden =
        "The destination has a newer version or delete marker that did not come from here, and may exist nowhere else. "
        + "To serve it on both sides, replicate or copy it to this bucket. To serve this bucket's version, write the key again. "
        + "To check the key again, run 'bleepstore replication resync'.";

    public const string StillServed =
        "After the key was permanently deleted, the destination still served an object that was not replicated from here, "
        + "and may exist nowhere else. To serve it on both sides, copy it to this bucket. To check the key again, run "
        + "'bleepstore replication backfill'.";

    public async Task<DeliveryResult> SendAsync(ReplicaJob job, Delivery delivery)
    {
        SourceVersions.RequireReplicable(job.Version);
        var message = await DescribeAsync(job, delivery);
        var mayNeedOnlyUpdate = job.MayExist && !job.Version.IsDeleteMarker;
        if (mayNeedOnlyUpdate && await UpdateAsync(job, message, delivery) is { IsMissing: false } updated)
        {
            return await FinishAsync(job, message, updated, delivery);
        }

        // A late request changes nothing, unless the version has been deleted in the meantime.
        delivery.IsOrderAtRisk = job.ReplicatesDeletes;
        await RestoreMarkerAsync(job, delivery);
        var reply = job.Version.IsDeleteMarker
            ? await CallAsync(job, ReplicaProtocol.Marker, message, delivery)
            : await PutAsync(job, message, delivery);
        if (reply.WasPresent && !job.Version.IsDeleteMarker)
        {
            reply = await UpdateAsync(job, message, delivery);
        }

        return await FinishAsync(job, message, reply, delivery);
    }

    public async Task<DeliveryResult> ReleaseAsync(ReplicaJob job, Delivery delivery)
    {
        var reply = await UpdateAsync(job, await DescribeAsync(job, delivery), delivery);
        return DeliveryResult.Done with { Reason = reply.Note };
    }

    public async Task<DeliveryResult> DeleteAsync(ReplicaJob job, Delivery delivery)
    {
        var message = new ReplicaMessage
        {
            VersionId = job.Version.VersionId,
            Order = job.Version.Order,
            StaysDeleted = job.StaysDeleted,
        };
        var reply = await CallAsync(job, ReplicaProtocol.Remove, message, delivery);

        // The receipt names a null version that the destination already had. One that was refilled since has the source's order.
        if (!reply.IsLocked && job.Version.IsNull && VersionIds.FindOrder(job.Receipt ?? "") is { } formerOrder)
        {
            var byReceipt = message with { Order = formerOrder, IsReceipt = true };
            reply = await CallAsync(job, ReplicaProtocol.Remove, byReceipt, delivery);
        }

        if (reply.IsLocked)
        {
            return new DeliveryResult(DeliveryOutcome.NotReplicable, KeepsLocked);
        }

        return DeliveryResult.Done with
        {
            Difference = reply.ServesOther ? StillServed : null,
        };
    }

    public async Task<DeliveryResult> RecheckAsync(ReplicaJob job, Delivery delivery)
    {
        if (await sources.FindAsync(job, delivery.Token) is { IsDeleteMarker: false } version)
        {
            // An SSE-C version was never sent, and the destination would reject its description at every attempt.
            if (version.Encryption?.Mode != EncryptionMode.SseC)
            {
                await UpdateAsync(job, await DescribeAsync(job with { Version = version }, delivery), delivery);
            }
        }
        else if (job.WasDeleted)
        {
            await DeleteAsync(job, delivery);
        }

        return DeliveryResult.Done;
    }

    public async Task<DestinationCheck> CheckAsync(
        BucketRecord source,
        string prefix,
        Caller.Account author,
        Delivery delivery
    )
    {
        var message = new ReplicaMessage { Origin = await sources.IdentifyAsync(source, delivery.Token) };
        var reply = await ReadAsync(author, ReplicaProtocol.Check, prefix, message, delivery);
        var losesLocks = source.ObjectLockEnabled && !reply.HasObjectLock;
        var result =
            losesLocks && !allowsUnlocked
                ? new DeliveryResult(DeliveryOutcome.Rejected, NeedsObjectLock)
                : DeliveryResult.Done;
        return new DestinationCheck(result)
        {
            KeepsIdentity = true,
            Origin = reply.Origin,
            KeepsLocks = reply.HasObjectLock,
            Limitations = losesLocks ? [DropsLocks] : [],
        };
    }

    public async IAsyncEnumerable<ListedCopy> ListAsync(string prefix, Caller.Account author, Delivery delivery)
    {
        for (var message = new ReplicaMessage(); ; )
        {
            var page = await ReadAsync(author, ReplicaProtocol.List, prefix, message, delivery);
            foreach (var version in page.Listing ?? [])
            {
                yield return new ListedCopy(version.ToRecord(), version.IsWithheld, version.IsForeign);
            }

            if (page is not { IsTruncated: true, Listing: [.., var last] })
            {
                yield break;
            }

            message = new ReplicaMessage { KeyMarker = last.Key, VersionId = last.VersionId };
        }
    }

    public Task<ObjectRecord> InspectAsync(BucketRecord source, ObjectRecord listed, Delivery delivery) =>
        Task.FromResult(listed);

    public ValueTask<bool> StoresTagsAsync(string key, Delivery delivery) => ValueTask.FromResult(true);

    public async Task<string?> HashAsync(
        ObjectRecord listed,
        SourceRange range,
        Caller.Account author,
        Delivery delivery
    )
    {
        var message = new ReplicaMessage
        {
            VersionId = listed.VersionId,
            Offset = range.Offset,
            Length = range.Length,
        };
        return (await ReadAsync(author, ReplicaProtocol.Hash, listed.Key, message, delivery)).Sha256;
    }

    private static bool IsMismatch(Exception e) =>
        e is S3CallException { Code: "BadDigest" } or S3Exception { Error.Code: "BadDigest" };

    // The source's latest version can arrive beneath another one: a withdrawn version, or one whose writer's clock was ahead.
    private async Task<DeliveryResult> FinishAsync(
        ReplicaJob job,
        ReplicaMessage message,
        ReplicaReply reply,
        Delivery delivery
    )
    {
        if (reply.IsCurrent == true && !job.IsDelivered(job.Version))
        {
            // The marker can expire again while the data is on its way.
            await RestoreMarkerAsync(job, delivery);
        }

        // An import gives a null version another order than it had when its first site replicated it.
        var needsReceipt = reply.IsSeeded || reply.NullOrder != job.Version.Order;
        var receipt = needsReceipt && reply.NullOrder is { } order ? VersionIds.Of(order, salt: 0) : null;
        var done = DeliveryResult.Done with { Reason = reply.Note, Receipt = receipt };
        var now = time.GetUtcNow();
        var needsPromotion = reply is { IsMissing: false, IsCurrent: false } && job.MakesCurrent;
        var history = needsPromotion
            ? await sources
                .ListKeyAsync(job.Source, job.Version.Key, delivery.Token)
                .Take(2)
                .ToListAsync(delivery.Token)
            : [];
        var isLatestAtSource = history is [var latest, ..] && latest.Order == job.Version.Order;
        if (isLatestAtSource)
        {
            delivery.IsOrderAtRisk = true;
            string[] supersedes =
            [
                .. history.Skip(1).Select(version => version.VersionId).Append(job.Withdrawn).OfType<string>(),
            ];
            reply = await CallAsync(
                job,
                ReplicaProtocol.Promote,
                message with
                {
                    Supersedes = supersedes,
                    LatestAt = now,
                },
                delivery
            );
            done = reply.IsCurrent == true ? done : done with { Difference = Hidden };
        }

        return reply.IsMissing
            ? new DeliveryResult(DeliveryOutcome.Outage, "The replica was deleted during its delivery.")
            : done;
    }

    // A destination's lifecycle rule removes a marker that hides nothing yet. A version that is sent late must not arrive without it.
    private async Task RestoreMarkerAsync(ReplicaJob job, Delivery delivery)
    {
        if (!job.MayExist || job.Version.IsDeleteMarker)
        {
            return;
        }

        var latest = await sources
            .ListKeyAsync(job.Source, job.Version.Key, delivery.Token)
            .FirstOrDefaultAsync(delivery.Token);
        if (latest is { IsDeleteMarker: true } && job.IsDelivered(latest))
        {
            var marker = job with { Version = latest };
            await CallAsync(marker, ReplicaProtocol.Marker, await DescribeAsync(marker, delivery), delivery);
        }
    }

    private async Task<ReplicaMessage> DescribeAsync(ReplicaJob job, Delivery delivery)
    {
        var mayDropLock = allowsUnlocked && job.Version.Lock != ObjectLock.None;
        var dropsLock =
            mayDropLock && !(await CallAsync(job, ReplicaProtocol.Check, new ReplicaMessage(), delivery)).HasObjectLock;
        var version = ReplicaVersion.Of(
            job.Source,
            dropsLock ? job.Version with { Lock = ObjectLock.None } : job.Version,
            sources.IgnoresPublicAcls
        );
        return new ReplicaMessage
        {
            Version = version with
            {
                StorageClass = job.StorageClass ?? sources.GetReplicaClass(job.Version),
                KmsKeyId = version.KmsKeyId is null ? null : job.KmsKeyId ?? version.KmsKeyId,
            },
        };
    }

    private async Task<ReplicaReply> UpdateAsync(ReplicaJob job, ReplicaMessage message, Delivery delivery)
    {
        var onlyFinds = job.IsAddOnly || job.Changes == VersionAttributes.None;
        delivery.IsOrderAtRisk = !onlyFinds;
        var update = message with { Changes = job.Changes };
        var reply = await CallAsync(job, onlyFinds ? ReplicaProtocol.Find : ReplicaProtocol.Update, update, delivery);
        delivery.IsOrderAtRisk = false;
        return reply;
    }

    private async Task<ReplicaReply> PutAsync(ReplicaJob job, ReplicaMessage message, Delivery delivery)
    {
        using var data = await sources.OpenAsync(job.Source, job.Version, job.Author.AccountId, delivery.Token);
        var ranges = await data.ListRangesAsync(delivery.Token);
        var whole = ranges is [{ Number: 0 } only] ? only : null;
        if (whole is null || (whole.Length > job.MaxRequestBytes && channel is RemoteChannel))
        {
            var started = await delivery.RetryAsync(
                () => CallAsync(job, ReplicaProtocol.StartUpload, message, delivery),
                time
            );

            var parts = whole is null ? ranges : SourceRange.Split(job);

            // An upload cannot drop parts, so one that began with small parts continues with them.
            if (whole is not null && started.Parts?.Length > parts.Count)
            {
                parts = SourceRange.Split(job.InSmallParts());
            }

            var upload = message with { UploadId = started.UploadId };
            return await SendPartsAsync(job, upload, data, parts, started.Parts, delivery);
        }

        var md5 = whole is { Md5: null, Checksum: null }
            ? await data.HashAsync(whole, HashAlgorithmName.MD5, delivery)
            : whole.Md5;
        return await CallAsync(
            job,
            ReplicaProtocol.Put,
            message with
            {
                Md5 = md5,
            },
            delivery,
            ReplicaBody.Of(data, whole, job, delivery)
        );
    }

    private async Task<ReplicaReply> SendPartsAsync(
        ReplicaJob job,
        ReplicaMessage message,
        SourceData data,
        List<SourceRange> ranges,
        ReplicaPart[]? stored,
        Delivery delivery
    )
    {
        var byNumber = (stored ?? []).ToLookup(part => part.Number);
        try
        {
            foreach (var range in ranges)
            {
                var md5 = range is { Md5: null, Checksum: null }
                    ? await data.HashAsync(range, HashAlgorithmName.MD5, delivery)
                    : range.Md5;
                if (
                    !byNumber[range.Number]
                        .Any(part => part.Size == range.Length && (md5 is null || (part.Md5 ?? md5) == md5))
                )
                {
                    var checksum = ReplicaChecksum.Of(range.Checksum);
                    var body = ReplicaBody.Of(data, range, job, delivery);
                    var next = new ReplicaMessage
                    {
                        UploadId = message.UploadId,
                        PartNumber = range.Number,
                        PartChecksum = checksum,
                        Md5 = md5,
                    };
                    await delivery.RetryAsync(
                        () => CallAsync(job, ReplicaProtocol.AddPart, next, delivery, body),
                        time,
                        hasData: true
                    );
                }
            }

            return await CallAsync(job, ReplicaProtocol.Put, message with { PartCount = ranges.Count }, delivery);
        }
        catch (Exception e) when (Delivery.Classify(e) is { Outcome: DeliveryOutcome.Rejected } || IsMismatch(e))
        {
            // The parts count toward the destination's quota, and may be the wrong ones. After an outage, the next attempt resumes the upload.
            await (
                (Task)CallAsync(
                    job,
                    ReplicaProtocol.AbortUpload,
                    new ReplicaMessage { UploadId = message.UploadId },
                    delivery
                )
            ).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private Task<ReplicaReply> ReadAsync(
        Caller.Account author,
        string action,
        string key,
        ReplicaMessage message,
        Delivery delivery
    ) =>
        delivery.RetryAsync(
            () => channel.SendAsync(author, action, key, message, ReplicaBody.Empty, delivery.Token),
            time
        );

    private async Task<ReplicaReply> CallAsync(
        ReplicaJob job,
        string action,
        ReplicaMessage message,
        Delivery delivery,
        ReplicaBody? body = null
    )
    {
        delivery.ExpectProgress();
        var identified = message with { Origin = await sources.IdentifyAsync(job.Source, delivery.Token) };
        return await channel.SendAsync(
            job.Author,
            action,
            job.Version.Key,
            identified,
            body ?? ReplicaBody.Empty,
            delivery.Token
        );
    }
}
