using System.Diagnostics.CodeAnalysis;
using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.Internal.Endpoints.StandardLibrary;
using Amazon.S3;
using BleepStore.Common;
using BleepStore.Maintenance.Settings;
using BleepStore.Storage.Aws;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>The endpoint and credentials for an S3 server.</summary>
/// <param name="EndpointUrl">The server URL, or null for AWS.</param>
/// <param name="Region">The signing region.</param>
/// <param name="Credentials">Null if no credentials were found.</param>
[SuppressMessage("ApiDesign", "RS0030", Justification = "Connections to providers follow the user's AWS settings.")]
internal sealed record S3Access(string? EndpointUrl, string? Region, AWSCredentials? Credentials)
{
    private const string DefaultRegion = "us-east-1";

    /// <summary>The additional CA certificates for an S3 endpoint.</summary>
    public CaBundle Trust { get; init; } = CaBundle.None;

    /// <summary>Uses fixed keys.</summary>
    public S3Access(
        string? endpointUrl,
        string? region,
        string? accessKey,
        string? secretKey,
        string? sessionToken = null
    )
        : this(endpointUrl, region, AwsCredentials.FromKeys(accessKey, secretKey, sessionToken)) { }

    /// <summary>
    /// Takes each setting from the first source that has it: the arguments, the environment variables, or the AWS profile. Sends no
    /// request.
    /// </summary>
    /// <param name="service">Selects the endpoint environment variable. For example, <c>S3</c> selects <c>AWS_ENDPOINT_URL_S3</c>.</param>
    /// <exception cref="BackupTargetException">The profile is missing or unreadable.</exception>
    public static S3Access Read(
        string? endpointUrl,
        string? region,
        bool useManagedIdentity,
        IReadOnlyDictionary<string, string> environment,
        string service = "S3"
    )
    {
        try
        {
            var aws = new AwsCredentials(region, environment);
            return new S3Access(endpointUrl ?? aws.FindEndpoint(service), aws.Region, aws.Find(useManagedIdentity))
            {
                Trust = CaBundle.Read(environment, isServer: false),
            };
        }
        catch (CloudCredentialsException e)
        {
            throw new BackupTargetException(e.Message, e);
        }
    }

    /// <summary>Takes what a backup target's settings lack from the environment variables or the AWS profile.</summary>
    /// <exception cref="BackupTargetException">The profile is missing or unreadable.</exception>
    public static S3Access Read(BackupOptions settings, IReadOnlyDictionary<string, string> environment)
    {
        var access = Read(settings.EndpointUrl, settings.Region, settings.UseManagedIdentity, environment);
        var keys = AwsCredentials.FromKeys(settings.AccessKeyId, settings.SecretAccessKey, sessionToken: null);
        return access with { Credentials = keys ?? access.Credentials };
    }

    /// <summary>Creates a client without sending a request.</summary>
    /// <param name="usePathStyle">Null to use path-style addressing for every server except AWS.</param>
    /// <param name="bufferBytes">The most bytes of a body to send at once, or null for the default.</param>
    /// <exception cref="BackupTargetException">There are no credentials, or the endpoint or region is invalid.</exception>
    public AmazonS3Client Connect(TimeSpan timeout, int retries, bool? usePathStyle = null, int? bufferBytes = null)
    {
        var credentials = GetCredentials("S3");
        var configuration = ConfigurationOf(timeout, retries, usePathStyle);
        configuration.BufferSize = bufferBytes ?? configuration.BufferSize;
        return new AmazonS3Client(credentials, configuration);
    }

    /// <summary>Validates the settings and returns the credentials for the SDK.</summary>
    /// <param name="service">The service name for the error message.</param>
    /// <exception cref="BackupTargetException">There are no credentials, or the endpoint or region is invalid.</exception>
    public AWSCredentials GetCredentials(string service)
    {
        if (
            EndpointUrl is not null
            && (!Uri.TryCreate(EndpointUrl, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https"))
        )
        {
            throw new BackupTargetException(
                $"{EndpointUrl} is not a valid {service} endpoint. Use a URL such as https://{service.ToLowerInvariant()}.example.com."
            );
        }

        // Validate the region here. The SDK validates it too, but the SDK's exception would be reported as an internal error.
        if (!string.IsNullOrWhiteSpace(Region) && !Fn.IsValidHostLabel(Region, allowSubDomains: true))
        {
            throw new BackupTargetException(
                $"'{Region}' is not a valid {service} region. Use a region code such as eu-central-1."
            );
        }

        return Credentials
            ?? throw new BackupTargetException(
                $"No credentials were found for {service}. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. "
                    + "For an EC2 instance role, set use_managed_identity or pass --use-managed-identity."
            );
    }

    // Set everything explicitly so that the SDK does not search for defaults.
    private AmazonS3Config ConfigurationOf(TimeSpan timeout, int retries, bool? usePathStyle)
    {
        var region = Region ?? DefaultRegion;
        var configuration = new AmazonS3Config
        {
            AuthenticationRegion = region,
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            IgnoreConfiguredEndpointUrls = true,
            Timeout = timeout,
            HttpClientFactory = new S3HttpClientFactory(timeout, Trust),
            MaxErrorRetry = retries,
            // The SDK would resend a request after a reset, without the checks that its caller makes before a retry.
            MaxStaleConnectionRetries = retries,
            // Many S3-compatible servers do not support the newer checksums.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            ForcePathStyle = usePathStyle ?? EndpointUrl is not null,
        };
        if (EndpointUrl is null)
        {
            configuration.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
            return configuration;
        }

        configuration.ServiceURL = EndpointUrl;
        return configuration;
    }
}
