using BleepStore.Storage.Gcp;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;
using Google.Apis.Http;

namespace BleepStore.Storage.CloudCredentials;

/// <summary>
/// Supplies Google access tokens. Unlike Application Default Credentials, it never probes for a Compute Engine metadata server.
/// </summary>
internal sealed class GoogleCredentials
    : IConfigurableHttpClientInitializer,
        IHttpExecuteInterceptor,
        IHttpUnsuccessfulResponseHandler
{
    public const string FirestoreScope = "https://www.googleapis.com/auth/datastore";

    private readonly Func<GoogleCredential> _current;
    private readonly CredentialSource<string> _tokens;

    private GoogleCredentials(
        RotatingSecret secret,
        Func<string, GoogleCredential> create,
        string origin,
        TimeProvider time
    )
    {
        Secret = secret;
        _current = secret.Derive(create);

        // Report an invalid file as such, and not as a failure to get a token.
        _ = _current();
        _tokens = new CredentialSource<string>(
            $"a Google access token with {origin}",
            FetchTokenAsync,
            e => (int?)(e as TokenResponseException)?.StatusCode,
            time
        );
    }

    /// <summary>The text of the credentials file.</summary>
    public RotatingSecret Secret { get; }

    /// <summary>Selects the credentials and verifies them by getting the first token. Returns null if there are none.</summary>
    /// <param name="file">The configured credentials file, if any.</param>
    /// <param name="isGoogle">
    /// False for a custom endpoint, such as an emulator. The gcloud CLI's default credentials must not be sent to such an endpoint.
    /// </param>
    /// <exception cref="InvalidDataException">The credentials file is invalid.</exception>
    /// <exception cref="CloudCredentialsException">No token could be obtained.</exception>
    public static async Task<GoogleCredentials?> FindAsync(
        string scope,
        string? file,
        bool useManagedIdentity,
        bool isGoogle,
        IReadOnlyDictionary<string, string> environment,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        file ??= environment.FindVariable("GOOGLE_APPLICATION_CREDENTIALS")
            ?? (isGoogle ? FindGcloudFile(environment) : null);
        if (!useManagedIdentity && file is null)
        {
            return null;
        }

        if (!useManagedIdentity && FilePathSetting.IsFileContents(file!))
        {
            throw new CloudCredentialsException($"GOOGLE_APPLICATION_CREDENTIALS {FilePathSetting.Requirement}");
        }

        var credentials = useManagedIdentity
            ? new GoogleCredentials(
                new RotatingSecret(""),
                _ => CreateMetadataProvider(),
                "the attached service account",
                time
            )
            : new GoogleCredentials(
                GoogleCredentialsFile.Watch(file!, scope, time),
                json => GoogleCredentialsFile.Parse(json, file!, scope),
                file!,
                time
            );
        await credentials.GetTokenAsync(cancellationToken);
        return credentials;
    }

    /// <summary>Returns a current access token.</summary>
    public ValueTask<string> GetTokenAsync(CancellationToken cancellationToken) =>
        new(_tokens.GetAsync(cancellationToken));

    /// <summary>Makes a client of Google's libraries authenticate each request with the current credentials.</summary>
    public void Initialize(ConfigurableHttpClient httpClient) => httpClient.MessageHandler.Credential = this;

    public Task InterceptAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        ((IHttpExecuteInterceptor)_current().UnderlyingCredential).InterceptAsync(request, cancellationToken);

    public Task<bool> HandleResponseAsync(HandleUnsuccessfulResponseArgs args) =>
        _current().UnderlyingCredential is IHttpUnsuccessfulResponseHandler handler
            ? handler.HandleResponseAsync(args)
            : Task.FromResult(false);

    private async Task<string> FetchTokenAsync(CancellationToken cancellationToken) =>
        await Secret.LogInAsync(
            async _ =>
                await _current()
                    .UnderlyingCredential.GetAccessTokenForRequestAsync(cancellationToken: cancellationToken),
            e => e is TokenResponseException
        );

    // Set the universe domain (the base domain of Google's APIs) explicitly. Otherwise, the SDK requests it from the Compute Engine
    // metadata server and caches any failure until the process exits.
    private static GoogleCredential CreateMetadataProvider() =>
        GoogleCredential.FromComputeCredential().CreateWithUniverseDomain("googleapis.com");

    private static string? FindGcloudFile(IReadOnlyDictionary<string, string> environment)
    {
        var home = environment.FindVariable(OperatingSystem.IsWindows() ? "APPDATA" : "HOME");
        var file = home is null
            ? null
            : Path.Join(
                home,
                OperatingSystem.IsWindows() ? "gcloud" : ".config/gcloud",
                "application_default_credentials.json"
            );
        return File.Exists(file) ? file : null;
    }
}
