using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>PutBucketEncryption: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketEncryption.html</summary>
internal sealed class PutBucketEncryption(BucketConfigurations configurations, ObjectKeys keys) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("PutBucketEncryption", "PUT", S3Resource.Bucket)
        {
            Summary = "Sets a bucket's default encryption.",
            Query = ["encryption"],
            OptionalHeaders = ["x-amz-expected-bucket-owner", .. ObjectHeaders.Integrity],
            RequestBody = S3Body.Xml("ServerSideEncryptionConfiguration"),
            Errors =
            [
                S3Errors.InvalidArgument,
                S3Errors.KMSNotFoundException,
                S3Errors.MalformedXML,
                S3Errors.MissingRequestBodyError,
                S3Errors.NoSuchBucket,
                S3Errors.NotImplemented,
            ],
            Requirements = request =>
                [AccessRequirement.OnBucket("s3:PutEncryptionConfiguration", permission: null, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var body = await BucketConfigurations.ReadBodyAsync(request, requireChecksum: false, cancellationToken);
        var configuration = EncryptionConfiguration.Document.Parse(body);

        // S3 accepts any key ID; we reject an unknown one, because it would fail every upload to the bucket.
        if (configuration.KeyId is { } keyId)
        {
            keys.RequireKmsKey(keyId);
        }

        return await configurations.PutAsync(
            request,
            EncryptionConfiguration.Document,
            configuration,
            cancellationToken
        );
    }
}
