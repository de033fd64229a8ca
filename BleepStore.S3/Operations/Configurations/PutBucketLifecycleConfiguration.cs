using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>PutBucketLifecycleConfiguration: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketLifecycleConfiguration.html</summary>
internal sealed class PutBucketLifecycleConfiguration(
    BucketConfigurations configurations,
    TransitionTargets transitions,
    IConfigurationParser<LifecycleConfiguration>? parser = null
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("PutBucketLifecycleConfiguration", "PUT", S3Resource.Bucket)
        {
            Summary =
                "Replaces a bucket's lifecycle configuration. A transition needs a storage tier that serves its class.",
            Query = ["lifecycle"],
            OptionalHeaders =
            [
                "x-amz-expected-bucket-owner",
                LifecycleConfiguration.MinimumSizeHeader,
                .. ObjectHeaders.Integrity,
            ],
            RequestBody = S3Body.Xml("LifecycleConfiguration", S3Limits.MaxLifecycleXmlBytes),
            Errors =
            [
                S3Errors.InvalidArgument,
                S3Errors.InvalidRequest,
                S3Errors.InvalidStorageClass,
                S3Errors.InvalidTag,
                S3Errors.MalformedXML,
                S3Errors.MissingRequestBodyError,
                S3Errors.NoSuchBucket,
            ],
            Requirements = request =>
                [AccessRequirement.OnBucket("s3:PutLifecycleConfiguration", permission: null, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var body = await BucketConfigurations.ReadBodyAsync(
            request,
            requireChecksum: true,
            cancellationToken,
            S3Limits.MaxLifecycleXmlBytes
        );
        var lifecycle = (parser ?? LifecycleConfiguration.Document)
            .Parse(body)
            .WithMinimumSize(request.Header(LifecycleConfiguration.MinimumSizeHeader));
        if (transitions.FindProblem(lifecycle) is { } problem)
        {
            return problem;
        }

        var response = await configurations.PutAsync(
            request,
            LifecycleConfiguration.Document,
            lifecycle,
            cancellationToken
        );
        return response.With(
            LifecycleConfiguration.MinimumSizeHeader,
            response.Error is null ? lifecycle.MinimumSize : null
        );
    }
}
