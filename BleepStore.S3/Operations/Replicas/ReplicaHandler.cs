using System.Security.Cryptography;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>Handles the requests of <see cref="ReplicaProtocol"/>.</summary>
internal sealed class ReplicaHandler(
    IMetadataStore metadata,
    ReplicaReceiver receiver,
    ReplicaRemover remover,
    ReplicaUploads uploads,
    ReplicaAuthorizer authorizer,
    ObjectReader reader,
    ReaderRegistry readers,
    ListingLimiter listings,
    ReplicaOrigin origin
) : IS3Handler
{
    /// <summary>The longest range that one request may hash.</summary>
    public const long MaxHashBytes = 64L << 20;

    // A version can have tens of kilobytes of tags, metadata and grants.
    private const int PageSize = 200;

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        if (request.Definition.Method == "GET")
        {
            var isSource = await origin.IsOwnAsync(
                request.Query[ReplicaProtocol.OriginParameter],
                request.Incoming.Bucket!,
                cancellationToken
            );
            return ImportProtocol.Respond(
                new ReplicaReply
                {
                    Versions = [ReplicaProtocol.Version],
                    FeatureLevel = ServerFeatures.Current,
                    IsSource = isSource,
                },
                ReplicaJson.Default.ReplicaReply
            );
        }

        // A signed payload covers the message and the data together, so it is verified outside the data's own digests.
        using var signed =
            request.Verified.Payload is PayloadMode.Unsigned
                ? null
                : request.OpenBody(new BodyRequirements(long.MaxValue));
        var (message, data) = await ReplicaProtocol.ReadAsync(
            request,
            signed?.Content ?? request.Incoming.Body,
            cancellationToken
        );
        return ImportProtocol.Respond(
            await ReceiveAsync(data, message, cancellationToken),
            ReplicaJson.Default.ReplicaReply
        );
    }

    /// <summary>Runs an authorized request whose body holds only object data.</summary>
    /// <exception cref="S3Exception">The request was rejected.</exception>
    public async Task<ReplicaReply> ReceiveAsync(
        S3Request request,
        ReplicaMessage message,
        CancellationToken cancellationToken
    )
    {
        // The source bucket already has every version, so each delivery would seem to succeed.
        if (await origin.IsOwnAsync(message.Origin, request.Bucket.Name, cancellationToken))
        {
            throw ImportProtocol.Invalid(ReplicaOrigin.LeadsBack);
        }

        var action = request.Query[ReplicaProtocol.Parameter];
        var key = request.Query[ReplicaProtocol.KeyParameter] ?? "";
        switch (action)
        {
            case ReplicaProtocol.Check:
                ReplicaReceiver.RequireVersioning(request.Bucket);
                return new ReplicaReply
                {
                    HasObjectLock = request.Bucket.ObjectLockEnabled,
                    TestsPayloadHash = await authorizer.TestsPayloadHashAsync(request, cancellationToken),
                    Origin = origin.PrefixOf(request.Bucket.Name),
                };
            case ReplicaProtocol.Remove:
                var isRemoved = await remover.TryRemoveAsync(request, key, message, cancellationToken);
                return new ReplicaReply
                {
                    IsLocked = !isRemoved,
                    ServesOther = await remover.ServesOtherAsync(request.Bucket, key, message, cancellationToken),
                };
            case ReplicaProtocol.AddPart:
                var expected = RequireDigest(message.Md5, message.PartChecksum);
                await uploads.AddPartAsync(
                    request,
                    key,
                    message.UploadId ?? "",
                    message.PartNumber,
                    expected,
                    cancellationToken
                );
                return new ReplicaReply();
            case ReplicaProtocol.AbortUpload:
                await uploads.AbortAsync(request.Bucket, key, message.UploadId ?? "", cancellationToken);
                return new ReplicaReply();
            case ReplicaProtocol.List:
                return await ListAsync(request, key, message, cancellationToken);
            case ReplicaProtocol.Hash:
                return await HashAsync(request, key, message, cancellationToken);
            default:
                break;
        }

        // The key and the action in the query are what was authorized.
        var sender = ReplicaOrigin.Abbreviate(message.Origin);
        var version =
            message.Version is { VersionId: not null } sent
            && sent.Key == key
            && (action == ReplicaProtocol.Promote || sent.IsDeleteMarker == (action == ReplicaProtocol.Marker))
                ? sent.ToRecord() with
                {
                    Replication = ReplicationState.Replica with { Origin = sender },
                }
                : throw ImportProtocol.Invalid("The replication request is malformed.");
        version = await receiver.IdentifyAsync(request.Bucket, version, cancellationToken);
        return action switch
        {
            ReplicaProtocol.Marker => await receiver.AddMarkerAsync(request, version, cancellationToken),
            ReplicaProtocol.Update => await receiver.UpdateAsync(
                request,
                version,
                message.Changes,
                keepsAcl: false,
                cancellationToken
            ),
            ReplicaProtocol.Find => await receiver.FindAsync(request.Bucket, version, cancellationToken),
            ReplicaProtocol.Promote => await receiver.PromoteAsync(request, version, message, cancellationToken),
            ReplicaProtocol.StartUpload => await uploads.StartAsync(request, version, cancellationToken),
            _ when message.UploadId is { } uploadId => await uploads.CompleteAsync(
                request,
                version,
                uploadId,
                message.PartCount,
                cancellationToken
            ),
            _ => await receiver.AddAsync(
                request,
                version,
                RequireDigest(message.Md5, message.Version.Checksum),
                cancellationToken
            ),
        };
    }

    private static ExpectedData RequireDigest(string? md5, ReplicaChecksum? checksum) =>
        md5 is null && checksum is null
            ? throw ImportProtocol.Invalid("The data has no digest.")
            : new ExpectedData(md5, checksum?.ToRecord());

    private static bool IsForeign(ObjectRecord version) =>
        version.Replication is not { IsReplica: true } && !PromoteReplica.IsExpiration(version);

    private async Task<ReplicaReply> ListAsync(
        S3Request request,
        string prefix,
        ReplicaMessage message,
        CancellationToken cancellationToken
    )
    {
        using var slot = await listings.AcquireAsync(request.Tenant, cancellationToken);
        var query = new VersionListQuery(prefix, Delimiter: "", message.KeyMarker, message.VersionId, PageSize);
        var page = await metadata.ListVersionsAsync(request.Bucket.BucketId, query, cancellationToken);
        AuthorizationBatch.Begin(request.Verified);
        var listing = new List<ReplicaVersion>(page.Versions.Length);
        foreach (var (version, _) in page.Versions)
        {
            listing.Add(
                version.IsDeleteMarker || await authorizer.MayDescribeAsync(request, version, cancellationToken)
                    ? ReplicaVersion.Of(request.Bucket, version, request.Incoming.Dialect.IgnoresPublicAcls) with
                    {
                        IsForeign = IsForeign(version),
                    }
                    : new(version.Key, version.VersionId, version.Order, version.LastModified)
                    {
                        Size = version.Size,
                        ETag = version.ETag,
                        IsWithheld = true,
                    }
            );
        }

        return new ReplicaReply { Listing = [.. listing], IsTruncated = page.IsTruncated };
    }

    private async Task<ReplicaReply> HashAsync(
        S3Request request,
        string key,
        ReplicaMessage message,
        CancellationToken cancellationToken
    )
    {
        using var pin = readers.Enter(metadata.PublishedSequence);
        if (
            await metadata.FindVersionAsync(request.Bucket.BucketId, key, message.VersionId ?? "", cancellationToken)
            is not { } version
        )
        {
            return new ReplicaReply { IsMissing = true };
        }

        // The hashes of short ranges reveal the data.
        await authorizer.RequireReadableAsync(request, version, cancellationToken);
        pin.KeepOnly(HeldContent.Of(version));
        var dataKey = await reader.FindServerManagedKeyAsync(version.Encryption, cancellationToken);
        if (
            message is not { Offset: >= 0, Length: >= 0 and <= MaxHashBytes }
            || message.Offset > version.Size - message.Length
            || (version.Encryption is not null && dataKey is null)
        )
        {
            throw ImportProtocol.Invalid("The range is invalid, or the version's encryption key is unavailable.");
        }

        await using var data = await reader.OpenAsync(
            version,
            message.Offset,
            message.Length,
            dataKey,
            cancellationToken
        );
        return new ReplicaReply
        {
            Sha256 = Convert.ToHexStringLower(await SHA256.HashDataAsync(data, cancellationToken)),
        };
    }
}
