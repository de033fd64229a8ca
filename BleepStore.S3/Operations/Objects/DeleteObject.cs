using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Objects;

/// <summary>DeleteObject: https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObject.html</summary>
internal sealed class DeleteObject(IMetadataStore metadata, ObjectDeleter deleter, TimeProvider time) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("DeleteObject", "DELETE", S3Resource.Object)
        {
            Summary =
                "Deletes an object or version, or adds a delete marker in a versioned bucket. Succeeds if the object does not exist.",
            OptionalQuery = ["versionId"],
            OptionalHeaders =
            [
                .. WriteConditions.DeleteHeaders,
                GovernanceBypass.Header,
                "x-amz-expected-bucket-owner",
            ],
            SuccessStatus = 204,
            Event = EventTypes.ObjectDeleted,
            Notification = "s3:ObjectRemoved",
            Errors = [S3Errors.NoSuchBucket, S3Errors.NoSuchKey, S3Errors.PreconditionFailed],
            Requirements = request =>
                request.Query[ObjectVersions.Parameter] is { } versionId
                    ? GovernanceBypass.GetRequirements(request, AccessRequirement.OnKeyVersion(versionId, request))
                    : [AccessRequirement.OnKeyVersion(versionId: null, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var versionId = request.Query[ObjectVersions.Parameter];

        // Deleting a nonexistent version succeeds, but a malformed version ID is an error.
        if (await ObjectVersions.IsInvalidAsync(metadata, request.Bucket, request.Key, versionId, cancellationToken))
        {
            return ObjectVersions.NoSuchVersion(request.Bucket, request.Key, versionId!);
        }

        var condition = WriteConditions.ReadDelete(request);
        var outcomes = await deleter.ExecuteAsync(
            request,
            new Commands.DeleteObjects
            {
                Event = request.Event,
                Time = time.GetUtcNow(),
                Bucket = request.Bucket.Name,
                BucketId = request.Bucket.BucketId,
                Keys =
                [
                    new Commands.ObjectToDelete(request.Key, condition.IfMatch, versionId)
                    {
                        IfSize = condition.IfSize,
                        IfLastModified = condition.IfLastModified,
                        OnlyOf = condition.OnlyOf,
                    },
                ],
                OwnerId = request.CallerId,
                VersionSalt = ObjectVersions.NewSalt(request.Bucket),
                AddsMarkers = request.Bucket.Versioning != VersioningState.Unversioned,
                BypassesGovernance = GovernanceBypass.Applies(request),
                Retry = RetryIdentities.FromRequest(request, condition)?.WithPayload([]),
            },
            cancellationToken
        );
        if (outcomes[0].Status == Commands.WriteStatus.ObjectLocked)
        {
            return await ExplainLockAsync(
                metadata,
                request.Bucket,
                request.Key,
                versionId,
                time.GetUtcNow(),
                cancellationToken
            );
        }

        return OutcomeErrors.Map(outcomes[0], request) is { } error
            ? WriteConditions.WithCondition(error, condition)
            : S3Response.NoContent().WithDeleted(outcomes[0]);
    }

    /// <summary>Returns the error for a version that Object Lock has kept, with the hold or retention as its cause.</summary>
    public static async ValueTask<S3Error> ExplainLockAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        string key,
        string? versionId,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        var version = versionId is null
            ? null
            : await metadata.FindVersionAsync(bucket.BucketId, key, versionId, cancellationToken);
        return LockCause.Find(version, now) is { } cause ? OutcomeErrors.Locked.WithCause(cause) : OutcomeErrors.Locked;
    }
}
