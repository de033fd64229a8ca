using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace BleepStore.Aspire.Client;

/// <summary>An S3 client that creates buckets in its signing region. The SDK looks for the region in the host name, which works only for AWS.</summary>
internal sealed class EndpointS3Client(string accessKey, string secretKey, EndpointS3Config config)
    : AmazonS3Client(new BasicAWSCredentials(accessKey, secretKey), config)
{
    public override Task<PutBucketResponse> PutBucketAsync(
        PutBucketRequest request,
        CancellationToken cancellationToken = default
    )
    {
        if (
            request is { UseClientRegion: true, BucketRegion: null, BucketRegionName: null or "" }
            && request.PutBucketConfiguration?.LocationConstraint is null
            && Config.AuthenticationRegion != "us-east-1"
        )
        {
            request.BucketRegionName = Config.AuthenticationRegion;
        }

        return base.PutBucketAsync(request, cancellationToken);
    }
}
