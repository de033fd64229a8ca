using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>GetBucketReplication: https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketReplication.html</summary>
internal sealed class GetBucketReplication : IS3Operation
{
    public static S3OperationDefinition Definition { get; } = new("GetBucketReplication", "GET", S3Resource.Bucket)
    {
        Summary = "Returns ReplicationConfigurationNotFoundError because bucket replication is not supported.",
        Limitation = "always returns 404",
        Query = ["replication"],
        OptionalHeaders = ["x-amz-expected-bucket-owner"],
        SuccessStatus = 404,
        Errors = [S3Errors.NoSuchBucket, S3Errors.ReplicationConfigurationNotFoundError],
        Requirements = request => [AccessRequirement.OnBucket("s3:GetReplicationConfiguration", permission: null, request)],
    };

    public ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
        => ValueTask.FromResult<S3Response>(S3Errors.ReplicationConfigurationNotFoundError.With("BucketName", request.Bucket.Name));
}
