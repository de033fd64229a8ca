using Amazon.Runtime;
using Amazon.Runtime.Endpoints;
using Amazon.S3;
using Amazon.S3.Model;

namespace BleepStore.Aspire.Client;

/// <summary>The SDK's options for a BleepStore endpoint. Presigned URLs get the endpoint's scheme instead of the SDK's default, HTTPS.</summary>
internal sealed class EndpointS3Config : AmazonS3Config
{
    /// <summary>Without the hash of a <see cref="PinnedCertificate"/>, the client trusts the system's certificate authorities.</summary>
    public EndpointS3Config(Uri endpoint, string region, string? certificateSha256)
    {
        // The "auto" mode, which an environment variable can select, queries the EC2 metadata service.
        DefaultConfigurationMode = DefaultConfigurationMode.Standard;
        ServiceURL = endpoint.AbsoluteUri;
        AuthenticationRegion = region;
        ForcePathStyle = true;

        // The SDK rejects a custom endpoint if an environment variable or the AWS profile turns on one of these.
        UseFIPSEndpoint = false;
        UseDualstackEndpoint = false;
        if (!string.IsNullOrEmpty(certificateSha256))
        {
            HttpClientFactory = new PinnedCertificate(certificateSha256);
        }
    }

    // The client's presigning methods are not virtual, but they call this method before they read the request's protocol.
    public override Endpoint DetermineServiceOperationEndpoint(ServiceOperationEndpointParameters parameters)
    {
        var endpoint = base.DetermineServiceOperationEndpoint(parameters);
        if (
            parameters.Request is GetPreSignedUrlRequest request
            && endpoint.URL.StartsWith("http:", StringComparison.OrdinalIgnoreCase)
        )
        {
            request.Protocol = Protocol.HTTP;
        }

        return endpoint;
    }
}
