using BleepStore.Emulators;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.CloudCredentials;

/// <summary>Runs the server and its commands with each kind of AWS role.</summary>
[Part(Parts.Processes)]
public sealed class AwsCredentialTests : IAsyncLifetime
{
    private IdentityServer _identity = null!;
    private TestServer _s3 = null!;
    private AwsIdentity _aws = null!;
    private Dictionary<string, string?> _environment = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private bool UsedInstanceMetadata =>
        _identity.Requests.Any(path => path.StartsWith("/latest", StringComparison.Ordinal));

    public async ValueTask InitializeAsync()
    {
        _identity = await IdentityServer.StartAsync();
        _s3 = await TestServer.StartAsync(_ => { });
        await _s3.Client.PutBucketAsync("blobs", Token);
        _aws = await AwsIdentity.AddAsync(_identity, _s3);
        _environment = new(_aws.Variables) { ["AWS_ENDPOINT_URL_S3"] = _s3.Endpoint.ToString() };
    }

    public async ValueTask DisposeAsync()
    {
        await _s3.DisposeAsync();
        await _identity.DisposeAsync();
    }

    [Theory]
    [InlineData("role")]
    [InlineData("chain")]
    [InlineData("sso")]
    public async Task A_backup_uses_the_role_of_a_profile(string profile)
    {
        await using var store = await TestServer.StartAsync(options => options.IsDurable = true);
        _environment["AWS_PROFILE"] = profile;

        await RunAsync("backup", "s3://blobs", "--url", store.AdminEndpoint!.ToString());

        (await _s3.Client.ListObjectsAsync("blobs", Token)).S3Objects.ShouldNotBeEmpty();
        UsedInstanceMetadata.ShouldBeFalse();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_import_uses_the_container_or_instance_role(bool isInstance)
    {
        await _s3.Client.PutObjectAsync(
            new()
            {
                BucketName = "blobs",
                Key = "key",
                ContentBody = "data",
            },
            Token
        );
        if (isInstance)
        {
            (_environment["AWS_ACCESS_KEY_ID"], _environment["AWS_SECRET_ACCESS_KEY"]) = ("ignored", "ignored");
        }
        else
        {
            (
                _environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"],
                _environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"]
            ) = (_identity.Url + "/container", _identity.ProofFile);
        }

        await RunAsync(
            "import",
            "s3://blobs",
            "--to",
            "copy",
            "--url",
            _s3.Endpoint.ToString(),
            $"--use-managed-identity={isInstance}"
        );

        (await _s3.Client.GetObjectMetadataAsync("copy", "key", Token)).ContentLength.ShouldBe(4);
        UsedInstanceMetadata.ShouldBe(isInstance);
    }

    [Fact]
    public async Task A_server_with_a_managed_identity_backs_up_with_its_own_role()
    {
        _environment["BLEEPSTORE__BACKUP__USE_MANAGED_IDENTITY"] = "true";
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?>(_environment)
                {
                    ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                },
            },
            Token
        );
        // The command cannot get credentials, so the backup succeeds only with the server's.
        _environment["AWS_EC2_METADATA_DISABLED"] = "true";

        await RunAsync("backup", "s3://blobs", "--url", server.AdminUrl!.ToString());

        (await _s3.Client.ListObjectsAsync("blobs", Token)).S3Objects.ShouldNotBeEmpty();
    }

    [Theory]
    [InlineData(null, "use_managed_identity")]
    [InlineData("untrusted", "Not authorized to assume the role")]
    [InlineData("broken", "[missing]")]
    public async Task Unusable_credentials_stop_startup_without_falling_back_to_the_instance_role(
        string? profile,
        string reason
    )
    {
        _environment["AWS_PROFILE"] = profile;
        UseS3Backend();
        await using var server = ServerProcess.Launch(new ServerProcessOptions { Environment = _environment });

        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(4, server.Log.Tail(20));

        server.Log.Tail(20).ShouldContain(reason, customMessage: server.Log.Tail(20));
        UsedInstanceMetadata.ShouldBeFalse();
    }

    [Fact]
    [RealDeadlines]
    public async Task S3_and_DynamoDB_renew_a_web_identity_and_survive_an_outage()
    {
        await using var dynamo = await DynamoServer.StartAsync();
        await using var table = await AccessProxy.StartAsync(dynamo.Endpoint.Port);
        await using var bucket = await AccessProxy.StartAsync(_s3.Endpoint.Port);
        table.Authenticate = bucket.Authenticate = request =>
            request.Headers["X-Amz-Security-Token"] == _aws.Keys.SessionToken;
        // The SDK does not reuse credentials that expire within a minute.
        _identity.Lifetime = TimeSpan.FromSeconds(59);
        UseS3Backend();

        await RenewalScenario.RunAsync(
            _identity,
            new(_environment)
            {
                ["AWS_ROLE_ARN"] = AwsIdentity.Role,
                ["AWS_WEB_IDENTITY_TOKEN_FILE"] = _identity.ProofFile,
                ["AWS_ENDPOINT_URL_S3"] = bucket.Url.ToString(),
                ["AWS_ENDPOINT_URL_DYNAMODB"] = table.Url.ToString(),
                ["BLEEPSTORE__METADATA__ENGINE"] = "dynamodb",
            }
        );

        UsedInstanceMetadata.ShouldBeFalse();
    }

    private void UseS3Backend() =>
        (_environment["BLEEPSTORE__STORAGE__BACKEND"], _environment["BLEEPSTORE__STORAGE__AWS__BUCKET"]) = (
            "aws",
            "blobs"
        );

    private Task<ToolResult> RunAsync(params string[] arguments)
    {
        var variables = _environment.ToDictionary(pair => pair.Key, pair => pair.Value!);
        variables["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "";
        return ToolProcess.RunSuccessfullyAsync(
            new ToolCommand(RepositoryPaths.ServerExecutable, arguments)
            {
                Environment = variables,
                WorkingDirectory = variables["HOME"],
                Timeout = TestTimeout.Limit,
            },
            Token
        );
    }
}
