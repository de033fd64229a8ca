using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.S3;

namespace BleepStore.Api.Maintenance.Backups.Targets;

/// <summary>The endpoint and credentials for an S3 server.</summary>
/// <param name="EndpointUrl">The server URL, or null for AWS.</param>
/// <param name="Region">The signing region.</param>
/// <param name="AccessKey">Null if no credentials were found.</param>
internal sealed record S3Access(string? EndpointUrl, string? Region, string? AccessKey, string? SecretKey, string? SessionToken)
{
    private const string DefaultProfile = "default";
    private const string DefaultRegion = "us-east-1";

    /// <summary>Self-refreshing credentials from a profile, or null to use the static keys.</summary>
    public AWSCredentials? RefreshingCredentials { get; init; }

    /// <summary>
    /// Resolves the settings in the same order as the AWS CLI: explicit arguments, environment variables, then the profile. The instance metadata
    /// service is not queried.
    /// </summary>
    /// <param name="service">The service suffix of <c>AWS_ENDPOINT_URL_*</c>.</param>
    public static S3Access Read(string? endpointUrl, string? region, IReadOnlyDictionary<string, string> environment, string service = "S3")
    {
        var name = Find(environment, "AWS_PROFILE") ?? Find(environment, "AWS_DEFAULT_PROFILE");
        new CredentialProfileStoreChain(Find(environment, "AWS_SHARED_CREDENTIALS_FILE")).TryGetProfile(name ?? DefaultProfile, out var profile);
        if (name is not null && profile is null)
        {
            throw new BackupTargetException($"The profile {name} from AWS_PROFILE was not found in the AWS configuration files.");
        }

        var access = new S3Access(
            endpointUrl ?? Find(environment, "AWS_ENDPOINT_URL_" + service) ?? Find(environment, "AWS_ENDPOINT_URL") ?? profile?.EndpointUrl,
            region ?? Find(environment, "AWS_REGION") ?? Find(environment, "AWS_DEFAULT_REGION") ?? profile?.Region?.SystemName,
            Find(environment, "AWS_ACCESS_KEY_ID"),
            Find(environment, "AWS_SECRET_ACCESS_KEY"),
            Find(environment, "AWS_SESSION_TOKEN"));
        if (access.AccessKey is not null || profile is null
            || !AWSCredentialsFactory.TryGetAWSCredentials(profile, new CredentialProfileStoreChain(Find(environment, "AWS_SHARED_CREDENTIALS_FILE")), out var found))
        {
            return access;
        }

        var keys = found.GetCredentials();
        return access with { AccessKey = keys.AccessKey, SecretKey = keys.SecretKey, SessionToken = keys.UseToken ? keys.Token : null, RefreshingCredentials = found };
    }

    /// <summary>Creates a client without sending a request.</summary>
    /// <param name="usePathStyle">Null to use path-style addressing for every server except AWS.</param>
    /// <exception cref="BackupTargetException">There are no credentials, or the endpoint is invalid.</exception>
    public AmazonS3Client Connect(TimeSpan timeout, int retries, bool? usePathStyle = null)
    {
        return new AmazonS3Client(GetCredentials("S3"), ConfigurationOf(timeout, retries, usePathStyle));
    }

    /// <summary>Returns the credentials for the SDK.</summary>
    /// <param name="service">The service name for the error message.</param>
    /// <exception cref="BackupTargetException">There are no credentials.</exception>
    public AWSCredentials GetCredentials(string service)
        => AccessKey is null || SecretKey is null
            ? throw new BackupTargetException($"No credentials were found for {service}. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE.")
            : RefreshingCredentials ?? (SessionToken is { } token ? new SessionAWSCredentials(AccessKey, SecretKey, token) : new BasicAWSCredentials(AccessKey, SecretKey));

    /// <summary>Omits the secrets.</summary>
    public override string ToString() => $"{AccessKey} at {EndpointUrl ?? "AWS"}";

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
            MaxErrorRetry = retries,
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

        if (!Uri.TryCreate(EndpointUrl, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https"))
        {
            throw new BackupTargetException($"{EndpointUrl} is not a valid S3 endpoint. Use a URL such as https://s3.example.com.");
        }

        configuration.ServiceURL = EndpointUrl;
        return configuration;
    }

    private static string? Find(IReadOnlyDictionary<string, string> environment, string name)
        => environment.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;
}
