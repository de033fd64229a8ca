using BleepStore.Minio.Requests;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio.Deletes;

/// <summary>DeleteBucket with <c>x-minio-force-delete</c>, which first deletes every version in the bucket.</summary>
internal sealed class ForceDeleteBucket(VersionPurger purger, IServiceProvider services) : IS3Operation
{
    private readonly DeleteBucket _delete = ActivatorUtilities.CreateInstance<DeleteBucket>(services);

    public static S3OperationDefinition Definition { get; } = DeleteBucket.Definition with
    {
        Header = MinioHeaders.ForceDelete,
        Requirements = request => MinioHeaders.IsSet(request, MinioHeaders.ForceDelete)
            ? [.. DeleteBucket.Definition.Requirements(request), AccessRequirement.OnBucket("s3:ForceDeleteBucket", permission: null, request)]
            : DeleteBucket.Definition.Requirements(request),
    };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        if (MinioHeaders.IsSet(request.Incoming, MinioHeaders.ForceDelete))
        {
            if (request.Bucket.ObjectLockEnabled)
            {
                return S3Errors.MethodNotAllowed.WithMessage(VersionPurger.LockedMessage);
            }

            await purger.PurgeAsync(request, key: null, cancellationToken);
        }

        return await _delete.HandleAsync(request, cancellationToken);
    }
}
