using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;

namespace BleepStore.Storage.CloudCredentials;

/// <summary>
/// Selects an AWS SDK credential provider. Unlike the SDK's default chain, this class uses the EC2 instance metadata service only when
/// configured to, never as an automatic fallback.
/// </summary>
internal sealed class AwsCredentials
{
    private readonly IReadOnlyDictionary<string, string> _environment;
    private readonly CredentialProfileStoreChain _profiles;
    private readonly CredentialProfile? _profile;

    /// <summary>Reads the AWS profile that <c>AWS_PROFILE</c> or <c>AWS_DEFAULT_PROFILE</c> names, or else the default profile.</summary>
    /// <param name="region">The configured region, if any.</param>
    /// <exception cref="CloudCredentialsException">The profile is missing or unreadable.</exception>
    public AwsCredentials(string? region, IReadOnlyDictionary<string, string> environment)
    {
        _environment = environment;
        _profiles = new CredentialProfileStoreChain(environment.FindVariable("AWS_SHARED_CREDENTIALS_FILE"));
        var name = environment.FindVariable("AWS_PROFILE") ?? environment.FindVariable("AWS_DEFAULT_PROFILE");
        try
        {
            _profiles.TryGetProfile(name ?? "default", out _profile);
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            throw new CloudCredentialsException(
                $"Failed to read the AWS configuration files: {RemoveQuotedLine(e.Message)}"
            );
        }

        if (name is not null && _profile is null)
        {
            throw new CloudCredentialsException(
                $"The profile {name} from AWS_PROFILE or AWS_DEFAULT_PROFILE was not found in the AWS configuration files."
            );
        }

        Region = region
            ?? environment.FindVariable("AWS_REGION")
            ?? environment.FindVariable("AWS_DEFAULT_REGION")
            ?? _profile?.Region?.SystemName;
    }

    /// <summary>The region from the configuration, the environment or the profile.</summary>
    public string? Region { get; }

    /// <summary>
    /// Returns fixed credentials, or null if either key is missing. Trims the values, because a key from a file often ends with a line
    /// break.
    /// </summary>
    public static AWSCredentials? FromKeys(string? accessKey, string? secretKey, string? sessionToken) =>
        accessKey is null || secretKey is null ? null
        : sessionToken is null ? new BasicAWSCredentials(accessKey.Trim(), secretKey.Trim())
        : new SessionAWSCredentials(accessKey.Trim(), secretKey.Trim(), sessionToken.Trim());

    /// <summary>Returns a service's custom endpoint, or null to use the standard AWS endpoint.</summary>
    /// <param name="service">The suffix of <c>AWS_ENDPOINT_URL_*</c>.</param>
    public string? FindEndpoint(string service) =>
        _environment.FindVariable("AWS_ENDPOINT_URL_" + service)
        ?? _environment.FindVariable("AWS_ENDPOINT_URL")
        ?? _profile?.EndpointUrl;

    /// <summary>Returns the first configured provider, or null if there is none. Sends no request.</summary>
    /// <param name="useManagedIdentity">True to ignore keys and profiles, and to allow the instance role.</param>
    public AWSCredentials? Find(bool useManagedIdentity)
    {
        if (useManagedIdentity)
        {
            return FindWebIdentity()
                ?? FindContainerRole()
                ?? new Renewing("the EC2 instance role", CreateInstanceRole);
        }

        return _environment.FindVariable("AWS_ACCESS_KEY_ID") is { } accessKey
            ? FromKeys(
                accessKey,
                _environment.FindVariable("AWS_SECRET_ACCESS_KEY"),
                _environment.FindVariable("AWS_SESSION_TOKEN")
            )
            : FindProfile() ?? FindWebIdentity() ?? FindContainerRole();
    }

    private static bool IsUnreadable(Exception e) =>
        e
            is InvalidDataException
                or AmazonClientException
                or ArgumentException
                or IOException
                or UnauthorizedAccessException;

    private static string? FindKeys(CredentialProfile? profile) =>
        profile?.Options
            is {
                AccessKey.Length: > 0,
                SecretKey.Length: > 0,
                RoleArn: null,
                SsoRoleName: null,
                CredentialProcess: null
            } keys
            ? RotatingSecret.Join([keys.AccessKey, keys.SecretKey, keys.Token ?? ""])
            : null;

    private (string? Secret, string? Error) ReadKeysAgain(string name)
    {
        try
        {
            _profiles.TryGetProfile(name, out var profile);
            return FindKeys(profile) is { } keys ? (keys, null) : (null, $"The AWS profile {name} has no keys.");
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            return (null, RemoveQuotedLine(e.Message));
        }
    }

    // Removes the quoted line from an SDK syntax error ("Line 3:<text> in file …"), because that line may contain a secret key.
    private static string RemoveQuotedLine(string message)
    {
        var start = message.IndexOf(":<", StringComparison.Ordinal);
        var end = message.LastIndexOf('>');
        return start >= 0 && end > start ? message.Remove(start, end + 1 - start) : message;
    }

    private InstanceProfileAWSCredentials CreateInstanceRole() =>
        string.Equals(
            _environment.FindVariable("AWS_EC2_METADATA_DISABLED"),
            "true",
            StringComparison.OrdinalIgnoreCase
        )
            ? throw new InvalidOperationException("AWS_EC2_METADATA_DISABLED is true.")
            : new InstanceProfileAWSCredentials();

    // An incomplete profile is an error. If the profile were skipped, the next provider could supply a more privileged identity.
    private AWSCredentials? FindProfile() =>
        _profile switch
        {
            { Name: var name } when FindKeys(_profile) is { } keys => new RotatingAwsKeys(
                new RotatingSecret(keys, () => ReadKeysAgain(name))
            ),
            { CanCreateAWSCredentials: true } or { Options.RoleArn: not null } or { Options.SsoRoleName: not null } =>
                new Renewing($"the profile {_profile.Name}", () =>
                    BindClients(AWSCredentialsFactory.GetAWSCredentials(_profile, _profiles))
                ),
            { Options.AccessKey.Length: > 0 } or { Options.SecretKey.Length: > 0 } =>
                throw new CloudCredentialsException(
                    $"The AWS profile {_profile.Name} must set both aws_access_key_id and aws_secret_access_key."
                ),
            _ => null,
        };

    private Renewing? FindWebIdentity() =>
        _environment.FindVariable("AWS_WEB_IDENTITY_TOKEN_FILE") is { } file
            ? new Renewing("the web identity", () =>
                BindClients(
                    new AssumeRoleWithWebIdentityCredentials(
                        Path.GetFullPath(file),
                        _environment.FindVariable("AWS_ROLE_ARN")
                            ?? throw new InvalidOperationException("The environment variable AWS_ROLE_ARN is not set."),
                        _environment.FindVariable("AWS_ROLE_SESSION_NAME")
                    )
                )
            )
            : null;

    private Renewing? FindContainerRole() =>
        (
            _environment.FindVariable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
            ?? _environment.FindVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
        )
            is null
            ? null
            : new Renewing("the container role", () => new GenericContainerCredentials());

    private AWSCredentials BindClients(AWSCredentials provider) =>
        new AwsRoleClients(Region, FindEndpoint("STS")).Bind(provider);

    /// <summary>Creates a provider on first use and calls it through a <see cref="CredentialSource{T}"/>.</summary>
    private sealed class Renewing : AWSCredentials
    {
        private readonly CredentialSource<ImmutableCredentials> _source;
        private AWSCredentials? _provider;

        // The InstanceProfileAWSCredentials constructor blocks on HTTP requests. Create the provider in Task.Run, so that the
        // CredentialSource timeout also covers the constructor.
        public Renewing(string origin, Func<AWSCredentials> create) =>
            _source = new CredentialSource<ImmutableCredentials>(
                $"AWS credentials for {origin}",
                async token => await GetCurrentAsync(_provider ??= await Task.Run(create, token)),
                e => (int?)(e as AmazonServiceException)?.StatusCode,
                TimeProvider.System
            );

        public override Task<ImmutableCredentials> GetCredentialsAsync() => _source.GetAsync(CancellationToken.None);

#pragma warning disable VSTHRD002 // The SDK requires a synchronous overload. It blocks only when the credentials have expired.
        public override ImmutableCredentials GetCredentials() => GetCredentialsAsync().GetAwaiter().GetResult();
#pragma warning restore VSTHRD002

        // If a renewal fails, the SDK hides the failure, returns the expired credentials, and does not try again for a minute or more.
        private static Task<ImmutableCredentials> GetCurrentAsync(AWSCredentials provider)
        {
            if (
                provider is RefreshingAWSCredentials renewed
                && renewed.Expiration?.ToUniversalTime() <= TimeProvider.System.GetUtcNow()
            )
            {
                renewed.ClearCredentials();
            }

            return provider.GetCredentialsAsync();
        }
    }
}
